package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/dbusapi"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/base/release"
	"github.com/cssc-ha/cssc/internal/explain/diagnose"
)

// NewRoot returns the command cssc with the flags that all commands have.
func NewRoot(a *App, commands ...*cobra.Command) *cobra.Command {
	root := &cobra.Command{
		Use:               "cssc",
		Short:             "Show and control the services of a cluster",
		Args:              subcommands,
		RunE:              func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
		SilenceErrors:     true,
		SilenceUsage:      true,
		DisableAutoGenTag: true,
		Version:           release.Version(),
	}
	root.SetVersionTemplate("cssc {{.Version}}\n")
	root.Flags().Bool("version", false, "print the version of cssc")
	root.PersistentFlags().BoolVar(&a.AsJSON, "json", false, "print JSON, as described in cssc-json(5)")
	root.PersistentFlags().BoolVarP(&a.IsVerbose, "verbose", "v", false, "on a terminal, also print each step of a change")
	root.PersistentFlags().StringVar(&a.Address, "bus", "", "connect to this D-Bus `ADDRESS` instead of the system bus")
	root.PersistentFlags().DurationVar(&a.Timeout, "timeout", 0, "give up after this time, such as 90s or 10m")
	a.addGroupFlag(root)
	root.CompletionOptions.SetDefaultShellCompDirective(cobra.ShellCompDirectiveNoFileComp)
	root.SetFlagErrorFunc(flagError)
	root.PersistentPreRunE = func(cmd *cobra.Command, _ []string) error {
		cmd.SetContext(a.withNotices(cmd))
		if a.Timeout < 0 {
			return Usagef("--timeout %s: must not be negative", a.Timeout)
		}
		if err := checkReason(cmd); err != nil {
			return err
		}

		return a.selectGroup(cmd)
	}
	root.AddCommand(commands...)
	checkArguments(commands)

	return root
}

// Run carries out one command line and returns the exit status.
func (a *App) Run(root *cobra.Command, args []string) int {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()
	root.SetArgs(args)
	root.SetIn(a.In)
	root.SetOut(a.Out)
	root.SetErr(a.Err)

	return a.Finish(ctx, root.ExecuteContext(ctx))
}

// StatusError is an error that sets the exit status and prints nothing.
type StatusError int

// Error implements error.
func (e StatusError) Error() string { return fmt.Sprintf("exit status %d", int(e)) }

// Finish prints the error and returns the exit status.
func (a *App) Finish(ctx context.Context, err error) int {
	if err == nil {
		return OK
	}
	if status, ok := errors.AsType[StatusError](err); ok {
		return int(status)
	}
	if ctx.Err() != nil && errors.Is(err, context.Canceled) {
		a.PrintError("interrupted; the agent is still processing the request", "progress: cssc status")

		return Interrupted
	}
	code, hints := Classify(err)
	text := err.Error()
	if errors.Is(err, dbusapi.ErrNoAgent) && IsStandaloneBoot(names.RunDir) {
		text += ": " + diagnose.StandaloneBoot
		hints = []string{"to rejoin the cluster: reboot, or: systemctl start cssc-agent"}
	}
	if errors.Is(err, dbusapi.ErrNoAgent) && a.Group != "" && AskBriefly(ctx, a.InGroup("").Status) != nil {
		text = "group " + a.Group + " has not started on this node"
		hints = []string{agentJournalHint}
	}
	a.PrintError(text, hints...)

	return code
}
