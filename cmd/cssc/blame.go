package main

import (
	"cmp"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/levels/timeline"
)

func (a *app) blameCommand() *cobra.Command {
	var node string
	var all bool
	cmd := &cobra.Command{
		Use:   "blame [RUN]",
		Short: "List the participants of a run by duration",
		Long: "List the participants of RUN, or of this node's newest run, by duration, the slowest first.\n" +
			"With --all, list those of the whole transition on every node; without RUN, of the newest\n" +
			"transition. Waits are not listed; see cssc plot.",
		Example:           "  cssc blame\n  cssc blame 12 --all\n  cssc blame 8 --node n2",
		Args:              arguments(0, "RUN"),
		ValidArgsFunction: completeFirst(a.completeRun),
		RunE: func(cmd *cobra.Command, args []string) error {
			found, err := a.chosenTransition(cmd, node, args, all)
			if err != nil {
				return err
			}
			blamed := blame(found.Runs)

			return a.printList(blamed, a.blameGrid(blamed), "the run had no participants")
		},
	}
	a.addNodeFlag(cmd, &node)
	cmd.Flags().BoolVar(&all, "all", false, "list the participants of the whole transition, on every node")

	return cmd
}

// blame returns the participants of the runs, the slowest first.
func blame(runs []timeline.Run) []blameDocument {
	var blamed []blameDocument
	for _, run := range runs {
		for _, level := range run.Levels {
			for _, p := range level.Participants {
				took := time.Duration(0)
				if p.Started != 0 && p.Ended > p.Started {
					took = p.Ended.Sub(p.Started)
				}
				blamed = append(blamed, blameDocument{
					TookUSec: took.Microseconds(), Node: string(run.Node), Run: run.Run, Sequence: run.Sequence, Level: level.Level,
					Kind: p.Kind, Name: p.Name, Stop: p.Stop, Outcome: p.Outcome, Reason: p.Reason,
				})
			}
		}
	}
	slices.SortStableFunc(blamed, func(x, y blameDocument) int { return cmp.Compare(y.TookUSec, x.TookUSec) })

	return blamed
}

func (a *app) blameGrid(blamed []blameDocument) *grid {
	g := &grid{header: []string{"TOOK", "NODE", "RUN", "SEQUENCE", "LEVEL", "KIND", "NAME", "OUTCOME", "REASON"}}
	for _, b := range blamed {
		kind := b.Kind.String()
		if b.Stop {
			kind += " stop"
		}
		took := durationText(time.Duration(b.TookUSec) * time.Microsecond)
		g.add(took, printable(b.Node), decimal(b.Run), b.Sequence.String(), b.Level.String(), kind,
			printable(b.Name), a.outcomeCell(b.Outcome), printable(b.Reason))
	}

	return g
}
