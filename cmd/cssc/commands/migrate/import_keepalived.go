package migrate

import (
	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/commands/migrate/importer"
	"github.com/cssc-ha/cssc/cmd/cssc/commands/migrate/importer/keepalived"
	"github.com/cssc-ha/cssc/internal/lists"
)

func importKeepalivedCommand(a *cli.App) *cobra.Command {
	return &cobra.Command{
		Use:   "keepalived [[NODE=]FILE...]",
		Short: "Print the translation of keepalived.conf",
		Long: "Print a cssc.toml for the keepalived.conf of one or several nodes, and on standard error what " +
			"is the same, what differs and what is lost. Nothing is changed. The default is " + keepalived.DefaultFile + ".",
		Example: "  cssc import keepalived\n  cssc import keepalived n1=first.conf n2=second.conf",
		Args:    cobra.ArbitraryArgs,

		ValidArgsFunction: cli.CompleteFiles,
		RunE: func(cmd *cobra.Command, args []string) error {
			result, err := translate(cmd.Context(), a, func(base importer.Base) (importer.Result, error) {
				return keepalived.Translate(base, lists.Map(args, keepalived.ParseSource)...)
			})
			if err != nil {
				return err
			}

			return printImport(a, result)
		},
	}
}
