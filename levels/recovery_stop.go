package levels

import (
	"cmp"
	"slices"
	"time"
)

// Without an explicit on_failure, a change of role does not fail for a service that outlasts its time. The service is killed, and its
// stop job then ends by itself, so that stop commands still run and the stop is still confirmed.
//
// No default time limit ends a stop that is at work, because the service may be saving its data. systemd ends it at the unit's own limit.

const (
	// idleStopTimeout is how long a stop may do no work while clients wait because of a fault, or after the time limit of its level.
	idleStopTimeout = 10 * time.Second
	// maxLateKills bounds the attempts after the time limit of the level.
	maxLateKills = 2
)

// finishesStop reports whether the stop of the participant is completed by force.
func (m *Machine) finishesStop(p *ParticipantState) bool {
	run := m.state.Run

	return p.Stop && (run.Sequence == Demote || run.To == RoleMaster) &&
		!run.LostLease && !run.Fenced && run.Phase != PhaseCancelling && !m.isForced(run) &&
		m.followsDefault(p) && slices.ContainsFunc(m.members[p.Target], isService)
}

// isUrgentStop reports whether clients wait for the participant because of a fault or on a new master, and no setting gives it a
// time limit.
func (m *Machine) isUrgentStop(p *ParticipantState) bool {
	run, config := m.state.Run, &m.state.Config
	if !m.finishesStop(p) || config.Recovery.HasStopTimeout {
		return false
	}
	op := m.operationOf(run)
	isFailover := run.From == RoleMaster && (m.state.MustReleaseRole || op != nil && op.By == ByFailedMember)

	return (isFailover || run.To == RoleMaster) &&
		cmp.Or(config.Components[p.Name].Timeout, config.Sequences[run.Sequence].Levels[run.level()].Timeout) == 0
}

// spareBusyStops moves the deadlines of the stops that are at work, and of those that wait for them.
func (m *Machine) spareBusyStops(ev TaskProgressed) {
	if len(ev.Busy) == 0 || !m.mayWait() {
		return
	}
	isSpared := false
	for _, busy := range ev.Busy {
		isSpared = m.spareStop(ev, busy) || isSpared
	}
	for i := 0; isSpared && i < len(ev.Queued); i++ {
		m.spareStop(ev, BusyUnit{Unit: ev.Queued[i]})
	}
	m.updateWake()
}

// spareStop gives a stop idleStopTimeout from now on, and reports whether it has time left. That includes the stop that ends a start.
func (m *Machine) spareStop(ev TaskProgressed, busy BusyUnit) bool {
	i, found := m.byTask[taskUnit{ev.Task, busy.Unit}]
	if !found {
		return false
	}
	run := m.state.Run
	p := &run.Participants[i]
	since, isStopping := p.Started, p.Outcome == OutcomeRunning
	if !p.Stop {
		since, isStopping = m.findTask(ev.Task).Since, p.StopAttempts == 1
	}
	more := m.timeForWork(busy, since, run.Sequence, m.state.Config.Sequences[run.Sequence].Levels[run.level()].Timeout)
	if !isStopping || p.Deadline == 0 || more <= 0 {
		return false
	}
	m.extend(p, more, ev.ShutdownTimeout)

	return true
}

// spareBusyRestart is spareBusyStops for a restart in place.
func (m *Machine) spareBusyRestart(ev TaskProgressed) {
	task := &m.state.Sync.Task
	for _, busy := range ev.Busy {
		if more := m.timeForWork(busy, task.Since, Demote, m.longestDemoteLevel()); more > 0 {
			task.Deadline = max(task.Deadline, m.now.Add(more+m.reloadTime()))
		}
	}
}

// timeForWork returns how long a stop that is at work may take from now on. The time limit of its level counts only if it is a setting,
// or if the unit has no limit of its own.
func (m *Machine) timeForWork(busy BusyUnit, since Instant, sequence Sequence, ofLevel time.Duration) time.Duration {
	config := &m.state.Config
	own, ofSequence := config.Components[busy.Unit].Timeout, config.Sequences[sequence].Timeout
	isSet := own != 0 || ofLevel != 0 || ofSequence != defaultTimeout || sequence == Demote && config.Recovery.HasStopTimeout
	if !isSet && !busy.IsEndless {
		return idleStopTimeout
	}

	return min(idleStopTimeout, since.Add(cmp.Or(own, ofLevel, ofSequence)).Sub(m.now))
}

// killOverdue handles the deadline of a stop by a kill and a new deadline. It returns false if the participant must fail instead.
func (m *Machine) killOverdue(i int) bool {
	p := &m.state.Run.Participants[i]
	if !m.finishesStop(p) || p.LateKills == maxLateKills {
		return false
	}
	if !m.isUrgentStop(p) || m.now >= p.Started.Add(m.state.Config.Sequences[p.Position.Sequence].Timeout) {
		p.LateKills++
	}
	limit := m.retryLimit(p)
	m.setDeadline(i, limit)
	if task := m.findTask(p.Task); task != nil {
		task.Deadline = max(task.Deadline, p.Deadline.Add(secondAttemptLimit))
	}
	p.KillTask = m.nextTask()
	m.emit(StopUnits{Task: p.KillTask, Units: []string{p.Name}, Overdue: limit * 9 / 10})

	return true
}

// noteKilled applies what killOverdue has found. A unit that has stopped is not blamed for the others, but the last one waits for those
// that stop with the members. A unit that needs a second SIGKILL will not stop.
func (m *Machine) noteKilled(ev TaskFinished) {
	run := m.state.Run
	if run == nil || len(ev.Members) != 1 {
		return
	}
	i := slices.IndexFunc(run.Participants, func(p ParticipantState) bool { return p.KillTask == ev.Task && p.Outcome == OutcomeRunning })
	if i < 0 {
		return
	}
	switch p, outcome := &run.Participants[i], ev.Members[0].Outcome; {
	case outcome == OutcomeAlready && m.busyCount > 1:
		m.handleMemberFinished(p.Task, Member{Unit: p.Name, Outcome: OutcomeDone})
	case outcome == OutcomeFailed && p.WasKilled:
		m.ensureRestart(p.Name).IsStuck = true
		m.failParticipant(i, "it survives SIGKILL")
		m.stopTimedOutMember(i)
	default:
		p.WasKilled = outcome == OutcomeFailed
	}
}

// hungUnitStages kills the silent units when a move for a fault begins. One that the vice runs too is left alone, unless the demote has
// to talk to it.
func (m *Machine) hungUnitStages(run *RunState) []Stage {
	var units []string
	hasSteps := len(targetsOfGroup(m.members, Demote.String())) > 0 ||
		slices.ContainsFunc(m.state.Registrations, func(r Registration) bool { return r.Position.Sequence == Demote })
	for _, fault := range m.localFaults() {
		if fault.isSilent() && fault.isOfMaster() && m.state.Config.Components[fault.unit].Timeout == 0 &&
			(hasSteps || !m.isRetained(fault.target, RoleVice, fault.unit)) {
			units = append(units, fault.unit)
		}
	}
	if op := m.operationOf(run); op == nil || op.By != ByFailedMember || len(units) == 0 {
		return nil
	}

	return []Stage{{Kind: StageStopUnits, Units: slices.Sorted(slices.Values(units)), Kill: true}}
}

// longestDemoteLevel returns the longest time limit that a level of demote sets, or 0.
func (m *Machine) longestDemoteLevel() (longest time.Duration) {
	for _, level := range m.state.Config.Sequences[Demote].Levels {
		longest = max(longest, level.Timeout)
	}

	return longest
}

// restartStopTimeout returns how much longer the unit may take to stop before a restart in place kills it. A stop that nobody has
// watched during a change of the role gets the time to show that it is at work.
func (m *Machine) restartStopTimeout(fault *localFault, taken time.Duration) time.Duration {
	config, ofLevels := &m.state.Config, m.longestDemoteLevel()
	switch own := config.Components[fault.unit].Timeout; {
	case own == 0 && fault.isSilent():
		return 0
	case own != 0 || ofLevels != 0 || config.Recovery.HasStopTimeout:
		return cmp.Or(own, max(ofLevels, config.Sequences[Demote].Timeout)) - taken
	case m.state.Role == RoleMaster:
		return max(idleStopTimeout-taken, progressGrace)
	default:
		return max(config.Sequences[Demote].Timeout-taken, progressGrace)
	}
}
