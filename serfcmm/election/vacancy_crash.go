package election

// The master of an available pair has a lease without an end, but only its agent can give the addresses up. So the guard ends the services
// if no agent attends them: one that has crashed for good, hangs, or crashes right after each start. Rule 29.

// AttendedUntil returns when the guard must end a lease without an end, unless a later step says otherwise. It is Forever if no other
// node could take over. The owner records it after each step, and passes it to the next process in [Options].
func (m *Machine) AttendedUntil() Instant {
	if m.vacancy.attendedUntil == 0 {
		return Forever
	}

	return m.vacancy.attendedUntil
}

// inheritAttendance continues the count of the last process.
func (v *vacancy) inheritAttendance(until Instant) {
	if until != Forever {
		v.attendedUntil = until
	}
}

// maintainAttendance postpones the time at which the guard stops the services. It leaves the next agent restart_grace to start, and one
// more lease. A new agent postpones nothing during its first half lease, or an agent in a crash loop would keep the addresses for ever.
func (m *Machine) maintainAttendance() {
	v := &m.vacancy
	switch {
	case m.Lease().Until != Forever || !m.trustsProbe():
		v.attendedUntil = 0
	case !m.isOnTrial():
		v.attendedUntil = max(m.now.Add(max(m.config.RestartGrace, m.config.Lease)+m.config.Lease), m.pausedLease())
	}
}

func (m *Machine) trialEnd() Instant { return m.since.Add(m.config.Lease / 2) }

func (m *Machine) isOnTrial() bool {
	return m.vacancy.attendedUntil != 0 && m.resumedAt != 0 && m.now < m.trialEnd()
}

// attendanceDue returns when a new agent must postpone the guard or give up, or Forever. If the guard came first, the owner would take its
// stops for those of an operator, and keep them.
func (m *Machine) attendanceDue() Instant {
	if !m.isOnTrial() {
		return Forever
	}

	return min(m.trialEnd(), m.AttendedUntil().Add(-m.KillMargin()))
}

// checkAttendance ends a mastership whose services the guard may have killed.
func (m *Machine) checkAttendance() {
	if m.Lease().Until == Forever && m.now >= m.AttendedUntil().Add(-m.KillMargin()) {
		m.loseMastership("its agent has not been running for longer than restart_grace")
	}
}
