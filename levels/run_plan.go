package levels

import (
	"fmt"
	"slices"
)

// planStepKind is the kind of a planStep.
type planStepKind uint8

const (
	stepNone           planStepKind = iota
	stepRun                         // run a sequence
	stepRelease                     // release the role
	stepPersist                     // save the qualified attribute
	stepAdoptRole                   // take a role that has no sequence
	stepLeave                       // leave the cluster
	stepAwaitSuccessor              // wait until another node has taken over the role
	stepAwaitStandbys               // wait until the other nodes have stopped
)

// planStep is one step of an operation or of a role change.
type planStep struct {
	kind      planStepKind
	sequence  Sequence
	from, to  Role
	lost      bool
	qualified bool
	mode      Mode
	node      NodeID
	cause     string
	op        *OperationState
}

// desiredRole returns the role from the election, as far as the node's configuration and its
// qualified attribute permit it.
func (m *Machine) desiredRole() Role {
	switch {
	case m.state.DesiredRole == RoleUnknown:
		return RoleUnknown
	case !m.state.Config.Eligible:
		return RoleNone
	case !m.state.Qualified:
		return RoleOffline
	case m.state.DesiredRole == RoleOffline || m.state.DesiredRole == RoleNone || m.state.ElectionRole.Declined:
		return RoleSpare
	default:
		return m.state.DesiredRole
	}
}

// planRoleChange returns the next step towards the desired role. It depends only on the current
// state, so it also gives the right step after a canceled run.
func (m *Machine) planRoleChange() planStep {
	from, to := m.state.Role, m.desiredRole()
	run := func(sequence Sequence, to Role, cause string) planStep {
		return planStep{kind: stepRun, sequence: sequence, from: from, to: to, cause: cause, lost: m.lostLease(sequence)}
	}
	switch {
	case to == RoleUnknown, m.state.State != StateJoining && m.state.State != StateInitializing && m.state.State != StateUp:
		return planStep{}
	case m.state.State == StateJoining:
		if !m.state.MasterKnown || m.unregisteredComponent() != "" {
			return planStep{}
		}

		if to == RoleNone {
			return run(Init, to, "joined without a role")
		}

		return run(Init, to, fmt.Sprintf("joined as %v", to))
	case m.recovery().lettingGo() != nil && from.Leads():
		return run(Demote, RoleSpare, "another node may serve better: "+m.recovery().lettingGo().Fault.String())
	case m.state.MustReleaseRole && from.Leads():
		return run(Demote, RoleSpare, "promote failed")
	case m.state.MustReleaseRole, m.state.DesiredRole == RoleMaster && !to.Leads() && !from.Leads():
		return planStep{kind: stepRelease} // promote failed, or the node may not hold the role
	case from.Leads() && !to.Leads(), from == RoleMaster && to == RoleVice:
		if !to.Leads() || m.state.State == StateInitializing {
			to = RoleSpare
		}

		return run(Demote, to, m.lossCause(to))
	case m.state.State == StateInitializing:
		return m.planInit(run)
	case from == to && (!m.state.PromoteAgain || !to.Leads()):
		return planStep{}
	case to.Leads():
		return run(Promote, to, m.electionCause(to))
	case from == RoleNone || to == RoleNone || from == RoleUnknown:
		return planStep{kind: stepAdoptRole, to: to}
	case to == RoleOffline:
		return run(Disqualify, to, "not qualified")
	default:
		return run(Qualify, to, "qualified")
	}
}

// lostLease reports whether a run of the sequence would be a demote after a lost lease.
func (m *Machine) lostLease(sequence Sequence) bool {
	return sequence == Demote && m.state.ElectionRole.Lost && !m.desiredRole().Leads()
}

// planInit starts init again after a cancellation. After a failure, it does so only if an operator
// retries it or the role has changed.
func (m *Machine) planInit(run func(Sequence, Role, string) planStep) planStep {
	to := m.desiredRole()
	if m.state.Failed != nil && m.state.Failed.Sequence == Init && to == m.state.Role {
		return planStep{}
	}
	if to != m.state.Role {
		return run(Init, to, fmt.Sprintf("role changed from %v to %v during init", m.state.Role, to))
	}

	return run(Init, to, "the previous init did not complete")
}

func (m *Machine) lossCause(to Role) string {
	if m.state.ElectionRole.Lost {
		return "lease lost"
	}

	return fmt.Sprintf("role changed to %v, term %d", to, m.state.Term)
}

func (m *Machine) electionCause(to Role) string {
	if m.state.PromoteAgain && (to == m.state.Role || !m.state.Role.Leads()) {
		return fmt.Sprintf("%v again: the previous role change did not complete", to)
	}

	return fmt.Sprintf("elected %v, term %d", to, m.state.Term)
}

// planOperation returns the remaining steps of an operation, under the assumption that no role
// change intervenes.
func (m *Machine) planOperation(op *OperationState) []planStep {
	cause := fmt.Sprintf("operation %d, %v by %s", op.ID, op.Kind, op.By)
	role := m.state.Role
	if run := m.state.Run; run != nil && run.Sequence == Demote && run.OperationID != op.ID && op.Kind != OperationShutdown {
		role = run.To // this demote continues, so the operation needs no other demote
	}
	var steps []planStep
	run := func(sequence Sequence, to Role) {
		steps = append(steps, planStep{
			kind: stepRun, sequence: sequence, from: role, to: to, cause: cause, op: op, lost: m.lostLease(sequence),
		})
		role = to
	}
	for _, sequence := range m.clientSequences(op) {
		run(sequence, map[Sequence]Role{Demote: RoleSpare, Disqualify: RoleOffline, Shut: role}[sequence])
	}
	if !op.AwaitsMaster && op.Kind != OperationQualify && op.Kind != OperationStart && role.Leads() {
		run(Demote, RoleSpare)
	}
	if op.awaitsOthers() {
		steps = append(steps, planStep{kind: stepAwaitStandbys})
	}
	steps = append(steps, m.planHandover(op)...)
	switch op.Kind {
	case OperationDisqualify:
		if !op.Disqualified {
			steps = append(steps, planStep{kind: stepPersist})
		}
		if role != RoleOffline && m.state.State != StateJoining {
			run(Disqualify, RoleOffline)
		}
	case OperationQualify:
		steps = append(steps, planStep{kind: stepPersist, qualified: true})
		if role == RoleOffline {
			run(Qualify, RoleSpare)
		}
	case OperationShutdown:
		if role == RoleSpare && m.state.Config.Eligible && !op.Disqualified {
			run(Disqualify, RoleOffline)
		}
		if !op.Shut {
			run(Shut, role)
		}
		steps = append(steps, planStep{kind: stepLeave, mode: op.Mode})
	case OperationSwitchover, OperationStart, OperationUnknown, OperationClusterShutdown, OperationRollingReboot:
	}

	return slices.DeleteFunc(steps, func(st planStep) bool {
		return st.kind == stepPersist && st.qualified == m.state.Qualified
	})
}

// planHandover returns the steps that release the role and wait for a successor. If the node is
// elected again during a lock or a shutdown, it releases that role, too.
func (m *Machine) planHandover(op *OperationState) []planStep {
	switch {
	case op.HasRole && !op.Released, op.Kind.removesRole() && m.state.DesiredRole == RoleMaster:
		steps := []planStep{{kind: stepRelease, node: op.To}}
		if awaited := m.roleToAwait(op); awaited.Leads() {
			steps = append(steps, planStep{kind: stepAwaitSuccessor, to: awaited})
		}

		return steps
	case op.SuccessorWait != nil:
		return []planStep{{kind: stepAwaitSuccessor, to: op.SuccessorWait.Role}}
	default:
		return nil
	}
}

// nextStep returns the step to start when no run is in progress.
func (m *Machine) nextStep() planStep {
	op := m.state.Operation
	if op == nil || op.Kind == OperationStart || op.onlyAwaitsSuccessor() {
		return m.planRoleChange()
	}
	if steps := m.planOperation(op); len(steps) > 0 {
		return steps[0]
	}

	return planStep{}
}

// beginNextStep starts the next step and reports whether the state has changed. It must be called
// only while no run is in progress.
func (m *Machine) beginNextStep() bool {
	st := m.nextStep()
	switch st.kind {
	case stepRun:
		if failed := m.state.Failed; st.op == nil && failed != nil && failed.Sequence == st.sequence && st.sequence != Init {
			return false
		}
		m.startRun(st)
	case stepRelease:
		if op := m.state.Operation; op != nil {
			op.SuccessorWait = nil // this node was elected again during the wait
		}
		m.state.Release = &RoleRelease{To: st.node, Deadline: m.now.Add(releaseTimeout)}
		m.emit(ReleaseRole{To: st.node})
	case stepPersist:
		m.setQualified(st.qualified)
	case stepAdoptRole:
		m.setStateAndRole(m.state.State, st.to)
	case stepLeave:
		m.leave(st.mode)
	case stepAwaitSuccessor, stepAwaitStandbys:
		return false
	case stepNone:
		op := m.state.Operation
		if op == nil || op.Kind == OperationStart || op.onlyAwaitsSuccessor() {
			return m.stopRetainedUnits() || m.recovery().handleFailedMembers()
		}
		m.finishOperation(ResultDone, "")
	}

	return true
}

// cancelReason says why the run in progress must be canceled, or returns "".
func (m *Machine) cancelReason() string {
	run, op := m.state.Run, m.state.Operation
	if run.Sequence == Shut || op != nil && run.OperationID == op.ID {
		return ""
	}
	if op != nil && op.Kind != OperationStart && !op.onlyAwaitsSuccessor() {
		next := m.nextStep()
		if op.Kind == OperationShutdown || next.kind == stepRun && next.sequence.Outranks(run.Sequence) {
			return fmt.Sprintf("operation %d, %v by %s", op.ID, op.Kind, op.By)
		}

		return ""
	}
	desiredRole := m.desiredRole()
	switch run.Sequence {
	case Init:
		if desiredRole != run.To && (desiredRole.Leads() || run.To.Leads()) {
			return fmt.Sprintf("role changed from %v to %v", run.To, desiredRole)
		}
	case Promote:
		switch {
		case !desiredRole.Leads(), run.To == RoleMaster && desiredRole == RoleVice:
			return m.lossCause(desiredRole)
		case desiredRole != run.To: // there is no other master, so this node promotes at once
			return m.electionCause(desiredRole)
		}
	case SequenceUnknown, MasterChange, Reconnect, NodeChange, Shut, Demote, Disqualify, Qualify:
	}

	return ""
}
