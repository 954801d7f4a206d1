package election

// wake returns the earliest time at which something is due, or 0.
func (m *Machine) wake() Instant {
	earliest := Forever
	consider := func(at Instant, counts bool) {
		if counts {
			earliest = min(earliest, at)
		}
	}
	consider(m.saveAt, m.dirty && m.isFailing && m.writing == nil)
	consider(m.pauseDue(), m.IsPaused())
	if !m.away {
		m.considerTimers(consider)
	}
	if earliest == Forever {
		return 0
	}

	return max(earliest, m.now)
}

func (m *Machine) considerTimers(consider func(at Instant, counts bool)) {
	consider(m.knownUntil, m.hasOtherMaster())
	consider(m.viceDeadline, m.lastRole.Provisional)
	consider(m.probeAt, !m.knowsMaster())
	consider(m.right.Until, m.right.Term != 0)
	consider(m.attemptTime(), true)
	consider(m.addressProbeTime(), true)
	for _, s := range m.suspects {
		consider(m.watchdogEnd(s), true)
	}
	consider(m.nextHandoverRepeat, m.handoverRepeatsLeft > 0)
	if m.ballot != nil {
		consider(m.ballot.until, true)
	} else {
		consider(max(min(m.candidacyTime(), m.caretakerTime()), m.now+1), true)
	}
	if m.isMaster() {
		consider(m.nextRenewal(), !m.demoteStarted && len(m.config.Nodes) > 1)
		consider(m.viceChoiceDeadline(), m.viceChoiceDeadline() > m.now)
		consider(m.ownViceLeaseDue(), m.standsInForVice() && m.ownViceLeaseDue() > m.now)
		consider(m.graceUntil, m.graceUntil != 0)
		consider(m.lease.Until, true)
		consider(m.attendanceDue(), m.Lease().Until == Forever)
		consider(m.rightGrant.until, m.mayHaveRight())
		consider(m.caretakerEnd(), m.isCaretaker)
		consider(m.answerDeadline(), !m.ceasing)
		consider(m.killAt(), m.ceasing && !m.killIssued)
	}
}
