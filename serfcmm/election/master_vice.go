package election

import (
	"cmp"
	"slices"
	"time"
)

// minViceLeases, times the lease, is how long a vice stays after it was named, and after the end of the
// master's init. Until then a preferred node does not replace it.
const minViceLeases = 3

// selectVice returns the first of the fittest nodes that can take over at once, or else the first whose init
// still runs. So the nodes of a starting cluster soon have a vice. Nodes with another configuration come
// last. A vice that can take over stays, because a second one would run its services alongside those of the first.
// The master first waits for preferred nodes, since a node that is vice only for a moment would start its init or
// services without need.
func (m *Machine) selectVice() NodeID {
	if vice := m.pausedVice(); vice != "" {
		return vice
	}
	if m.now < m.vacantUntil {
		return ""
	}
	if m.keepsVice() {
		return m.vice
	}
	if vice, decided := m.selectFormerVice(); decided {
		return vice
	}
	for _, sameHash := range []bool{true, false} {
		inGroup := func(id NodeID) bool { return m.peers[id] != nil && (m.peers[id].hash == m.config.Hash) == sameHash }
		lowest := m.lowestHandicap(inGroup)
		vice, decided := m.selectViceAmong(func(id NodeID) bool { return inGroup(id) && m.handicap(id) <= lowest })
		if decided || vice != "" {
			return vice
		}
	}

	return ""
}

// selectViceAmong selects among the nodes that pass. decided means that no other node must be considered.
func (m *Machine) selectViceAmong(passes func(NodeID) bool) (vice NodeID, decided bool) {
	first := NodeID("") // the first node whose init still runs
	for _, node := range m.config.Nodes {
		if !node.Eligible || !passes(node.ID) {
			continue
		}
		switch {
		case m.isReadyVice(node.ID):
			return node.ID, true
		case m.isCurrentPeer(node.ID):
			first = cmp.Or(first, node.ID)
		case m.mayBecomeVice(node.ID):
			return first, true
		}
	}
	if m.isCurrentPeer(m.vice) && !m.peers[m.vice].readiness.Up && passes(m.vice) {
		return m.vice, true
	}

	return first, false
}

// keepsVice reports whether no other node may replace the vice: it could take over, it was just named, or the init of
// the whole cluster runs or has just ended. A vice from before this mastership or process has a lease to send a message.
func (m *Machine) keepsVice() bool {
	if p := m.peers[m.vice]; p != nil && p.lastMessageAt < m.since {
		return m.now < m.since.Add(m.config.Lease) && (p.lastMessageAt == 0 || p.readiness.Qualified) // that of a pause may be locked
	}
	if p, changed := m.peers[m.vice], m.transition.changedAt; p != nil && p.lastMessageAt < changed && m.now < changed.Add(m.config.Lease) {
		return p.readiness.Qualified // by a shorter lease, the pause between two of the old renewals would count as silence
	}

	mayStillStart := m.isJointInit() || m.now < m.viceSince.Add(minViceLeases*m.config.Lease) // else a faster node would displace it

	return m.isReadyVice(m.vice) || m.isCurrentPeer(m.vice) && mayStillStart
}

// inheritVice names the vice of the last master again, if its services run.
func (m *Machine) inheritVice() {
	node, _ := m.config.node(m.formerVice)
	p := m.peers[m.formerVice]
	runsServices := p != nil && p.takesRoleAs(node) && p.readiness.Up
	if runsServices && m.alive(m.formerVice, minViceLeases*m.config.Lease) {
		m.vice = m.formerVice
		m.viceSince = m.now
	}
}

// selectFormerVice selects the vice of the last master. Its vote can come after those of a majority, so a new master waits
// two renewals for its answer. Another vice would make both nodes stop and start services.
func (m *Machine) selectFormerVice() (vice NodeID, decided bool) {
	node, _ := m.config.node(m.formerVice)
	isOpen := m.vice == "" && m.now < m.since.Add(2*m.config.RenewEvery)
	if !isOpen || !node.Eligible || node.ID == m.config.Self {
		return "", false
	}
	if p := m.peers[node.ID]; p == nil || p.lastMessageAt < m.since {
		return "", true
	}

	return node.ID, m.isReadyVice(node.ID)
}

// mayBecomeVice reports whether the master must wait for a node that may soon qualify as vice. It waits two
// renewals: after an election for nodes that have not answered yet, and whenever a vice becomes possible
// again. In the latter case it does not wait if a node can take over at once, except in the first
// mastership.
func (m *Machine) mayBecomeVice(id NodeID) bool {
	if !m.alive(id, minViceLeases*m.config.Lease) {
		return false
	}
	if m.peers[id].lastMessageAt < m.since {
		return m.now < m.since.Add(2*m.config.RenewEvery) && id != m.previousMaster
	}

	return m.now < m.viceChoiceDeadline() && (m.isFirstMaster || !m.anyEligible(m.isReadyVice))
}

// updateVice names another vice if necessary.
func (m *Machine) updateVice() {
	switch {
	case !m.anyEligible(m.isCurrentPeer):
		m.viceCandidateSince = 0
	case m.viceCandidateSince == 0:
		m.viceCandidateSince = m.now
	}
	m.judgeVice()
	if vice := m.selectVice(); vice != m.vice {
		m.vice = vice
		m.formerVice = vice
		m.viceSince = m.now
		m.fitterSince = 0
		m.sendUpdate()
	}
}

// anyEligible reports whether is holds for an eligible node.
func (m *Machine) anyEligible(is func(NodeID) bool) bool {
	return slices.ContainsFunc(m.config.Nodes, func(node Node) bool { return node.Eligible && is(node.ID) })
}

// viceChoiceDeadline returns when the wait for preferred nodes ends, or 0.
func (m *Machine) viceChoiceDeadline() Instant {
	if m.viceCandidateSince == 0 || m.vice != "" {
		return 0
	}

	return m.viceCandidateSince.Add(2 * m.config.RenewEvery)
}

// isReadyVice reports whether the node could take over at once.
func (m *Machine) isReadyVice(id NodeID) bool { return m.isCurrentPeer(id) && m.peers[id].readiness.Up }

// isCurrentPeer reports whether the node could take over, at once or after its init.
func (m *Machine) isCurrentPeer(id NodeID) bool {
	p := m.peers[id]
	node, _ := m.config.node(id)

	return m.isHeardInTerm(id, 3*m.config.Lease) && p.takesRoleAs(node) && !m.isOutdated(p)
}

// isHeardInTerm reports whether the node has sent a message within the time, and since this mastership began. What it said before
// that may be of another process or state file.
func (m *Machine) isHeardInTerm(id NodeID, within time.Duration) bool {
	p := m.peers[id]

	return p != nil && p.lastMessageAt >= m.since && m.alive(id, within)
}

// takesRoleAs reports whether the node with this entry of the table would take a role, by its last message.
func (p *peer) takesRoleAs(node Node) bool {
	return node.Eligible && p.hasRecord && p.readiness.Qualified
}

// isJointInit reports whether this node's init runs or has just ended, so that other nodes are about to end
// theirs. The vice is then not replaced by a node that is slightly faster.
func (m *Machine) isJointInit() bool {
	hasJustEnded := m.initCompletedAt != 0 && m.now < m.initCompletedAt.Add(minViceLeases*m.config.Lease)

	return m.progress.Started && !m.progress.Complete || hasJustEnded
}

// setProgress records the progress of this node's init.
func (m *Machine) setProgress(progress Progress) {
	if progress == m.progress {
		return
	}
	switch {
	case !progress.Complete:
		m.initCompletedAt = 0
	case !m.progress.Complete:
		m.initCompletedAt = m.now
	}
	m.progress = progress
	m.sendUpdate()
}
