package diagnose

import (
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/levels"
)

// Complete adds what the status of an earlier release lacks: the cause of its outage, and before version 0.3 the kinds and the diagnosis.
func Complete(status *levels.Status) {
	status.OutageCause.Text = status.Outage
	status.OutageCause = CompleteOutage(status.OutageCause, func(name string) bool {
		return slices.ContainsFunc(status.Checks, func(c levels.CheckView) bool { return c.Name == name && c.Kind == "ping" && c.Unit == "" })
	})
	if status.Diagnosis != nil {
		return
	}
	if status.Why != "" {
		status.WhyKind = levels.LegacyProblem(status.Why).Kind
	}
	for i := range status.Nodes {
		node := &status.Nodes[i]
		if problem := levels.LegacyProblem(node.Why); problem.Kind != levels.ProblemOther {
			node.Problem = problem.WithNode(node.Node)
		}
	}
	status.Diagnosis = Attention(status)
}

// CompleteOutage takes the cause from the text of an outage that version 0.3 or 0.4 has reported. It leaves any other outage unchanged.
// isPing reports whether the check with that name is a ping of the node.
func CompleteOutage(outage levels.Outage, isPing func(name string) bool) levels.Outage {
	if outage.Kind != "" || outage.Text == "" {
		return outage
	}
	outage.Kind = levels.OutageFailure
	node, cause, hasNode := strings.Cut(outage.Text, ": ")
	if !hasNode || strings.Contains(node, " ") {
		return outage
	}
	name, state, _ := strings.Cut(strings.TrimPrefix(strings.TrimPrefix(cause, "check "), "component "), " ")
	switch outage.Node, outage.Name = levels.NodeID(node), name; {
	case strings.HasPrefix(state, "was stopped, but not by the agent"):
		outage.Kind = levels.OutageStopped
	case state == "has no verdict":
		outage.Kind = levels.OutageDoubt
	case state == "fails" && isPing(name):
		outage.Kind = levels.OutagePing
	case state == "fails":
		outage.Kind = levels.OutageCheck
	}

	return outage
}

// PassesLenientCheck is IsHealthy without the conditions added since version 0.2. Checks and listed services did not exist before,
// so their faults count.
func PassesLenientCheck(status *levels.Status) bool {
	added := []levels.ProblemKind{
		levels.ProblemServiceDown, levels.ProblemNoFailover, levels.ProblemNodeUnfit, levels.ProblemUnitStopped,
		levels.ProblemPortClosed, levels.ProblemStateLags, levels.ProblemHookFailed, levels.ProblemUnitUnanswered,
	}
	hasNewFault := func(node levels.NodeView) bool {
		return node.Alive && slices.ContainsFunc(node.Faults, func(f levels.Fault) bool {
			return f.Kind == levels.FaultCheck && !f.IsExpected || f.Kind == levels.FaultMissing
		})
	}
	counts := func(problem levels.Problem) bool {
		return failsCheck(status.Master, problem) && !slices.Contains(added, problem.Kind)
	}

	return !slices.ContainsFunc(status.Nodes, hasNewFault) && !slices.ContainsFunc(Attention(status), counts)
}

// whyText returns Status.Why without the words "no master", with which it begins up to version 0.4.
func whyText(status *levels.Status) string {
	for _, front := range []string{"no master: ", "no master; ", "no master yet"} {
		if rest, found := strings.CutPrefix(status.Why, front); found {
			return rest
		}
	}

	return status.Why
}
