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
	run, op := m.state.Run, m.operationOf(m.state.Run)
	isFailover := run.From == RoleMaster && (m.state.MustReleaseRole || op != nil && op.By == ByFailedMember)

	return m.finishesStop(p) && (isFailover || run.To == RoleMaster) && m.setStopTime(p.Name, Demote) == 0
}

// setStopTime returns the time that a setting gives the unit to stop, or 0. A restart in place gets the longest one of demote.
func (m *Machine) setStopTime(unit string, sequence Sequence) (limit time.Duration) {
	config, ofSequence := &m.state.Config, m.state.Config.Sequences[sequence].Timeout
	if run := m.state.Run; run != nil && m.state.Sync == nil {
		limit = config.Sequences[run.Sequence].Levels[run.level()].Timeout
	} else {
		for _, level := range config.Sequences[Demote].Levels {
			if level.Timeout != 0 {
				limit = max(limit, level.Timeout, ofSequence)
			}
		}
	}
	if ofSequence != defaultTimeout || sequence == Demote && config.Recovery.HasStopTimeout {
		limit = cmp.Or(limit, ofSequence)
	}

	return cmp.Or(config.Components[unit].Timeout, limit)
}

// timeForWork returns how long a stop that is at work may take from now on. The default limit counts only if the unit has none.
func (m *Machine) timeForWork(busy BusyUnit, since Instant, sequence Sequence) time.Duration {
	limit := m.setStopTime(busy.Unit, sequence)
	if limit == 0 && !busy.IsEndless {
		return idleStopTimeout
	}

	return min(idleStopTimeout, since.Add(cmp.Or(limit, defaultTimeout)).Sub(m.now))
}

// spareStop gives a stop that is at work more time, and reports whether it has some left. That includes the stop that ends a start.
func (m *Machine) spareStop(ev TaskProgressed, busy BusyUnit) bool {
	i, found := m.byTask[taskUnit{ev.Task, busy.Unit}]
	if !found || !m.mayWait() {
		return false
	}
	p := &m.state.Run.Participants[i]
	since, isStopping := p.Started, p.Outcome == OutcomeRunning
	if !p.Stop {
		since, isStopping = m.findTask(ev.Task).Since, p.StopAttempts == 1
	}
	more := m.timeForWork(busy, since, m.state.Run.Sequence)
	if !isStopping || p.Deadline == 0 || more <= 0 {
		return false
	}
	m.extend(p, more, ev.ShutdownTimeout)

	return true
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

// noteForcedStop marks a member that has outlasted the last attempt to stop it. A promote would wait for it in vain, and so would a move.
func (m *Machine) noteForcedStop(p *ParticipantState, hasStopped bool) {
	if p.StopAttempts == 2 && !hasStopped && m.state.Recovery != nil {
		m.ensureRestart(p.Name).IsStuck = true
	}
}

// isHung reports whether a unit is killed instead of stopped: it neither answers nor works, and has no time limit of its own.
func (m *Machine) isHung(fault *localFault) bool {
	return fault.isSilent() && m.state.Config.Components[fault.unit].Timeout == 0
}

// hungUnitStages kills the hung units when a move for a fault begins. One that the vice runs too is left alone, unless the demote has
// to talk to it.
func (m *Machine) hungUnitStages(run *RunState) []Stage {
	var units []string
	hasSteps := len(targetsOfGroup(m.members, Demote.String())) > 0 ||
		slices.ContainsFunc(m.state.Registrations, func(r Registration) bool { return r.Position.Sequence == Demote })
	for _, fault := range m.localFaults() {
		if m.isHung(&fault) && fault.isOfMaster() && (hasSteps || !m.isRetained(fault.target, RoleVice, fault.unit)) {
			units = append(units, fault.unit)
		}
	}
	if op := m.operationOf(run); op == nil || op.By != ByFailedMember || len(units) == 0 {
		return nil
	}

	return []Stage{{Kind: StageStopUnits, Units: slices.Sorted(slices.Values(units)), Kill: true}}
}
