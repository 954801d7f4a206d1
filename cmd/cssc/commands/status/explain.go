package status

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/render"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/shell"
	"github.com/cssc-ha/cssc/internal/explain/diagnose"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/units"
)

func explainCommand(a *cli.App) *cobra.Command {
	return &cobra.Command{
		Use:   "explain [NODE | UNIT]",
		Short: "Explain what a node is waiting for, why it has its role, and how to change that",
		Long: "Explain what a node is waiting for, why it has its role, and what is wrong in the cluster, " +
			"with suggested commands. NODE defaults to this node. For a UNIT of a level on this node, " +
			"explain where it belongs, its last result, and what keeps it from starting.",
		Example: "  cssc explain\n  cssc explain n3\n  cssc explain db.service",
		ValidArgsFunction: cli.CompleteFirst(cli.CompleteFromStatus(a, func(status *levels.Status) []cli.Completion {
			return append(cli.NodeOffers(cli.AnyNode)(status), cli.MemberOffers(status)...)
		})),
		RunE: func(cmd *cobra.Command, args []string) error { return explain(cmd.Context(), a, args) },
	}
}

func explain(ctx context.Context, a *cli.App, args []string) error {
	status, err := a.Status(ctx)
	if err != nil {
		return err
	}
	name := string(status.Node)
	if len(args) > 0 {
		name = args[0]
	}
	node, err := cli.FindNode(status, name)
	if err != nil {
		return explainUnit(ctx, a, status, name, err)
	}
	if !node.Self && !node.Witness && node.Alive { // an unreachable node is explained from here
		return explainOther(ctx, a, status, node)
	}
	reasons := checkVice(ctx, a, status, node, render.Explainer(a).Node(status, node))
	if node.Self {
		records, err := a.History(ctx, "", cli.RecentRuns)
		if err != nil {
			return err
		}
		reasons = slices.Concat(reasons, recoveryOfOthers(ctx, a, status), failureReason(records))
		status.Groups = a.OtherGroups(status)
		for _, problem := range diagnose.OfGroups(status) {
			reasons = append(reasons, diagnose.Reason{About: "groups", Bad: true, Kind: problem.Kind, Text: problem.Text, Do: problem.Commands})
		}
	}
	showReasons(a, node, reasons)

	return nil
}

// recoveryOfOthers returns what the recovery does on the other nodes, and what it last did on all. Only the former master knows why the
// role has moved.
func recoveryOfOthers(ctx context.Context, a *cli.App, status *levels.Status) (reasons []diagnose.Reason) {
	others := cli.AskNodes(ctx, a, status)
	explainer := render.Explainer(a)
	all := []*levels.Status{status}
	for _, node := range slices.Sorted(maps.Keys(others)) {
		reasons = append(reasons, onNode(string(node), explainer.Recovery(others[node]))...)
		all = append(all, others[node])
	}

	return append(reasons, explainer.LastRecovery(all...)...)
}

// explainOther shows the reasons as the other node reports them. If it does not answer, it shows
// those that this node knows.
func explainOther(ctx context.Context, a *cli.App, here *levels.Status, node levels.NodeView) error {
	there, unasked := nodeStatus(ctx, a, here, string(node.Node))
	if unasked != nil {
		showReasons(a, node, render.Explainer(a).Node(here, node))

		return unasked
	}
	records, _ := a.History(ctx, string(node.Node), cli.RecentRuns) // the history is optional
	itself, reasons, err := reasonsThere(a, there, records, string(node.Node))
	if err != nil {
		return err
	}
	showReasons(a, itself, checkVice(ctx, a, here, node, reasons))

	return nil
}

// explainUnit explains a unit of this node. notNode is the error to return if the name is not a unit either.
func explainUnit(ctx context.Context, a *cli.App, status *levels.Status, name string, notNode error) error {
	unit, err := units.UnitName(name)
	if err != nil {
		return notNode
	}
	if err := a.SelectOwner(ctx, unit); err != nil {
		return err
	}
	if a.Group != status.Group {
		if status, err = a.Status(ctx); err != nil {
			return err
		}
	}
	reasons := diagnose.Unit(status, unit)
	switch {
	case len(reasons) > 0:
		showReasons(a, diagnose.FindNode(status.Nodes, status.Node), reasons)

		return nil
	case unit == name:
		return cli.Refusef("unit %q: belongs to no level of this node", name).WithHints(
			"list the services: cssc service list",
			"add it: cssc service add "+shell.Quote(name))
	default:
		return notNode
	}
}

// checkVice adds what keeps the vice from running all services of the master.
func checkVice(ctx context.Context, a *cli.App, status *levels.Status, node levels.NodeView, reasons []diagnose.Reason) []diagnose.Reason {
	if node.Node != status.Vice {
		return reasons
	}
	obstacle, _ := cli.Ask(ctx, a, cli.CallTimeout, func(ctx context.Context, agent *cli.Agent) (levels.Problem, error) {
		return render.TakeoverObstacle(ctx, agent, status), nil
	})
	if obstacle.Kind == "" {
		return reasons
	}

	text := fmt.Sprintf("%s cannot run all services of the master %s: %s", node.Node, status.Master, obstacle.Text)

	return append(reasons, diagnose.Reason{About: "services", Bad: true, Kind: obstacle.Kind, Text: text})
}

// reasonsThere returns the reasons from the status of another node. Their commands name that node.
func reasonsThere(a *cli.App, there *levels.Status, records []cli.Record, name string) (levels.NodeView, []diagnose.Reason, error) {
	node, err := cli.FindNode(there, name)
	if err != nil {
		return levels.NodeView{}, nil, err
	}
	explainer := render.Explainer(a)

	return node, onNode(name, slices.Concat(explainer.Node(there, node), explainer.LastRecovery(there), failureReason(records))), nil
}

func onNode(name string, reasons []diagnose.Reason) []diagnose.Reason {
	for i := range reasons {
		for j, step := range reasons[i].Do {
			reasons[i].Do[j] = fmt.Sprintf("on %s: %s", name, step)
		}
	}

	return reasons
}

func showReasons(a *cli.App, node levels.NodeView, reasons []diagnose.Reason) {
	for i, r := range reasons {
		reasons[i].Text = a.Advice(r.Text)
		reasons[i].Do = lists.Map(r.Do, a.Advice)
	}
	switch {
	case a.AsJSON:
		_ = a.PrintJSON(ExplainDocument{Node: string(node.Node), Role: node.Role, State: node.State, Reasons: reasons})
	case a.TerminalOut:
		a.Printf("%s", reasonScreen(a, reasons, a.Width()))
	default:
		for _, r := range reasons {
			a.Printf("%s bad=%s text=%s do=%s\n", r.About, cli.YesNo(r.Bad), cli.Quoted(r.Text), cli.Quoted(strings.Join(r.Do, "; ")))
		}
	}
}

// reasonScreen formats the reasons for a terminal. Width 0 disables line breaks.
func reasonScreen(a *cli.App, reasons []diagnose.Reason, width int) string {
	p := a.Paint()
	var screen strings.Builder
	for _, r := range reasons {
		mark := p.Good("✓")
		if r.Bad {
			mark = p.Bad("✗")
		}
		screen.WriteString(render.FindingText(p, mark+" "+p.Dim(fmt.Sprintf("%-14s", r.About)), r.Text, r.Do, width))
	}

	return screen.String()
}

// ExplainDocument is the output of cssc explain.
type ExplainDocument struct {
	Node    string            `json:"node"`
	Role    levels.Role       `json:"role"`
	State   levels.NodeState  `json:"state"`
	Reasons []diagnose.Reason `json:"reasons"`
}

// failureReason returns the newest failed run for explain. It is not marked as bad, because the
// cause may be gone.
func failureReason(records []cli.Record) []diagnose.Reason {
	index := slices.IndexFunc(records, func(r cli.Record) bool { return r.Outcome == "failed" })
	if index < 0 {
		return nil
	}
	r := records[index]
	text := fmt.Sprintf("the last failed run is run %d, %s, %s", r.Run, r.Sequence, cli.ClockText(r.StartedAt)) + cli.Optional(": ", r.Reason)

	return []diagnose.Reason{{About: "history", Text: text, Do: []string{fmt.Sprintf("cssc history %d; cssc plot %d", r.Run, r.Run)}}}
}
