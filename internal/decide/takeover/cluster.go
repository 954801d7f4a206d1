package takeover

import (
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/levels"
)

// Cluster has the fields of a status on which a takeover depends. The zero value judges a node by its own record.
type Cluster struct {
	Nodes  []levels.NodeView
	Master levels.NodeID
	Vice   levels.NodeID
	Votes  int
	// ByProbe means that a node takes over from a lost master without a vote.
	ByProbe bool
	// OnAllNodes has the units that every node runs whatever its role, if the master is ready.
	OnAllNodes []string
}

// Of returns the cluster that a status describes.
func Of(status *levels.Status) Cluster {
	byProbe := status.Succession != nil && status.Succession.ByProbe
	c := Cluster{Nodes: status.Nodes, Master: status.Master, Vice: status.Vice, Votes: status.Votes, ByProbe: byProbe}
	for _, service := range status.Services {
		if status.MasterReady && service.Target.Group == levels.Init.String() {
			c.OnAllNodes = append(c.OnAllNodes, service.Unit)
		}
	}

	return c
}

// hasOwnFault reports whether a node has a fault besides the units of all nodes without which the master serves, too.
func (c Cluster) hasOwnFault(node *levels.NodeView) bool {
	return slices.ContainsFunc(Unexpected(node.Faults), func(fault levels.Fault) bool {
		isSame := func(other levels.Fault) bool { return other.Kind == fault.Kind && subject(other) == subject(fault) }

		return fault.Kind != levels.FaultUnit || !slices.Contains(c.OnAllNodes, subject(fault)) ||
			!slices.ContainsFunc(c.find(c.Master).Faults, isSame)
	})
}

// subject returns what has failed. For a monitor that is its resource.
func subject(fault levels.Fault) string {
	return strings.Replace(fault.Name, names.MonitorPrefix, names.ResourcePrefix, 1)
}

// Reported returns the problem that a node reports about itself. Only the agent has ReportedProblem; JSON has Problem.
func Reported(node *levels.NodeView) levels.Problem {
	if problem := node.ReportedProblem(); problem.Kind != "" {
		return problem
	}

	return node.Problem
}

// VotesWithout returns the votes that stay reachable if a node is lost, and all votes.
func (c Cluster) VotesWithout(lost levels.NodeID) (left, all int) {
	left, all = levels.CountVotes(c.Nodes)
	if node := c.find(lost); node.Alive {
		left -= node.Votes()
	}

	return left, max(all, c.Votes)
}

func (c Cluster) find(name levels.NodeID) *levels.NodeView {
	for i := range c.Nodes {
		if c.Nodes[i].Node == name {
			return &c.Nodes[i]
		}
	}

	return &levels.NodeView{}
}

// stillServing returns a live node other than the master that cannot stop the units of its former mastership, or nil.
// No node stands while there is one.
func (c Cluster) stillServing() *levels.NodeView {
	return lists.FindPointer(c.Nodes, func(node *levels.NodeView) bool {
		return node.Alive && node.Node != c.Master && Reported(node).Kind == levels.ProblemLeftoverUnits
	})
}

// needsUnreachedWitness reports whether the node could replace the master only with a witness that it does not reach.
func (c Cluster) needsUnreachedWitness(node *levels.NodeView) bool {
	if Reported(node).Kind != levels.ProblemNoWitness {
		return false
	}
	left, all := c.VotesWithout(c.Master)

	return slices.ContainsFunc(c.Nodes, func(n levels.NodeView) bool { return n.Witness && n.Alive && 2*(left-n.Votes()) <= all })
}

// lacksOpenMajority reports whether closed ports would keep the node from a majority after the loss of the master. Two nodes
// exchange the cluster state only if one of them has an open port, and both can dial back.
func (c Cluster) lacksOpenMajority(node *levels.NodeView) bool {
	if !node.PortClosed || node.Node == c.Master {
		return false
	}
	left, all := c.VotesWithout(c.Master)
	reached := left
	for i := range c.Nodes {
		other := &c.Nodes[i]
		if other.PortClosed && other.Alive && !other.Witness && other.Node != node.Node && other.Node != c.Master {
			reached -= other.Votes()
		}
	}

	return reached < left && 2*reached <= all
}

// MaySwitchOver reports whether the status shows nothing for which a switchover to the vice would be refused.
func MaySwitchOver(status *levels.Status) bool {
	c := Of(status)

	return status.Vice != "" && status.Pause == nil && len(c.Obstacles(*c.find(status.Vice), Evidence{}).For(Switchover)) == 0
}
