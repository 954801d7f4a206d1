package clusterops

import (
	"slices"

	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
)

// outOfSyncReason explains why a rolling reboot must wait before it continues with a node, or is empty. It waits for the nodes that are
// catching up, unless it is forced. The master always needs a successor that is in sync.
func (c *Cluster) outOfSyncReason(next levels.NodeID, isForced bool) string {
	mayTakeOver := func(node Node) bool { return node.Node != c.Master && node.Eligible && node.Alive && node.Qualified }
	lacksSuccessor := next == c.Master && !slices.ContainsFunc(c.Nodes, func(node Node) bool { return mayTakeOver(node) && !node.IsOutOfSync })
	behind := lists.FilterMap(c.Nodes, func(node Node) (levels.NodeID, bool) {
		isCatchingUp := node.Role == levels.RoleVice || node.HasReplica

		return node.Node, mayTakeOver(node) && node.IsOutOfSync && node.Node != next && (lacksSuccessor || isCatchingUp && !isForced)
	})
	if len(behind) == 0 {
		return ""
	}

	return "not in sync: " + join(behind)
}

// syncObstacles returns the obstacle to a rolling reboot while replicas are behind.
func (c *Cluster) syncObstacles(isForced bool) []levels.Problem {
	reason := c.outOfSyncReason(c.Master, isForced)
	if reason == "" {
		return nil
	}
	obstacle := advice.Problem(levels.NewProblem, advice.AwaitReplication, reason)
	obstacle.Forceable = c.outOfSyncReason(c.Master, true) == ""

	return []levels.Problem{obstacle}
}
