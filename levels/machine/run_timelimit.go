package machine

import (
	"slices"
	"time"

	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/internal/layout"
)

// No timer suits every start and stop: a database may load or save for an hour, and use no CPU time while it waits for its disk. So a
// member has no deadline unless the configuration sets one, and systemd ends its job at the unit's own limit. The member gets a deadline
// only when systemd shows that this will not happen, or when the run cannot wait.

// getsOwnTime reports whether a member begins without the default time limit. A stop after a lost lease does, because no other node can
// start the unit before the end of the lease. In a pair, that end may never come.
func (m *Machine) getsOwnTime(p *ParticipantState) bool {
	return m.mayWait() || p.Stop && !m.isHurried()
}

// hasHadItsTime reports whether an overdue unit is given up. A resource repeats a failed stop without end, and one of the next attempts may
// succeed.
func (m *Machine) hasHadItsTime(unit string, since levels.Instant) bool {
	return !layout.IsGenerated(unit) || m.now >= since.Add(defaultTimeout)
}

// followUntimed gives a deadline to the members of the task that would otherwise be awaited forever, and takes it back if that changes.
func (m *Machine) followUntimed(ev TaskProgressed) {
	run := m.state.Run
	task := m.findTask(ev.Task)
	since := task.Since // the list of tasks may change below
	if task.Deadline != 0 {
		task.Deadline = max(task.Deadline, m.now.Add(secondAttemptLimit))
	}
	isOverdue := func(unit string) bool { return slices.Contains(ev.Overdue, unit) && m.hasHadItsTime(unit, since) }
	isGivenUp := func(unit string) bool {
		return isOverdue(unit) || slices.ContainsFunc(run.Participants, func(p ParticipantState) bool {
			return p.Name == unit && p.Task != ev.Task && p.StopAttempts > 0
		})
	}
	open := slices.Concat(ev.InTime, ev.Overdue)
	// The other members are queued behind those, or their results wait for the end of the task.
	isStalled := len(open) > 0 && !slices.ContainsFunc(open, func(unit string) bool { return !isGivenUp(unit) })
	for i := range run.Participants {
		switch p := &run.Participants[i]; {
		case !p.Busy || p.Task != ev.Task || p.Deadline != 0 && !p.IsOverdue:
		case !isStalled && !isOverdue(p.Name) && !m.isOutOfTime(p, ev):
			p.Deadline = 0
			p.IsOverdue = false
		case isStalled && !isOverdue(p.Name) && run.Phase == levels.PhaseCancelling && p.Outcome == levels.OutcomeRunning:
			// it may not have saved yet
			m.finishParticipant(i, levels.OutcomePassed, levels.ReasonCanceled)
			m.reassign(i, 0)
		case p.IsOverdue:
		case isStalled && !isOverdue(p.Name):
			p.Deadline = m.now.Add(secondAttemptLimit)
			p.IsOverdue = true
		default:
			p.Deadline = m.now
			p.IsOverdue = true
		}
	}
}

// passEndless lets the run go on without an optional unit that has had the default time. A script that calls a provider is likely to hang
// in just the fault that causes a failover. It is left running, since it may only be slow.
func (m *Machine) passEndless(ev TaskProgressed) {
	for _, unit := range ev.Endless {
		i, found := m.byTask[taskUnit{ev.Task, unit}]
		if !found || m.state.Run.Phase == levels.PhaseCancelling {
			continue
		}
		p := &m.state.Run.Participants[i]
		isOptional := m.state.Config.isMadeOptional(p.Name, p.Position, p.Registration.OnFailure)
		if p.Outcome == levels.OutcomeRunning && p.Deadline == 0 && isOptional && m.now >= p.Started.Add(defaultTimeout) {
			m.handleMemberFinished(ev.Task,
				levels.Member{Unit: unit, Outcome: levels.OutcomeFailed, Reason: "it still runs after " + defaultTimeout.String()})
			m.reassign(i, 0)
		}
	}
}

// isOutOfTime reports whether a lost lease, a forced shutdown or shutdown.timeout ends the wait for a member that had no limit at first.
func (m *Machine) isOutOfTime(p *ParticipantState, ev TaskProgressed) bool {
	op := m.state.Operation
	isLimited := op != nil && op.Kind == levels.OperationShutdown && m.state.Config.Recovery.HasShutdownTimeout
	hasTime := m.mayWait() || m.getsOwnTime(p) && ev.HasLease // a stop command may have begun after the kill at the end of the lease

	return !hasTime && m.now >= p.Started.Add(defaultTimeout) || isLimited && m.now >= op.Started.Add(ev.ShutdownTimeout)
}

// observeReload allows for the time of a daemon-reload: systemd then neither starts nor stops a unit, and reports nothing.
// All time limits on units move by ReloadTimeout, and back by what is left of it when the reload ends.
func (m *Machine) observeReload(ev ReloadObserved) {
	m.moveUnitDeadlines(-m.reloadTime())
	m.state.ReloadUntil = 0
	if ev.Active {
		m.state.ReloadUntil = m.now.Add(levels.ReloadTimeout)
		m.moveUnitDeadlines(levels.ReloadTimeout)
	}
}

// reloadTime returns how long a reload in progress may still take.
func (m *Machine) reloadTime() time.Duration { return max(0, m.state.ReloadUntil.Sub(m.now)) }

// moveUnitDeadlines moves all time limits on units. Those after a lost lease stay, because the other nodes wait for it.
func (m *Machine) moveUnitDeadlines(by time.Duration) {
	for _, sync := range m.recovery().syncs() {
		if sync.Task.Deadline != 0 {
			sync.Task.Deadline = sync.Task.Deadline.Add(by)
		}
	}
	run := m.state.Run
	if run == nil || run.LostLease {
		return
	}
	for i := range run.Participants {
		if participant := &run.Participants[i]; participant.Kind == levels.KindMember && participant.Busy && participant.Deadline != 0 {
			participant.Deadline = participant.Deadline.Add(by)
		}
	}
	for i := range run.Tasks {
		if task := &run.Tasks[i]; task.Deadline != 0 {
			task.Deadline = task.Deadline.Add(by)
		}
	}
	m.updateWake()
}
