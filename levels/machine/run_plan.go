package machine

import (
	"fmt"
	"slices"

	"github.com/cssc-ha/cssc/levels"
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
	sequence  levels.Sequence
	from, to  levels.Role
	lost      bool
	qualified bool
	mode      levels.Mode
	node      levels.NodeID
	cause     string
	op        *OperationState
}

// desiredRole returns the role from the election, as far as the node's configuration and its
// qualified attribute permit it.
func (m *Machine) desiredRole() levels.Role {
	switch {
	case m.state.DesiredRole == levels.RoleUnknown:
		return levels.RoleUnknown
	case !m.state.Config.Eligible:
		return levels.RoleNone
	case !m.state.Qualified:
		return levels.RoleOffline
	case m.state.DesiredRole == levels.RoleOffline || m.state.DesiredRole == levels.RoleNone || m.state.ElectionRole.Declined:
		return levels.RoleSpare
	default:
		return m.state.DesiredRole
	}
}

// planRoleChange returns the next step towards the desired role. It depends only on the current
// state, so it also gives the right step after a canceled run.
func (m *Machine) planRoleChange() planStep {
	from := m.state.Role
	to := m.desiredRole()
	run := func(sequence levels.Sequence, to levels.Role, cause string) planStep {
		return planStep{kind: stepRun, sequence: sequence, from: from, to: to, cause: cause, lost: m.lostLease(sequence)}
	}
	switch lettingGo := m.memory.LettingGo(m.node()); {
	case to == levels.RoleUnknown,
		m.state.State != levels.StateJoining && m.state.State != levels.StateInitializing && m.state.State != levels.StateUp:
		return planStep{}
	case m.state.State == levels.StateJoining:
		if !m.state.MasterKnown || m.unregisteredComponent() != "" {
			return planStep{}
		}

		if to == levels.RoleNone {
			return run(levels.Init, to, "joined without a role")
		}

		return run(levels.Init, to, fmt.Sprintf("joined as %v", to))
	case lettingGo != nil && from.Leads():
		return run(levels.Demote, levels.RoleSpare, "another node may serve better: "+lettingGo.Fault.String())
	case m.state.MustReleaseRole && from.Leads():
		return run(levels.Demote, levels.RoleSpare, "promote failed")
	case m.state.MustReleaseRole, m.state.DesiredRole == levels.RoleMaster && !to.Leads() && !from.Leads():
		return planStep{kind: stepRelease} // promote failed, or the node may not hold the role
	case from.Leads() && !to.Leads(), from == levels.RoleMaster && to == levels.RoleVice:
		if !to.Leads() || m.state.State == levels.StateInitializing {
			to = levels.RoleSpare
		}

		return run(levels.Demote, to, m.lossCause(to))
	case m.state.State == levels.StateInitializing:
		return m.planInit(run)
	case from == to && (!m.state.PromoteAgain || !to.Leads()):
		return planStep{}
	case to.Leads():
		return run(levels.Promote, to, m.electionCause(to))
	case from == levels.RoleNone || to == levels.RoleNone || from == levels.RoleUnknown:
		return planStep{kind: stepAdoptRole, to: to}
	case to == levels.RoleOffline:
		return run(levels.Disqualify, to, "not qualified")
	default:
		return run(levels.Qualify, to, "qualified")
	}
}

// lostLease reports whether a run of the sequence would be a demote after a lost lease.
func (m *Machine) lostLease(sequence levels.Sequence) bool {
	return sequence == levels.Demote && m.state.ElectionRole.Lost && !m.desiredRole().Leads()
}

// planInit starts init again after a cancellation. After a failure, it does so only if an operator
// retries it or the role has changed.
func (m *Machine) planInit(run func(levels.Sequence, levels.Role, string) planStep) planStep {
	to := m.desiredRole()
	if m.state.Failed != nil && m.state.Failed.Sequence == levels.Init && to == m.state.Role {
		return planStep{}
	}
	if to != m.state.Role {
		return run(levels.Init, to, fmt.Sprintf("role changed from %v to %v during init", m.state.Role, to))
	}

	return run(levels.Init, to, "the previous init did not complete")
}

func (m *Machine) lossCause(to levels.Role) string {
	if m.state.ElectionRole.Lost {
		return "lease lost"
	}

	return fmt.Sprintf("role changed to %v, term %d", to, m.state.Term)
}

func (m *Machine) electionCause(to levels.Role) string {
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
	if run := m.state.Run; run != nil && run.Sequence == levels.Demote && run.OperationID != op.ID && op.Kind != levels.OperationShutdown {
		role = run.To // this demote continues, so the operation needs no other demote
	}
	var steps []planStep
	run := func(sequence levels.Sequence, to levels.Role) {
		steps = append(steps, planStep{
			kind: stepRun, sequence: sequence, from: role, to: to, cause: cause, op: op, lost: m.lostLease(sequence),
		})
		role = to
	}
	for _, sequence := range m.clientSequences(op) {
		run(sequence, map[levels.Sequence]levels.Role{
			levels.Demote: levels.RoleSpare, levels.Disqualify: levels.RoleOffline, levels.Shut: role,
		}[sequence])
	}
	if !op.AwaitsMaster && op.Kind != levels.OperationQualify && op.Kind != levels.OperationStart && role.Leads() {
		run(levels.Demote, levels.RoleSpare)
	}
	if op.awaitsOthers() {
		steps = append(steps, planStep{kind: stepAwaitStandbys})
	}
	steps = append(steps, m.planHandover(op)...)
	switch op.Kind {
	case levels.OperationDisqualify:
		if !op.Disqualified {
			steps = append(steps, planStep{kind: stepPersist})
		}
		if role != levels.RoleOffline && m.state.State != levels.StateJoining {
			run(levels.Disqualify, levels.RoleOffline)
		}
	case levels.OperationQualify:
		steps = append(steps, planStep{kind: stepPersist, qualified: true})
		if role == levels.RoleOffline {
			run(levels.Qualify, levels.RoleSpare)
		}
	case levels.OperationShutdown:
		if role == levels.RoleSpare && m.state.Config.Eligible && !op.Disqualified {
			run(levels.Disqualify, levels.RoleOffline)
		}
		if !op.Shut {
			run(levels.Shut, role)
		}
		steps = append(steps, planStep{kind: stepLeave, mode: op.Mode})
	case levels.OperationSwitchover, levels.OperationStart, levels.OperationUnknown, levels.OperationClusterShutdown,
		levels.OperationRollingReboot:
	}

	return slices.DeleteFunc(steps, func(st planStep) bool {
		return st.kind == stepPersist && st.qualified == m.state.Qualified
	})
}

// planHandover returns the steps that release the role and wait for a successor. If the node is
// elected again during a lock or a shutdown, it releases that role, too.
func (m *Machine) planHandover(op *OperationState) []planStep {
	switch {
	case op.HasRole && !op.Released, removesRole(op.Kind) && m.state.DesiredRole == levels.RoleMaster:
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
	if op == nil || op.Kind == levels.OperationStart || op.onlyAwaitsSuccessor() {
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
		if failed := m.state.Failed; st.op == nil && failed != nil && failed.Sequence == st.sequence && st.sequence != levels.Init {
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
		if op == nil || op.Kind == levels.OperationStart || op.onlyAwaitsSuccessor() {
			return m.stopRetainedUnits() || m.recovery().handleFailedMembers()
		}
		m.finishOperation(levels.ResultDone, "")
	}

	return true
}

// cancelReason says why the run in progress must be canceled, or returns "".
func (m *Machine) cancelReason() string {
	run := m.state.Run
	op := m.state.Operation
	if run.Sequence == levels.Shut || op != nil && run.OperationID == op.ID {
		return ""
	}
	if op != nil && op.Kind != levels.OperationStart && !op.onlyAwaitsSuccessor() {
		next := m.nextStep()
		if op.Kind == levels.OperationShutdown || next.kind == stepRun && next.sequence.Outranks(run.Sequence) {
			return fmt.Sprintf("operation %d, %v by %s", op.ID, op.Kind, op.By)
		}

		return ""
	}
	desiredRole := m.desiredRole()
	switch run.Sequence {
	case levels.Init:
		if desiredRole != run.To && (desiredRole.Leads() || run.To.Leads()) {
			return fmt.Sprintf("role changed from %v to %v", run.To, desiredRole)
		}
	case levels.Promote:
		switch {
		case !desiredRole.Leads(), run.To == levels.RoleMaster && desiredRole == levels.RoleVice:
			return m.lossCause(desiredRole)
		case desiredRole != run.To: // there is no other master, so this node promotes at once
			return m.electionCause(desiredRole)
		}
	case levels.SequenceUnknown, levels.MasterChange, levels.Reconnect, levels.NodeChange, levels.Shut, levels.Demote, levels.Disqualify,
		levels.Qualify:
	}

	return ""
}
