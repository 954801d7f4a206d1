package machine

import (
	"cmp"
	"fmt"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/recovery"
)

// Package recovery decides. This file performs its plans, and tells it what the machine has done.

// handleFailedMembers performs the next step of the recovery, and reports whether there was one.
func (m *Machine) handleFailedMembers() bool {
	m.trackFaults()
	facts := m.gatherFacts()
	plan := facts.Plan()
	if plan.Move == nil && len(plan.Restarts) == 0 {
		return false
	}
	m.memory.NoteSteps(m.now, facts.Decisions()...)
	switch {
	case plan.Move == nil:
		m.beginRestart(plan.Restarts, facts)
	case plan.Move.LetsGo || m.state.Run != nil || m.state.State == levels.StateInitializing: // no switchover is possible then
		m.giveRoleBack(plan.Move, facts)
	default:
		m.requestMove(plan.Move)
	}

	return true
}

// retreat lets a master end its start if it is blocked, or if clients do not reach it. A stalled run has handleStall for that.
func (m *Machine) retreat() bool {
	if !m.isStartingAsMaster() || m.isStalled() {
		return false
	}
	held, _ := m.heldFault()
	// a run asks at each stage, so most must be cheap
	mayHaveCause := held.Kind != "" || m.memory.LacksComponent() || m.checks.MayBeUnreachable()

	return mayHaveCause && m.gatherFacts().HasCauseToRetreat() && m.handleFailedMembers()
}

// giveRoleBack ends the mastership without a switchover, as after a failed promote.
func (m *Machine) giveRoleBack(move *recovery.Move, facts *recovery.Facts) {
	run := m.state.Run
	reason := move.Cause.String()
	m.memory.NoteGivingUp(m.supervision(), facts)
	if move.LetsGo {
		m.memory.NoteLettingGo(m.node(), move.Cause.Fault)
	}
	if run != nil {
		reason = cmp.Or(run.Reason, reason)
		m.cancel(outcomeFailed, reason)
	}
	m.state.MustReleaseRole = !run.isPromoteToMaster() // the end of a promote sets it, and counts the failure
	if m.state.State == levels.StateInitializing {
		m.notePromoteFailure(run, levels.RoleMaster, reason)
	}
}

// notePromoteFailure accepts a nil run.
func (m *Machine) notePromoteFailure(run *RunState, role levels.Role, reason string) {
	step := run.firstFailure()
	unit := step.Name
	if step.Name != "" {
		failed, _ := lists.Find(run.Participants, func(p ParticipantState) bool { return p.Name == step.Name })
		unit = cmp.Or(failed.Registration.Unit, unit)
	}
	if !m.targets.IsMember(unit) {
		unit = ""
	}
	m.memory.NotePromoteFailure(m.node(), role, reason, step, unit)
}

func (m *Machine) requestMove(move *recovery.Move) {
	request := RequestSwitchover{To: move.To, By: levels.ByFailedMember}
	if move.Cause != nil {
		request.Reason = move.Cause.String()
	} else {
		request.By = levels.ByFailback
		request.Reason = fmt.Sprintf("%s is preferred and has been healthy for %v", move.To, m.state.Config.Recovery.Failback)
	}
	m.memory.NoteRequest(m.node(), move)
	m.emit(request)
}

// obsoleteMoveReasons refuses a switchover of the recovery if its cause has ended since the request.
func (m *Machine) obsoleteMoveReasons(ev OperationRequested) []levels.Problem {
	if recovery.IsOwnRequest(ev.By) && !m.gatherFacts().IsMoveDue(ev.To) {
		return obstacle(levels.ProblemNoChange, "the health of the nodes has changed since the request")
	}

	return nil
}

// observeEnded replaces the ended members and reports each new failure.
func (m *Machine) observeEnded(ev MembersEnded) {
	if !m.isAtRest() || m.state.Sync != nil && !ev.DuringSync {
		return // the units may have changed since they were read
	}
	for _, unit := range ev.Running {
		m.supervision().EndSkip(unit)
	}
	unread := m.state.Sync.units(m.targets)
	for _, unit := range ev.Synced {
		unread[unit] = true
	}
	m.tracker().noteRestarting(func(unit string) bool { return m.targets.IsMember(unit) && !unread[unit] }, ev.Members)
	members := m.callbacks.withReturning(m.units.WithoutSynced(ev.Members, unread, m.work()))
	for _, member := range m.supervision().ObserveEnded(members, unread) {
		m.reportEnded(member)
	}
}

func (m *Machine) trackComponents() {
	m.memory.TrackComponents(m.now, m.neededComponents(), m.isAbsent)
}

func (m *Machine) trackFaults() { m.memory.TrackFaults(m.supervision(), m.situation(), m.isAtRest()) }

// expireRecovery forgets what is too old to count.
func (m *Machine) expireRecovery() {
	if m.memory.EndBackoff(m.node()) && !m.state.Release.isBlocked() { // only an operator starts services beside a unit that does not stop
		m.repeatPromote()
	}
	m.memory.Expire(m.now)
	m.memory.ForgetRemoved(m.targets.IsMember)
	units := m.supervision()
	units.Expire()
	isAtRest := m.isAtRest()
	work := m.work()
	units.FollowNewServices(work, isAtRest && m.reloadTime() == 0)
	if isAtRest {
		units.DropCarriedStops()
	}
	m.followInterruption(units, work)
}

func (m *Machine) followInterruption(units *recovery.Supervision, work *recovery.Work) {
	units.FollowInterruption(work, units.HasKeptStopped() && m.gatherFacts().MayLackStopped())
}

// recoveryWake returns the next deadline of the recovery, or 0.
func (m *Machine) recoveryWake() levels.Instant {
	return m.facts.Plan().Wake.Earlier(m.memory.Wake(m.node())).Earlier(m.units.Wake())
}

// noteRun begins or ends a mastership. A promote that has failed has noted its faults already.
func (m *Machine) noteRun(run *RunState) {
	op := m.operationOf(run)
	m.supervision().CarryStops(op != nil && !recovery.IsOwnRequest(op.By))
	switch {
	case run.To == levels.RoleMaster:
		m.units.CountFailedNewMembers()
		m.memory.NoteElected(m.node(), m.gatherFacts().Faults())
	case run.From == levels.RoleMaster && run.Sequence == levels.Demote && !m.state.MustReleaseRole:
		m.memory.NoteGivingUp(m.supervision(), m.gatherFacts())
	}
}

func (m *Machine) noteMasterReady() {
	m.trackFaults() // a fault that the start has left is older than the mastership
	m.memory.NoteMasterReady(m.now)
}

func (m *Machine) noteOperation(ev OperationRequested) {
	if ev.Kind == levels.OperationQualify {
		m.forgetRecovery(m.state.Qualified) // the end of a maintenance says nothing about a service
	}
	if ev.Kind == levels.OperationSwitchover {
		m.memory.NoteSwitchover(m.node(), ev.By)
	}
}

// forgetRecovery ends all delays, because an operator says that their cause is gone. It reports whether there were any. isRepaired also
// clears the failed starts.
func (m *Machine) forgetRecovery(isRepaired bool) bool {
	hadFailures := m.memory.Forget()
	hadMarks := m.units.Forget(isRepaired)

	return hadFailures || hadMarks
}

// retryOrForget is retry. A retry of promote also ends the delays of the recovery.
func (m *Machine) retryOrForget(sequence levels.Sequence) error {
	if run := m.state.Run; m.isStalled() && run.Phase == levels.PhaseWaiting && run.Sequence == sequence {
		// it waits for a unit that has failed
		return m.sync(SyncRequested{})
	}
	// init may wait for a master, which the marks keep this node from becoming
	isBusy := m.state.Run != nil && m.state.Run.Sequence != levels.Init
	if sequence != levels.Promote || isBusy || !m.forgetRecovery(true) {
		return m.retry(sequence)
	}
	m.repeatPromote()

	return nil
}

// repeatPromote allows the next promote. A node whose release is blocked keeps the role, because no other node can serve.
func (m *Machine) repeatPromote() {
	if failed := m.state.Failed; failed != nil && failed.Sequence == levels.Promote {
		m.state.Failed = nil
	}
	if m.state.Release.isBlocked() && m.state.Operation == nil {
		m.state.Release = nil
		m.state.MustReleaseRole = false
	}
}
