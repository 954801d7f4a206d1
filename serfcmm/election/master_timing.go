package election

import "time"

// The timing settings can change during a mastership, and each node loads them at its own time. Every request names its
// lease, so voters need not agree with the master on it. The master follows two rules:
//
//   - It lets the voters shorten no promise that this process has asked for, so a longer lease runs out (givesBack). The
//     guard and the kernel's address lifetimes rely on the end that was recorded.
//   - It keeps the tighter of the old and the new schedule until a quorum has answered under the new settings. The margins
//     of a long lease would otherwise end a short one at once.

// schedule is when a master renews its lease and, counted back from the end of the lease, when it ceases and kills.
type schedule struct {
	renewEvery, answeredEvery time.Duration
	ceaseMargin, killMargin   time.Duration
}

// transition is the state of a master between two sets of timing settings.
type transition struct {
	// before is the schedule of the old settings. It is zero outside of a transition.
	before schedule
	// changedAt is the time of the last change in this mastership, or 0.
	changedAt Instant
}

func (c Config) schedule() schedule {
	return schedule{
		renewEvery: c.RenewEvery, answeredEvery: c.AnsweredEvery, ceaseMargin: c.masterLease(c.Lease) - c.CeaseAfter, killMargin: c.KillMargin,
	}
}

// schedule returns the schedule for the current lease.
func (m *Machine) schedule() schedule {
	now := m.config.schedule()
	before := m.transition.before
	if before == (schedule{}) {
		return now
	}

	return schedule{
		renewEvery: min(now.renewEvery, before.renewEvery), answeredEvery: min(now.answeredEvery, before.answeredEvery),
		ceaseMargin: min(now.ceaseMargin, before.ceaseMargin), killMargin: min(now.killMargin, before.killMargin),
	}
}

// KillMargin returns how long before the end of the current lease the remaining services are killed. It can be less than
// Config.KillMargin after a change of the settings.
func (m *Machine) KillMargin() time.Duration { return m.schedule().killMargin }

// ceaseAt returns when the master ceases unless a quorum answers.
func (m *Machine) ceaseAt() Instant { return m.lease.Until.Add(-m.schedule().ceaseMargin) }

// answerDeadline is ceaseAt, except after a stall or a restart. The voters were not asked then, so their silence means nothing. They get
// one interval to answer, but at most half of the time that the services have left. Neither the kill nor the end of the lease moves.
func (m *Machine) answerDeadline() Instant {
	back := max(m.wokeAt, m.resumedAt)

	return max(m.ceaseAt(), back.Add(min(m.schedule().renewEvery, m.killAt().Sub(back)/2)))
}

// killAt returns when the remaining services are killed.
func (m *Machine) killAt() Instant { return m.lease.Until.Add(-m.KillMargin()) }

// changeTiming prepares for the timing settings of the next configuration.
func (m *Machine) changeTiming(next Config) {
	if next.Lease == m.config.Lease && next.DriftPermille == m.config.DriftPermille && next.schedule() == m.config.schedule() {
		return
	}
	m.abandonBallot("the timing settings have changed") // its votes are promises for the old lease
	m.probeAt = m.now
	m.waitUntil = min(m.waitUntil, m.now.Add(next.Lease))
	if m.isMaster() {
		m.transition = transition{before: m.schedule(), changedAt: m.now}
		m.viceGrant.boundUntil = m.viceGrant.freeAt
		m.sendUpdate()
	}
}

// resumeTiming begins a transition if the lease of the last process is shorter than the configured one. The settings of that
// process are unknown, so the defaults for its lease stand in.
func (m *Machine) resumeTiming() {
	if length := m.lease.Until.Sub(m.lease.From); length < m.config.masterLease(m.config.Lease) {
		before := Config{Lease: length}.DefaultTimes()
		m.transition = transition{before: before.schedule(), changedAt: m.now}
	}
}

// endTransition drops the old schedule. That takes more than one answered renewal, because the vice needs several to get a
// lease of the new length.
func (m *Machine) endTransition() {
	if t := &m.transition; m.lease.From >= t.changedAt.Add(viceRenewals*t.before.answeredEvery) {
		t.before = schedule{}
	}
}

// viceRenewals is the number of renewals within which the vice gets a longer lease, with room for lost ones.
const viceRenewals = 5

// givesBack reports whether a renewal lets the voters shorten their promises to its own length. Only promises to an earlier
// process are ever longer then, and this one has no answers that count on them. The lease of a pause outlasts the process. Rule 18.
func (m *Machine) givesBack(round sentRenewal, lease time.Duration) bool {
	if m.IsPaused() {
		return false
	}
	delaysTakeover := m.lease.Until != Forever || m.rightGrant.isKept || m.trustsProbe()
	isOrdinary := m.graceEnd == 0 && lease == m.config.Lease // else it would take back the promise for its own restart

	return isOrdinary && delaysTakeover && round.until >= m.askedUntil
}
