package diagnose

import (
	"fmt"
	"slices"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/shell"
	"github.com/cssc-ha/cssc/levels"
)

// fitnessReasons names each fault of a node. Only the node itself knows what its recovery does.
func (e Explainer) fitnessReasons(status *levels.Status, node levels.NodeView) []Reason {
	if !node.Alive {
		return nil
	}
	var list []Reason
	for _, fault := range slices.Compact(slices.Clone(node.Faults)) {
		if fault.IsExpected {
			list = append(list, good("fitness", fmt.Sprintf("check %s fails on %s, which is normal with one_node", fault.Name, node.Node)))

			continue
		}
		text := fmt.Sprintf("%s is unhealthy: %s", node.Node, fault)
		list = append(list, bad("fitness", levels.ProblemNodeUnfit, text, investigateFault(fault)))
	}
	if node.Self {
		list = append(list, e.Recovery(status)...)
	}

	return list
}

func investigateFault(fault levels.Fault) string {
	if fault.Kind == levels.FaultUnit || fault.Kind == levels.FaultStart {
		return "find the cause: journalctl -b -u " + shell.Quote(fault.Name)
	}

	return ""
}

// serviceReasons reports to this node its stopped units, the other unfit nodes, and a cluster that would not survive the loss
// of its master.
func serviceReasons(status *levels.Status, node levels.NodeView) []Reason {
	if !node.Self || status.Election == ElectionAway {
		return nil
	}
	ofOthers := lists.Filter(fitnessProblems(status), func(problem levels.Problem) bool { return problem.Node != node.Node })

	return slices.Concat(reasonsOf("services", stoppedProblems(status)), reasonsOf("fitness", ofOthers),
		reasonsOf("failover", failoverProblems(status)))
}
