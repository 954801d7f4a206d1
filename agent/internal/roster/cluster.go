// Package roster joins all that this node knows about each node into one record: the configuration, gossip, the messages of the election
// and what features add. "Alive" has no single meaning, so a record answers named questions, from the strictest to the most tolerant:
// Answers, IsPresent, MayAnswer.
package roster

import (
	"github.com/cssc-ha/cssc/agent/clusterview"
	"github.com/cssc-ha/cssc/agent/internal/liveness"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/decide/takeover"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// Node is the record of one listed node.
type Node struct {
	// NodeView describes it for decisions. Ask the methods instead of reading Alive.
	levels.NodeView

	// Shown describes it as the status does.
	Shown   levels.NodeView
	Gossip  levels.GossipState
	Verdict liveness.Verdict
	// HasReplica reports that a service whose in-sync set lacks the node has a copy there. ReplicaObstacles is what services report against
	// its takeover.
	HasReplica       bool
	ReplicaObstacles []levels.Problem
}

// Answers reports whether the node answers now, which is known within a lease.
func (n *Node) Answers() bool { return n.Shown.Alive }

// IsPresent reports whether gossip or the election counts on the node. A short silence does not change that.
func (n *Node) IsPresent() bool { return n.Alive }

// MayAnswer reports whether a request is worth its time: the node answers or is present.
func (n *Node) MayAnswer() bool { return n.Shown.MayAnswer() }

// HasLeft reports whether the node has left the cluster in order, and has not returned.
func (n *Node) HasLeft() bool { return n.Gossip.Left && !n.IsPresent() }

// Operation returns the operation that the node publishes, if its gossip is current.
func (n *Node) Operation() levels.OperationKind {
	if !n.Gossip.Alive {
		return levels.OperationUnknown
	}

	return n.Gossip.Operation
}

// Cluster has the records of one moment. It may be passed to a task.
type Cluster struct {
	// View is the cluster as decisions see it.
	View     clusterview.View
	Election election.View
	// Nodes are in the order of the node table.
	Nodes []Node
	// Takeover judges the successors.
	Takeover takeover.Cluster
}

// Build joins the sources. It is pure.
func Build(input clusterview.Input) *Cluster {
	verdict := input.Verdict
	shown := clusterview.New(input)
	input.Verdict = nil
	c := &Cluster{View: clusterview.New(input), Election: *input.Election, Nodes: make([]Node, len(shown.Nodes))}
	c.Takeover = takeover.Cluster{Nodes: c.View.Nodes, Master: input.Self.Master, Vice: input.Self.Vice, Votes: c.View.Votes}
	if input.Self.Role == levels.RoleMaster {
		c.Takeover.Master = input.Self.Node
	}
	gossip := make(map[levels.NodeID]*levels.GossipState, len(input.GossipStates))
	for i := range input.GossipStates {
		gossip[input.GossipStates[i].Node] = &input.GossipStates[i]
	}
	for i := range c.Nodes {
		name := shown.Nodes[i].Node
		c.Nodes[i] = Node{NodeView: c.View.Nodes[i], Shown: shown.Nodes[i], Verdict: verdict(name)}
		if state := gossip[name]; state != nil {
			c.Nodes[i].Gossip = *state
		}
	}

	return c
}

// Find returns the record of a node. That of a node that is not listed answers every question with no.
func (c *Cluster) Find(name levels.NodeID) *Node {
	for i := range c.Nodes {
		if c.Nodes[i].Node == name {
			return &c.Nodes[i]
		}
	}

	return &Node{}
}

// Others returns the names of the other nodes that meet a condition. The witness is no node.
func (c *Cluster) Others(isWanted func(*Node) bool) []levels.NodeID {
	return c.OthersAndWitness(func(node *Node) bool { return !node.Witness && isWanted(node) })
}

// OthersAndWitness is Others for questions about votes.
func (c *Cluster) OthersAndWitness(isWanted func(*Node) bool) (names []levels.NodeID) {
	for i := range c.Nodes {
		if node := &c.Nodes[i]; !node.Self && isWanted(node) {
			names = append(names, node.Node)
		}
	}

	return names
}

// Shown returns the nodes as the status shows them.
func (c *Cluster) Shown() []levels.NodeView {
	return lists.Map(c.Nodes, func(node Node) levels.NodeView { return node.Shown })
}
