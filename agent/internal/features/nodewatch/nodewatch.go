// Package nodewatch tells the levels which other nodes are in the cluster, once a component has registered for that.
package nodewatch

import (
	"net"
	"slices"

	"github.com/cssc-ha/cssc/agent/internal/host"
	"github.com/cssc-ha/cssc/agent/internal/liveness"
	"github.com/cssc-ha/cssc/agent/internal/roster"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

type feature struct {
	*host.Host

	// sent is what the machine has received from this process, if hasSent is set.
	sent    []machine.NodeObservation
	hasSent bool
	// seenStatus and seenGossip change when it may have changed.
	seenStatus *levels.Status
	seenGossip uint64
}

// Add adds the feature.
func Add(h *host.Host) {
	w := &feature{Host: h}
	h.Add(host.Hooks{Follow: w.follow})
}

// follow sends what has changed with a new status. A node that has left the cluster does not see the others.
func (w *feature) follow(levels.Instant) {
	status := w.Status()
	if status == nil || !w.Levels.WatchesNodes() || w.Startup.MustResume() || status.Election == "away" || status.State.HasLeft() {
		return
	}
	if status == w.seenStatus && w.Roster.GossipVersion() == w.seenGossip {
		return
	}
	w.seenStatus = status
	w.seenGossip = w.Roster.GossipVersion()
	var nodes []machine.NodeObservation
	cluster := w.Roster.Cluster()
	for i := range status.Nodes {
		if node := &status.Nodes[i]; !node.Self && !node.Witness {
			nodes = append(nodes, observeNode(node, cluster.Find(node.Node)))
		}
	}
	event := machine.NodesObserved{LossDelay: w.Config().Mastership.Lease}
	event.IsComplete = !w.hasSent ||
		!slices.EqualFunc(nodes, w.sent, func(a, b machine.NodeObservation) bool { return a.Node == b.Node && a.Address == b.Address })
	for i, node := range nodes {
		if event.IsComplete || node != w.sent[i] {
			event.Nodes = append(event.Nodes, node)
		}
	}
	w.sent = nodes
	w.hasSent = true
	if event.IsComplete || len(event.Nodes) > 0 {
		w.Push(event)
	}
}

// observeNode describes another node as the status shows it. The record may be newer, and nothing would correct a change in it that ends
// before the next status. The address omits the port, which is that of the agent.
func observeNode(node *levels.NodeView, record *roster.Node) machine.NodeObservation {
	boot := record.Gossip.Incarnation
	address, _, _ := net.SplitHostPort(node.Address) // the configuration has checked it
	observed := machine.NodeObservation{Node: node.Node, Address: address, Event: levels.PeerLost}
	if node.Alive && !node.OtherCluster {
		observed.Event = levels.PeerJoined
		observed.Boot = boot
		observed.IsUnconfirmed = record.Verdict < liveness.Answering

		return observed
	}
	if node.Problem.Kind == levels.ProblemNodeLeft {
		observed.Event = levels.PeerLeft
	}
	observed.IsUnconfirmed = node.Suspect
	observed.IsUnseen = node.Heard == 0 && boot == ""

	return observed
}
