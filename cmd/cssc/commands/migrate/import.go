package migrate

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/commands/migrate/importer"
	"github.com/cssc-ha/cssc/cmd/cssc/commands/migrate/importer/keepalived"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/base/secretarg"
)

// importTimeout allows for hundreds of entries, each of which is checked with all before it.
const importTimeout = 2 * time.Minute

func importCommand(a *cli.App) *cobra.Command {
	return cli.GroupCommand("import", "Translate the configuration of keepalived or Pacemaker",
		importKeepalivedCommand(a), importPacemakerCommand(a))
}

// translate runs a translation on top of this machine's configuration. It returns when ctx ends: a pipe can block forever.
func translate(ctx context.Context, a *cli.App, work func(importer.Base) (importer.Result, error)) (importer.Result, error) {
	ctx, cancel := a.Limited(ctx, importTimeout)
	defer cancel()
	result, err := cli.UntilDone(ctx, func() (importer.Result, error) {
		base, err := importer.ReadBase(names.ConfigDir)
		if err != nil {
			return importer.Result{}, err
		}
		base.Interfaces, _ = config.Interfaces() // without them, the verdict names each guess

		return work(base)
	})
	if errors.Is(err, context.DeadlineExceeded) {
		err = cli.Fail(cli.Timeout, fmt.Errorf("read and translate the files: %w", err), "allow more time: --timeout 10m")
	} else if err != nil && !cli.HasStatus(err) {
		err = cli.Fail(cli.Failed, err)
	}

	return result, err
}

// printImport prints the configuration on standard output and the verdict on standard error.
func printImport(a *cli.App, result importer.Result, showsAll bool) error {
	document := ImportDocument{Complete: result.IsComplete(), Configuration: result.Text, Findings: result.Findings}
	secretarg.ProtectOutput(a.Out)
	if err := a.PrintResult(document, "%s", result.Text); err != nil {
		return err
	}
	switch {
	case a.AsJSON:
	case showsAll:
		a.PrintErrorf("%s", result.Verdict())
	default:
		a.PrintErrorf("%s", result.Brief())
	}
	if !result.IsComplete() {
		return cli.StatusError(cli.Attention)
	}

	return nil
}

// ImportDocument is the output of cssc import.
type ImportDocument struct {
	Complete      bool               `json:"complete"`
	Configuration string             `json:"configuration"`
	Findings      []importer.Finding `json:"findings"`
}

func importKeepalivedCommand(a *cli.App) *cobra.Command {
	var showsAll bool
	cmd := &cobra.Command{
		Use:   "keepalived [[NODE=]FILE...]",
		Short: "Print the translation of keepalived.conf",
		Long: "Print a cssc.toml for the keepalived.conf of one or several nodes, and on standard error what " +
			"differs and what is lost. Nothing is changed. The default is the file that keepalived uses on each node of the cluster.",
		Example: "  cssc import keepalived\n  cssc import keepalived n1=first.conf n2=second.conf",
		Args:    cobra.ArbitraryArgs,

		ValidArgsFunction: cli.CompleteFiles,
		RunE: func(cmd *cobra.Command, args []string) error {
			result, err := translate(cmd.Context(), a, func(base importer.Base) (importer.Result, error) {
				if len(args) == 0 {
					return keepalived.Translate(base, keepalivedSources(cmd.Context(), a, base)...)
				}

				return keepalived.Translate(base, lists.Map(args, keepalived.ParseSource)...)
			})
			if err != nil {
				return err
			}

			return printImport(a, result, showsAll)
		},
	}
	addAllFlag(cmd, &showsAll)

	return cmd
}

func addAllFlag(cmd *cobra.Command, showsAll *bool) {
	cmd.Flags().BoolVar(showsAll, "all", false, "also print what is the same, and what differs for every configuration")
}
