package machine

import (
	"cmp"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/levels"
)

// Without an explicit on_failure, a change of role does not fail for a service that outlasts its time. The service is killed, and its
// stop job then ends by itself, so that stop commands still run and the stop is still confirmed.

// maxLateKills bounds the attempts after the time limit.
const maxLateKills = 2

// The rules for a unit that is too busy to answer.
const (
	ruleWorking     levels.Rule = "working"
	ruleNoTimeLimit levels.Rule = "no time limit"
)

// finishesStop reports whether the stop of the participant is completed by force.
func (m *Machine) finishesStop(p *ParticipantState) bool {
	run := m.state.Run
	stopsOldRole := p.Stop && (run.Sequence == levels.Demote || run.To == levels.RoleMaster)
	if !stopsOldRole {
		return false
	}
	isEmergency := run.LostLease || run.Fenced || m.isForced(run)
	isOrderly := !isEmergency && run.Phase != levels.PhaseCancelling

	return isOrderly && m.followsDefault(p) && slices.ContainsFunc(m.members[p.Target], isService)
}

// restartStopLimit returns the time that the unit has to stop for a restart in place, or 0 if that is left to systemd. The restart belongs
// to no level, so it gets the longest time of demote.
func (m *Machine) restartStopLimit(unit string) time.Duration {
	limit := m.sequenceLimit(levels.Demote)
	for _, level := range m.state.Config.Sequences[levels.Demote].Levels {
		if limit != 0 {
			limit = max(limit, level.Timeout)
		}
	}

	return cmp.Or(m.state.Config.Components[unit].Timeout, limit)
}

// killOverdue handles the deadline of a stop by a kill and a new deadline. It returns false if the participant must fail instead.
func (m *Machine) killOverdue(i int) bool {
	p := &m.state.Run.Participants[i]
	if !m.finishesStop(p) || p.LateKills == maxLateKills {
		return false
	}
	p.LateKills++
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
	i := slices.IndexFunc(run.Participants, func(p ParticipantState) bool { return p.KillTask == ev.Task && p.Outcome == levels.OutcomeRunning })
	if i < 0 {
		return
	}
	switch p, outcome := &run.Participants[i], ev.Members[0].Outcome; {
	case outcome == levels.OutcomeAlready && m.busyCount > 1:
		m.handleMemberFinished(p.Task, levels.Member{Unit: p.Name, Outcome: levels.OutcomeDone})
	case outcome == levels.OutcomeFailed && (p.WasKilled || ev.Members[0].IsStuck):
		m.ensureRestart(p.Name).IsStuck = true
		m.failParticipant(i, "it survives SIGKILL")
		m.stopTimedOutMember(i)
	default:
		p.WasKilled = outcome == levels.OutcomeFailed
	}
}

// noteForcedStop marks a member that has outlasted the last attempt to stop it. A promote would wait for it in vain, and so would a move.
func (m *Machine) noteForcedStop(p *ParticipantState, hasStopped bool) {
	if p.StopAttempts == 2 && !hasStopped {
		m.ensureRestart(p.Name).IsStuck = true
	}
}

// isHung reports whether a unit is killed instead of stopped. A process that neither answers nor works would ignore SIGTERM, and clients
// would wait for the timeout. A unit with a configured or a long stop time is spared, because it may need that time to save its data. A
// stop time of a few seconds, as nginx has, does not count.
func (m *Machine) isHung(fault *localFault) bool {
	return fault.isSilent() && m.state.Config.Components[fault.unit].Timeout == 0 && fault.check.StopTime < secondAttemptLimit
}

// workEnd returns until when a service of the master alone may fail its check while it works without pause. Its stop would have to
// wait for the same work, so a move or a restart would only add to the outage.
func (m *Machine) workEnd(fault *localFault) due {
	if !fault.check.IsOccupied || !m.runsHereAlone(fault) || fault.check.StopTime == 0 {
		return due{}
	}
	limit := min(fault.check.StopTime, cmp.Or(m.restartStopLimit(fault.unit), fault.check.StopTime))
	if limit >= never.Sub(fault.since) {
		return due{never, ruleNoTimeLimit}
	}

	return due{fault.since.Add(limit), ruleWorking}
}

// hungUnitStages kills the hung units when a move for a fault begins. One that the vice runs too is left alone, unless the demote has
// to talk to it.
func (m *Machine) hungUnitStages(run *RunState) []Stage {
	var units []string
	hasSteps := len(targetsOfGroup(m.members, levels.Demote.String())) > 0 ||
		slices.ContainsFunc(m.state.Registrations, func(r levels.Registration) bool { return r.Position.Sequence == levels.Demote })
	for _, fault := range m.localFaults() {
		wouldDelayDemote := fault.isOfMaster() && (hasSteps || !m.isRetained(fault.target, levels.RoleVice, fault.unit))
		if m.isHung(&fault) && (wouldDelayDemote || slices.Contains(m.Primaries(), fault.unit)) {
			units = append(units, fault.unit)
		}
	}
	if op := m.operationOf(run); op == nil || op.By != levels.ByFailedMember || len(units) == 0 {
		return nil
	}

	return []Stage{{Kind: StageStopUnits, Units: slices.Sorted(slices.Values(units)), Kill: true}}
}
