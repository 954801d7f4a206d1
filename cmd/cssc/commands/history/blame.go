package history

import (
	"cmp"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/render"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/timeline"
)

func blameCommand(a *cli.App) *cobra.Command {
	var node string
	var all bool
	cmd := &cobra.Command{
		Use:   "blame [RUN]",
		Short: "List the participants of a run by duration",
		Long: "List the participants of RUN, or of this node's newest run, by duration, the slowest first. " +
			"With --all, list those of the whole transition on every node; without RUN, of the newest " +
			"transition. Waits are not listed; see cssc plot.",
		Example:           "  cssc blame\n  cssc blame 12 --all\n  cssc blame 8 --node n2",
		ValidArgsFunction: cli.CompleteFirst(completeRun(a)),
		RunE: func(cmd *cobra.Command, args []string) error {
			found, err := chosenTransition(a, cmd, node, args, all)
			if err != nil {
				return err
			}
			blamed := blame(found.Runs)

			return a.PrintList(blamed, blameGrid(a, blamed), "the run had no participants")
		},
	}
	addNodeFlag(a, cmd, &node)
	cmd.Flags().BoolVar(&all, "all", false, "list the participants of the whole transition, on every node")

	return cmd
}

// blame returns the participants of the runs, the slowest first.
func blame(runs []timeline.Run) []BlameDocument {
	var blamed []BlameDocument
	for _, run := range runs {
		for _, level := range run.Levels {
			for _, p := range level.Participants {
				took := time.Duration(0)
				if p.Started != 0 && p.Ended > p.Started {
					took = p.Ended.Sub(p.Started)
				}
				blamed = append(blamed, BlameDocument{
					TookUSec: took.Microseconds(), Node: string(run.Node), Run: run.Run, Sequence: run.Sequence, Level: level.Level,
					Kind: p.Kind, Name: p.Name, Stop: p.Stop, Outcome: p.Outcome, Reason: p.Reason,
				})
			}
		}
	}
	slices.SortStableFunc(blamed, func(x, y BlameDocument) int { return cmp.Compare(y.TookUSec, x.TookUSec) })

	return blamed
}

func blameGrid(a *cli.App, blamed []BlameDocument) *cli.Grid {
	g := cli.NewGrid("TOOK", "NODE", "RUN", "SEQUENCE", "LEVEL", "KIND", "NAME", "OUTCOME", "REASON")
	for _, b := range blamed {
		kind := b.Kind.String()
		if b.Stop {
			kind += " stop"
		}
		took := cli.DurationText(time.Duration(b.TookUSec) * time.Microsecond)
		g.Add(took, cli.Printable(b.Node), cli.Decimal(b.Run), b.Sequence.String(), b.Level.String(), kind,
			cli.Printable(b.Name), render.OutcomeCell(a, b.Outcome), cli.Printable(b.Reason))
	}

	return g
}

// BlameDocument is one participant in the output of cssc blame.
type BlameDocument struct {
	TookUSec int64            `json:"took_usec"`
	Node     string           `json:"node"`
	Run      levels.RunNumber `json:"run"`
	Sequence levels.Sequence  `json:"sequence"`
	Level    levels.Level     `json:"level"`
	Kind     levels.Kind      `json:"kind"`
	Name     string           `json:"name"`
	// Stop means that the participant was stopped, not started.
	Stop    bool           `json:"stop,omitempty"`
	Outcome levels.Outcome `json:"outcome"`
	Reason  string         `json:"reason,omitempty"`
}
