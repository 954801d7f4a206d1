package grouping

import (
	"fmt"
	"slices"

	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/decide/takeover"
	"github.com/cssc-ha/cssc/levels"
)

// View sums up the status of a group.
func View(status *levels.Status) levels.GroupView {
	return levels.GroupView{
		Name: status.Group, Master: status.Master, Vice: status.Vice, Term: status.Term, State: status.State, Role: status.Role,
		IsServing: status.IsServing(), Outage: status.Outage, Diagnosis: status.Diagnosis,
	}
}

// Problem returns the gravest problem of a group that the cluster does not show already, or zero.
func Problem(group *levels.GroupView, shown []levels.Problem) (found levels.Problem) {
	for _, problem := range group.Diagnosis {
		isError := problem.Kind.Severity() == levels.SeverityError
		isSame := func(other levels.Problem) bool {
			return other.Kind == problem.Kind && other.Node == problem.Node && other.Unit == problem.Unit
		}
		switch {
		case isError:
			return advice.Problem(levels.NewProblem, advice.GroupFailed, group.Name, advice.Fact(problem.Text))
		case found.Text == "" && !slices.ContainsFunc(shown, isSame):
			found = advice.Problem(levels.NewProblem, advice.GroupDegraded, group.Name, advice.Fact(problem.Text))
		}
	}

	return found
}

// Needs says why a group cannot do without a node for a reboot, or returns "". present are the nodes that the cluster hears.
func Needs(status *levels.Status, node levels.NodeID, present []levels.NodeID) string {
	if status.Master == "" || !status.MasterReady {
		return "it has no ready master"
	}
	if status.Pause != nil {
		return "it is paused"
	}
	cluster := takeover.Of(status)
	hasSuccessor := false
	for _, other := range status.Nodes {
		switch isOther := other.Node != node; {
		case other.Witness || !slices.Contains(present, other.Node):
		case !other.Alive || other.State != levels.StateUp || other.VotePending:
			return fmt.Sprintf("%s is not up in it", other.Node)
		case isOther && other.Node == status.Vice && len(other.OutOfSync) > 0:
			return fmt.Sprintf("%s is not in sync", other.Node)
		case isOther:
			hasSuccessor = hasSuccessor || len(cluster.Obstacles(other, takeover.Evidence{}).For(takeover.Switchover)) == 0
		}
	}
	if node == status.Master && !hasSuccessor {
		return fmt.Sprintf("no node can take over from %s", node)
	}

	return ""
}
