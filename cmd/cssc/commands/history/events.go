package history

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/render"
	"github.com/cssc-ha/cssc/dbusapi"
)

func eventsCommand(a *cli.App) *cobra.Command {
	var follow bool
	var limit int
	cmd := &cobra.Command{
		Use:   "events",
		Short: "Print past events, or follow new ones, one per line",
		Long: "Print the events of this node from the history of runs, one per line. With --follow, " +
			"keep printing new events as they happen.",
		Example: "  cssc events\n  cssc events --follow --json",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if follow {
				return a.WithAgent(cmd.Context(), 0, func(ctx context.Context, agent *cli.Agent) error {
					return followEvents(ctx, a, agent, limit)
				})
			}
			records, err := a.History(cmd.Context(), "", max(limit, 1))
			if err != nil || limit == 0 {
				return err
			}

			return render.PrintEvents(a, render.PastEvents(records))
		},
	}
	cmd.Flags().BoolVarP(&follow, "follow", "f", false, "keep printing new events")
	cli.AddLimitFlag(cmd, &limit, 10, "start with the last `RUNS` runs of the history")

	return cmd
}

// followEvents prints events until ctx ends, --timeout expires or the bus connection is lost.
func followEvents(ctx context.Context, a *cli.App, agent *cli.Agent, limit int) error {
	events, err := agent.Events(ctx)
	if err != nil {
		return err
	}
	if limit > 0 {
		records, err := agent.NodeHistory(ctx, "", limit)
		if err != nil {
			return err
		}
		if err := render.PrintEvents(a, render.PastEvents(records)); err != nil {
			return err
		}
	}
	for happened := range events {
		if err := render.PrintEvents(a, []cli.Event{happened}); err != nil {
			return err
		}
	}
	if ctx.Err() == nil {
		return fmt.Errorf("follow events: %w", dbusapi.ErrNoBus)
	}

	return nil // a planned end
}
