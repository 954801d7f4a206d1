package election

// Two masters of an available pair: which one gives up, and how long both have served.

// Overlap is a time in which both nodes may have been master. The one that has given up knows of it.
type Overlap struct {
	From, Until Instant
	// IsGuessed means that only a probe has found another machine, so that From is the earliest possible time.
	IsGuessed bool
}

// Overlap returns the newest one of this process, or the zero value.
func (m *Machine) Overlap() Overlap { return m.vacancy.overlap }

// mayBeFromDeafRival reports whether the other node announces a later term to this master, and has not shown that it hears anything. A node
// that receives nothing takes over in the end, but serves no client. Any other one answers the next renewal with that term.
func (m *Machine) mayBeFromDeafRival(message Message) bool {
	isLater := message.Cluster == m.state.Cluster && message.Record.Term > m.lease.Term
	isUnasked := isLater && message.Kind != KindPromise

	return m.Lease().Term != 0 && m.trustsProbe() && isUnasked
}

// noteRival finds a second master that does not hear this one. Its messages must not end the probes, which alone can settle that.
func (m *Machine) noteRival(message Message, sender *peer) {
	switch {
	case !m.isMaster(), message.Kind != KindRenew && message.Kind != KindProbe:
		sender.rivalSince = 0
	case message.Kind == KindRenew && sender.rivalSince == 0:
		sender.rivalSince = m.now
	}
}

// yieldAddress ends the mastership if the other node may have the addresses. Of two that have them, the first of the table stays.
func (m *Machine) yieldAddress(finding Finding, hasAddress bool) {
	switch twin := string(m.Twin()); {
	case finding == FoundNoLink:
		m.loseMastership("its addresses have no link, and " + twin + " is silent")
	case finding == FoundOccupied && (!hasAddress || m.position(m.config.Self) > 0):
		m.loseMastership("another machine answers for its address, and " + twin + " is silent")
		// The next mastership is then announced as a takeover, from which the other node counts its overlap.
		m.lastMaster = m.Twin()
		if hasAddress && m.vacancy.alone.From < m.vacancy.alone.Until { // no renewal may come to tell when the other one began
			m.vacancy.overlap = Overlap{m.vacancy.alone.From, m.vacancy.alone.Until, true}
			m.vacancy.alone = Overlap{}
		}
	}
}

// noteLoss precedes the unplanned end of a mastership.
func (m *Machine) noteLoss() {
	if twin := m.Twin(); twin != "" && !m.isCaretaker {
		until := min(m.now, m.lease.Until, m.AttendedUntil())
		m.vacancy.alone = Overlap{From: max(m.since, m.answers[twin].from.Add(m.config.Lease)), Until: until}
		m.vacancy.isAloneLonger = m.resumedAt != 0 && m.answers[twin].from == 0
	}
}

// noteOverlap follows a renewal, which tells when its sender has taken over. The first ones after a heal may have waited in a queue.
func (m *Machine) noteOverlap() {
	m.vacancy.finding = FoundNothingSure
	if m.vacancy.alone.Until == 0 || m.now < m.vacancy.alone.Until.Add(m.config.Lease/2) {
		return
	}
	mayBeEarlier := m.vacancy.isAloneLonger && m.unplanned // the takeover may precede this process
	if len(m.masterChanges) > 0 && (m.masterChanges[0] > m.vacancy.alone.From || mayBeEarlier) {
		m.vacancy.alone.From = m.masterChanges[0]
	}
	if m.vacancy.alone.From < m.vacancy.alone.Until {
		m.vacancy.overlap = m.vacancy.alone
	}
	m.vacancy.alone = Overlap{}
}

// isReleased reports whether a renewal is of a term that has ended, so that it needs no answer. The other node of a pair may have missed
// all later terms, and gives its own up only for an answer: see mayBeFromDeafRival.
func (m *Machine) isReleased(renewal Message) bool {
	mayHaveMissedTerms := renewal.From == m.Twin() && renewal.Term < m.state.Record.Term

	return renewal.Term <= m.released && !mayHaveMissedTerms
}
