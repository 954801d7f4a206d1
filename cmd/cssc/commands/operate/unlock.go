package operate

import (
	"cmp"
	"context"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/dbusapi"
	"github.com/cssc-ha/cssc/internal/explain/diagnose"
	"github.com/cssc-ha/cssc/levels"
)

func unlockCommand(a *cli.App) *cobra.Command {
	cmd := roleCommand(a, "unlock", "Allow a node to hold a role again", levels.OperationQualify, "")
	cmd.ValidArgsFunction = cli.CompleteFirst(cli.CompleteNodes(a, func(_ *levels.Status, node levels.NodeView) bool {
		return node.Eligible && !node.Qualified || diagnose.InBackoff(node) // an unlock also ends the back-off after a failed promote
	}))
	unlock := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := unlock(cmd, args); err != nil || cmd.Flag("dry-run").Value.String() == "true" {
			return err
		}

		return endBackoffs(cmd.Context(), a, levels.NodeID(cli.FirstArgument(args)))
	}

	return cmd
}

// endBackoffs ends the back-off of a node in the other groups. By themselves, they follow only the lock of their machine.
func endBackoffs(ctx context.Context, a *cli.App, node levels.NodeID) error {
	cluster, err := a.Status(ctx)
	if err != nil {
		return cli.Prefixed("the node is unlocked, but its groups were not asked for a back-off", err)
	}
	for _, answer := range cli.AskGroups(ctx, a.Silent(), cluster.Groups, func(own *cli.App, status *levels.Status) (bool, error) {
		if view := diagnose.FindNode(status.Nodes, cmp.Or(node, status.Node)); !view.Qualified || !diagnose.InBackoff(view) {
			return false, nil
		}

		return true, operate(ctx, own, cli.OperationFlags{Yes: true}, dbusapi.OperationRequest{Kind: levels.OperationQualify, Node: node})
	}) {
		err = cmp.Or(err, answer.Err)
		if answer.Value && answer.Err == nil {
			a.Say("group %s: the back-off has ended", answer.Group)
		}
	}

	return err
}
