package operate

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/dbusapi"
	"github.com/cssc-ha/cssc/internal/shell"
	"github.com/cssc-ha/cssc/levels"
)

// successor reports whether the node can be the target of a switchover.
func successor(status *levels.Status, node levels.NodeView) bool {
	return lockable(status, node) && node.Node != status.Master && (node.Self || node.Alive)
}

func switchoverCommand(a *cli.App) *cobra.Command {
	var flags cli.OperationFlags
	var to string
	cmd := &cobra.Command{
		Use:   "switchover",
		Short: "Hand over the master role to the vice or to another node",
		Long: "Hand over the master role: demote the master level by level, then promote the vice or the " +
			"named node. The command can be run on any node, and does not wait for a lease to expire.",
		Example: "  cssc switchover\n  cssc switchover --to n3 --reason 'new memory for n1'",
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) != 1 {
				return cli.Arguments(cmd, args)
			}

			return cli.Misuse(cmd, fmt.Sprintf("unexpected argument %q", args[0]),
				"did you mean: cssc switchover --to "+shell.Quote(args[0]))
		},
		RunE: func(cmd *cobra.Command, _ []string) error {
			return operate(cmd.Context(), a, flags, dbusapi.OperationRequest{Kind: levels.OperationSwitchover, To: levels.NodeID(to)})
		},
	}
	flags.Add(cmd, noSuccessor)
	cmd.Flags().StringVar(&to, "to", "", "the `NODE` that takes over; default: the vice")
	cli.SetCompletion(cmd, "to", cli.CompleteNodes(a, successor))

	return cmd
}
