package main

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/dbusapi"
)

const eventTimeLayout = "2006-01-02T15:04:05.000Z07:00"

func (a *app) eventsCommand() *cobra.Command {
	var follow bool
	var limit int
	cmd := &cobra.Command{
		Use:   "events",
		Short: "Print past events, or follow new ones, one per line",
		Long: "Print the events of this node from the history of runs, one per line. With --follow,\n" +
			"keep printing new events as they happen.",
		Example: "  cssc events\n  cssc events --follow --json",
		Args:    arguments(0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if limit < 0 {
				return cli.Usagef("cssc events: --limit %d: must not be negative", limit)
			}
			if follow {
				return a.withAgent(cmd.Context(), 0, func(ctx context.Context, agent *connection) error {
					return a.followEvents(ctx, agent, limit)
				})
			}
			records, err := a.history(cmd.Context(), "", max(limit, 1))
			if err != nil || limit == 0 {
				return err
			}

			return a.printEvents(pastEvents(records))
		},
	}
	cmd.Flags().BoolVarP(&follow, "follow", "f", false, "keep printing new events")
	cmd.Flags().IntVarP(&limit, "limit", "n", 10, "start with the last `RUNS` runs of the history")
	noCompletion(cmd, "limit")

	return cmd
}

// followEvents prints events until ctx ends, --timeout expires or the bus connection is lost.
func (a *app) followEvents(ctx context.Context, agent *connection, limit int) error {
	events, err := agent.Events(ctx)
	if err != nil {
		return err
	}
	if limit > 0 {
		records, err := agent.NodeHistory(ctx, "", limit)
		if err != nil {
			return err
		}
		if err := a.printEvents(pastEvents(records)); err != nil {
			return err
		}
	}
	for happened := range events {
		if err := a.printEvents([]event{happened}); err != nil {
			return err
		}
	}
	select {
	case <-ctx.Done():
		return nil // a planned end
	default:
		return fmt.Errorf("follow events: %w", dbusapi.ErrNoBus)
	}
}

func (a *app) printEvents(events []event) error {
	p := a.paint()
	for _, happened := range events {
		if a.asJSON {
			if err := a.printJSONLine(happened); err != nil {
				return err
			}

			continue
		}
		name := happened.Name
		switch name {
		case "ComponentFailed", eventAgentLost:
			name = p.bad(name)
		case "SequenceFinished", "MasterReady", "NodeQualified":
			name = p.good(name)
		}
		at := orDash(localTime(happened.At, eventTimeLayout))
		if err := a.write(p.dim(at) + " " + name + fieldText(happened.Fields) + "\n"); err != nil {
			return err
		}
	}

	return nil
}

// fieldText formats the fields as key=value pairs, sorted by key.
func fieldText(fields map[string]any) string {
	var words strings.Builder
	for _, key := range slices.Sorted(maps.Keys(fields)) {
		if value := fmt.Sprint(fields[key]); value != "" {
			fmt.Fprintf(&words, " %s=%s", printable(key), quoted(value))
		}
	}

	return words.String()
}
