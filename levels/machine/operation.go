package machine

import (
	"fmt"
	"slices"

	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/levels"
)

// removesRole reports whether the node must have no role after the operation.
func removesRole(o levels.OperationKind) bool {
	return o == levels.OperationDisqualify || o == levels.OperationShutdown
}

// startOperation starts an operation or returns an error that names the unmet precondition.
func (m *Machine) startOperation(ev OperationRequested) error {
	if ev.Kind == levels.OperationShutdown && ev.Mode == levels.ModeNone {
		ev.Mode = levels.ModeReboot
	}
	if err := m.checkPreconditions(ev); err != nil {
		return fmt.Errorf("%v: %w", ev.Kind, err)
	}
	if m.state.State.HasLeft() || ev.DryRun { // it has nothing to stop in two parts
		ev.AwaitsStandbys = false
		ev.AwaitsMaster = false
	}
	running := m.state.Operation
	roleToRelease := m.roleToRelease(ev.Kind)
	op := &OperationState{
		ID: m.state.NextOperation, Kind: ev.Kind, Node: m.state.Config.Node, Mode: ev.Mode, To: ev.To,
		By: ev.By, Reason: ev.Reason, Started: m.now, Unit: ev.Unit,
		Forced:            ev.isForced(),
		IsUrgent:          ev.isUrgent(),
		CallbacksOnly:     ev.CallbacksOnly,
		BySystem:          ev.CallbacksOnly || isSystemRequest(ev.By),
		KeepVoting:        ev.KeepVoting,
		AwaitsStandbys:    ev.AwaitsStandbys,
		AwaitsMaster:      ev.AwaitsMaster,
		OnlyWaits:         ev.OnlyWaits,
		Clients:           m.planClientPart(ev),
		HasRole:           roleToRelease.Leads(),
		RoleToRelease:     roleToRelease,
		Term:              m.state.Term,
		HadTakeoverTarget: !ev.AwaitsStandbys && !ev.AwaitsMaster && m.hasTakeoverTarget(ev),
		Shut:              ev.Kind == levels.OperationShutdown && m.state.State.HasLeft(),
		PreviousState:     m.state.State,
	}
	if ev.Kind == levels.OperationSwitchover && ev.To == "" {
		op.To = m.takeoverTarget(ev)
	}
	if ev.DryRun {
		m.result.Plan = m.describeOperation(op, ev)

		return nil
	}
	if running != nil && running.Kind == levels.OperationShutdown {
		m.takeOverShutdown(running, ev)

		return nil
	}
	isBesideStart := m.changesLockBesideStart(ev)
	if isBesideStart {
		defer func() { m.state.Operation = running }()
	} else if running != nil {
		m.finishOperation(levels.ResultCanceled, fmt.Sprintf("replaced by operation %d, %v by %s", op.ID, op.Kind, op.By))
	}
	m.state.NextOperation++
	m.state.Operation = op
	m.state.MustReleaseRole = m.state.MustReleaseRole && ev.Kind != levels.OperationShutdown
	m.result.ID = uint64(op.ID)
	m.emit(ReportOperationStarted{Operation: m.operationView(op)})
	m.beginOperation(ev)
	if isBesideStart && ev.Kind == levels.OperationDisqualify { // init has not begun, so there is nothing to stop
		m.setQualified(false)
		m.finishOperation(levels.ResultDone, "")
	}

	return nil
}

// beginOperation takes the first step of the operation that has just started.
func (m *Machine) beginOperation(ev OperationRequested) {
	if ev.Kind == levels.OperationShutdown {
		m.setStateAndRole(levels.StateShuttingDown, m.state.Role)
	}
	if ev.CallbacksOnly {
		m.abandonUnitTasks()
	}
	if ev.Kind == levels.OperationStart {
		m.state.Leave = nil
		m.setStateAndRole(levels.StateJoining, levels.RoleUnknown)
		m.startStoppedUnits()
	}
	m.recovery().noteOperation(ev)
	if ev.Kind == levels.OperationQualify && m.state.State != levels.StateUp {
		m.setQualified(true) // init has not completed, so no qualify is needed
		m.finishOperation(levels.ResultDone, "")
	}
}

// roleToRelease returns the role that an operation of this kind gives up, or unknown.
func (m *Machine) roleToRelease(kind levels.OperationKind) levels.Role {
	if kind == levels.OperationQualify || kind == levels.OperationStart {
		return levels.RoleUnknown
	}
	switch desiredRole := m.desiredRole(); {
	case desiredRole.Leads():
		return desiredRole
	case m.state.Role.Leads() && !m.state.MasterKnown: // no other node has the role
		return m.state.Role
	default:
		return levels.RoleUnknown
	}
}

// isSystemRequest reports whether the request comes from the operating system. Such a request is
// forced.
func isSystemRequest(by string) bool { return by == "logind" || by == "signal" }

func (ev OperationRequested) isForced() bool {
	return ev.Force || ev.CallbacksOnly || isSystemRequest(ev.By)
}

func (ev OperationRequested) isUrgent() bool {
	return ev.Kind == levels.OperationShutdown && ev.Force && !ev.CallbacksOnly && !isSystemRequest(ev.By)
}

// isCanceledShutdown reports whether the operating system has canceled its shutdown, so that the
// node stays up.
func isCanceledShutdown(ev OperationRequested) bool {
	return isSystemRequest(ev.By) && ev.Kind == levels.OperationShutdown && ev.Mode == levels.ModeNoboot
}

// takeOverShutdown applies a request that is forced, or ends the wait for other nodes, to the shutdown in progress.
func (m *Machine) takeOverShutdown(running *OperationState, ev OperationRequested) {
	m.result.ID = uint64(running.ID)
	running.AwaitsStandbys = running.AwaitsStandbys && ev.AwaitsStandbys
	running.AwaitsMaster = running.AwaitsMaster && ev.AwaitsMaster
	isOfAll := (&levels.RunRecord{OperationReason: ev.Reason}).ClusterOperation() == levels.OperationClusterShutdown
	if running.StartsAgain || ev.isUrgent() && isOfAll {
		running.Mode = ev.Mode
		running.Reason = ev.Reason
		running.StartsAgain = false
	}
	if !ev.isForced() {
		return
	}
	running.Forced = true
	running.IsUrgent = running.IsUrgent || ev.isUrgent()
	running.HadTakeoverTarget = running.HadTakeoverTarget && m.hasTakeoverTarget(ev)
	running.BySystem = running.BySystem || ev.CallbacksOnly || isSystemRequest(ev.By)
	keepsMode := running.IsUrgent ||
		ev.Mode == levels.ModeReboot && (running.Mode == levels.ModeStandalone || running.Mode == levels.ModeSoftReboot)
	if isSystemRequest(ev.By) && !keepsMode {
		running.Mode = ev.Mode
	}
	if isCanceledShutdown(ev) {
		running.Reason = ev.Reason
	}
	if ev.CallbacksOnly {
		running.CallbacksOnly = true
		m.abandonUnitTasks()
	}
	if run := m.state.Run; run != nil && run.OperationID == running.ID {
		if run.WaitUntil != 0 {
			run.WaitUntil = m.now
		}
		m.reapplyPolicies()
	}
}

// abandonUnitTasks stops waiting for units, because systemd is stopping them.
func (m *Machine) abandonUnitTasks() {
	m.state.Sync = nil
	run := m.state.Run
	if run == nil {
		return
	}
	for i := range run.Participants {
		if participant := &run.Participants[i]; participant.Kind == levels.KindMember && participant.Busy {
			m.finishParticipant(i, levels.OutcomePassed, levels.ReasonLeftToSystemd)
		}
	}
	for len(run.Tasks) > 0 {
		m.closeTask(run.Tasks[0].ID)
	}
}

// leave is the last step of a shutdown.
func (m *Machine) leave(mode levels.Mode) {
	op := m.state.Operation
	leaving := LeaveCluster{
		Mode: mode, Reason: op.Reason, KeepVoting: op.KeepVoting, BySystem: op.BySystem && mode != levels.ModeNoboot, IsUrgent: op.IsUrgent,
	}
	m.state.Leave = &leaving
	m.state.RoleReceived = false
	m.state.MasterKnown = false
	m.state.ElectionRole = RoleChanged{}
	m.state.DesiredRole = levels.RoleUnknown
	m.state.Master = ""
	m.state.Vice = ""
	m.state.MasterProgress = MasterProgress{}
	m.state.PromoteAgain = false
	m.state.MustReleaseRole = false
	m.state.Failed = nil
	state := levels.StateLeaving
	if mode == levels.ModeNoboot {
		state = levels.StateDown
	}
	m.setStateAndRole(state, levels.RoleUnknown)
	if op.StartsAgain {
		op.PreviousState = state
		m.finishOperation(levels.ResultFailed, advice.ShutdownEndedEarly)
		_ = m.startOperation(OperationRequested{Kind: levels.OperationStart, By: op.By}) // a node that is down refuses no start

		return
	}
	m.finishOperation(levels.ResultDone, "")
	m.emit(leaving)
}

// finishOperation ends the operation in progress.
func (m *Machine) finishOperation(result levels.OperationResult, reason string) {
	op := m.state.Operation
	if op == nil {
		return
	}
	m.state.Operation = nil
	if op.Kind == levels.OperationShutdown && result == levels.ResultFailed {
		m.setStateAndRole(op.PreviousState, m.state.Role)
		m.state.PromoteAgain = m.state.PromoteAgain || op.Clients.HasCalled && m.state.Role.Leads()
	}
	m.memory.NoteOperationEnd(m.node(), op.Kind, op.By, result)
	view := op.OperationView
	view.Step = "ended"
	view.Result = result
	view.Error = reason
	view.Ended = m.now
	m.state.Operations = append(m.state.Operations, view)
	if extra := len(m.state.Operations) - maxFinishedOperations; extra > 0 {
		m.state.Operations = slices.Delete(m.state.Operations, 0, extra)
	}
	m.emit(ReportOperationFinished{Operation: view})
}

// operationView returns the view of the operation in progress, with its current step.
func (m *Machine) operationView(op *OperationState) levels.OperationView {
	view := op.OperationView
	view.Step, view.Waiting = m.currentStep(op)

	return view
}

// currentStep describes the current step of an operation. See OperationView.Waiting.
func (m *Machine) currentStep(op *OperationState) (text string, isWaiting bool) {
	run := m.state.Run
	switch {
	case op.SuccessorWait != nil:
		return m.successorWaitText(op), true
	case run != nil && run.Phase == levels.PhaseCancelling:
		return fmt.Sprintf("cancelling %v at level %v", run.Sequence, run.level()), false
	case run != nil:
		return fmt.Sprintf("%v level %v", run.Sequence, run.level()), false
	case m.state.Release != nil:
		return "releasing the role", false
	case op.AwaitsStandbys:
		return "waiting for the other nodes to stop", true
	case op.AwaitsMaster:
		return "waiting for the services of the master to stop", true
	case op.Kind == levels.OperationStart && m.state.MasterKnown && m.unregisteredComponent() != "":
		return "waiting for " + m.unregisteredComponent() + " to register", true
	case op.Kind == levels.OperationStart:
		return "waiting for a master", true
	default:
		return "starting", false
	}
}
