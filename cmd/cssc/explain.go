package main

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/internal/diagnose"
	"github.com/cssc-ha/cssc/levels"
)

func (a *app) explainer() diagnose.Explainer {
	return diagnose.Explainer{Now: a.boot(), Duration: durationText}
}

func (a *app) explainCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "explain [NODE | UNIT]",
		Short: "Explain why a node waits, why it has its role, and how to change that",
		Long: "Explain why a node waits, why it has its role and no other, and what is wrong in the\n" +
			"cluster, with the commands that help. The default for NODE is this node. For a UNIT of a\n" +
			"level on this node, explain where it belongs, its last result, and what keeps it from starting.",
		Example: "  cssc explain\n  cssc explain n3\n  cssc explain db.service",
		Args:    arguments(0, "NODE"),
		ValidArgsFunction: completeFirst(a.fromStatus(func(status *levels.Status) []completion {
			return append(nodeOffers(anyNode)(status), memberOffers(status)...)
		})),
		RunE: func(cmd *cobra.Command, args []string) error {
			status, err := a.status(cmd.Context())
			if err != nil {
				return err
			}
			name := string(status.Node)
			if len(args) > 0 {
				name = args[0]
			}
			found, err := onlyNode(status.Nodes, name)
			if err != nil {
				return a.explainUnit(status, name, err)
			}
			if !found[0].Self && found[0].Alive { // an unreachable node is explained from here
				return a.explainOther(cmd.Context(), status, found[0])
			}
			reasons := a.checkVice(cmd.Context(), status, found[0], a.explainer().Node(status, found[0]))
			if found[0].Self {
				records, err := a.records(cmd.Context(), recentRuns)
				if err != nil {
					return err
				}
				reasons = append(reasons, failureReason(records)...)
			}
			a.showReasons(found[0], reasons)

			return nil
		},
	}
}

// explainOther shows the reasons as the other node reports them. If it does not answer, it shows
// those that this node knows.
func (a *app) explainOther(ctx context.Context, here *levels.Status, node levels.NodeView) error {
	there, unasked := a.nodeStatus(ctx, here, string(node.Node))
	if unasked != nil {
		a.showReasons(node, a.explainer().Node(here, node))

		return unasked
	}
	records, _ := askAgent(ctx, a, func(agent agentPort, ctx context.Context) ([]record, error) {
		return agent.NodeHistory(ctx, string(node.Node), recentRuns)
	}) // the history is optional
	itself, reasons, err := a.reasonsThere(there, records, string(node.Node))
	if err != nil {
		return err
	}
	a.showReasons(itself, a.checkVice(ctx, here, node, reasons))

	return nil
}

// checkVice adds what keeps the vice from running all services of the master.
func (a *app) checkVice(ctx context.Context, status *levels.Status, node levels.NodeView, reasons []diagnose.Reason) []diagnose.Reason {
	if node.Node != status.Vice {
		return reasons
	}
	obstacle, _ := askAgent(ctx, a, func(agent agentPort, ctx context.Context) (levels.Problem, error) {
		return takeoverObstacle(ctx, agent, status), nil
	})
	if obstacle.Kind == "" {
		return reasons
	}

	text := fmt.Sprintf("%s cannot run all services of the master %s: %s", node.Node, status.Master, obstacle.Text)

	return append(reasons, diagnose.Reason{About: "services", Bad: true, Kind: obstacle.Kind, Text: text})
}

// reasonsThere returns the reasons from the status of another node. Their commands name that node.
func (a *app) reasonsThere(there *levels.Status, records []record, name string) (levels.NodeView, []diagnose.Reason, error) {
	found, err := onlyNode(there.Nodes, name)
	if err != nil {
		return levels.NodeView{}, nil, err
	}
	reasons := append(a.explainer().Node(there, found[0]), failureReason(records)...)
	for i := range reasons {
		for j, step := range reasons[i].Do {
			reasons[i].Do[j] = fmt.Sprintf("on %s: %s", name, step)
		}
	}

	return found[0], reasons, nil
}

func (a *app) showReasons(node levels.NodeView, reasons []diagnose.Reason) {
	if a.asJSON {
		_ = a.printJSON(explainDocument{Node: string(node.Node), Role: node.Role, State: node.State, Reasons: reasons})

		return
	}
	if !a.terminalOut {
		for _, r := range reasons {
			a.printf("%s bad=%s text=%s do=%s\n", r.About, yesNo(r.Bad), quoted(r.Text), quoted(strings.Join(r.Do, "; ")))
		}

		return
	}
	a.printf("%s", a.reasonScreen(reasons, a.width()))
}

// reasonScreen formats the reasons for a terminal. Width 0 disables line breaks.
func (a *app) reasonScreen(reasons []diagnose.Reason, width int) string {
	p := a.paint()
	const indent = 17
	var screen strings.Builder
	for _, r := range reasons {
		mark := p.good("✓")
		if r.Bad {
			mark = p.bad("✗")
		}
		fmt.Fprintf(&screen, "%s %s %s\n", mark, p.dim(pad(r.About, indent-3)), wrapped(printable(r.Text), indent, width))
		for _, step := range r.Do {
			fmt.Fprintf(&screen, "%s%s %s\n", strings.Repeat(" ", indent), p.warn("→"), wrapped(printable(step), indent+2, width))
		}
	}

	return screen.String()
}
