package levels

import (
	"cmp"
	"maps"
	"slices"
	"time"
)

// on_failure says whether a run continues, and not which node is master. A node whose init, or promote to master, cannot continue has a
// fault. As master it gives the role to a node that does not share the fault, see planRetreat.

// blockedDelay lets a component register, or a retry succeed, before its node counts as unfit or gives the role up.
const blockedDelay = 5 * time.Second

// trackBlockers records since when each required component is absent, and since when the run is blocked.
func (m *Machine) trackBlockers() {
	recovery := m.state.Recovery
	maps.DeleteFunc(recovery.AbsentSince, func(name string, _ Instant) bool { return !m.isAbsent(name) })
	for _, name := range m.neededComponents() {
		if _, isKnown := recovery.AbsentSince[name]; isKnown || !m.isAbsent(name) {
			continue
		}
		if recovery.AbsentSince == nil {
			recovery.AbsentSince = map[string]Instant{}
		}
		recovery.AbsentSince[name] = m.now
	}
	if len(recovery.AbsentSince) == 0 {
		recovery.AbsentSince = nil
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
	}

	return names
}

// absenceWake returns when the next absent component becomes a fault, or 0.
func (m *Machine) absenceWake() (at Instant) {
	for _, since := range m.state.Recovery.AbsentSince {
		if due := since.Add(blockedDelay); due > m.now {
			at = at.Earlier(due)
		}
	}

	return at
}

// blockingFaults returns the absent components, and what holds the run or has aborted init.
func (m *Machine) blockingFaults() (faults []localFault) {
	recovery := m.state.Recovery
	if recovery == nil || m.state.State == StateShuttingDown || m.state.State.HasLeft() {
		return nil
	}
	for name, since := range recovery.AbsentSince {
		if m.now >= since.Add(blockedDelay) {
			fault := Fault{Kind: FaultComponent, Name: name, Text: "it has not registered; check that its service runs"}
			faults = append(faults, localFault{Fault: fault, target: Target{Group: Init.String()}, handicap: handicapAllServices, isBlocking: true})
		}
	}
	slices.SortFunc(faults, func(a, b localFault) int { return cmp.Compare(a.Name, b.Name) })
	fault, isHeld := m.heldFault()
	isIgnored := fault.Kind != FaultComponent && m.state.Config.Compat.Has(CompatRecoverRolesOnly)
	if isHeld && !isIgnored && !slices.ContainsFunc(faults, func(absent localFault) bool { return absent.Name == fault.Name }) {
		fault.handicap, fault.isBlocking = handicapAllServices, true
		if m.state.Role == RoleMaster { // a standby does not show whether it would pass as master
			fault.target = RoleTarget(RoleMaster, Last)
		}
		if m.state.Role == RoleMaster && m.servesClients() {
			fault.handicap = handicapService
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

// planRetreat ends the start of a master that is blocked, or that clients do not reach, if another node would do better.
func (m *Machine) planRetreat() (step recoveryStep) {
	run := m.state.Run
	isStarting := run != nil && (run.Sequence == Init || run.Sequence == Promote) && run.Phase != PhaseCancelling
	isAborted := run == nil && m.state.State == StateInitializing && m.state.Failed != nil && !m.state.MustReleaseRole
	if m.state.Role != RoleMaster || !isStarting && !isAborted {
		return step
	}
	faults := m.blockingFaults()
	isUnreachable := slices.ContainsFunc(m.state.Checks, func(c CheckView) bool { return c.State == CheckFailing && c.isOfReach() })
	if isUnreachable && (len(faults) > 0 || isStarting && run.Sequence == Promote && run.Phase != PhaseHeld) {
		faults = append(faults, slices.DeleteFunc(m.localFaults(), func(f localFault) bool { return !f.handicap.IsUnreachable() })...)
	}
	if len(faults) == 0 {
		return step
	}
	switch next := m.planMove(faults); {
	case next.cause == nil:
	case next.at <= m.now:
		step.move = next
	default:
		step.wake = next.at
	}

	return step
}

// abandonRun gives the master role back, as after a failed promote. Without a run, init was aborted.
func (m *Machine) abandonRun(reason string) {
	run := m.state.Run
	if m.noteGivingUp(); run == nil || run.Sequence == Init {
		m.state.MustReleaseRole = true
		m.recordPromoteFailure(RoleMaster, reason)
	}
	if run != nil {
		m.cancel(outcomeFailed, reason)
	}
}
