// Package group has cssc group.
package group

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/configure"
	"github.com/cssc-ha/cssc/cmd/cssc/edit"
	"github.com/cssc-ha/cssc/cmd/cssc/render"
	"github.com/cssc-ha/cssc/internal/explain/diagnose"
	"github.com/cssc-ha/cssc/levels"
)

// Command returns cssc group.
func Command(a *cli.App) *cobra.Command {
	return cli.GroupCommand("group", "List, add or remove groups, each with its own master", listCommand(a), addCommand(a), removeCommand(a))
}

func addCommand(a *cli.App) *cobra.Command {
	var prefer, failback string
	cmd := &cobra.Command{
		Use:   "add NAME",
		Short: "Add a group of services and addresses that fails over by itself",
		Long: "Add a [[group]] to the agreed cssc.toml, apply it as cssc apply does, and wait for its master. Every node " +
			"must answer. If the group exists, the given options replace its settings, and an empty one removes it.",
		Example: "  cssc group add jobs --prefer n2 --failback 5m\n  cssc service add scheduler --group jobs",

		ValidArgsFunction: cli.CompleteFirst(cli.CompleteGroups(a)),
	}
	cmd.Flags().StringVar(&prefer, "prefer", "", "the `NODE` that comes first in its elections")
	cmd.Flags().StringVar(&failback, "failback", "", "return to that node when it has been healthy for this `TIME` (default: as the cluster)")
	cli.SetCompletion(cmd, "failback", cli.CompleteFixed("0s", "1m", "5m"))
	cli.SetCompletion(cmd, "prefer", cli.CompleteNodes(a, func(_ *levels.Status, node levels.NodeView) bool { return node.Eligible }))

	return configure.EditCommand(a, "", cmd, func(args []string) (edit.Edit, error) {
		return edit.AddGroup(args[0], cli.IfGiven(cmd, "prefer", prefer), cli.IfGiven(cmd, "failback", failback))
	})
}

func removeCommand(a *cli.App) *cobra.Command {
	cmd := &cobra.Command{
		Use:     "remove NAME",
		Short:   "Remove a group that has no services and addresses left",
		Example: "  cssc group remove db",

		ValidArgsFunction: cli.CompleteFirst(cli.CompleteGroups(a)),
	}

	return configure.EditCommand(a, "", cmd, func(args []string) (edit.Edit, error) {
		status, err := a.InGroup(args[0]).Status(cmd.Context())

		return edit.RemoveGroup(args[0], err != nil || !diagnose.IsIdle(status))
	})
}

func listCommand(a *cli.App) *cobra.Command {
	return &cobra.Command{
		Use: "list", Short: "List the groups with their masters", Example: "  cssc group list",
		RunE: a.OnStatus(cli.CallTimeout, func(_ context.Context, _ *cli.Agent, status *levels.Status, _ []string) error {
			return a.PrintList(render.Groups(status), render.GroupGrid(a, status, ""), "")
		}),
	}
}
