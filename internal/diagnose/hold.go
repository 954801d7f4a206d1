package diagnose

import (
	"fmt"
	"strings"

	"github.com/cssc-ha/cssc/internal/mastership"
	"github.com/cssc-ha/cssc/levels"
)

// Hold returns what keeps a live node from taking over although it may be eligible, unlocked and up, or the zero value. The text is a
// sentence about the node. Whatever says that a node can take over must ask this first.
func Hold(status *levels.Status, node levels.NodeView) levels.Problem {
	hold := func(kind levels.ProblemKind, cause, command string) levels.Problem {
		return levels.NewProblem(kind, fmt.Sprintf("%s cannot take over: %s", node.Node, cause), command).WithNode(node.Node)
	}
	switch own, serving := reportedProblem(node), stillServing(status); {
	case !node.Alive:
		return levels.Problem{}
	case mastership.BarsTakeover(own.Kind):
		return hold(own.Kind, strings.TrimPrefix(own.Text, levels.TakesNoRole), explainCommand(node.Node))
	case len(node.OutOfSync) > 0:
		return hold(levels.ProblemNotInSync, "it is not in sync for "+strings.Join(node.OutOfSync, ", "), listSets)
	case node.StateLags:
		return hold(levels.ProblemStateLags, "it does not catch up with the cluster state", "cssc status")
	case lacksOpenMajority(status, node):
		return hold(levels.ProblemPortClosed, "its port is closed, so too few voters could fetch the cluster state from it", "cssc status")
	case serving.Node != "":
		return hold(levels.ProblemLeftoverUnits, string(serving.Node)+" "+reportedProblem(serving).Text, explainCommand(serving.Node))
	default:
		return levels.Problem{}
	}
}

// stillServing returns a live node other than the master that cannot stop the units of its former mastership, or the zero value.
// No node stands while there is one.
func stillServing(status *levels.Status) levels.NodeView {
	for i := range status.Nodes {
		if node := &status.Nodes[i]; node.Alive && node.Node != status.Master && problemKind(*node) == levels.ProblemLeftoverUnits {
			return *node
		}
	}

	return levels.NodeView{}
}

// IsLastResort reports whether the only effect of a different configuration on the node is that the others are preferred.
func IsLastResort(status *levels.Status, node levels.NodeView) bool {
	return node.Eligible && node.Qualified && Hold(status, node).Kind == ""
}

// Uninstalled returns a problem for each live node that has failed to install the agreed configuration. That explains why nodes differ,
// and an apply would not help.
func Uninstalled(status *levels.Status) (list []levels.Problem) {
	for _, name := range NodeNames(status.Nodes, lacksConfiguration) {
		text := fmt.Sprintf("%s takes no new role: the agreed configuration is not installed there; to find the cause: %s",
			name, explainCommand(name))
		list = append(list, levels.NewProblem(levels.ProblemConfigDiffers, text, explainCommand(name)).WithNode(name))
	}

	return list
}

func lacksConfiguration(node levels.NodeView) bool {
	return node.Alive && problemKind(node) == levels.ProblemConfigNotInstalled
}

func explainCommand(node levels.NodeID) string { return "cssc explain " + string(node) }

// reportedProblem returns the problem that a node reports about itself. Only the agent has ReportedProblem; JSON has Problem.
func reportedProblem(node levels.NodeView) levels.Problem {
	if problem := node.ReportedProblem(); problem.Kind != "" {
		return problem
	}

	return node.Problem
}

func problemKind(node levels.NodeView) levels.ProblemKind { return reportedProblem(node).Kind }
