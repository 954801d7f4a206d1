package operate

import (
	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/dbusapi"
	"github.com/cssc-ha/cssc/levels"
)

func lockable(_ *levels.Status, node levels.NodeView) bool { return node.Eligible && node.Qualified }

func lockCommand(a *cli.App) *cobra.Command {
	cmd := roleCommand(a, "lock", "Prevent a node from holding a role until it is unlocked", levels.OperationDisqualify, noSuccessor)
	cmd.ValidArgsFunction = cli.CompleteFirst(cli.CompleteNodes(a, lockable))

	return cmd
}

// roleCommand returns what cssc lock and cssc unlock have in common. forced is as for cli.OperationFlags.Add.
func roleCommand(a *cli.App, name, short string, kind levels.OperationKind, forced string) *cobra.Command {
	var flags cli.OperationFlags
	cmd := &cobra.Command{
		Use:     name + " [NODE]",
		Short:   short,
		Long:    short + ". NODE defaults to this node.",
		Example: "  cssc " + name + " n2\n  cssc " + name + " --dry-run",
		RunE: func(cmd *cobra.Command, args []string) error {
			return operate(cmd.Context(), a, flags, dbusapi.OperationRequest{Kind: kind, Node: levels.NodeID(cli.FirstArgument(args))})
		},
	}
	addFlags(cmd, &flags, forced)

	return cmd
}
