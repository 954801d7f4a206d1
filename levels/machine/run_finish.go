package machine

import (
	"slices"

	"github.com/cssc-ha/cssc/levels"
)

// finishRun ends the run and applies its outcome.
func (m *Machine) finishRun(outcome, reason string) {
	run := m.state.Run
	if outcome != outcomeCompleted {
		m.recordLevel(0)
	}
	m.state.Run = nil
	m.indexParticipants()
	m.tracker().endDemote()
	record := m.runRecord(run, outcome, reason)
	m.rememberUnstopped(&record)
	m.emit(ReportSequenceFinished{Record: record})
	switch outcome {
	case outcomeCompleted:
		for _, target := range run.EmptyPlainTargets {
			m.startPlain(target)
		}
		m.applyCompletedRun(run)
	case outcomeFailed:
		m.applyFailedRun(run, reason)
	default:
		// planRoleChange selects the next run. If the node gets the same role again, it must repeat
		// the canceled promote.
		m.state.PromoteAgain = m.state.PromoteAgain || run.Sequence == levels.Promote && m.state.Role.Leads()
	}
}

// applyCompletedRun applies what a completed run changes on the node.
func (m *Machine) applyCompletedRun(run *RunState) {
	op := m.operationOf(run)
	if run.StopsClients {
		m.noteClientRun(op, run.Sequence)

		return
	}
	switch run.Sequence {
	case levels.Init:
		m.state.Ready = true
		m.tracker().missPromote()
		m.setStateAndRole(levels.StateUp, m.state.Role)
		m.memory.ClearBackoff(m.node())
		m.reportReady()
		m.finishStart(levels.ResultDone, "")
	case levels.Promote:
		m.callbacks.retryInit()
		m.memory.ClearBackoff(m.node())
		m.reportReady()
	case levels.Demote:
		m.state.PromoteAgain = false // the node has given up the role
		m.setStateAndRole(m.state.State, run.To)
	case levels.Disqualify:
		m.setStateAndRole(m.state.State, levels.RoleOffline)
		if op != nil {
			op.Disqualified = true
		}
		if op == nil || op.Kind == levels.OperationDisqualify {
			m.emit(ReportQualified{Node: m.state.Config.Node, Qualified: false})
		}
	case levels.Qualify:
		m.setStateAndRole(m.state.State, levels.RoleSpare)
		m.emit(ReportQualified{Node: m.state.Config.Node, Qualified: true})
	case levels.Shut:
		m.state.ReachedAny = false
		m.state.Reached = 0
		if op != nil {
			op.Shut = true
		}
	case levels.SequenceUnknown, levels.MasterChange, levels.Reconnect, levels.NodeChange:
	}
}

// finishStart ends a start operation, which lasts until the end of init.
func (m *Machine) finishStart(result levels.OperationResult, reason string) {
	if op := m.state.Operation; op != nil && op.Kind == levels.OperationStart {
		m.finishOperation(result, reason)
	}
}

func (m *Machine) reportReady() {
	if m.state.Role == levels.RoleMaster {
		m.recovery().noteMasterReady()
		m.emit(ReportMasterReady{Node: m.state.Config.Node, Term: m.state.Term})
	}
}

// applyFailedRun prepares the next step after a failed run: another run, or a wait for an operator.
func (m *Machine) applyFailedRun(run *RunState, reason string) {
	m.state.Failed = &FailedRun{
		Run: run.Number, Sequence: run.Sequence, Reason: reason, Cause: run.Cause,
		Role: run.Info.Role, Started: run.Started, Index: run.Index,
	}
	op := m.operationOf(run)
	switch run.Sequence {
	case levels.Init:
		m.finishStart(levels.ResultFailed, reason)
	case levels.Promote:
		m.state.MustReleaseRole = true
		m.state.PromoteAgain = false
		m.recovery().notePromoteFailure(run, run.To, reason)
	case levels.Demote:
		m.state.Failed = nil // the operation reports the reason, and the node promotes again
		m.state.PromoteAgain = m.state.Role.Leads()
		hasVetoed := func(p ParticipantState) bool { return p.Kind == levels.KindCallback && p.Policy == levels.PolicyAbort }
		if op != nil && op.By == levels.ByFailedMember && slices.ContainsFunc(run.Participants, hasVetoed) {
			op.Failures = reason
		}
	case levels.Disqualify, levels.Qualify:
		if op != nil {
			m.state.Failed = nil
			m.setQualified(run.Sequence == levels.Disqualify)
		}
	case levels.Shut, levels.SequenceUnknown, levels.MasterChange, levels.Reconnect, levels.NodeChange:
	}
	if op != nil {
		m.finishOperation(levels.ResultFailed, reason+failureHint(op))
	}
}

// operationOf returns the operation in progress if the run belongs to it, or else nil.
func (m *Machine) operationOf(run *RunState) *OperationState {
	if op := m.state.Operation; op != nil && run.OperationID == op.ID {
		return op
	}

	return nil
}

// setQualified changes the qualified attribute and saves it.
func (m *Machine) setQualified(qualified bool) {
	if m.state.Qualified == qualified {
		return
	}
	m.state.Qualified = qualified
	m.state.QualifiedChanged = true
	m.emit(PersistQualified{Qualified: qualified})
}

// failureHint says what an operator can do after a failed operation.
func failureHint(op *OperationState) string {
	if op.Kind == levels.OperationShutdown {
		return "; fix the cause, then repeat the command, if necessary with --force"
	}

	return "; fix the cause, then repeat the command"
}

// cancel starts the cancellation of the run. It closes the open invocations and stops the members
// that are starting; members that are stopping continue. The run then ends with the given outcome.
func (m *Machine) cancel(outcome, reason string) {
	run := m.state.Run
	if run.Phase == levels.PhaseCancelling {
		return
	}
	m.enterPhase(levels.PhaseCancelling, reason)
	run.CancelOutcome = outcome
	run.PendingStages = nil
	run.WaitUntil = 0
	var starting []int
	for i := range run.Participants {
		participant := &run.Participants[i]
		switch {
		case participant.Kind == levels.KindCallback:
			m.closeInvocation(i)
			if participant.Outcome == levels.OutcomeRunning {
				m.finishParticipant(i, levels.OutcomePassed, levels.ReasonCanceled)
			}
		case participant.Busy && !participant.Stop && participant.StopAttempts == 0:
			starting = append(starting, i)
		}
	}
	m.stopStarting(starting)
	if len(m.state.CancelSubscribers) > 0 {
		last := run.level()
		if run.Invoked {
			last = run.LastLevel
		}
		m.emit(NotifyCanceled{Clients: slices.Clone(m.state.CancelSubscribers), Sequence: run.Sequence, LastLevel: last})
	}
}

// stopStarting stops members that are starting, all in one task. Results of their own tasks are
// then ignored.
func (m *Machine) stopStarting(starting []int) {
	run := m.state.Run
	if len(starting) == 0 {
		m.dropUnusedTasks()

		return
	}
	var units []string
	id := m.openTask(Task{Stop: true, Since: m.now})
	for _, i := range starting {
		participant := &run.Participants[i]
		if participant.Outcome == levels.OutcomeRunning {
			participant.Outcome = levels.OutcomePassed
			participant.Reason = levels.ReasonCanceled
			participant.Ended = m.now
		}
		if slices.Contains(units, participant.Name) { // wanted by two targets: only one entry waits
			m.markIdle(i)
			m.reassign(i, 0)

			continue
		}
		units = append(units, participant.Name)
		participant.StopAttempts = 1
		m.limitStop(i, false)
		m.reassign(i, id)
	}
	slices.Sort(units)
	if task := m.findTask(id); task != nil {
		task.Units = units
	}
	m.setTaskDeadline(id, 3*secondAttemptLimit)
	m.dropUnusedTasks()
	m.emit(StopUnits{Task: id, Units: units})
}

// dropUnusedTasks removes the tasks that no participant waits for.
func (m *Machine) dropUnusedTasks() {
	for _, task := range slices.Clone(m.state.Run.Tasks) {
		if !m.taskInUse(task.ID) {
			m.closeTask(task.ID)
		}
	}
}

// taskInUse reports whether a participant waits for the task.
func (m *Machine) taskInUse(id levels.TaskID) bool {
	return slices.ContainsFunc(m.state.Run.Participants, func(p ParticipantState) bool { return p.Task == id && p.Busy })
}
