package election

import "time"

// The lease of the vice. After a cut, two nodes may be vice for a moment. What only one node may have, such as an address of
// the vice, also needs this lease. P is viceLength of the master's lease, and the arithmetic is that of master_lease.go:
//
//	vice    answers a renewal ─────── P(1−ρ) ────────┤ stops acting
//	master        receives that, says so in a renewal ─────── P(1+ρ) ────────┤ may say so to another node
//
// A new master does not know to whom the last one has said so. It waits for P(1+ρ), or until its vice answers that it still has
// the lease, since then no other node has one. If it was the vice itself, it waits until its services of that role have stopped.
//
// The last master may have had a longer lease than the new one. So a master grants P only after a quorum has saved a bound of at
// least P, and lowers that bound when its longer grants have ended. Votes report the bound, and the new master waits for the highest.
//
// With ViceFallback, a master without a vice that is up grants the lease to itself, by the same rules. A vice that is elected keeps
// its lease, because what it covers stays active on the master.
//
// A stale vice ends its lease at once. The master still waits for the end of its grant before it stands in.

// minViceLease is the shortest lease of a vice. The kernel can enforce it for an address, without the guard.
const minViceLease = 2 * time.Second

// viceLength returns the length of the vice's lease for that of the master.
func viceLength(lease time.Duration) time.Duration { return max(lease, minViceLease) }

// viceLease is the lease of this node as vice, and what may extend it.
type viceLease struct {
	Lease

	// answer is the serial of an answer to the master at the time answeredAt, or 0.
	answer     uint64
	answeredAt Instant
}

// viceGrant is the node whose vice lease the master extended last. Until freeAt it extends that of no other node.
type viceGrant struct {
	holder NodeID // empty if unknown
	freeAt Instant
	// isOwn reports that this node had the lease when it was elected, so no other node has one.
	isOwn bool
	// boundSince is when renewals began to carry a bound that covers the configured lease. Until boundUntil it is not lowered.
	boundSince, boundUntil Instant
}

// ViceLease returns the time for which this node may act as the only vice. The value may have ended. It is zero while another
// node is vice, and on a master without ViceFallback.
func (m *Machine) ViceLease() Lease { return m.viceLease.Lease }

// extendViceLease applies a renewal. If the master has received an answer, the lease counts from before that answer was sent.
func (m *Machine) extendViceLease(message Message) {
	l := &m.viceLease
	if message.Vice != "" && message.Vice != m.config.Self || m.readiness.IsStale {
		*l = viceLease{}
	}
	if message.Vice != m.config.Self || m.readiness.IsStale {
		return
	}
	if l.answer != 0 && message.Received >= l.answer && message.Received <= m.serial { // a higher one is from another process
		until := l.answeredAt.Add(m.config.masterLease(viceLength(message.Lease)))
		l.Lease = Lease{Term: message.Term, From: l.answeredAt, Until: max(l.Until, until)}
		l.answer = 0
	}
	if l.answer == 0 || message.Received == 0 {
		l.answer = m.serial + 1
		l.answeredAt = m.now
	}
}

// awaitOldVice begins the time in which the vice of an earlier mastership may still have its lease.
func (m *Machine) awaitOldVice() {
	m.raiseViceBound(m.config.Lease)
	freeAt := m.now.Add(m.config.promiseLength(viceLength(m.state.ViceBound)))
	m.viceGrant = viceGrant{freeAt: freeAt, isOwn: m.viceLease.Valid(m.now), boundSince: m.now, boundUntil: freeAt}
	if m.config.ViceFallback && m.viceGrant.isOwn {
		m.viceGrant.holder = m.config.Self
		m.viceLease = viceLease{Lease: m.viceLease.Lease}

		return
	}
	m.viceLease = viceLease{}
}

// viceStopped ends the wait for this node's own services.
func (m *Machine) viceStopped() {
	if m.isMaster() && m.viceGrant.isOwn && m.viceGrant.holder == "" {
		m.viceGrant.freeAt = m.now
	}
}

// grantViceLease completes a renewal to the vice if no other node can have the lease.
func (m *Machine) grantViceLease(message *Message) {
	message.Received = 0
	g := &m.viceGrant
	carriesLease := message.To == m.vice && message.Lease == m.config.Lease
	if !carriesLease || m.mayOtherHoldViceLease(m.vice) {
		return
	}
	if !m.isViceBoundSaved() || m.standsInForVice() {
		return
	}
	message.Received = m.peers[m.vice].serial
	g.holder = m.vice
	g.freeAt = max(g.freeAt, m.now.Add(m.config.promiseLength(viceLength(message.Lease))))
}

// mayOtherHoldViceLease reports whether the lease of another node may still run. Two nodes would then serve as vice.
func (m *Machine) mayOtherHoldViceLease(than NodeID) bool {
	return m.viceGrant.holder != than && m.now < m.viceGrant.freeAt
}

// isViceBoundSaved reports whether the next master would wait for a lease of the configured length.
func (m *Machine) isViceBoundSaved() bool {
	g := &m.viceGrant
	isUnsaved := m.savedViceBound() < m.config.Lease || m.lease.From < g.boundSince

	return m.config.Lease <= minViceLease || !isUnsaved
}

// standsInForVice reports whether the master itself is to have the lease of the vice.
func (m *Machine) standsInForVice() bool {
	return m.config.ViceFallback && !m.hasSoundVice()
}

// hasSoundVice reports whether the vice serves its clients, so that the master need not.
func (m *Machine) hasSoundVice() bool {
	if m.vice == "" || !m.isReadyVice(m.vice) || !m.alive(m.vice, m.config.Lease) {
		return false
	}
	vice := m.peers[m.vice].readiness
	isUnfit := m.config.FallbackIfUnfit && vice.Faults > m.readiness.Faults

	return !vice.IsStale && !isUnfit
}

// holdViceLease extends the master's own lease of the vice if no other node can have one.
func (m *Machine) holdViceLease() {
	g := &m.viceGrant
	length := viceLength(m.config.Lease)
	isBlocked := m.mayOtherHoldViceLease(m.config.Self) || m.ceasing || !m.isViceBoundSaved()
	isFresh := m.viceLease.Valid(m.now) && m.now < m.viceLease.From.Add(length/8)
	if !m.standsInForVice() || isBlocked || isFresh {
		return
	}
	until := max(m.viceLease.Until, m.now.Add(m.config.masterLease(length)))
	m.viceLease = viceLease{Term: m.lease.Term, From: m.now, Until: until}
	g.holder = m.config.Self
	g.freeAt = max(g.freeAt, m.now.Add(m.config.promiseLength(length)))
}

// dropOwnViceLease precedes the loss of a mastership. A twin that has taken over may have given itself that lease too.
func (m *Machine) dropOwnViceLease() {
	if m.Twin() != "" {
		m.viceLease = viceLease{}
	}
}

// ownViceLeaseDue returns when holdViceLease must run next. A cluster of one has no renewals that would wake it.
func (m *Machine) ownViceLeaseDue() Instant {
	if m.viceGrant.holder != m.config.Self {
		return m.viceGrant.freeAt
	}

	return m.viceLease.From.Add(viceLength(m.config.Lease) / 4)
}

// noteViceLease records that the vice of an earlier mastership still has its lease.
func (m *Machine) noteViceLease(message Message) {
	if message.HasViceLease && m.viceGrant.holder == "" {
		m.viceGrant.holder = message.From
	}
}

// setViceBound saves the bound for the lease of a vice.
func (m *Machine) setViceBound(bound time.Duration) {
	if bound <= minViceLease {
		bound = 0
	}
	if bound = min(bound, longestLease); bound != m.state.ViceBound {
		m.state.ViceBound = bound
		m.dirty = true
	}
}

func (m *Machine) raiseViceBound(bound time.Duration) { m.setViceBound(max(bound, m.state.ViceBound)) }

// updateViceBound adapts the master's bound to the configured lease.
func (m *Machine) updateViceBound() {
	switch g := &m.viceGrant; {
	case m.config.Lease > viceLength(m.state.ViceBound):
		m.setViceBound(m.config.Lease)
		g.boundSince = m.now
	case m.now >= g.boundUntil:
		m.setViceBound(m.config.Lease)
	}
}

// viceBoundOf returns the bound that a renewal states. A master of an earlier release states only its lease.
func (m *Machine) viceBoundOf(renewal Message) time.Duration {
	if m.mayBeForRestart(renewal) {
		return renewal.ViceBound
	}

	return max(renewal.ViceBound, renewal.Lease)
}

// followViceBound saves the bound of a renewal. A late renewal does not lower it.
func (m *Machine) followViceBound(renewal Message) {
	if bound := m.viceBoundOf(renewal); bound > m.state.ViceBound || m.isCurrent(renewal) {
		m.setViceBound(bound)
	}
}
