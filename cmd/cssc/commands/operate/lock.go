package operate

import (
	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/dbusapi"
	"github.com/cssc-ha/cssc/levels"
)

func lockable(_ *levels.Status, node levels.NodeView) bool { return node.Eligible && node.Qualified }

func lockCommand(a *cli.App) *cobra.Command {
	cmd, flags := roleCommand(a, "lock", "Prevent a node from holding a role until it is unlocked", levels.OperationDisqualify)
	cmd.ValidArgsFunction = cli.CompleteFirst(cli.CompleteNodes(a, lockable))
	flags.Add(cmd, true)

	return cmd
}

// roleCommand returns what cssc lock and cssc unlock have in common.
func roleCommand(a *cli.App, name, short string, kind levels.OperationKind) (*cobra.Command, *cli.OperationFlags) {
	flags := &cli.OperationFlags{}

	return &cobra.Command{
		Use:     name + " [NODE]",
		Short:   short,
		Long:    short + ". NODE defaults to this node.",
		Example: "  cssc " + name + " n2\n  cssc " + name + " --dry-run",
		RunE: func(cmd *cobra.Command, args []string) error {
			return operate(cmd.Context(), a, *flags, dbusapi.OperationRequest{Kind: kind, Node: levels.NodeID(cli.FirstArgument(args))})
		},
	}, flags
}
