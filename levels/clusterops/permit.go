package clusterops

import (
	"fmt"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/levels"
)

// permit is the right to run an operation that affects the cluster. The master grants one at a
// time.
type permit struct {
	term levels.Term
	// serials are the grants that have not ended. A node may have several requests, of which levels
	// begins one.
	serials []uint64
	owner   levels.NodeID
	kind    levels.OperationKind
	by      string
	since   levels.Instant
	// number identifies the operation in the owner's gossip state. It is 0 until it appears.
	number levels.OperationID
	// previousOperation was in the owner's gossip state at the time of the grant.
	previousOperation levels.OperationID
	// ownerBoot is the owner's first known boot since the grant.
	ownerBoot string
	// ownerUnseen reports that gossip does not show the owner as alive yet, because it has just
	// joined.
	ownerUnseen bool
	// forPlan reports that the permit belongs to a cluster-wide operation and ends with it.
	forPlan bool
}

// expiry returns the latest end of the permit.
func (p *permit) expiry(limits Limits) levels.Instant {
	if p.number == 0 {
		return p.since.Add(limits.MaxUnusedPermitAge)
	}

	return p.since.Add(limits.MaxPermitAge)
}

// handlePermitRequest answers another node's request, or keeps it until the idle check ends.
func (m *Machine) handlePermitRequest(ev PermitRequested) {
	switch {
	case !m.cluster.IsMaster, len(m.peerRequests) >= maxPeerRequests:
		m.emit(ReplyPermit{PeerRequestID: ev.PeerRequestID, Answer: PermitReply{Outcome: PermitNotMaster}})
	case !m.othersIdle(ev.From):
		m.peerRequests = append(m.peerRequests, ev)
	default:
		m.emit(ReplyPermit{PeerRequestID: ev.PeerRequestID, Answer: m.grant(ev.From, ev.Kind, ev.By)})
	}
}

// grant grants a permit unless another node has an operation in progress. Several operations of
// the same node are allowed, since levels on that node decides which one replaces which.
func (m *Machine) grant(owner levels.NodeID, kind levels.OperationKind, by string) PermitReply {
	if text := m.conflictText(owner); text != "" {
		return PermitReply{Outcome: PermitDenied, Text: text}
	}
	var before []uint64
	if m.permit != nil {
		before = m.permit.serials
	}
	m.serial++
	m.permit = &permit{term: m.cluster.Term, serials: append(before, m.serial), owner: owner, kind: kind, by: by, since: m.now}
	node := m.cluster.node(owner)
	m.permit.ownerUnseen = !node.isCurrent()
	if node.isCurrent() && node.Operation != levels.OperationUnknown {
		m.permit.previousOperation = node.Number
	}

	return PermitReply{Outcome: PermitGranted, Permit: PermitID{Term: m.cluster.Term, Serial: m.serial}}
}

// conflictText describes the operation that prevents one of owner, or is empty.
func (m *Machine) conflictText(owner levels.NodeID) string {
	if m.plan != nil {
		return m.planText()
	}
	if text := m.applyText(); text != "" {
		return text
	}
	if t := m.permit; t != nil && t.owner != owner {
		return inProgressText(t.kind, t.owner, t.by, m.now.Sub(t.since), m.stepOf(t.owner, t.number))
	}
	if m.cluster.HasState && owner == "" { // the owner of the machine has asked the nodes that gossip shows as busy
		return ""
	}
	for i := range m.cluster.Nodes {
		node := &m.cluster.Nodes[i]
		if node.Node == owner || !m.showsOpenOperation(*node) || m.now >= m.observed[node.Node].since.Add(m.config.Limits.MaxPermitAge) {
			continue
		}

		return inProgressText(node.Operation, node.Node, "", m.now.Sub(m.observed[node.Node].since), node.Step)
	}

	return ""
}

// showsOpenOperation reports whether the node shows an operation that has not ended. Gossip may
// still show an ended one. Numbers rise within a boot, so every operation up to the last ended one
// has ended.
func (m *Machine) showsOpenOperation(node Node) bool {
	if !node.isCurrent() || node.Operation == levels.OperationUnknown {
		return false
	}
	ended := m.lastEnded[node.Node]

	return ended.incarnation != node.Incarnation || ended.number < node.Number
}

func (m *Machine) stepOf(id levels.NodeID, number levels.OperationID) string {
	node := m.cluster.node(id)
	if number == 0 || node.Number != number {
		return ""
	}

	return node.Step
}

func inProgressText(kind levels.OperationKind, node levels.NodeID, by string, age time.Duration, step string) string {
	text := fmt.Sprintf("%v of %s", kind, node)
	if by != "" {
		text += " by " + by
	}
	text += fmt.Sprintf(", for %v", age.Round(time.Second))
	if step != "" {
		text += ", at " + step
	}

	return text
}

// handlePermitRelease ends a grant of the permit. The last one ends the permit.
func (m *Machine) handlePermitRelease(ev PermitReleased) {
	if ev.Number != 0 {
		m.recordEnded(ev.From, ev.Number)
	}
	t := m.permit
	if t == nil || t.forPlan || t.owner != ev.From || ev.Permit.Term != t.term {
		return
	}
	t.serials = slices.DeleteFunc(t.serials, func(serial uint64) bool { return serial == ev.Permit.Serial })
	if len(t.serials) == 0 {
		m.permit = nil
	}
}

// recordEnded records a node's newest ended operation, because its gossip state may be late.
func (m *Machine) recordEnded(node levels.NodeID, number levels.OperationID) {
	incarnation := m.cluster.node(node).Incarnation
	if ended := m.lastEnded[node]; ended.incarnation == incarnation && ended.number > number {
		return
	}
	m.lastEnded[node] = observedOperation{incarnation: incarnation, number: number}
}

// reviewPermit ends a permit that is no longer valid, then handles the requests that waited for the
// idle check.
func (m *Machine) reviewPermit() {
	m.expirePermit()
	if !m.cluster.IsMaster {
		return
	}
	waiting := m.peerRequests
	m.peerRequests = nil
	for _, request := range waiting {
		m.handlePermitRequest(request)
	}
}

func (m *Machine) expirePermit() {
	t := m.permit
	if t == nil || t.forPlan {
		return
	}
	node := m.cluster.node(t.owner)
	why := ""
	t.ownerUnseen = t.ownerUnseen && !node.isCurrent()
	if t.ownerBoot == "" && node.isCurrent() {
		t.ownerBoot = node.Incarnation
	}
	switch {
	case t.ownerUnseen:
	case node.hasLeft():
		why = string(t.owner) + " has left"
	case !node.Alive:
		why = string(t.owner) + " is lost"
	case t.ownerBoot != node.Incarnation:
		why = string(t.owner) + " has rebooted"
	case m.showsOpenOperation(node) && node.Number != t.previousOperation:
		t.number = node.Number
	case t.number != 0 && !node.Stale:
		why = string(t.owner) + " no longer shows the operation"
	}
	if why == "" && m.now >= t.expiry(m.config.Limits) {
		why = fmt.Sprintf("it was granted %v ago", m.now.Sub(t.since).Round(time.Second))
	}
	if why == "" {
		return
	}
	m.log("the permit of %s for %v has ended: %s", t.owner, t.kind, why)
	m.permit = nil
}
