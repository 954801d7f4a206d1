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
			var last error

			return cli.WhileBusy(ctx, "the end of the run or sync in progress", 0, func() error {
				if err := agent.Sync(ctx); err == nil || last == nil || ctx.Err() == nil { // a timeout during a request keeps "busy" as the cause
					last = err
				}

				return last
			})
		},
		Limit: cli.CallTimeout,
		Done:  "the agent is starting the missing units; result: cssc members",
	})
}
