package machine

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
)

// addParticipant adds a participant to the current level and returns its index.
func (m *Machine) addParticipant(participant ParticipantState) int {
	m.state.Run.Participants = append(m.state.Run.Participants, participant)
	i := len(m.state.Run.Participants) - 1
	m.indexParticipant(i)
	return i
}

// startParticipant marks a participant as running. A limit of 0 sets no deadline.
func (m *Machine) startParticipant(i int, limit time.Duration) {
	participant := &m.state.Run.Participants[i]
	participant.Outcome = levels.OutcomeRunning
	participant.Reason = ""
	participant.Policy = levels.PolicyInherit
	participant.IsAwaited = false
	participant.IsHurried = false
	participant.Started = m.now
	participant.Ended = 0
	participant.Deadline = 0
	participant.StopAttempts = 0
	participant.Extended = false
	participant.IsOverdue = false
	participant.LateKills = 0
	participant.WasKilled = false
	m.setDeadline(i, limit)
	m.setBusy(i, true)
}

// setDeadline sets the deadline of a participant, unless the limit is 0.
func (m *Machine) setDeadline(i int, limit time.Duration) {
	if limit <= 0 {
		return
	}
	run := m.state.Run
	if run.Participants[i].Kind == levels.KindMember && !run.LostLease {
		limit += m.reloadTime()
	}
	run.Participants[i].Deadline = m.now.Add(limit)
	run.Wake = run.Wake.Earlier(run.Participants[i].Deadline)
}

func (m *Machine) setBusy(i int, busy bool) {
	participant := &m.state.Run.Participants[i]
	if participant.Busy == busy {
		return
	}
	participant.Busy = busy
	if busy {
		m.busyCount++
	} else {
		m.busyCount--
	}
}

// finishParticipant records a result that is not a failure.
func (m *Machine) finishParticipant(i int, outcome levels.Outcome, reason string) {
	participant := &m.state.Run.Participants[i]
	participant.Outcome = outcome
	participant.Reason = reason
	participant.Ended = m.now
	participant.Policy = levels.PolicyInherit
	m.setBusy(i, false)
}

// failParticipant reports a failure and applies its policy.
func (m *Machine) failParticipant(i int, reason string) {
	m.reportFailure(i, reason)
	m.applyPolicy(i)
}

// reportFailure records and reports a failure. A member stays busy if it has yet to be stopped.
func (m *Machine) reportFailure(i int, reason string) {
	participant := &m.state.Run.Participants[i]
	participant.Outcome = levels.OutcomeFailed
	participant.Reason = reason
	participant.Ended = m.now
	participant.Policy = m.effectivePolicy(participant)
	m.recovery().noteFailure(participant)
	if participant.Kind == levels.KindCallback {
		if participant.Policy != levels.PolicyHold && participant.Policy != levels.PolicyRetry {
			m.closeInvocation(i)
		}
		m.setBusy(i, false)
	}
	m.emit(ReportFailed{Run: m.state.Run.Number, Participant: participant.Participant, Policy: participant.Policy})
}

// applyPolicy applies the policy of a failed participant to the run.
func (m *Machine) applyPolicy(i int) {
	participant := &m.state.Run.Participants[i]
	if m.state.Run.Phase == levels.PhaseCancelling {
		return
	}
	switch participant.Policy {
	case levels.PolicyAbort:
		m.cancel(outcomeFailed, failureText(participant))
	case levels.PolicyFence:
		m.killRoleMembers()
		m.passIfIdle(i)
	case levels.PolicyContinue:
		m.passIfIdle(i)
	case levels.PolicyHold, levels.PolicyRetry, levels.PolicyInherit:
	}
}

// failureText describes a failed participant to an operator.
func failureText(participant *ParticipantState) string {
	return fmt.Sprintf("%v %s failed at %v: %s", participant.Kind, participant.Name, participant.Position, participant.Reason)
}

// passIfIdle lets the run continue without a failed participant, once nothing of it is busy.
func (m *Machine) passIfIdle(i int) {
	participant := &m.state.Run.Participants[i]
	if !participant.Busy && participant.Outcome == levels.OutcomeFailed {
		m.closeInvocation(i)
		participant.Outcome = levels.OutcomePassed
		m.recovery().notePassed(participant)
	}
}

// markIdle ends the stop of a participant that had failed or was canceled.
func (m *Machine) markIdle(i int) {
	participant := &m.state.Run.Participants[i]
	participant.Deadline = 0
	m.setBusy(i, false)
	if participant.Policy == levels.PolicyContinue || participant.Policy == levels.PolicyFence {
		m.passIfIdle(i)
	}
}

// reapplyPolicies applies the policies to earlier failures again. It is called when the lease is
// lost or a shutdown is forced, because the effective policies change then.
func (m *Machine) reapplyPolicies() {
	run := m.state.Run
	if run == nil {
		return
	}
	m.revokeExtensions()
	if run.Phase == levels.PhaseCancelling {
		return
	}
	for i := range run.Participants {
		participant := &run.Participants[i]
		if participant.Outcome != levels.OutcomeFailed || m.recovery().recoversStart(participant) {
			continue
		}
		participant.Policy = m.effectivePolicy(participant)
		m.applyPolicy(i)
	}
	m.leaveWaitingPhase()
}

// killRoleMembers kills all units of the role that the node gives up. Units that the next role
// wants as well stay active.
func (m *Machine) killRoleMembers() {
	run := m.state.Run
	if run.Fenced {
		return
	}
	run.Fenced = true
	if run.Sequence != levels.Demote || m.unitsLeftToSystemd() {
		return
	}
	keep := m.roleTargets(run.To)
	for _, target := range m.targetsOfRole(run.From) {
		units := lists.Without(m.targets.Members[target], func(unit string) bool {
			return slices.ContainsFunc(run.Participants, func(p ParticipantState) bool { return p.Busy && p.Name == unit && p.StopAttempts == 2 })
		})
		m.forgetTarget(target)
		if len(units) > 0 {
			m.stopMembers(target, Task{Target: target, Units: units, Keep: keep, Stop: true, Kill: true})
		}
	}
}

// effectivePolicy returns the policy for a failure of the participant in this run, see
// cssc-units(7).
func (m *Machine) effectivePolicy(participant *ParticipantState) levels.Policy {
	run := m.state.Run
	policy, explicit := m.state.Config.policy(participant.Name, participant.Position, participant.Registration.OnFailure)
	switch {
	case run.Sequence == levels.Demote && run.LostLease && (!explicit || policy == levels.PolicyAbort || policy == levels.PolicyRetry):
		return levels.PolicyFence
	case m.isForced(run) && (policy == levels.PolicyHold || policy == levels.PolicyRetry || policy == levels.PolicyAbort):
		return levels.PolicyContinue
	case run.Sequence == levels.Demote && run.OperationID == 0 && policy == levels.PolicyAbort,
		run.Sequence == levels.Shut && policy == levels.PolicyAbort:
		return levels.PolicyContinue // the run cannot be undone
	case policy == levels.PolicyAbort && !explicit && m.recoveryGoesOnWithout(participant):
		return levels.PolicyContinue
	default:
		return policy
	}
}

// recoveryGoesOnWithout reports whether the run is a demote for a fault, which must not be undone for the participant: its step may need
// the very service that is broken. That is safe only if no primary remains.
func (m *Machine) recoveryGoesOnWithout(p *ParticipantState) bool {
	run := m.state.Run
	op := m.operationOf(run)
	switch {
	case run.Sequence != levels.Demote || op == nil || op.By != levels.ByFailedMember:
		return false
	case p.Kind == levels.KindCallback:
		return m.tracker().isEndedByKill(&p.Registration)
	default: // a script of demote may undo what one of promote has done
		return p.Target.Group == levels.Demote.String() && len(targetsOfGroup(m.targets.Members, levels.Promote.String())) == 0
	}
}

// effectiveTimeout returns the time limit of the participant, in the same order of precedence. It is 0 if that is left to systemd.
func (m *Machine) effectiveTimeout(participant *ParticipantState) time.Duration {
	run := m.state.Run
	sequence := m.state.Config.Sequences[run.Sequence]
	if participant.Kind == levels.KindMember && m.getsOwnTime(participant) {
		sequence.Timeout = m.state.Config.sequenceLimit(run.Sequence)
	}

	return cmp.Or(
		m.state.Config.Components[participant.Name].Timeout,
		sequence.Levels[run.level()].Timeout,
		participant.Registration.Timeout,
		sequence.Timeout,
	)
}

// isForced reports whether the run belongs to a forced shutdown.
func (m *Machine) isForced(run *RunState) bool {
	op := m.state.Operation

	return op != nil && op.Forced && op.Kind == levels.OperationShutdown && run.OperationID == op.ID
}
