package history

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"time"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/render"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/timeline"
)

// plainColumns is the width of a text chart without a terminal.
const plainColumns = 120

func plotCommand(a *cli.App) *cobra.Command {
	var whole, asText bool
	var node, file string
	cmd := &cobra.Command{
		Use:   "plot [RUN]",
		Short: "Draw the timeline of a transition: all nodes, levels and participants",
		Long: "Draw the timeline of RUN, or of the newest run of any node, with all runs of the same " +
			"transition on every node. The output is SVG in a file or pipe, and a text chart on a terminal.",
		Example: "  cssc plot\n" +
			"  cssc plot 12 > switchover.svg\n" +
			"  cssc plot 8 --node n2 --transition=false --output promote.svg",
		ValidArgsFunction: cli.CompleteFirst(completeRun(a)),
		RunE: func(cmd *cobra.Command, args []string) error {
			found, err := chosenTransition(a, cmd, node, args, whole)
			if err != nil {
				return err
			}
			if log, err := render.ReadLog(cmd.Context(), a); err == nil && whole { // the chart is useful without the log
				found.loss = timeline.FindLoss(found.Transition, log.Entries)
			}
			text, err := renderTransition(a, found, asText || a.TerminalOut && file == "")
			if err != nil {
				return err
			}
			if file == "" {
				return a.Write(text)
			}
			if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
				return fmt.Errorf("plot: write the chart: %w", err)
			}

			return nil
		},
	}
	addNodeFlag(a, cmd, &node)
	cmd.Flags().BoolVar(&whole, "transition", true, "draw all runs of the same transition; =false draws only RUN")
	cmd.Flags().BoolVar(&asText, "text", false, "draw a text chart instead of SVG")
	cmd.Flags().StringVarP(&file, "output", "o", "", "write to `FILE` instead of standard output")
	_ = cmd.MarkFlagFilename("output", "svg", "txt")

	return cmd
}

// addNodeFlag adds the flag that names the node of RUN.
func addNodeFlag(a *cli.App, cmd *cobra.Command, node *string) {
	cmd.Flags().StringVar(node, "node", "", "the `NODE` that RUN belongs to, instead of this node")
	cli.SetCompletion(cmd, "node", cli.CompleteNodes(a, cli.AnyNode))
}

// chosenTransition finds the transition that [RUN] and --node select, and warns about the nodes that it lacks.
func chosenTransition(a *cli.App, cmd *cobra.Command, node string, args []string, whole bool) (transition, error) {
	choice, err := parseRun(cmd, node, args)
	if err != nil {
		return transition{}, err
	}
	found, err := cli.Ask(cmd.Context(), a, cli.HistoryTimeout, func(ctx context.Context, agent *cli.Agent) (transition, error) {
		return findTransition(ctx, a, agent, choice, whole)
	})
	if err == nil {
		a.WarnMissing(found.missing)
	}

	return found, err
}

// renderTransition formats the transition as JSON, text or SVG.
func renderTransition(a *cli.App, found transition, asText bool) (string, error) {
	if a.AsJSON {
		return cli.Indented(transitionDocumentOf(found))
	}
	found.Loss = found.loss // it would move the start in the document
	chart := timeline.NewChart(found.Transition, lists.Map(found.missing, cli.MissingNode.String))
	if !asText {
		return chart.SVG(), nil
	}

	return chart.Text(cmp.Or(a.Width(), plainColumns), func(style timeline.BarStyle, words string) string {
		return paintBar(a.Paint(), style, words)
	}), nil
}

func transitionDocumentOf(found transition) TransitionDocument {
	first, last := found.Terms()

	return TransitionDocument{
		Title: found.Title(), Cause: found.Cause(), FirstTerm: first, LastTerm: last,
		StartedAt: found.Begin().Format(time.RFC3339Nano), EndedAt: found.End().Format(time.RFC3339Nano),
		Loss: found.loss, NotShown: found.missing, Runs: lists.Map(found.Runs, func(run timeline.Run) cli.Record {
			return cli.Record{
				RunRecord: run.RunRecord, Incarnation: run.Incarnation,
				StartedAt: run.Begin.Format(time.RFC3339Nano), EndedAt: run.End.Format(time.RFC3339Nano),
			}
		}),
	}
}

// paintBar colors a part of the text chart like the SVG.
func paintBar(p cli.Painter, style timeline.BarStyle, words string) string {
	switch style {
	case timeline.BarRun:
		return p.Strong(words)
	case timeline.BarFailedRun, timeline.BarFailed:
		return p.Bad(words)
	case timeline.BarCanceled, timeline.BarNoop:
		return p.Dim(words)
	case timeline.BarCallback:
		return p.With("34", words)
	case timeline.BarStart:
		return p.Good(words)
	case timeline.BarStop:
		return p.With("35", words)
	case timeline.BarWaiting, timeline.BarHeld:
		return p.Warn(words)
	default:
		return words
	}
}

// TransitionDocument is the output of cssc plot.
type TransitionDocument struct {
	Title     string            `json:"title"`
	Cause     string            `json:"cause"`
	FirstTerm levels.Term       `json:"first_term"`
	LastTerm  levels.Term       `json:"last_term"`
	StartedAt string            `json:"started_at"`
	EndedAt   string            `json:"ended_at"`
	NotShown  []cli.MissingNode `json:"not_shown"`
	Runs      []cli.Record      `json:"runs"`
	Loss      *timeline.Loss    `json:"loss,omitempty"`
}
