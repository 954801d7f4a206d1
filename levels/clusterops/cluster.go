package clusterops

import (
	"fmt"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/decide/takeover"
	"github.com/cssc-ha/cssc/levels"
)

// Node is the state of one configured node as this node knows it. If the node is not alive, the
// state is the last one received.
type Node struct {
	Node levels.NodeID
	// Vote and Eligible come from the configuration.
	Vote, Eligible bool
	// IsWitness reports that it only votes, and takes part in no operation.
	IsWitness bool
	// Alive reports that messages arrive from the node. Left reports that it left the cluster
	// gracefully.
	Alive, Left bool
	State       levels.NodeState
	Role        levels.Role
	Qualified   bool
	// InStep reports that the node's configuration equals this node's, as far as is known.
	InStep bool
	// Faults ranks the node's faults; the lower number serves better.
	Faults int
	// IsOutOfSync reports that the node is eligible and outside an in-sync set.
	IsOutOfSync bool
	// HasReplica reports that a service reports on a copy of its data there, which lets the node catch up without a role.
	HasReplica bool
	// LeadsGroup reports that it is the master of a named group.
	LeadsGroup bool
	// NeededFor says what else keeps a rolling reboot from the node now, or is empty.
	NeededFor string
	// Held says why a run of the node waits for an operator, as in "held: store failed", or is empty.
	Held string
	// Incarnation identifies the node's boot. It is empty if unknown.
	Incarnation string
	// Stale reports that the node answers directly while gossip still considers it lost. The fields
	// below are then old, and may describe the previous boot.
	Stale bool
	// Operation is the kind of the operation in progress, or OperationUnknown.
	Operation levels.OperationKind
	Number    levels.OperationID
	Step      string
	// Failures are those of the shutdown by which the node has left. Gossip shortens them.
	Failures string
}

// hasLeft reports whether the node has left the cluster gracefully, not by a failure.
func (n Node) hasLeft() bool {
	return n.Left || !n.Alive && (n.State == levels.StateLeaving || n.State == levels.StateDown && n.Incarnation != "")
}

// isCurrent reports whether the node is alive and its gossip state is not from before a failure.
func (n Node) isCurrent() bool { return n.Alive && !n.Stale }

// Cluster is a complete snapshot of the cluster. It replaces the previous one.
type Cluster struct {
	// Nodes has the order of the node table and includes this node. Only this node's entry is
	// exact, since the others come from gossip.
	Nodes []Node
	// Master is empty if no master is known.
	Master levels.NodeID
	// IsMaster reports that this node is the master and holds a valid lease.
	IsMaster bool
	// Ready reports that the master's services are ready for use.
	Ready bool
	// Unserved says why clients cannot use the services of another master yet. Only a rolling reboot needs it.
	Unserved string
	// HasReplicas reports that there is an in-sync set or a service of both roles, or a named group, which may have one.
	HasReplicas bool
	// AwaitsStandbys reports that the shutdown of this node has ended its demote and waits for the other nodes.
	AwaitsStandbys bool
	// HasLeftovers reports that units of this node's mastership may have survived the demote. StillRunning are those that did not stop.
	HasLeftovers bool
	StillRunning []string
}

func (c *Cluster) node(id levels.NodeID) Node {
	for i := range c.Nodes {
		if c.Nodes[i].Node == id {
			return c.Nodes[i]
		}
	}

	return Node{Node: id}
}

// quorumLossReason explains why the cluster would lose its majority without the given nodes. It is
// empty if enough voters remain. With hold, one of two voters is enough.
func (c *Cluster) quorumLossReason(hold bool, nodes ...levels.NodeID) string {
	all := lists.Count(c.Nodes, func(node Node) bool { return node.Vote })
	alive := lists.Count(c.Nodes, func(node Node) bool { return node.Vote && node.Alive })
	left := alive
	for _, id := range nodes {
		if node := c.node(id); node.Vote && node.Alive {
			left--
		}
	}
	need := all/2 + 1
	if hold && all == 2 {
		need = 1
	}
	if left >= need || left == alive {
		return ""
	}

	return fmt.Sprintf("without %s, %d of %d voters would remain, but a majority is %d", join(nodes), left, all, need)
}

// vice returns the vice if it could take over now.
func (c *Cluster) vice() levels.NodeID {
	for i := range c.Nodes {
		if node := &c.Nodes[i]; node.Role == levels.RoleVice && c.canTakeOver(node, takeover.Forced) {
			return node.Node
		}
	}

	return ""
}

// canTakeOver judges the vice, apart from its replicas: a rolling reboot waits for those, see outOfSyncReason.
func (c *Cluster) canTakeOver(vice *Node, purpose takeover.Purpose) bool {
	master := levels.NodeView{Node: c.Master, Handicap: levels.Handicap(c.node(c.Master).Faults)}
	view := levels.NodeView{
		Eligible: true, Alive: vice.Alive, Qualified: vice.Qualified, InStep: vice.InStep, State: vice.State,
		Handicap: levels.Handicap(vice.Faults),
	}

	return len(takeover.Cluster{Nodes: []levels.NodeView{master}, Master: c.Master}.Obstacles(view, takeover.Evidence{}).For(purpose)) == 0
}

// unfitViceReason explains why the vice must not take over from the master without force, or is empty.
func (c *Cluster) unfitViceReason() string {
	if vice := c.node(c.vice()); vice.Node != "" && !c.canTakeOver(&vice, takeover.Switchover) {
		return fmt.Sprintf("the vice %s is less healthy than the master", vice.Node)
	}

	return ""
}

func join(nodes []levels.NodeID) string { return lists.Join(nodes, ", ") }
