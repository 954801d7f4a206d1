package machine

import (
	"fmt"

	"github.com/cssc-ha/cssc/levels"
)

// roleChanged applies the role that the election has assigned.
func (m *Machine) roleChanged(ev RoleChanged) {
	if ev.Forgotten {
		m.forgetTerms()

		return
	}
	if m.state.RoleReceived && m.state.ElectionRole == ev || !m.isConsistentRole(ev) {
		return
	}
	before := m.desiredRole()
	m.state.RoleReceived = true
	m.state.ElectionRole = ev
	m.state.MasterKnown = ev.hasRole()
	m.state.Master = ev.Master
	m.state.Vice = ev.Vice
	m.state.Term = max(m.state.Term, ev.Term)
	switch {
	case ev.hasRole():
		m.state.DesiredRole = ev.Role
		m.state.ReadyMaster.Lost = m.state.ReadyMaster.Lost || ev.Unplanned && ev.Term > m.state.ReadyMaster.Term
	case ev.Lost:
		m.state.DesiredRole = levels.RoleSpare
	default:
		// The node is headless and keeps its role.
	}
	if m.desiredRole() != before {
		m.state.Failed = nil
	}
	if ev.Lost && m.state.Role == levels.RoleMaster {
		m.callbacks.planReturn(m.Primaries(), m.isLeftDown)
	}
	run := m.state.Run
	if ev.Lost && run != nil && run.Sequence == levels.Demote && !run.LostLease && !m.desiredRole().Leads() {
		run.LostLease = true
		m.reapplyPolicies()
	}
}

// forgetTerms drops the terms of a former cluster, which say nothing about those of the next one.
func (m *Machine) forgetTerms() {
	m.state.Term = 0
	m.state.RetainedTerm = 0
	m.state.ReadyMaster.Term = 0
	m.state.MasterProgress = MasterProgress{}
	for i := range m.state.Followers {
		m.state.Followers[i].Reconnect.Term = 0
	}
}

// hasRole reports whether the election has assigned a role to this node under a known master.
func (ev RoleChanged) hasRole() bool {
	return ev.Role == levels.RoleMaster || ev.Role != levels.RoleUnknown && ev.Master != ""
}

// isConsistentRole reports whether the machine can apply the event. It reports an event that must
// not happen.
func (m *Machine) isConsistentRole(ev RoleChanged) bool {
	switch {
	case m.state.State.HasLeft():
		return false // the node has left the cluster
	case ev.Role > levels.RoleNone:
		m.emit(ReportDropped{Reason: fmt.Sprintf("the election assigned the unknown role %d", ev.Role)})
	case ev.hasRole() && ev.Term < m.state.Term:
		m.emit(ReportDropped{Reason: fmt.Sprintf("the election reported term %d after term %d", ev.Term, m.state.Term)})
	default:
		return true
	}

	return false
}

// roleReleased applies the response to ReleaseRole. After an error, an operation fails and the node promotes again, unless
// it is a shutdown that must continue. Without an operation, the node waits for a blocked release and ignores any other error.
func (m *Machine) roleReleased(ev RoleReleased) {
	release := m.state.Release
	op := m.state.Operation
	if release == nil {
		return
	}
	if ev.Blocked && op == nil {
		release.Deadline = 0

		return
	}
	m.state.Release = nil
	if m.state.MustReleaseRole {
		m.memory.RestartBackoff(m.node())
	}
	m.state.MustReleaseRole = false
	if ev.Err != "" && op != nil && !op.continuesAfter(ev) {
		m.state.PromoteAgain = m.desiredRole().Leads()
		m.finishOperation(levels.ResultFailed, "the role was not released: "+ev.Err+failureHint(op))

		return
	}
	if ev.Err != "" {
		m.emit(ReportDropped{Reason: "the role was not released: " + ev.Err})
	}
	if op != nil {
		op.Released = true
		m.beginSuccessorWait(op, m.roleToAwait(op))
	}
	// The election may have assigned another role meanwhile: while the release was blocked, or after the lease ended in a demote.
	backoff := m.memory.Backoff(m.node())
	mayBeVice := op != nil && op.Kind == levels.OperationSwitchover || op == nil && (backoff == nil || !backoff.Active)
	isViceAlready := mayBeVice && m.state.DesiredRole == levels.RoleVice
	if !release.isBlocked() && !isViceAlready || m.state.DesiredRole == levels.RoleMaster {
		m.state.DesiredRole = levels.RoleSpare
	}
}

// continuesAfter reports whether the operation continues although the role was not released.
func (op *OperationState) continuesAfter(ev RoleReleased) bool {
	return op.Kind == levels.OperationShutdown && (!ev.Blocked || op.Forced || op.KeepVoting || op.Shut)
}
