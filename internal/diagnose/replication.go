package diagnose

import (
	"fmt"

	"github.com/cssc-ha/cssc/levels"
)

const listSets = "cssc insync list"

// replicationProblems names the reachable nodes that lack a service's data, and those on which a service reports an obstacle. A spare
// on which the service does not report may have no copy by design.
func replicationProblems(status *levels.Status) []levels.Problem {
	var list []levels.Problem
	for _, view := range status.Replication {
		for _, replica := range view.Replicas {
			node := FindNode(status.Nodes, replica.Node)
			hasCopy := node.Node == status.Vice || replica.IsReported() && !replica.IsExcluded || status.Master == ""
			switch {
			case !node.Alive || !node.Qualified:
			case view.HasSet && !replica.InSync && hasCopy:
				text := outOfSyncText(status, &view, replica) + "; details: " + listSets
				list = append(list, levels.NewProblem(levels.ProblemNotInSync, text, listSets).WithNode(node.Node))
			case replica.Obstacle != "" && node.Node == status.Master:
				text := fmt.Sprintf("%s on the master %s reports: %s; details: %s", view.Component, node.Node, replica.Obstacle, listSets)
				list = append(list, levels.NewProblem(levels.ProblemReplicaUnfit, text, listSets).WithNode(node.Node))
			case replica.Obstacle != "" && !replica.IsExcluded:
				text := fmt.Sprintf("%s refuses a switchover to %s: %s; details: %s", view.Component, node.Node, replica.Obstacle, listSets)
				list = append(list, levels.NewProblem(levels.ProblemReplicaUnfit, text, listSets).WithNode(node.Node))
			case replica.Freshness == levels.FreshnessStale && replica.IsReported() && status.IsServing() && node.Node != status.Master:
				text := fmt.Sprintf("the copy of %s on %s is too old for readers; details: %s", view.Component, node.Node, listSets)
				list = append(list, levels.NewProblem(levels.ProblemReplicaStale, text, listSets).WithNode(node.Node))
			}
		}
	}

	return list
}

// outOfSyncText says what it means that a node is outside an in-sync set. It has no lag, so that it seldom changes.
func outOfSyncText(status *levels.Status, view *levels.ReplicationView, replica levels.ReplicaView) string {
	text := fmt.Sprintf("%s is not in sync for %s, so it is not promoted", replica.Node, view.Component)
	if members := view.Members(); status.Master == "" && len(members) > 0 {
		text += "; the data is on " + JoinNodes(members, ", ")
	}

	return text
}
