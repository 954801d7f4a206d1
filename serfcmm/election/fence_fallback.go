package election

import (
	"fmt"
	"time"
)

// A right to fence covers the loss of a master of two, but not that of its successor during a handover. Then the last master has the
// same evidence: it has every committed value, and the other node cannot have gone on without it. So it has a fallback, by which it may
// inherit after a confirmed power-off like a successor. A handover from A to B leaves no step uncovered:
//
//	step                         if B is lost, A has      if A is lost, B has
//	A2 B1, A releases its term   its fallback             its right
//	A2 B1, B names A, and grants its fallback, the right  its right
//	A2 B2                        the right                its fallback
//	A1 B2                        the right                the quorum
//
// Either confirmation is safe, because a boot ends right and fallback. But two power-offs at once would leave no node. So a fallback only
// takes over from a node that is off already, until nothing lets that node power this one off.

// fallback is what remains of this node's last mastership. It is in memory only, so it never outlasts a boot or a resignation.
type fallback struct {
	// partner has saved a record of just these two voters. With an older one it might boot as the sole voter.
	partner Identity
	// cutsAt is the earliest time at which it may cut the power of the other node.
	cutsAt, until Instant
}

// hasFallback reports whether this node may take over after a power-off because it is, or has been, the master.
func (m *Machine) hasFallback() bool {
	hasPartner := m.fallback.partner.Node != "" && m.fallback.partner == m.otherVoter() // rule 40: else it may boot as the sole voter
	isCurrent := m.isMaster() || m.now < m.fallback.until

	return hasPartner && isCurrent && m.isIndispensable()
}

// notePartner applies a promise to this master.
func (m *Machine) notePartner(promise Message) {
	isPartner := promise.sender() == m.otherVoter() && promise.Features >= featureFallback
	if m.config.FenceWindow != 0 && isPartner && promise.Record == m.state.Record.RecordNumber {
		m.fallback.partner = promise.sender()
	}
}

// isIndispensable reports whether the other one of two voters can neither commit a value nor have a lease without this node. Only then does
// a takeover lose nothing. Equal votes do not prove that for a follower, because its master may already use the next record.
func (m *Machine) isIndispensable() bool {
	other := m.otherVoter()
	isFencedPair := m.config.FenceWindow != 0 && other.Node != ""
	if !isFencedPair || m.away || m.IsPaused() {
		return false
	}
	node, _ := m.config.node(other.Node)
	p := m.peers[other.Node]
	isByOwnVote := p.record.Term == m.state.Term && m.state.Vote.is(other) // another message may overtake the first renewal
	isSameVoter := p.voter == other.Voter && p.cluster == 0
	isInStep := isSameVoter && (!m.isAhead(node) || isByOwnVote)
	isNeeded := m.isOwnQuorum() || m.state.Master.is(m.me()) // rule 40: else the other node may have committed alone

	return isInStep && m.isPairWith(other.Node) && isNeeded
}

func (m *Machine) isOwnQuorum() bool { return m.isQuorum(m.ownVotes()) }

// isOtherQuorum reports whether the other one of two voters has the quorum by itself.
func (m *Machine) isOtherQuorum() bool { return m.isQuorum(m.allVotes() - m.ownVotes()) }

// limitFallback runs at the end of a mastership. Without a quorum, the other node may still have a right and then a fallback.
func (m *Machine) limitFallback() {
	window := m.config.FenceWindow
	cutsAt := max(m.now, m.rightGrant.until)
	if !m.isOwnQuorum() {
		cutsAt = m.now.Add(2 * m.config.promiseLength(window))
	}
	m.fallback.cutsAt = cutsAt
	m.fallback.until = cutsAt.Add(m.config.masterLease(window))
	m.maintainFallback()
}

func (m *Machine) endFallback() { m.fallback = fallback{} }

// endFallbackByVote ends the fallback unless the candidate will need this node for its lease.
func (m *Machine) endFallbackByVote() {
	if !m.isOwnQuorum() {
		m.endFallback()
	}
}

// maintainFallback ends a fallback for good, so that a later record cannot revive it.
func (m *Machine) maintainFallback() {
	if !m.hasFallback() {
		m.endFallback()
	}
}

// mayTakeOver reports whether this one of two voters has every committed value, and may inherit after a power-off.
func (m *Machine) mayTakeOver() bool { return m.hasRight() || m.hasFallback() }

// cutTime returns when this node may power off the other one of two voters while that voter is running. During a handover both nodes have
// permission to fence, and could switch each other off. So the former master waits while the new master has not got the votes yet.
func (m *Machine) cutTime() Instant {
	switch {
	case m.hasRight() && (!m.isOwnQuorum() || m.state.Master.is(m.me())):
		return 0
	case m.hasFallback():
		return m.fallback.cutsAt
	}

	return Forever
}

// awaitsNextRight reports whether a new master leaves the quorum with the former master, until that node has permission to fence. Taking
// the quorum ends the former master's fallback, so no node could take over if the new master died in between.
func (m *Machine) awaitsNextRight() bool {
	isInHandover := m.hasFallback() && m.isOtherQuorum() && m.now < m.since.Add(minViceLeases*m.config.Lease)
	if !isInHandover || m.state.Value.Serial == 0 {
		return false
	}
	next := m.allowedSuccessor().Node

	return next != "" && m.isReadySuccessor(next) && m.reportedRight() == RightNone
}

// fallbackText explains the wait for cutTime.
func (m *Machine) fallbackText(other NodeID) string {
	text := fmt.Sprintf("this node takes over when a device reports that %s is off", other)
	if at := m.cutTime(); at != Forever {
		text += fmt.Sprintf(", and powers it off in %v, when %s can no longer do the same", at.Sub(m.now).Round(time.Second), other)
	}

	return text
}
