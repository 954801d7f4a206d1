package diagnose

import (
	"fmt"

	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/decide/takeover"
	"github.com/cssc-ha/cssc/levels"
)

// Obstacles returns what keeps a node from taking over, for one purpose.
func Obstacles(status *levels.Status, node levels.NodeView, purpose takeover.Purpose) takeover.Obstacles {
	return takeover.Of(status).Obstacles(node, takeover.Evidence{}).For(purpose)
}

// Hold words the first obstacle that keeps a live node from being elected although it may be unlocked and up, or returns the zero value.
func Hold(status *levels.Status, node levels.NodeView) levels.Problem {
	for _, o := range Obstacles(status, node, takeover.Loss) {
		if o.Details != "" {
			return levels.NewProblem(o.Kind, fmt.Sprintf("%s cannot take over: %s", node.Node, o.Hold), o.Details).WithNode(node.Node)
		}
	}

	return levels.Problem{}
}

// IsLastResort reports whether the only effect of a different configuration on the node is that the others are preferred.
func IsLastResort(status *levels.Status, node levels.NodeView) bool {
	return node.Eligible && node.Qualified && Hold(status, node).Kind == ""
}

// Uninstalled returns a problem for each live node that has failed to install the agreed configuration. That explains why nodes differ,
// and an apply would not help.
func Uninstalled(status *levels.Status) (list []levels.Problem) {
	for _, name := range NodeNames(status.Nodes, lacksConfiguration) {
		list = append(list, advise(advice.Uninstalled, name).WithNode(name))
	}

	return list
}

// busProblems names the nodes whose agent cannot start units or call programs. cssc does not work there, so the others must show the cure.
func busProblems(status *levels.Status) (list []levels.Problem) {
	for _, node := range status.Nodes {
		if own := takeover.Reported(&node); node.Alive && own.Kind == levels.ProblemSystemdFailed {
			list = append(list, levels.NewProblem(own.Kind, string(node.Node)+" cannot start or stop services: it "+own.Text).WithNode(node.Node))
		}
	}

	return list
}

func lacksConfiguration(node levels.NodeView) bool {
	return node.Alive && problemKind(node) == levels.ProblemConfigNotInstalled
}

func problemKind(node levels.NodeView) levels.ProblemKind { return takeover.Reported(&node).Kind }
