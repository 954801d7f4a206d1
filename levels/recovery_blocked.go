package levels

import (
	"cmp"
	"slices"
	"time"
)

// on_failure says whether a run continues, and not which node is master. A node whose init, or promote to master, cannot continue has a
// fault. As master it gives the role to a node that does not share the fault, see retreatFaults.

// blockedDelay lets a component register before its node counts as unfit, and a retry succeed before it gives the role up.
const blockedDelay = 5 * time.Second

// trackBlockers records since when each required component is absent, and since when the run is blocked.
func (m *Machine) trackBlockers() {
	m.forget(func(f failure) bool { return f.Kind == lacksComponent && !m.isAbsent(f.Fault.Name) })
	for _, name := range m.neededComponents() {
		if fault := (Fault{Kind: FaultComponent, Name: name}); m.isAbsent(name) && m.recall(lacksComponent, fault) == nil {
			m.state.Failures = append(m.state.Failures, failure{Kind: lacksComponent, Fault: fault, RecentUntil: m.now.Add(blockedDelay)})
		}
	}
	if len(m.blockingFaults()) > 0 {
		m.trackFaults()
	}
}

// isAbsent reports whether init requires the component, and the component has none of its required registrations. One that only promote
// requires may be started by the role, and take its time.
func (m *Machine) isAbsent(name string) bool {
	required := m.state.Config.Components[name].Required
	isRegistered := func(at Position) bool { return m.registrationByKey[registrationKey{name, at}] != 0 }

	return slices.ContainsFunc(required, func(at Position) bool { return at.Sequence == Init }) && !slices.ContainsFunc(required, isRegistered)
}

// neededComponents returns the components without which the node could not become a ready master from where it is.
func (m *Machine) neededComponents() (names []string) {
	switch run := m.state.Run; {
	case len(m.required) == 0:
	case m.state.State == StateJoining:
		return m.required[Position{Sequence: Init}]
	case run != nil && run.Sequence == Init && !run.LevelInvoked && m.stallReason() == "":
		return m.required[run.position()]
	case m.state.State == StateUp && (m.state.Role != RoleMaster || run != nil && run.Sequence == Promote):
		for position, required := range m.required {
			if position.Sequence == Promote {
				names = append(names, required...)
			}
		}
		slices.Sort(names)
	}

	return names
}

// blockingFaults returns the absent components, and what holds the run or has aborted init.
func (m *Machine) blockingFaults() (faults []localFault) {
	if m.state.Recovery == nil || m.state.State == StateShuttingDown || m.state.State.HasLeft() {
		return nil
	}
	for _, f := range m.state.Failures {
		if f.Kind == lacksComponent && f.RecentUntil == 0 {
			f.Fault.Text = "it has not registered; check that its service runs"
			target := Target{Group: Init.String()}
			faults = append(faults, localFault{Fault: f.Fault, target: target, handicap: handicapAllServices, isBlocking: true})
		}
	}
	fault, isHeld := m.heldFault()
	isIgnored := fault.Kind != FaultComponent && m.state.Config.Compat.Has(CompatRecoverRolesOnly)
	if isHeld && !isIgnored && !slices.ContainsFunc(faults, func(absent localFault) bool { return absent.Name == fault.Name }) {
		fault.handicap, fault.isBlocking = handicapAllServices, true
		if m.state.Role == RoleMaster { // a standby does not show whether it would pass as master
			fault.target = RoleTarget(RoleMaster, Last)
		}
		faults = append(faults, fault)
	}

	return faults
}

// heldFault returns the failure that the policy does not let the node pass. It lasts through the attempts of the policy retry.
func (m *Machine) heldFault() (fault localFault, exists bool) {
	run, failed := m.state.Run, m.state.Failed
	if run == nil && failed != nil && failed.Sequence == Init && !m.state.MustReleaseRole {
		return localFault{Fault: Fault{Kind: FaultInit, Text: failed.Reason}, awaitsOperator: true}, true
	}
	if run == nil || run.Sequence != Init && (run.Sequence != Promote || run.To != RoleMaster) || run.Phase != PhaseHeld && run.Retries == 0 {
		return fault, false
	}
	for i := range run.Participants {
		p := &run.Participants[i]
		isHeld := p.Outcome == OutcomeFailed && (p.Policy == PolicyHold || p.Policy == PolicyRetry)
		isRetried := p.Outcome == OutcomeRunning && p.RetryCause != ""
		if !isHeld && !isRetried || m.recoversStart(p) {
			continue
		}
		fault.Fault = Fault{Kind: FaultComponent, Name: p.Name, Text: cmp.Or(p.Reason, p.RetryCause)}
		fault.awaitsOperator = p.Policy == PolicyHold
		if p.Kind == KindMember {
			fault.Kind, fault.unit = FaultUnit, p.Name
		}

		return fault, true
	}

	return fault, false
}

// retreatFaults returns the faults for which a master ends its start: it is blocked, or clients do not reach it.
func (m *Machine) retreatFaults() []localFault {
	run := m.state.Run
	isStarting := run != nil && (run.Sequence == Init || run.Sequence == Promote) && run.Phase != PhaseCancelling
	isAborted := run == nil && m.state.State == StateInitializing && m.state.Failed != nil && !m.state.MustReleaseRole
	isBlocked := m.state.Role == RoleMaster && (isStarting || isAborted) && len(m.blockingFaults()) > 0
	if !isBlocked && (m.state.Role != RoleMaster || !isStarting || run.Sequence != Promote || run.Phase == PhaseHeld) {
		return nil
	}

	return slices.DeleteFunc(m.localFaults(), func(f localFault) bool { return !f.isBlocking && !f.handicap.IsUnreachable() })
}

// abandonRun gives the master role back, as after a failed promote. Without a run, init was aborted.
func (m *Machine) abandonRun(reason string) {
	run := m.state.Run
	if m.noteGivingUp(); run == nil || run.Sequence == Init {
		m.state.MustReleaseRole = true
		m.recordPromoteFailure(RoleMaster, reason, run.firstFailure())
	}
	if run != nil {
		m.cancel(outcomeFailed, reason)
	}
}
