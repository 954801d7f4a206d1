package diagnose

import (
	"slices"

	"github.com/cssc-ha/cssc/levels"
)

// Complete adds the kinds and the diagnosis to the status of version 0.1 or 0.2. It leaves any other status unchanged.
func Complete(status *levels.Status) {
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

// PassesLenientCheck is IsHealthy without the conditions added since version 0.2. Checks and listed services did not exist before,
// so their faults count.
func PassesLenientCheck(status *levels.Status) bool {
	added := []levels.ProblemKind{
		levels.ProblemServiceDown, levels.ProblemNoFailover, levels.ProblemNodeUnfit, levels.ProblemUnitStopped,
		levels.ProblemPortClosed, levels.ProblemStateLags,
	}
	hasNewFault := func(node levels.NodeView) bool {
		return node.Alive && slices.ContainsFunc(node.Faults, func(f levels.Fault) bool {
			return f.Kind == levels.FaultCheck || f.Kind == levels.FaultMissing
		})
	}
	counts := func(problem levels.Problem) bool { return failsCheck(problem) && !slices.Contains(added, problem.Kind) }

	return !slices.ContainsFunc(status.Nodes, hasNewFault) && !slices.ContainsFunc(Attention(status), counts)
}
