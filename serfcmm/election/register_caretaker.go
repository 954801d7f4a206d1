package election

import "time"

// Only a master writes the register, but the change that repairs a cluster is needed when no node can be master: every promote
// fails, or all nodes are locked. The node on which the operator works then becomes a caretaker. It is elected like a master and
// has the same promises, but it has no role and no visible lease, and releases its term after the write.

// minCaretakerTerm is the least time for which a caretaker may keep its term. It covers four slow saves.
const minCaretakerTerm = 4 * time.Second

// caretakerTime returns when this node asks for the votes for a caretaker, or Forever. Any node that can be master goes first.
func (m *Machine) caretakerTime() Instant {
	if !m.mayTakeCare() || m.isAttempting() {
		return Forever
	}
	position := m.position(m.config.Self)
	free := max(m.freeSince, m.knownUntil, m.promise.until, m.stoppingEnd())

	return max(free.Add(m.config.Lease/2+time.Duration(position%8)*m.config.Stagger), m.waitUntil, m.inquiryEnd())
}

func (m *Machine) mayTakeCare() bool {
	if m.isPausedAgainst(m.me()) || m.state.ReplacedBy != "" || m.hasTableMaster() {
		return false
	}

	isIdle := !m.away && !m.isMaster() && !m.serving // its vote would pass for evidence that its services have stopped
	canWrite := m.hasRecord() && !m.isFailing        // else its term would only delay a node that can
	isNeeded := m.needsCaretaker && !m.writesAlone()

	return isNeeded && isIdle && canWrite
}

// takeCare begins the term of a caretaker. What the nodes know of masters and vices stays as it is.
func (m *Machine) takeCare(b *ballot) {
	m.keepGivenUp(b.term)
	m.lease = Lease{Term: b.term, From: b.sent}
	m.since = m.now
	m.isCaretaker = true
	m.inheritRecord()
	m.countVotesAsPromises(b)
	m.note(TopicElected, "this node changes the cluster state in term %d, without becoming the master", b.term)
}

// caretakerEnd returns the time at which a caretaker releases its term, even if it is still needed.
func (m *Machine) caretakerEnd() Instant {
	return min(m.since.Add(max(3*m.config.Lease, minCaretakerTerm)), m.ceaseAt())
}

// maintainCare renews the promises of a caretaker, or releases them.
func (m *Machine) maintainCare() {
	m.extendLease()
	switch {
	case !m.needsCaretaker || m.now >= m.caretakerEnd():
		m.releaseTerm("", "the cluster state needs no caretaker any more")
	case m.now >= m.nextRenewal():
		m.renew(m.config.Lease)
	}
}

// followCaretaker applies the renewal of a caretaker: its election has ended any mastership.
func (m *Machine) followCaretaker(renewal Message, before Term) {
	if m.givenUpTerm == before && before != 0 {
		m.givenUpTerm = renewal.Term
	}
	if m.knowsMaster() {
		m.forgetMaster("the mastership of " + string(m.masterID) + " has ended")
	}
}

// keepGivenUp lets the term of a caretaker inherit that the last master gave up its role, so that the next one is not unplanned.
func (m *Machine) keepGivenUp(term Term) {
	if m.givenUpTerm != 0 && m.givenUpTerm == m.state.Record.Term {
		m.givenUpTerm = term
	}
}
