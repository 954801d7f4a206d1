package replicated

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/dbusapi"
	"github.com/cssc-ha/cssc/internal/base/release"
	"github.com/cssc-ha/cssc/levels"
)

// Execute runs one command line of an adapter, whose commands all need root. It returns the exit status, which is 2 for a wrong line.
func Execute(ctx context.Context, root *cobra.Command, args []string, stdout, stderr io.Writer) int {
	status := 2
	root.Version = release.Version()
	root.SilenceErrors = true
	root.SilenceUsage = true
	root.CompletionOptions.DisableDefaultCmd = true
	root.PersistentPreRunE = func(command *cobra.Command, _ []string) error {
		if err := command.ValidateRequiredFlags(); err != nil {
			return err
		}
		status = 1
		if os.Geteuid() != 0 && command.Name() != "help" {
			return errors.New(command.Name() + " needs root")
		}

		return nil
	}
	root.SetVersionTemplate(root.Use + " {{.Version}}\n")
	root.SetArgs(args)
	root.SetOut(stdout)
	root.SetErr(stderr)
	if err := root.ExecuteContext(ctx); err != nil {
		_, _ = fmt.Fprintln(stderr, root.Use+":", err)

		return status
	}

	return 0
}

// Say prints a line. A failed write cannot be reported.
func Say(command *cobra.Command, format string, args ...any) {
	_, _ = fmt.Fprintf(command.OutOrStdout(), format+"\n", args...)
}

// WithStatusIfAny is WithStatus for a command that also works on a removed node, whose agent is stopped. The work then gets no client, and
// an empty status.
func WithStatusIfAny(ctx context.Context, group Group, work func(*dbusapi.Client, *levels.Status) error) error {
	const advice = "see: systemctl status cssc-agent"
	if errors.Is(WithStatus(ctx, group, advice, func(*dbusapi.Client, *levels.Status) error { return nil }), dbusapi.ErrNoAgent) {
		return work(nil, &levels.Status{})
	}

	return WithStatus(ctx, group, advice, work)
}

// WithStatus runs the work of a command that needs the agent. advice ends the error if that does not answer.
func WithStatus(ctx context.Context, group Group, advice string, work func(*dbusapi.Client, *levels.Status) error) error {
	if group != "" {
		advice = "check that the agent runs, and that the cluster has the group " + group.String()
	}
	client, err := group.connect(ctx, nil)
	if err != nil {
		return fmt.Errorf("%w; %s", err, advice)
	}
	defer func() { _ = client.Close() }()
	status, err := client.Status(ctx)
	if err != nil {
		return fmt.Errorf("%w; %s", err, advice)
	}
	if err = work(client, status); err != nil && group != "" {
		return errors.New(group.Advise(err.Error()))
	}

	return err
}
