package levels

import (
	"cmp"
	"slices"
	"time"
)

// Without an explicit on_failure, a change of role does not fail for a service that outlasts its time. The service is killed, and its
// stop job then ends by itself, so that stop commands still run and the stop is still confirmed.

const (
	// urgentStopTimeout is how long a service may take to stop while clients wait because of a fault.
	urgentStopTimeout = 10 * time.Second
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
	isFailover := run.From == RoleMaster &&
		(m.state.MustReleaseRole || op != nil && op.Kind == OperationSwitchover && m.state.Recovery.IsUrgent)

	return (isFailover || run.To == RoleMaster) &&
		cmp.Or(config.Components[p.Name].Timeout, config.Sequences[run.Sequence].Levels[run.level()].Timeout) == 0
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

// isStuck reports whether the unit has survived SIGKILL, and was not seen to stop since.
func (m *Machine) isStuck(unit string) bool {
	restart := m.restartOf(unit)

	return restart != nil && restart.IsStuck
}

// silentUnits returns the units that a move kills at once. One that the vice runs too is left alone, unless the demote has to talk to it.
func (m *Machine) silentUnits(faults []localFault) (units []string) {
	hasSteps := len(targetsOfGroup(m.members, Demote.String())) > 0 ||
		slices.ContainsFunc(m.state.Registrations, func(r Registration) bool { return r.Position.Sequence == Demote })
	for _, fault := range faults {
		if fault.isSilent() && fault.isOfMaster() && m.state.Config.Components[fault.unit].Timeout == 0 &&
			(hasSteps || !m.isRetained(fault.target, RoleVice, fault.unit)) {
			units = append(units, fault.unit)
		}
	}

	return units
}

// hungUnitStages kills the silent units when a move begins.
func (m *Machine) hungUnitStages(run *RunState) []Stage {
	op := m.operationOf(run)
	if op == nil || op.By != ByFailedMember || m.state.Recovery == nil || len(m.state.Recovery.HungUnits) == 0 {
		return nil
	}

	return []Stage{{Kind: StageStopUnits, Units: slices.Sorted(slices.Values(m.state.Recovery.HungUnits)), Kill: true}}
}

// restartStopTimeout returns how long the unit may take to stop before a restart in place kills it.
func (m *Machine) restartStopTimeout(fault *localFault) time.Duration {
	config := &m.state.Config
	var ofLevels time.Duration
	for _, level := range config.Sequences[Demote].Levels {
		ofLevels = max(ofLevels, level.Timeout)
	}
	switch own := config.Components[fault.unit].Timeout; {
	case own == 0 && fault.isSilent() && fault.isOfMaster():
		return 0
	case own == 0 && ofLevels == 0 && !config.Recovery.HasStopTimeout && m.state.Role == RoleMaster:
		return urgentStopTimeout
	default:
		return cmp.Or(own, max(ofLevels, config.Sequences[Demote].Timeout))
	}
}
