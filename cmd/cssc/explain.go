package main

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/internal/diagnose"
	"github.com/cssc-ha/cssc/internal/shell"
	"github.com/cssc-ha/cssc/internal/takeover"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/units"
)

func (a *app) explainer() diagnose.Explainer {
	return diagnose.Explainer{Now: a.boot(), Duration: durationText}
}

func (a *app) explainCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "explain [NODE | UNIT]",
		Short: "Explain what a node is waiting for, why it has its role, and how to change that",
		Long: "Explain what a node is waiting for, why it has its role, and what is wrong in the cluster,\n" +
			"with suggested commands. NODE defaults to this node. For a UNIT of a level on this node,\n" +
			"explain where it belongs, its last result, and what keeps it from starting.",
		Example: "  cssc explain\n  cssc explain n3\n  cssc explain db.service",
		Args:    arguments(0, "NODE"),
		ValidArgsFunction: completeFirst(a.fromStatus(func(status *levels.Status) []completion {
			return append(nodeOffers(anyNode)(status), memberOffers(status)...)
		})),
		RunE: func(cmd *cobra.Command, args []string) error { return a.explain(cmd.Context(), args) },
	}
}

func (a *app) explain(ctx context.Context, args []string) error {
	status, err := a.status(ctx)
	if err != nil {
		return err
	}
	name := string(status.Node)
	if len(args) > 0 {
		name = args[0]
	}
	node, err := findNode(status, name)
	if err != nil {
		return a.explainUnit(status, name, err)
	}
	if !node.Self && !node.Witness && node.Alive { // an unreachable node is explained from here
		return a.explainOther(ctx, status, node)
	}
	reasons := a.checkVice(ctx, status, node, a.explainer().Node(status, node))
	if node.Self {
		records, err := a.history(ctx, "", recentRuns)
		if err != nil {
			return err
		}
		reasons = append(reasons, failureReason(records)...)
	}
	a.showReasons(node, reasons)

	return nil
}

// explainOther shows the reasons as the other node reports them. If it does not answer, it shows
// those that this node knows.
func (a *app) explainOther(ctx context.Context, here *levels.Status, node levels.NodeView) error {
	there, unasked := a.nodeStatus(ctx, here, string(node.Node))
	if unasked != nil {
		a.showReasons(node, a.explainer().Node(here, node))

		return unasked
	}
	records, _ := a.history(ctx, string(node.Node), recentRuns) // the history is optional
	itself, reasons, err := a.reasonsThere(there, records, string(node.Node))
	if err != nil {
		return err
	}
	a.showReasons(itself, a.checkVice(ctx, here, node, reasons))

	return nil
}

// explainUnit explains a unit of this node. notNode is the error to return if the name is not a unit either.
func (a *app) explainUnit(status *levels.Status, name string, notNode error) error {
	unit, err := units.UnitName(name)
	if err != nil {
		return notNode
	}
	reasons := diagnose.Unit(status, unit)
	switch {
	case len(reasons) > 0:
		a.showReasons(diagnose.FindNode(status.Nodes, status.Node), reasons)

		return nil
	case unit == name:
		return cli.Fail(cli.Refused, fmt.Errorf("unit %q: belongs to no level of this node", name),
			"list the services: cssc service list", "add it: cssc service add "+shell.Quote(name))
	default:
		return notNode
	}
}

// takeoverObstacle returns what keeps the vice from running the master's services, or the zero value. Several obstacles become
// one with all their texts. The master answers it for a switchover: it compares its units with those of the vice.
func takeoverObstacle(ctx context.Context, agent *connection, status *levels.Status) levels.Problem {
	if status.Master == "" || status.Vice == "" || !status.MasterReady {
		return levels.Problem{}
	}
	obstacles, _ := agent.ListObstacles(ctx, request{Kind: levels.OperationSwitchover, To: status.Vice}) // the check is optional
	obstacles = slices.DeleteFunc(obstacles, func(p levels.Problem) bool { return p.Node != status.Vice || takeover.IsPrecaution(p.Kind) })
	if len(obstacles) == 0 {
		return levels.Problem{}
	}

	return levels.NewProblem(obstacles[0].Kind, strings.Join(levels.ProblemTexts(obstacles), "; "))
}

// checkVice adds what keeps the vice from running all services of the master.
func (a *app) checkVice(ctx context.Context, status *levels.Status, node levels.NodeView, reasons []diagnose.Reason) []diagnose.Reason {
	if node.Node != status.Vice {
		return reasons
	}
	obstacle, _ := ask(ctx, a, callTimeout, func(ctx context.Context, agent *connection) (levels.Problem, error) {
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
	node, err := findNode(there, name)
	if err != nil {
		return levels.NodeView{}, nil, err
	}
	reasons := append(a.explainer().Node(there, node), failureReason(records)...)
	for i := range reasons {
		for j, step := range reasons[i].Do {
			reasons[i].Do[j] = fmt.Sprintf("on %s: %s", name, step)
		}
	}

	return node, reasons, nil
}

func (a *app) showReasons(node levels.NodeView, reasons []diagnose.Reason) {
	switch {
	case a.asJSON:
		_ = a.printJSON(explainDocument{Node: string(node.Node), Role: node.Role, State: node.State, Reasons: reasons})
	case a.terminalOut:
		a.printf("%s", a.reasonScreen(reasons, a.width()))
	default:
		for _, r := range reasons {
			a.printf("%s bad=%s text=%s do=%s\n", r.About, yesNo(r.Bad), quoted(r.Text), quoted(strings.Join(r.Do, "; ")))
		}
	}
}

// reasonScreen formats the reasons for a terminal. Width 0 disables line breaks.
func (a *app) reasonScreen(reasons []diagnose.Reason, width int) string {
	p := a.paint()
	var screen strings.Builder
	for _, r := range reasons {
		mark := p.good("✓")
		if r.Bad {
			mark = p.bad("✗")
		}
		screen.WriteString(a.findingText(mark+" "+p.dim(pad(r.About, 14)), r.Text, r.Do, 17, width))
	}

	return screen.String()
}

// findingText formats a finding of explain or doctor: its label, its text at column indent, and the steps that fix it.
func (a *app) findingText(label, text string, steps []string, indent, width int) string {
	var lines strings.Builder
	fmt.Fprintf(&lines, "%s %s\n", label, wrapped(printable(text), indent, width))
	for _, step := range steps {
		fmt.Fprintf(&lines, "%s%s %s\n", strings.Repeat(" ", indent), a.paint().warn("→"), wrapped(printable(step), indent+2, width))
	}

	return lines.String()
}
