package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/internal/diagnose"
)

func (a *app) historyCommand() *cobra.Command {
	var limit int
	var all bool
	cmd := &cobra.Command{
		Use:   "history [NODE] [RUN]",
		Short: "List the runs of sequences, newest first, or show one run",
		Long: "List the runs of sequences on this node, on NODE, or with --all on every node, newest\n" +
			"first, together with the attempts to fence a node. With RUN, a number from the first\n" +
			"column, show that run with its levels, waits and participants.",
		Example: "  cssc history --limit 5\n" +
			"  cssc history 12\n" +
			"  cssc history n2 8\n" +
			"  cssc history --all",
		Args:              arguments(0, "NODE", "RUN"),
		ValidArgsFunction: a.completeNodeOrRun,
		RunE: func(cmd *cobra.Command, args []string) error {
			if limit < 0 {
				return cli.Usagef("cssc history: --limit %d: must not be negative", limit)
			}
			choice, err := parseNodeAndRun(cmd, args)
			if err != nil {
				return err
			}
			if all && len(args) > 0 {
				return cli.Usagef("cssc history --all: takes neither NODE nor RUN")
			}
			switch {
			case all:
				return a.listAll(cmd.Context(), limit)
			case choice.given:
				return a.showRun(cmd.Context(), choice)
			default:
				return a.listHistory(cmd.Context(), choice.node, limit)
			}
		},
	}
	cmd.Flags().IntVarP(&limit, "limit", "n", 20, "show at most this many `RUNS`; 0 shows all")
	cmd.Flags().BoolVar(&all, "all", false, "show the runs of every node")
	noCompletion(cmd, "limit")

	return cmd
}

func (a *app) listHistory(ctx context.Context, node string, limit int) error {
	return a.withAgent(ctx, callTimeout, func(ctx context.Context, agent *connection) error {
		records, err := agent.NodeHistory(ctx, node, limit)
		if err != nil {
			return err
		}
		attempts, err := agent.FenceHistory(ctx, node, limit)
		if err != nil {
			a.printWarning("not shown: " + err.Error())
		}

		return a.printList(records, a.addAttempts(a.historyGrid(records, false), records, attempts, limit), "no runs yet")
	})
}

func (a *app) listAll(ctx context.Context, limit int) error {
	return a.withAgent(ctx, historyTimeout, func(ctx context.Context, agent *connection) error {
		status, err := agent.Status(ctx)
		if err != nil {
			return err
		}
		found := readHistories(ctx, agent, status, limit)
		attempts, silent := readFenceAttempts(ctx, agent, status, limit)
		if err := ctx.Err(); err != nil {
			return err
		}
		found.newestFirst(limit)
		a.warnMissing(append(found.missing, slices.DeleteFunc(silent, found.isMissing)...))

		return a.printList(found.records, a.addAttempts(a.historyGrid(found.records, true), found.records, attempts, limit),
			"no runs yet on any node")
	})
}

func (n *nodeHistories) isMissing(node missingNode) bool {
	return slices.ContainsFunc(n.missing, func(other missingNode) bool { return other.Node == node.Node })
}

// history returns the newest records of a node; "" is this node.
func (a *app) history(ctx context.Context, node string, limit int) ([]record, error) {
	return ask(ctx, a, callTimeout, func(ctx context.Context, agent *connection) ([]record, error) {
		return agent.NodeHistory(ctx, node, limit)
	})
}

func (a *app) historyGrid(records []record, several bool) *grid {
	g := &grid{header: []string{"RUN", "SEQUENCE", "OUTCOME", "TERM", "STARTED", "TOOK", "CAUSE", "REASON"}}
	if several {
		g.header = append([]string{"NODE"}, g.header...)
	}
	for _, r := range records {
		outcome := r.Outcome
		if a.terminalOut {
			outcome = runMark(a.paint(), r.Outcome) + " " + printable(r.Outcome)
		}
		cells := []string{
			decimal(r.Run), r.Sequence.String(), outcome,
			decimal(r.Term), clockText(r.StartedAt), durationText(r.Ended.Sub(r.Started)),
			printable(r.Cause), printable(r.Reason),
		}
		if several {
			cells = append([]string{printable(string(r.Node))}, cells...)
		}
		g.add(cells...)
	}

	return g
}

func runMark(p painter, outcome string) string {
	switch outcome {
	case "completed":
		return p.good("✓")
	case "failed":
		return p.bad("✗")
	default:
		return p.warn("–")
	}
}

// clockText formats a time of a record for a table.
func clockText(at string) string { return localTime(at, time.DateTime) }

// showRun prints a run with its levels and participants.
func (a *app) showRun(ctx context.Context, choice runChoice) error {
	records, err := a.history(ctx, choice.node, 0)
	if err != nil {
		return err
	}
	found, err := choice.among(records)
	if err != nil {
		return err
	}
	if a.asJSON {
		return a.printJSON(found)
	}
	a.printf("%s", a.recordText(found))
	if a.terminalOut {
		more := "chart: " + choice.command("plot") + "   by duration: " + choice.command("blame")
		if found.Outcome == "failed" {
			more += "   current state: cssc explain" + optional(" ", choice.node)
		}
		a.printf("%s\n", a.paint().dim(printable(more)))
	}

	return nil
}

func (a *app) recordText(r record) string {
	var lines strings.Builder
	p := a.paint()
	fmt.Fprintf(&lines, "%s run %d, %s %s, term %d, %s, cause: %s\n", p.strong(r.Sequence.String()), r.Run,
		printable(r.Outcome), durationText(r.Ended.Sub(r.Started)), r.Term, clockText(r.StartedAt), printable(r.Cause))
	if r.OperationReason != "" {
		fmt.Fprintf(&lines, "  reason of the operation: %s\n", printable(r.OperationReason))
	}
	if r.Reason != "" {
		fmt.Fprintf(&lines, "  %s\n", printable(r.Reason))
	}
	if r.Shortened {
		lines.WriteString("  the history had no room to keep its levels; see the journal\n")
	}
	for _, level := range r.Levels {
		took := "not reached"
		if level.Reached != 0 {
			took = durationText(level.Reached.Sub(level.Entered))
		}
		fmt.Fprintf(&lines, "  level %s  %s\n", p.strong(level.Level.String()), p.dim(took))
		for _, wait := range level.Waits {
			fmt.Fprintf(&lines, "    %s  %s  %s\n", p.warn(wait.Phase.String()),
				p.dim(durationText(wait.Until.Sub(wait.Since))), printable(wait.Reason))
		}
		for _, participant := range level.Participants {
			fmt.Fprintf(&lines, "    %s\n", a.participantLine(participant))
		}
	}

	return lines.String()
}

// runChoice is the run that the command line selects, with its node.
type runChoice struct {
	node  string // empty means this node
	run   uint64
	given bool // false: the newest run
}

// parseNodeAndRun parses [NODE] [RUN]. A single number is a run.
func parseNodeAndRun(cmd *cobra.Command, args []string) (runChoice, error) {
	if len(args) == 2 || isNodeName(first(args)) {
		return parseRun(cmd, args[0], args[1:])
	}

	return parseRun(cmd, "", args)
}

func isNodeName(argument string) bool { return strings.Trim(argument, "0123456789") != "" }

// parseRun parses [RUN].
func parseRun(cmd *cobra.Command, node string, args []string) (runChoice, error) {
	if len(args) == 0 {
		return runChoice{node: node}, nil
	}
	run, err := strconv.ParseUint(args[0], 10, 64)
	if err != nil {
		return runChoice{}, cli.Usagef("%s: run %q: must be a number from the first column of cssc history", cmd.CommandPath(), args[0])
	}

	return runChoice{node: node, run: run, given: true}, nil
}

// among returns the selected run from the history of its node, which begins with the newest.
func (c runChoice) among(records []record) (record, error) {
	index := 0
	if c.given {
		index = slices.IndexFunc(records, func(r record) bool { return uint64(r.Run) == c.run })
	}
	switch {
	case index < 0:
		return record{}, cli.Fail(cli.Refused, fmt.Errorf("run %d: not in the history", c.run),
			"available runs: cssc history -n 0"+optional(" ", c.node))
	case len(records) == 0:
		return record{}, cli.Fail(cli.Refused, errors.New("history: no runs yet"))
	default:
		return records[index], nil
	}
}

// command returns another command line for the same run.
func (c runChoice) command(verb string) string {
	return fmt.Sprintf("cssc %s %d%s", verb, c.run, optional(" --node ", c.node))
}

// recentRuns is the number of runs in which explain searches for a failed one.
const recentRuns = 20

// failureReason returns the newest failed run for explain. It is not marked as bad, because the
// cause may be gone.
func failureReason(records []record) []diagnose.Reason {
	index := slices.IndexFunc(records, func(r record) bool { return r.Outcome == "failed" })
	if index < 0 {
		return nil
	}
	r := records[index]
	text := fmt.Sprintf("the last failed run is run %d, %s, %s", r.Run, r.Sequence, clockText(r.StartedAt)) + optional(": ", r.Reason)

	return []diagnose.Reason{{About: "history", Text: text, Do: []string{fmt.Sprintf("cssc history %d; cssc plot %d", r.Run, r.Run)}}}
}
