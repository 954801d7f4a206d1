package clusterops

import (
	"slices"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
)

// maxIdleQueries limits the nodes that a new master queries. In a larger cluster it only waits.
const maxIdleQueries = 16

// idleCheck is the state of a new master's idle check. A new master grants no permit until gossip
// shows the operations in progress. If a request waits, the master queries the other nodes and
// ends the check as soon as all are idle.
type idleCheck struct {
	// number identifies the mastership, so that replies to an earlier one are ignored.
	number uint64
	// idleNodes have replied that they are idle. queried have not replied yet.
	idleNodes, queried map[levels.NodeID]bool
	nextQuery          levels.Instant
	// planWaiting reports that a cluster-wide operation was rejected during the idle check and will be requested again.
	planWaiting bool
}

// beginMastership starts the idle check.
func (m *Machine) beginMastership() {
	m.masterSince, m.serial = m.now, 0
	m.idleCheck = idleCheck{number: m.number + 1, idleNodes: map[levels.NodeID]bool{}, queried: map[levels.NodeID]bool{}}
}

// idleCheckEnd returns the time at which the idle check ends without replies.
func (m *Machine) idleCheckEnd() levels.Instant {
	return m.masterSince.Add(m.config.Limits.IdleCheckTimeout)
}

// othersIdle reports whether the idle check allows a permit for owner. The owner's own operations
// do not matter, since its state machine of levels decides about them.
func (m *Machine) othersIdle(owner levels.NodeID) bool {
	if m.now >= m.idleCheckEnd() || m.cluster.HasState {
		return true
	}
	if owner != m.config.Self && len(m.ownPermits) > 0 {
		return false
	}

	return !slices.ContainsFunc(m.cluster.Nodes, func(node Node) bool {
		return node.Node != owner && m.mustBeIdle(&node) && !m.idleNodes[node.Node]
	})
}

// mustBeIdle reports whether the idle check must wait for the node.
func (m *Machine) mustBeIdle(node *Node) bool {
	return node.Node != m.config.Self && !node.hasLeft() && !node.IsWitness
}

// needsIdleCheck reports whether a request waits for the idle check.
func (m *Machine) needsIdleCheck() bool {
	return m.cluster.IsMaster && m.now < m.idleCheckEnd() && (len(m.peerRequests)+len(m.ownRequests) > 0 || m.planWaiting)
}

// queryIdleNodes queries the nodes that have not replied that they are idle.
func (m *Machine) queryIdleNodes() {
	if !m.needsIdleCheck() || m.now < m.nextQuery {
		return
	}
	for _, node := range m.unqueriedNodes() {
		m.queried[node] = true
		m.nextQuery = m.now.Add(m.config.Limits.IdleQueryInterval)
		m.emit(QueryIdle{To: node, Term: m.cluster.Term, Query: m.number})
	}
}

// unqueriedNodes returns the nodes that are not known to be idle and have no open query.
func (m *Machine) unqueriedNodes() []levels.NodeID {
	if len(m.cluster.Nodes) > maxIdleQueries {
		return nil
	}

	return lists.FilterMap(m.cluster.Nodes, func(node Node) (levels.NodeID, bool) {
		return node.Node, m.mustBeIdle(&node) && !m.idleNodes[node.Node] && !m.queried[node.Node]
	})
}

// idleAnswered applies a reply. The number also ends an operation that gossip still shows.
func (m *Machine) idleAnswered(ev IdleReplied) {
	if ev.Query != m.number || !m.cluster.IsMaster {
		return
	}
	delete(m.queried, ev.From)
	if !ev.Idle {
		return
	}
	m.idleNodes[ev.From] = true
	if ev.Number != 0 {
		m.recordEnded(ev.From, ev.Number)
	}
}

// Idle answers the idle check of a new master. A node is not idle while an operation is in
// progress, or while it may still get a permit from another master. number is the node's newest
// ended operation.
func (m *Machine) Idle(master levels.NodeID, term levels.Term) (idle bool, number levels.OperationID) {
	known := m.cluster.Master == master && m.cluster.Term == term
	busy := m.cluster.node(m.config.Self).Operation != levels.OperationUnknown || len(m.ownPermits) > 0 || m.plan != nil
	waiting := slices.ContainsFunc(m.ownRequests, func(a permitRequest) bool { return a.askedMaster == master })

	return known && !busy && !waiting, m.lastOwnEnded.Number
}
