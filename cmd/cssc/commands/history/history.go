// Package history has cssc log, history, events, plot and blame, which show the past.
package history

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/render"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
)

// Commands returns the commands of this family.
func Commands(a *cli.App) []*cobra.Command {
	return []*cobra.Command{logCommand(a), historyCommand(a), eventsCommand(a), plotCommand(a), blameCommand(a)}
}

func historyCommand(a *cli.App) *cobra.Command {
	var limit int
	var all bool
	cmd := &cobra.Command{
		Use:   "history [NODE] [RUN]",
		Short: "List the runs of sequences, newest first, or show one run",
		Long: "List the runs of sequences on this node, on NODE, or with --all on every node, newest " +
			"first, together with the attempts to fence a node. With RUN, a number from the first " +
			"column, show that run with its levels, waits and participants. For past failovers, use cssc log.",
		Example: "  cssc history --limit 5\n" +
			"  cssc history 12\n" +
			"  cssc history n2 8\n" +
			"  cssc history --all",
		ValidArgsFunction: completeNodeOrRun(a),
		RunE: func(cmd *cobra.Command, args []string) error {
			choice, err := parseNodeAndRun(cmd, args)
			if err != nil {
				return err
			}
			switch {
			case all && len(args) > 0:
				return cli.Usagef("history --all: takes neither NODE nor RUN")
			case all:
				return listAll(cmd.Context(), a, limit)
			case choice.given:
				return showRun(cmd.Context(), a, choice)
			default:
				return listHistory(cmd.Context(), a, choice.node, limit)
			}
		},
	}
	cli.AddLimitFlag(cmd, &limit, 20, "show at most this many `RUNS`; 0 shows all")
	cmd.Flags().BoolVar(&all, "all", false, "show the runs of every node")

	return cmd
}

func listHistory(ctx context.Context, a *cli.App, node string, limit int) error {
	return a.WithAgent(ctx, cli.CallTimeout, func(ctx context.Context, agent *cli.Agent) error {
		records, err := agent.NodeHistory(ctx, node, limit)
		if err != nil {
			return err
		}
		attempts, err := agent.FenceHistory(ctx, node, limit)
		if err != nil {
			a.PrintWarning("not shown: " + err.Error())
		}
		g := addAttempts(a, historyGrid(a, records), records, attempts, limit)
		g.Drop("NODE")

		return a.PrintList(records, g, "no runs yet")
	})
}

func listAll(ctx context.Context, a *cli.App, limit int) error {
	return a.WithStatus(ctx, cli.HistoryTimeout, func(ctx context.Context, _ *cli.Agent, status *levels.Status) error {
		found := readHistories(ctx, a, status, limit)
		attempts, silent := render.ReadFenceAttempts(ctx, a, status, limit)
		if err := ctx.Err(); err != nil {
			return err
		}
		found.newestFirst(limit)
		a.WarnMissing(append(found.missing, slices.DeleteFunc(silent, found.isMissing)...))

		return a.PrintList(found.records, addAttempts(a, historyGrid(a, found.records), found.records, attempts, limit),
			"no runs yet on any node")
	})
}

func (n *nodeHistories) isMissing(node cli.MissingNode) bool {
	return slices.ContainsFunc(n.missing, func(other cli.MissingNode) bool { return other.Node == node.Node })
}

func historyGrid(a *cli.App, records []cli.Record) *cli.Grid {
	g := cli.NewGrid("NODE", "RUN", "SEQUENCE", "OUTCOME", "TERM", "STARTED", "TOOK", "CAUSE", "REASON")
	for _, r := range records {
		outcome := r.Outcome
		if a.TerminalOut {
			outcome = render.RunMark(a.Paint(), r.Outcome) + " " + cli.Printable(r.Outcome)
		}
		g.Add(cli.Printable(r.Node), cli.Decimal(r.Run), r.Sequence.String(), outcome, cli.Decimal(r.Term),
			cli.ClockText(r.StartedAt), cli.DurationText(r.Ended.Sub(r.Started)), cli.Printable(r.Cause), cli.Printable(r.Reason))
	}

	return g
}

// showRun prints a run with its levels and participants.
func showRun(ctx context.Context, a *cli.App, choice runChoice) error {
	records, err := a.History(ctx, choice.node, 0)
	if err != nil {
		return err
	}
	found, err := choice.among(records)
	if err != nil {
		return err
	}
	if a.AsJSON {
		return a.PrintJSON(found)
	}
	a.Printf("%s", recordText(a, found))
	if a.TerminalOut {
		more := "chart: " + choice.command("plot") + "   by duration: " + choice.command("blame")
		if found.Outcome == "failed" {
			more += "   current state: cssc explain" + cli.Optional(" ", choice.node)
		}
		a.Printf("%s\n", a.Paint().Dim(cli.Printable(more)))
	}

	return nil
}

func recordText(a *cli.App, r cli.Record) string {
	var lines strings.Builder
	p := a.Paint()
	fmt.Fprintf(&lines, "%s run %d, %s %s, term %d, %s, cause: %s\n", p.Strong(r.Sequence.String()), r.Run,
		cli.Printable(r.Outcome), cli.DurationText(r.Ended.Sub(r.Started)), r.Term, cli.ClockText(r.StartedAt), cli.Printable(r.Cause))
	if r.OperationReason != "" {
		fmt.Fprintf(&lines, "  reason of the operation: %s\n", cli.Printable(r.OperationReason))
	}
	if r.Reason != "" {
		fmt.Fprintf(&lines, "  %s\n", cli.Printable(r.Reason))
	}
	if r.Shortened {
		lines.WriteString("  the history had no room to keep its levels; see the journal\n")
	}
	for _, level := range r.Levels {
		took := "not reached"
		if level.Reached != 0 {
			took = cli.DurationText(level.Reached.Sub(level.Entered))
		}
		fmt.Fprintf(&lines, "  level %s  %s\n", p.Strong(level.Level.String()), p.Dim(took))
		for _, wait := range level.Waits {
			fmt.Fprintf(&lines, "    %s  %s  %s\n", p.Warn(wait.Phase.String()),
				p.Dim(cli.DurationText(wait.Until.Sub(wait.Since))), cli.Printable(wait.Reason))
		}
		for _, participant := range level.Participants {
			fmt.Fprintf(&lines, "    %s\n", render.ParticipantLine(a, participant))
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
	if len(args) == 2 || isNodeName(cli.FirstArgument(args)) {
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
		return runChoice{}, cli.Misuse(cmd, fmt.Sprintf("run %q: must be a number from the first column of cssc history", args[0]))
	}

	return runChoice{node: node, run: run, given: true}, nil
}

// among returns the selected run from the history of its node, which begins with the newest.
func (c runChoice) among(records []cli.Record) (cli.Record, error) {
	index := 0
	if c.given {
		index = slices.IndexFunc(records, func(r cli.Record) bool { return uint64(r.Run) == c.run })
	}
	switch {
	case index < 0:
		return cli.Record{}, cli.Refusef("run %d: not in the history", c.run).
			WithHints("available runs: cssc history -n 0" + cli.Optional(" ", c.node))
	case len(records) == 0:
		return cli.Record{}, cli.Refusef("history: no runs yet")
	default:
		return records[index], nil
	}
}

// command returns another command line for the same run.
func (c runChoice) command(verb string) string {
	return fmt.Sprintf("cssc %s %d%s", verb, c.run, cli.Optional(" --node ", c.node))
}

// completeRun offers the runs of this node or of the node in --node.
func completeRun(a *cli.App) cobra.CompletionFunc {
	return cli.CompleteWith(func(cmd *cobra.Command) []cli.Completion {
		return runsOf(cmd.Context(), a, cmd.Flag("node").Value.String())
	})
}

// completeNodeOrRun completes [NODE] [RUN].
func completeNodeOrRun(a *cli.App) cobra.CompletionFunc {
	return func(cmd *cobra.Command, given []string, begun string) ([]string, cobra.ShellCompDirective) {
		switch {
		case len(given) == 0:
			nodes, _ := cli.CompleteNodes(a, cli.AnyNode)(cmd, nil, begun)
			runs, directive := cli.CompleteFrom(runsOf(cmd.Context(), a, ""), begun)

			return append(nodes, runs...), directive
		case len(given) == 1 && isNodeName(given[0]):
			return cli.CompleteFrom(runsOf(cmd.Context(), a, given[0]), begun)
		default:
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
	}
}

func runsOf(ctx context.Context, a *cli.App, node string) []cli.Completion {
	records := cli.AskBriefly(ctx, func(ctx context.Context) ([]cli.Record, error) { return a.History(ctx, node, cli.RecentRuns) })

	return lists.Map(records, func(r cli.Record) cli.Completion {
		return cli.Completion{Word: cli.Decimal(r.Run), About: fmt.Sprintf("%s %s %s", r.Sequence, r.Outcome, cli.ClockText(r.StartedAt))}
	})
}

// addAttempts merges attempts into the table of the records by their times, and keeps limit rows; 0 = all. Both begin with the newest.
func addAttempts(a *cli.App, g *cli.Grid, records []cli.Record, attempts []levels.FenceAttempt, limit int) *cli.Grid {
	for _, attempt := range slices.Backward(attempts) {
		outcome := cli.Printable(attempt.Outcome)
		mark := outcome
		if attempt.Outcome == levels.FenceConfirmed {
			mark = "completed"
		}
		if a.TerminalOut {
			outcome = render.RunMark(a.Paint(), mark) + " " + outcome
		}
		cells := []string{
			cli.Printable(attempt.Node), "-", "fence " + render.AttemptTitle(attempt), outcome, cli.Decimal(attempt.Term),
			cli.ClockText(attempt.StartedAt), render.AttemptDuration(attempt), cli.Printable(attempt.Cause), cli.Printable(attempt.Error),
		}
		at := slices.IndexFunc(records, func(r cli.Record) bool { return r.Begin().Before(render.AttemptStart(attempt)) })
		if at < 0 {
			at = len(records)
		}
		records = records[:at] // later attempts come before this one
		g.Rows = slices.Insert(g.Rows, at, cells)
	}
	if limit > 0 {
		g.Rows = lists.Head(g.Rows, limit)
	}

	return g
}
