package main

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/internal/diagnose"
)

func (a *app) historyCommand() *cobra.Command {
	var limit int
	var all bool
	cmd := &cobra.Command{
		Use:   "history [NODE] [RUN]",
		Short: "List the runs of sequences, newest first, or show one run",
		Long: "List the runs of sequences on this node, on NODE, or with --all on every node, newest\n" +
			"first. With RUN, a number from the first column, show that run with its levels, waits\n" +
			"and participants.",
		Example: "  cssc history --limit 5\n" +
			"  cssc history 12\n" +
			"  cssc history n2 8\n" +
			"  cssc history --all",
		Args:              arguments(0, "NODE", "RUN"),
		ValidArgsFunction: a.completeNodeOrRun,
		RunE: func(cmd *cobra.Command, args []string) error {
			if limit < 0 {
				return usageError("cssc history: --limit %d: must not be negative", limit)
			}
			choice, err := chooseRun("cssc history", args)
			if err != nil {
				return err
			}
			if all && len(args) > 0 {
				return usageError("cssc history --all: takes neither NODE nor RUN")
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
	cmd.Flags().IntVarP(&limit, "limit", "n", 20, "show at most this many `RUNS`; 0 = all that are kept")
	cmd.Flags().BoolVar(&all, "all", false, "show the runs of every node")
	noCompletion(cmd, "limit")

	return cmd
}

func (a *app) listHistory(ctx context.Context, node string, limit int) error {
	records, err := askAgent(ctx, a, func(agent agentPort, ctx context.Context) ([]record, error) {
		return agent.NodeHistory(ctx, node, limit)
	})
	if err != nil {
		return err
	}
	if a.asJSON {
		return a.printJSON(records)
	}
	a.print(a.historyGrid(records, false), "no runs yet")

	return nil
}

func (a *app) listAll(ctx context.Context, limit int) error {
	found, err := a.readAllHistories(ctx, limit)
	if err != nil {
		return err
	}
	found.newestFirst(limit)
	a.complainMissing(found.missing)
	if a.asJSON {
		return a.printJSON(found.records)
	}
	a.print(a.historyGrid(found.records, true), "no runs yet on any node")

	return nil
}

func (a *app) records(ctx context.Context, limit int) ([]record, error) {
	return askAgent(ctx, a, func(agent agentPort, ctx context.Context) ([]record, error) {
		return agent.History(ctx, limit)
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
			strconv.FormatUint(uint64(r.Run), 10), r.Sequence.String(), outcome,
			strconv.FormatUint(uint64(r.Term), 10), clockText(r.StartedAt), durationText(r.Ended.Sub(r.Started)),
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
func clockText(at string) string {
	stamp, err := time.Parse(time.RFC3339Nano, at)
	if err != nil {
		return printable(at)
	}

	return stamp.Local().Format("2006-01-02 15:04:05")
}

// showRun prints a run with its levels and participants.
func (a *app) showRun(ctx context.Context, choice runChoice) error {
	found, err := askAgent(ctx, a, func(agent agentPort, ctx context.Context) (record, error) {
		records, err := agent.NodeHistory(ctx, choice.node, 0)
		if err != nil {
			return record{}, err
		}

		return choice.among(records)
	})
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
			more += "   current state: " + strings.TrimSpace("cssc explain "+choice.node)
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
		lines.WriteString("  its levels are not kept: the history has no room for them; the journal has them\n")
	}
	for _, level := range r.Levels {
		took := "not reached"
		if level.Reached != 0 {
			took = durationText(level.Reached.Sub(level.Entered))
		}
		fmt.Fprintf(&lines, "  level %s  %s\n", p.strong(level.Level.String()), p.dim(took))
		for _, wait := range level.Waits {
			fmt.Fprintf(&lines, "    %s  %s  %s\n", p.warn(wait.Phase.String()), p.dim(durationText(wait.Until.Sub(wait.Since))), printable(wait.Reason))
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

// chooseRun parses [NODE] [RUN]. A single number is a run.
func chooseRun(command string, args []string) (runChoice, error) {
	var choice runChoice
	if len(args) == 2 {
		choice.node, args = args[0], args[1:]
	}
	if len(args) == 0 {
		return choice, nil
	}
	run, err := strconv.ParseUint(args[0], 10, 64)
	switch {
	case err == nil:
		choice.run, choice.given = run, true
	case choice.node == "" && strings.Trim(args[0], "0123456789") != "":
		choice.node = args[0]
	default:
		return choice, usageError("%s: run %q: must be a number from the first column of cssc history", command, args[0])
	}

	return choice, nil
}

// among returns the selected run from the history of its node, which begins with the newest.
func (c runChoice) among(records []record) (record, error) {
	where := "cssc history -n 0"
	if c.node != "" {
		where = "cssc history -n 0 " + c.node
	}
	index := 0
	if c.given {
		index = slices.IndexFunc(records, func(r record) bool { return uint64(r.Run) == c.run })
	}
	switch {
	case index < 0:
		return record{}, newFailure(exitRefused, fmt.Errorf("run %d: not in the history", c.run), "available runs: "+where)
	case len(records) == 0:
		return record{}, newFailure(exitRefused, fmt.Errorf("history: no runs yet"))
	default:
		return records[index], nil
	}
}

// command returns another command line for the same run.
func (c runChoice) command(verb string) string {
	text := fmt.Sprintf("cssc %s %d", verb, c.run)
	if c.node != "" {
		text += " --node " + c.node
	}

	return text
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
	text := fmt.Sprintf("the last failed run is run %d, %s, %s", r.Run, r.Sequence, clockText(r.StartedAt))
	if r.Reason != "" {
		text += ": " + r.Reason
	}

	return []diagnose.Reason{{About: "history", Text: text, Do: []string{fmt.Sprintf("cssc history %d; cssc plot %d", r.Run, r.Run)}}}
}
