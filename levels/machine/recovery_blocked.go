package machine

import (
	"cmp"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/levels"
)

// on_failure says whether a run continues, and not which node is master. A node whose init, or promote to master, cannot continue has a
// fault. As master it gives the role to a node that does not share the fault, see retreatFaults.

// blockedDelay gives a component the time to register, and a retry the time to succeed. Without it, a slow start would cause a failover.
const blockedDelay = 5 * time.Second

// trackComponents records since when each component is absent that the node needs.
func (m *Machine) trackComponents() {
	m.forget(func(f failure) bool { return f.Kind == lacksComponent && !m.isAbsent(f.Fault.Name) })
	for _, name := range m.neededComponents() {
		fault := levels.Fault{Kind: levels.FaultComponent, Name: name, Text: "it has not registered; check that its service runs"}
		if m.isAbsent(name) && m.recall(lacksComponent, fault) == nil {
			m.state.Failures = append(m.state.Failures, failure{Kind: lacksComponent, Fault: fault, RecentUntil: m.now.Add(blockedDelay)})
		}
	}
}

// isAbsent reports whether init requires the component, and the component has none of its required registrations. A component that only
// promote requires never counts as absent: the role may start it, so every standby would look unhealthy.
func (m *Machine) isAbsent(name string) bool {
	required := m.state.Config.Components[name].Required
	isRegistered := func(at levels.Position) bool { return m.registrationByKey[registrationKey{name, at}] != 0 }

	return slices.ContainsFunc(required, func(at levels.Position) bool { return at.Sequence == levels.Init }) && !slices.ContainsFunc(required, isRegistered)
}

// neededComponents returns the components without which the node could not become a ready master from where it is.
func (m *Machine) neededComponents() (names []string) {
	run := m.state.Run
	awaitsInitLevel := run != nil && run.Sequence == levels.Init && !run.LevelInvoked
	switch {
	case m.state.State == levels.StateJoining:
		return m.required[levels.Position{Sequence: levels.Init}]
	case awaitsInitLevel && m.stallReason() == "":
		return m.required[run.position()]
	case m.state.State == levels.StateUp && (m.state.Role != levels.RoleMaster || run.isPromoteToMaster()):
		for level := range m.state.Config.Sequences[levels.Promote].LevelRange.All() {
			names = append(names, m.required[levels.Position{levels.Promote, level}]...)
		}
	}

	return names
}

// blockingFaults returns the absent components, and what holds the run or has aborted init.
func (m *Machine) blockingFaults() (faults []localFault) {
	if m.state.State == levels.StateShuttingDown || m.state.State.HasLeft() {
		return nil
	}
	for _, f := range m.state.Failures {
		if f.Kind == lacksComponent && f.RecentUntil == 0 {
			faults = append(faults, localFault{Fault: f.Fault, handicap: levels.HandicapAllServices, isBlocking: true, grace: riseTime})
		}
	}
	fault := m.heldFault()
	if fault.Kind == "" || slices.ContainsFunc(faults, func(absent localFault) bool { return absent.Name == fault.Name }) {
		return faults
	}
	fault.handicap, fault.isBlocking, fault.grace = levels.HandicapAllServices, true, blockedDelay
	if m.state.Role == levels.RoleMaster {
		fault.target = levels.RoleTarget(levels.RoleMaster, levels.Last) // a standby does not show whether it would pass as master
	}

	return append(faults, fault)
}

// heldFault returns the failure that the policy does not let the node pass, if any. It lasts through the attempts of the policy retry.
func (m *Machine) heldFault() localFault {
	run, failed := m.state.Run, m.state.Failed
	hasInitFailed := run == nil && failed != nil && failed.Sequence == levels.Init
	if hasInitFailed && !m.state.MustReleaseRole {
		return localFault{Fault: levels.Fault{Kind: levels.FaultInit, Text: failed.Reason}, awaitsOperator: true}
	}
	leadsToMaster := run != nil && (run.Sequence == levels.Init || run.isPromoteToMaster())
	isHeld := leadsToMaster && (run.Phase == levels.PhaseHeld || run.Retries > 0)
	for i := 0; isHeld && i < len(run.Participants); i++ {
		p := &run.Participants[i]
		if isRetried := p.Outcome == levels.OutcomeRunning && p.RetryCause != ""; (p.Outcome == levels.OutcomeFailed || isRetried) && !m.recoversStart(p) {
			fault := localFault{awaitsOperator: p.Policy == levels.PolicyHold}
			fault.Fault = levels.Fault{Kind: levels.FaultComponent, Name: p.Name, Text: cmp.Or(p.Reason, p.RetryCause)}
			if p.Kind == levels.KindMember {
				fault.Kind, fault.unit = levels.FaultUnit, p.Name
			}

			return fault
		}
	}

	return localFault{}
}

// retreatFaults returns the faults for which a master ends its start: it is blocked, or clients do not reach it.
func (m *Machine) retreatFaults() []localFault {
	run := m.state.Run
	awaitsInit := run == nil && m.state.State == levels.StateInitializing
	becomesMaster := run != nil && run.To == levels.RoleMaster && run.Phase != levels.PhaseCancelling
	isStarting := awaitsInit || becomesMaster
	isPromoting := run.isPromoteToMaster() && run.Phase != levels.PhaseHeld
	hasNoStartToEnd := m.state.Role != levels.RoleMaster || !isStarting || m.state.MustReleaseRole
	if hasNoStartToEnd || !isPromoting && len(m.blockingFaults()) == 0 {
		return nil
	}

	return slices.DeleteFunc(m.localFaults(), func(f localFault) bool { return !f.isBlocking && !f.handicap.IsUnreachable() })
}

func (m *Machine) retreat() bool {
	return len(m.retreatFaults()) > 0 && !m.isStalled() && m.handleFailedMembers()
}

// giveRoleBack ends the mastership without a switchover, as after a failed promote.
func (m *Machine) giveRoleBack(move *plannedMove) {
	run, reason := m.state.Run, move.cause.String()
	if m.noteGivingUp(); move.letsGo {
		m.remember(letGoFor, move.cause.Fault).Term = m.state.Term
	}
	if run != nil {
		reason = cmp.Or(run.Reason, reason)
		m.cancel(outcomeFailed, reason)
	}
	m.state.MustReleaseRole = !run.isPromoteToMaster() // the end of a promote sets it, and counts the failure
	if m.state.State == levels.StateInitializing {
		m.recordPromoteFailure(levels.RoleMaster, reason, run.firstFailure())
	}
}
