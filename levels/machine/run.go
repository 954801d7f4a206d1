package machine

import (
	"fmt"
	"slices"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
)

// Values of RunRecord.Outcome.
const (
	outcomeCompleted = "completed"
	outcomeFailed    = "failed"
	outcomeCanceled  = "canceled"
)

func (r *RunState) level() levels.Level { return r.LevelRange.At(r.Index) }

func (r *RunState) position() levels.Position {
	return levels.Position{Sequence: r.Sequence, Level: r.level()}
}

func (r *RunState) atLast() bool { return r.Index == r.LevelRange.Len()-1 }

func (r *RunState) startsServices() bool { return r.point().startsServices() }

// advance makes all decisions that follow from the current state.
func (m *Machine) advance() {
	for range maxIterations {
		if !m.advanceOnce() {
			return
		}
	}
	panic("levels: a step does not terminate: " + m.Describe())
}

func (m *Machine) advanceOnce() bool {
	if m.updateSuccessorWait() {
		return true
	}
	m.recovery().trackComponents()
	programs := m.tracker()
	programs.expireAbsent()
	programs.refreshCatchUps()
	m.followAwaited()
	run := m.state.Run
	switch {
	case run == nil && m.state.Release != nil:
		return false
	case run == nil:
		return m.beginNextStep()
	case run.Phase == levels.PhaseCancelling:
		if m.busyCount > 0 || len(run.Tasks) > 0 {
			return false
		}
		m.finishRun(run.CancelOutcome, run.Reason)

		return true
	}
	if reason := m.cancelReason(); reason != "" {
		m.cancel(outcomeCanceled, reason)

		return true
	}
	if m.recovery().retreat() {
		return true
	}
	if m.busyCount > 0 || len(run.Tasks) > 0 {
		return false
	}

	return m.nextStage() || m.recovery().handleStall()
}

// nextStage starts the next stage or ends the level. It must be called only while no participant is
// busy.
func (m *Machine) nextStage() bool {
	run := m.state.Run
	if m.endHoldIfDue() || m.retryIfDue() {
		return true
	}
	if m.mustHold() {
		return false
	}
	if m.endPrimaries() {
		return true
	}
	if run.LevelInvoked && m.waitFor(m.tracker().catchUpReason()) { // a unit of this level may have registered for a lower one
		return false
	}
	if len(run.PendingStages) == 0 {
		m.levelReached()

		return true
	}
	stage := run.PendingStages[0]
	if stage.Kind == StageWait && m.isWaiting() {
		return false
	}
	run.PendingStages = run.PendingStages[1:]
	m.runStage(stage)

	return true
}

// runStage starts a stage. A stage of an empty target finishes at once.
func (m *Machine) runStage(stage Stage) {
	run := m.state.Run
	switch stage.Kind {
	case StageWait:
	case StageInvoke:
		m.leaveWaitingPhase()
		m.invokeAll()
	case StageStart:
		m.startTarget(stage.Target)
	case StageStop:
		m.stopTarget(stage)
	case StageStopUnits:
		if !m.unitsLeftToSystemd() && (stage.Target == levels.Target{} || m.mayBeActive(stage.Target)) {
			m.enterPhase(levels.PhaseStopping, "")
			m.callbacks.planReturn(m.tracker().primariesAmong(stage.Units), m.isLeftDown)
			m.stopMembers(stage.Target, Task{Target: stage.Target, Units: stage.Units, Kill: run.Fenced || stage.Kill})
		}
	}
}

func (m *Machine) nextTask() levels.TaskID {
	m.state.NextTask++

	return m.state.NextTask - 1
}

// invokeAll invokes the callbacks of the level and starts the target of the sequence.
func (m *Machine) invokeAll() {
	run := m.state.Run
	run.LevelInvoked = true
	position := run.position()
	for _, id := range m.callbacks.byPosition[position] {
		registration, _ := m.callbacks.registration(id)
		if m.skipsCall(run, &registration) {
			continue
		}
		i := m.addParticipant(ParticipantState{Participant: m.newCallbackParticipant(registration.Component), Registration: registration})
		m.invoke(i, registration)
	}
	m.awaitAbsent()
	target := levels.SequenceTarget(position)
	m.markActive(target)
	if len(m.targets.Members[target]) > 0 && !m.unitsLeftToSystemd() && !m.skipsCall(run, &levels.Registration{Position: position}) {
		m.startUnblocked(target)
	}
	missing := run.MissingComponents
	run.MissingComponents = nil
	for _, name := range missing {
		i := m.addParticipant(ParticipantState{Participant: m.newCallbackParticipant(name)})
		m.startParticipant(i, 0)
		m.reportFailure(i, m.neverRegisteredReason())
	}
	for i := range run.Participants {
		if run.Phase != levels.PhaseCancelling && slices.Contains(missing, run.Participants[i].Name) &&
			run.Participants[i].Outcome == levels.OutcomeFailed {
			m.applyPolicy(i)
		}
	}
}

// leaveWaitingPhase continues a run that was waiting or held.
func (m *Machine) leaveWaitingPhase() {
	if run := m.state.Run; run != nil && run.Phase != levels.PhaseCancelling {
		m.enterPhase(levels.PhaseRunning, "")
	}
}

// mustHold reports whether a failed participant keeps the run at this level.
func (m *Machine) mustHold() bool {
	run := m.state.Run
	reason := run.failuresText()
	if reason == "" {
		return false
	}
	reason += m.scheduleRetry()
	run.Wake = run.Wake.Earlier(m.holdLimit())
	if run.Phase != levels.PhaseHeld {
		m.emit(ReportHeld{Run: run.Number, Position: run.position(), Reason: reason})
	}
	m.enterPhase(levels.PhaseHeld, reason)

	return true
}

// failuresText describes the failed participants of the level, or returns "" if there are none.
func (r *RunState) failuresText() string {
	failed := lists.Filter(r.Participants, func(p ParticipantState) bool { return p.Outcome == levels.OutcomeFailed })
	if len(failed) == 0 {
		return ""
	}
	reason := failureText(&failed[0])
	if len(failed) > 1 {
		reason += fmt.Sprintf(" (and %d more)", len(failed)-1)
	}

	return reason
}

// levelReached ends the level and enters the next one, or ends the run. An empty level is not
// reported.
func (m *Machine) levelReached() {
	run := m.state.Run
	if len(run.Participants) > 0 {
		m.emit(ReportLevelReached{Run: run.Number, Position: run.position()})
	}
	m.missFailed()
	m.noteShutFailures()
	m.noteUncalled()
	m.recordLevel(m.now)
	switch run.Sequence {
	case levels.Init:
		m.state.Reached = run.level()
		m.state.ReachedAny = true
	case levels.Shut:
		m.recordStoppedUnits()
	case levels.Promote, levels.Demote, levels.Disqualify, levels.Qualify, levels.SequenceUnknown, levels.MasterChange, levels.Reconnect,
		levels.NodeChange:
	}
	if run.atLast() {
		m.finishRun(outcomeCompleted, "")

		return
	}
	m.enterLevel(run.Index + 1)
}

func (m *Machine) enterLevel(index int) {
	run := m.state.Run
	run.Index = index
	run.Entered = m.now
	run.WaitUntil = 0
	run.Wake = 0
	run.LevelInvoked = false
	run.MissingComponents = nil
	run.Participants = nil
	run.Tasks = nil
	run.Waits = nil
	run.Phase = levels.PhaseRunning
	run.Reason = ""
	run.Retries = 0
	run.RetryAt = 0
	run.PendingStages = m.stages(run, index)
	m.indexParticipants()
}

// startRun starts the sequence of a step.
func (m *Machine) startRun(st planStep) {
	run := m.newRun(st)
	run.Number = m.state.NextRun
	m.state.NextRun++
	run.Started = m.now
	m.state.Sync = nil
	m.state.Failed = nil
	switch st.sequence {
	case levels.Init:
		m.state.Ready = false
		m.state.ReachedAny = false
		m.state.Reached = 0
		m.state.StoppedUnits = nil
		m.state.RegisterUntil = 0
		m.setStateAndRole(levels.StateInitializing, st.to)
	case levels.Promote:
		m.state.PromoteAgain = false
		m.setStateAndRole(m.state.State, st.to)
	case levels.Shut:
		m.state.Ready = m.state.Ready && run.StopsClients
		m.state.StoppedUnits = nil
	case levels.Demote, levels.Disqualify, levels.Qualify, levels.SequenceUnknown, levels.MasterChange, levels.Reconnect, levels.NodeChange:
	}
	m.recovery().noteRun(run)
	run.Info = m.info()
	m.state.Run = run
	if op := m.operationOf(run); run.StopsClients {
		op.Clients.HasCalled = op.Clients.HasCalled || m.callsClients(&op.Clients, run.Sequence)
	}
	m.outdateCatchUps(run)
	m.tracker().listPrimaries()
	if run.Sequence == levels.Demote && run.From == levels.RoleMaster {
		m.tracker().beginDemote()
	}
	m.emit(ReportSequenceStarted{Run: run.Number, Sequence: run.Sequence, Term: m.state.Term, Cause: run.Cause})
	m.enterLevel(0)
	if run.Sequence != levels.Demote && !run.StopsClients {
		m.state.RetainedUnits = nil // the next role wants them, or retainedStopStages stops them
	}
}

// info describes the node as it is now.
func (m *Machine) info() levels.Info {
	return levels.Info{
		Node: m.state.Config.Node, Cluster: m.state.Config.Cluster, State: m.state.State, Role: m.state.Role,
		Term: m.state.Term, Master: m.state.Master, Vice: m.state.Vice,
	}
}

// blankRun returns a run with the roles and the levels of a step.
func (m *Machine) blankRun(st planStep) *RunState {
	config := &m.state.Config

	return &RunState{
		Sequence: st.sequence, From: st.from, To: st.to, Cause: st.cause,
		LevelRange:     m.levelRange(st.sequence),
		InitLevelRange: config.Sequences[levels.Init].LevelRange,
		RoleLevelRange: config.roleRange(),
		LostLease:      st.lost,
	}
}

// newRun returns the run that a step starts. It changes nothing, so that a dry run can use it.
func (m *Machine) newRun(st planStep) *RunState {
	run := m.blankRun(st)
	if st.sequence == levels.Promote && st.to == levels.RoleMaster && m.state.Term > m.state.ReadyMaster.Term {
		run.Failover = m.state.ElectionRole.Unplanned || m.followsLostMaster()
	}
	if op := st.op; op != nil {
		run.OperationID = op.ID
		run.SkipsRoleTargets = op.Kind == levels.OperationShutdown
		run.StopsClients = op.AwaitsMaster
		run.Noboot = op.Kind == levels.OperationShutdown && op.Mode == levels.ModeNoboot
	}
	if op := st.op; op != nil && op.Kind == levels.OperationSwitchover && st.sequence == levels.Demote && st.from == levels.RoleMaster {
		run.RetainedRole = levels.RoleVice
	}
	if st.sequence == levels.Demote && m.state.State == levels.StateInitializing {
		run.SkipsRoleTargets = true // the next init starts the targets of the new role
	}
	if st.sequence == levels.Shut && !run.StopsClients {
		run.UnitStops = m.unitStops(run.LevelRange)
	}
	run.LateStops = m.lateStops(run)

	return run
}

// levelRange returns the levels of the next run. Registrations above the configured levels are from before a reload, and
// are still called.
func (m *Machine) levelRange(sequence levels.Sequence) levels.LevelRange {
	levelRange := m.state.Config.Sequences[sequence].LevelRange
	for _, registration := range m.callbacks.Registrations {
		if registration.Position.Sequence == sequence {
			levelRange.Top = max(levelRange.Top, registration.Position.Level)
		}
	}

	return levelRange
}

// setStateAndRole changes and reports the state and the role of the node.
func (m *Machine) setStateAndRole(state levels.NodeState, role levels.Role) {
	if state == m.state.State && role == m.state.Role {
		return
	}
	m.emit(ReportStateChanged{State: state, Role: role, OldState: m.state.State, OldRole: m.state.Role})
	m.state.State = state
	m.state.Role = role
}

// firstFailure returns the name and the reason of the first failed participant of the level, if there is a run and it has one.
func (r *RunState) firstFailure() levels.Fault {
	for i := 0; r != nil && i < len(r.Participants); i++ {
		if p := &r.Participants[i]; p.Outcome == levels.OutcomeFailed {
			return levels.Fault{Name: p.Name, Text: p.Reason}
		}
	}

	return levels.Fault{}
}

func (r *RunState) isPromoteToMaster() bool {
	return r != nil && r.Sequence == levels.Promote && r.To == levels.RoleMaster
}
