package sequence

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
)

func syncCommand(a *cli.App) *cobra.Command {
	return cli.ActionCommand(a, cli.Action{
		Name: "sync", Short: "Start missing units of levels that are already reached, in level order",
		Send: func(agent *cli.Agent, ctx context.Context) error { // every change of a unit file starts a sync
			return cli.WhileBusy(ctx, "the end of the run or sync in progress", 0, func() error { return agent.Sync(ctx) })
		},
		Limit: cli.CallTimeout,
		Done:  "the agent is starting the missing units; result: cssc members",
	})
}
