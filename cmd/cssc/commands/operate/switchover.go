package operate

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/dbusapi"
	"github.com/cssc-ha/cssc/internal/base/shell"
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
		Use:   "switchover [SERVICE]",
		Short: "Hand over the master role to the vice or to another node",
		Long: "Hand over the master role: demote the master level by level, then promote the vice or the " +
			"named node. The command can be run on any node, and does not wait for a lease to expire. " +
			"A SERVICE or an address selects its group.",
		Example: "  cssc switchover\n  cssc switchover --to n3 --reason 'new memory for n1'",

		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) > 0 {
				if err := selectGroupOf(cmd, a, args[0]); err != nil {
					return err
				}
			}

			return operate(cmd.Context(), a, flags, dbusapi.OperationRequest{Kind: levels.OperationSwitchover, To: levels.NodeID(to)})
		},
	}
	addFlags(cmd, &flags, noSuccessor)
	cmd.Flags().StringVar(&to, "to", "", "the `NODE` that takes over; default: the vice")
	cli.SetCompletion(cmd, "to", cli.CompleteNodes(a, successor))

	return cmd
}

// selectGroupOf selects the group of a service or an address. Any other word is most likely a node or a group without its flag.
func selectGroupOf(cmd *cobra.Command, a *cli.App, name string) error {
	named := a.Group
	flag := "--to "
	status, _ := a.InGroup("").Status(cmd.Context()) // FindOwner handles the error
	status = cmp.Or(status, &levels.Status{})
	if !slices.ContainsFunc(status.Nodes, func(node levels.NodeView) bool { return string(node.Node) == name }) {
		switch isFound, err := a.FindOwner(cmd.Context(), name); {
		case isFound && a.IsGroupNamed && a.Group != named:
			return cli.Misuse(cmd, fmt.Sprintf("%q is in the group %s", name, cli.GroupName(a.Group)), "omit it, or --group")
		case isFound, err != nil:
			return err
		case slices.ContainsFunc(status.Groups, func(group levels.GroupView) bool { return group.Name == name }):
			flag = "--group "
		}
	}

	return cli.Misuse(cmd, fmt.Sprintf("unexpected argument %q", name), "did you mean: cssc switchover "+flag+shell.Quote(name))
}
