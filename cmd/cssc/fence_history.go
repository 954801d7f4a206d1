package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/dbusapi"
	"github.com/cssc-ha/cssc/internal/diagnose"
	"github.com/cssc-ha/cssc/levels"
)

func (a *app) fenceHistoryCommand() *cobra.Command {
	var limit int
	cmd := &cobra.Command{
		Use:     "history",
		Short:   "Show the attempts of all nodes to switch a node, with each run of an agent",
		Example: "  cssc fence history --limit 5",
		Args:    arguments(0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if limit < 0 {
				return cli.Usagef("cssc fence history: --limit %d: must not be negative", limit)
			}

			return a.withAgent(cmd.Context(), historyTimeout, func(ctx context.Context, agent *connection) error {
				status, err := agent.Status(ctx)
				if err != nil {
					return err
				}
				attempts, missing := readFenceAttempts(ctx, agent, status, limit)
				if err := ctx.Err(); err != nil {
					return err
				}
				a.warnMissing(missing)

				return a.printAttempts(attempts)
			})
		},
	}
	cmd.Flags().IntVarP(&limit, "limit", "n", recentRuns, "show at most this many `ATTEMPTS`; 0 shows all")
	noCompletion(cmd, "limit")

	return cmd
}

// FenceHistory returns the newest attempts of a node first; "" is this node. An agent of an earlier release has none.
func (c *connection) FenceHistory(ctx context.Context, node string, limit int) ([]levels.FenceAttempt, error) {
	texts, err := c.Client.FenceHistory(ctx, levels.NodeID(node), limit)
	if err != nil && !errors.Is(err, dbusapi.ErrUnknownCall) {
		return nil, err
	}
	attempts := make([]levels.FenceAttempt, len(texts))
	for i, text := range texts {
		if err := json.Unmarshal([]byte(text), &attempts[i]); err != nil {
			return nil, fmt.Errorf("read the history of fencing: %w; cssc and the agent may have different versions: cssc version", err)
		}
	}

	return attempts, nil
}

// readFenceAttempts returns the newest attempts of all nodes first; limit 0 means all.
func readFenceAttempts(ctx context.Context, agent *connection, status *levels.Status, limit int) ([]levels.FenceAttempt, []missingNode) {
	var all []levels.FenceAttempt
	var missing []missingNode
	for _, node := range diagnose.Agents(status) {
		attempts, err := agent.FenceHistory(ctx, string(node.Node), limit)
		if all = append(all, attempts...); err != nil {
			missing = append(missing, missingNode{string(node.Node), err.Error()})
		}
	}
	slices.SortStableFunc(all, func(x, y levels.FenceAttempt) int { return attemptStart(y).Compare(attemptStart(x)) })
	if limit > 0 {
		all = all[:min(len(all), limit)]
	}

	return all, missing
}

func attemptStart(attempt levels.FenceAttempt) time.Time {
	return record{StartedAt: attempt.StartedAt}.begin()
}

func (a *app) printAttempts(attempts []levels.FenceAttempt) error {
	if a.asJSON {
		return a.printJSON(attempts)
	}
	p := a.paint()
	if len(attempts) == 0 && a.terminalOut {
		a.printf("%s\n", p.dim("no node has been fenced"))
	}
	for _, attempt := range attempts {
		a.printf("%s  %s by %s, %s%s, term %d, cause: %s\n", clockText(attempt.StartedAt), p.strong(attemptTitle(attempt)),
			printable(string(attempt.Node)), printable(string(attempt.Outcome)), optional(" after ", attemptDuration(attempt)),
			attempt.Term, printable(attempt.Cause))
		for _, step := range attempt.Steps {
			a.printf("  %s\n", a.fenceStepText(step))
		}
		if attempt.Error != "" {
			a.printf("  %s\n", printable(attempt.Error))
		}
	}

	return nil
}

// attemptTitle returns a text such as "off n1".
func attemptTitle(attempt levels.FenceAttempt) string {
	return printable(fmt.Sprintf("%s %s", attempt.Action, attempt.Target))
}

// attemptDuration returns "" if the attempt has not ended.
func attemptDuration(attempt levels.FenceAttempt) string {
	if attempt.TookUSec == 0 {
		return ""
	}

	return durationText(time.Duration(attempt.TookUSec) * time.Microsecond)
}

func (a *app) fenceStepText(step levels.FenceStep) string {
	result := a.paint().good("confirmed")
	if step.Error != "" {
		result = a.paint().bad("failed")
	}
	detail := step.Error
	if step.Effect == levels.FenceOffOrSuspended {
		detail = "it was already off or suspended"
	}

	return fmt.Sprintf("%s: %s after %s%s", printable(fmt.Sprintf("%s (%s) %s", step.Device, step.Agent, step.Action)), result,
		durationText(time.Duration(step.TookUSec)*time.Microsecond), printable(optional(": ", detail)))
}

// addAttempts merges attempts into the table of the records by their times, and keeps limit rows; 0 = all. Both begin with the newest.
func (a *app) addAttempts(g *grid, records []record, attempts []levels.FenceAttempt, limit int) *grid {
	for _, attempt := range slices.Backward(attempts) {
		outcome := printable(string(attempt.Outcome))
		if attempt.Outcome == levels.FenceConfirmed && a.terminalOut {
			outcome = runMark(a.paint(), "completed") + " " + outcome
		} else if a.terminalOut {
			outcome = runMark(a.paint(), outcome) + " " + outcome
		}
		cells := []string{
			printable(string(attempt.Node)), "-", "fence " + attemptTitle(attempt), outcome, decimal(attempt.Term),
			clockText(attempt.StartedAt), attemptDuration(attempt), printable(attempt.Cause), printable(attempt.Error),
		}
		at := slices.IndexFunc(records, func(r record) bool { return r.begin().Before(attemptStart(attempt)) })
		if at < 0 {
			at = len(records)
		}
		records = records[:at] // later attempts come before this one
		g.rows = slices.Insert(g.rows, at, cells[len(cells)-len(g.header):])
	}
	if limit > 0 {
		g.rows = g.rows[:min(len(g.rows), limit)]
	}

	return g
}
