package main

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"time"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/levels/timeline"
)

// plainColumns is the width of a text chart without a terminal.
const plainColumns = 120

func (a *app) plotCommand() *cobra.Command {
	var whole, asText bool
	var node, file string
	cmd := &cobra.Command{
		Use:   "plot [RUN]",
		Short: "Draw the timeline of a transition: all nodes, levels and participants",
		Long: "Draw the timeline of RUN, or of the newest run of any node, with all runs of the same\n" +
			"transition on every node. The output is SVG in a file or pipe, and a text chart on a terminal.",
		Example: "  cssc plot\n" +
			"  cssc plot 12 > switchover.svg\n" +
			"  cssc plot 8 --node n2 --transition=false --output promote.svg",
		Args:              arguments(0, "RUN"),
		ValidArgsFunction: completeFirst(a.completeRun),
		RunE: func(cmd *cobra.Command, args []string) error {
			found, err := a.chosenTransition(cmd, node, args, whole)
			if err != nil {
				return err
			}
			if log, err := ask(cmd.Context(), a, historyTimeout, readLog); err == nil && whole { // an earlier release has none
				found.loss = timeline.FindLoss(found.Transition, log.Entries)
			}
			text, err := a.renderTransition(found, asText || a.terminalOut && file == "")
			if err != nil {
				return err
			}
			if file == "" {
				return a.write(text)
			}
			if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
				return fmt.Errorf("plot: write the chart: %w", err)
			}

			return nil
		},
	}
	a.addNodeFlag(cmd, &node)
	cmd.Flags().BoolVar(&whole, "transition", true, "draw all runs of the same transition; =false draws only RUN")
	cmd.Flags().BoolVar(&asText, "text", false, "draw a text chart instead of SVG")
	cmd.Flags().StringVarP(&file, "output", "o", "", "write to `FILE` instead of standard output")
	_ = cmd.MarkFlagFilename("output", "svg", "txt")

	return cmd
}

// addNodeFlag adds the flag that names the node of RUN.
func (a *app) addNodeFlag(cmd *cobra.Command, node *string) {
	cmd.Flags().StringVar(node, "node", "", "the `NODE` that RUN belongs to, instead of this node")
	setCompletion(cmd, "node", a.nodesThat(anyNode))
}

// chosenTransition finds the transition that [RUN] and --node select, and warns about the nodes that it lacks.
func (a *app) chosenTransition(cmd *cobra.Command, node string, args []string, whole bool) (transition, error) {
	choice, err := parseRun(cmd, node, args)
	if err != nil {
		return transition{}, err
	}
	found, err := ask(cmd.Context(), a, historyTimeout, func(ctx context.Context, agent *connection) (transition, error) {
		return findTransition(ctx, agent, choice, whole)
	})
	if err == nil {
		a.warnMissing(found.missing)
	}

	return found, err
}

// renderTransition formats the transition as JSON, text or SVG.
func (a *app) renderTransition(found transition, asText bool) (string, error) {
	if a.asJSON {
		return indented(transitionDocumentOf(found))
	}
	found.Loss = found.loss // it would move the start in the document
	chart := timeline.NewChart(found.Transition, cli.Map(found.missing, missingNode.String))
	if !asText {
		return chart.SVG(), nil
	}

	return chart.Text(cmp.Or(a.width(), plainColumns), a.paintBar), nil
}

func transitionDocumentOf(found transition) transitionDocument {
	first, last := found.Terms()

	return transitionDocument{
		Title: found.Title(), Cause: found.Cause(), FirstTerm: first, LastTerm: last,
		StartedAt: found.Begin().Format(time.RFC3339Nano), EndedAt: found.End().Format(time.RFC3339Nano),
		Loss: found.loss, NotShown: found.missing, Runs: cli.Map(found.Runs, func(run timeline.Run) record {
			return record{
				RunRecord: run.RunRecord, Incarnation: run.Incarnation,
				StartedAt: run.Begin.Format(time.RFC3339Nano), EndedAt: run.End.Format(time.RFC3339Nano),
			}
		}),
	}
}

// paintBar colors a part of the text chart like the SVG.
func (a *app) paintBar(style timeline.BarStyle, words string) string {
	p := a.paint()
	switch style {
	case timeline.BarRun:
		return p.strong(words)
	case timeline.BarFailedRun, timeline.BarFailed:
		return p.bad(words)
	case timeline.BarCanceled, timeline.BarNoop:
		return p.dim(words)
	case timeline.BarCallback:
		return p.with("34", words)
	case timeline.BarStart:
		return p.good(words)
	case timeline.BarStop:
		return p.with("35", words)
	case timeline.BarWaiting, timeline.BarHeld:
		return p.warn(words)
	default:
		return words
	}
}
