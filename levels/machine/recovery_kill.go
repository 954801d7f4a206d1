package machine

import (
	"slices"

	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/internal/layout"
)

// Without an explicit on_failure, a change of role does not fail for a service that outlasts its time. The service is killed, and its
// stop job then ends by itself, so that stop commands still run and the stop is still confirmed.

// maxLateKills bounds the attempts after the time limit.
const maxLateKills = 2

// finishesStop reports whether the stop of the participant is completed by force.
func (m *Machine) finishesStop(p *ParticipantState) bool {
	run := m.state.Run
	stopsOldRole := p.Stop && (run.Sequence == levels.Demote || run.To == levels.RoleMaster)
	if !stopsOldRole {
		return false
	}
	isEmergency := run.LostLease || run.Fenced || m.isForced(run)
	isOrderly := !isEmergency && run.Phase != levels.PhaseCancelling

	return isOrderly && m.state.Config.followsDefault(p) && slices.ContainsFunc(m.targets.Members[p.Target], layout.IsService)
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
	i := slices.IndexFunc(run.Participants, func(p ParticipantState) bool {
		return p.KillTask == ev.Task && p.Outcome == levels.OutcomeRunning
	})
	if i < 0 {
		return
	}
	switch p, outcome := &run.Participants[i], ev.Members[0].Outcome; {
	case outcome == levels.OutcomeAlready && m.busyCount > 1:
		m.handleMemberFinished(p.Task, levels.Member{Unit: p.Name, Outcome: levels.OutcomeDone})
	case outcome == levels.OutcomeFailed && (p.WasKilled || ev.Members[0].IsStuck):
		m.units.MarkStuck(p.Name)
		m.failParticipant(i, "it survives SIGKILL")
		m.stopTimedOutMember(i)
	default:
		p.WasKilled = outcome == levels.OutcomeFailed
	}
}

// noteForcedStop marks a member that has outlasted the last attempt to stop it. A promote would wait for it in vain, and so would a move.
func (m *Machine) noteForcedStop(p *ParticipantState, hasStopped bool) {
	if p.StopAttempts == 2 && !hasStopped {
		m.units.MarkStuck(p.Name)
	}
}

// hungUnitStages kills the hung units when a move for a fault begins. One that the vice runs too is left alone, unless the demote has
// to talk to it.
func (m *Machine) hungUnitStages(run *RunState) []Stage {
	if op := m.operationOf(run); op == nil || op.By != levels.ByFailedMember { // an operator's command kills nothing
		return nil
	}
	hasSteps := len(targetsOfGroup(m.targets.Members, levels.Demote.String())) > 0 ||
		slices.ContainsFunc(m.callbacks.Registrations, func(r levels.Registration) bool { return r.Position.Sequence == levels.Demote })
	primaries := m.Primaries()
	var units []string
	for _, fault := range m.gatherFacts().Hung() {
		wouldDelayDemote := fault.IsOfMaster() && (hasSteps || !m.isRetained(fault.Target, levels.RoleVice, fault.Unit))
		if wouldDelayDemote || slices.Contains(primaries, fault.Unit) {
			units = append(units, fault.Unit)
		}
	}
	if len(units) == 0 {
		return nil
	}

	return []Stage{{Kind: StageStopUnits, Units: slices.Sorted(slices.Values(units)), Kill: true}}
}
