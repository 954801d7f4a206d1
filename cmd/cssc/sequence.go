package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/internal/diagnose"
	"github.com/cssc-ha/cssc/levels"
)

// busyInterval is the interval between requests to a busy agent.
const busyInterval = 200 * time.Millisecond

func (a *app) sequenceCommand() *cobra.Command {
	return groupCommand("sequence", "Show the run in progress; retry, skip or abort a held run",
		a.sequenceShowCommand(),
		a.resolveCommand("retry", "Retry the failed participants of a held run",
			"retries the failed participants", (*connection).Retry),
		a.resolveCommand("skip", "Continue a held run without the failed participants",
			"continues without the failed participants", (*connection).Skip),
		a.resolveCommand("abort", "End a held run as failed",
			"ends as failed", (*connection).Abort),
	)
}

func (a *app) sequenceShowCommand() *cobra.Command {
	return &cobra.Command{
		Use:     "show",
		Short:   "Show the run in progress with its participants",
		Example: "  cssc sequence show",
		Args:    arguments(0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			status, err := a.status(cmd.Context())
			if err != nil {
				return err
			}
			switch {
			case a.asJSON:
				return a.printJSON(status.Run)
			case status.Run == nil:
				a.printf("no sequence is running; earlier runs: cssc history\n")
			case a.terminalOut:
				a.printf("%s", a.runScreen(status))
			default:
				a.printf("%s", runLines(status.Run))
			}

			return nil
		},
	}
}

func (a *app) resolveCommand(
	verb, short, effect string, act func(*connection, context.Context, levels.Sequence) error,
) *cobra.Command {
	return &cobra.Command{
		Use:   verb + " [SEQUENCE]",
		Short: short,
		Long: short + ".\n\nSEQUENCE is " + oneOf(sequenceNames()) +
			". The default is the held one.",
		Example:           "  cssc sequence " + verb + " init",
		ValidArgsFunction: completeFirst(a.completeHeld),
		Args:              arguments(0, "SEQUENCE"),
		RunE: func(cmd *cobra.Command, args []string) error {
			sequence, err := levels.ParseSequence(first(args))
			if err != nil && len(args) > 0 {
				return cli.Fail(cli.Usage, fmt.Errorf("sequence %q: no such sequence", args[0]), "the sequences are: "+oneOf(sequenceNames()))
			}

			return a.withAgent(cmd.Context(), callTimeout, func(ctx context.Context, agent *connection) error {
				if len(args) == 0 {
					if sequence, err = heldSequence(ctx, agent); err != nil {
						return err
					}
				}
				if err := act(agent, ctx, sequence); err != nil {
					return cli.Prefixed(verb+" "+sequence.String(), err)
				}

				return a.printResult(actionDocument{Action: verb, Sequence: sequence.String()}, "%s %s; progress: cssc status\n", sequence, effect)
			})
		},
	}
}

// heldSequence returns the sequence that is held now.
func heldSequence(ctx context.Context, agent *connection) (levels.Sequence, error) {
	status, err := agent.Status(ctx)
	if err != nil {
		return 0, err
	}
	if !diagnose.IsHeld(status) {
		return 0, fmt.Errorf("no run is held: %w", levels.ErrNotHeld)
	}

	return status.Run.Sequence, nil
}

func sequenceNames() []string { return cli.Map(levels.Sequences(), levels.Sequence.String) }

// runLines formats a run for the plain status: the lines "run", "participant" and "resume".
func runLines(run *levels.RunView) string {
	var lines strings.Builder
	fmt.Fprintf(&lines, "run %d sequence=%s level=%s phase=%s cause=%s reason=%s\n",
		run.Run, run.Sequence, run.Level, run.Phase, quoted(run.Cause), quoted(run.Reason))
	for _, participant := range run.Participants {
		fmt.Fprintf(&lines, "participant %s kind=%s position=%s outcome=%s reason=%s\n", quoted(participant.Name),
			participant.Kind, participant.Position, participant.Outcome, quoted(participant.Reason))
	}
	if run.Phase == levels.PhaseHeld {
		for _, verb := range []string{"retry", "skip", "abort"} {
			fmt.Fprintf(&lines, "resume %q\n", "cssc sequence "+verb+" "+run.Sequence.String())
		}
	}

	return lines.String()
}

func (a *app) syncCommand() *cobra.Command {
	return a.actionCommand(action{
		name: "sync", short: "Start missing units of levels that are already reached, in level order",
		send: (*connection).syncWhenIdle, limit: callTimeout,
		done: "the agent is starting the missing units; result: cssc members",
	})
}

// syncWhenIdle repeats the request while the agent is busy with a run or another sync. Every
// change of a unit file starts a sync.
func (c *connection) syncWhenIdle(ctx context.Context) error {
	defer cli.BeginWait(ctx, "the end of the run or sync in progress").End()
	err := c.Sync(ctx)
	for errors.Is(err, levels.ErrBusy) && cli.Sleep(ctx, busyInterval) {
		if again := c.Sync(ctx); again == nil || ctx.Err() == nil { // a timeout during the request keeps ErrBusy as the cause
			err = again
		}
	}

	return err
}

func (a *app) reloadCommand() *cobra.Command {
	return a.actionCommand(action{
		name: "reload", short: "Make the agent reload its configuration",
		send: (*connection).Reload, limit: reloadTimeout,
		done: "the configuration is loaded",
	})
}
