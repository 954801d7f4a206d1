package levels

import "slices"

// A standby cannot test the services of the master, so its last start of each is all that the cluster knows. Neither time nor a boot
// repairs a typo. A failed start therefore marks the node until the unit has started there, or an operator says that it is repaired.

// FailedStarts returns the marked units, sorted. The owner keeps them for Options.FailedStarts of the next boot.
func (m *Machine) FailedStarts() []string {
	if m.state.Recovery == nil {
		return nil
	}

	return slices.Clone(m.state.Recovery.FailedStarts)
}

// failIfMissed makes a failure of a skipped start if clients miss the unit: it has run here before this restart, or it is a listed service
// with an unmet condition.
func (m *Machine) failIfMissed(target Target, member Member, isRestart bool) Member {
	p, compat := startOf(target, member.Unit), m.state.Config.Compat
	maySkip := m.isMadeOptional(p) || compat.Has(CompatAllowSkippedServices) || compat.Has(CompatRecoverRolesOnly)
	if isRestart && member.Outcome == OutcomeSkipped || member.IsUnmet && m.isListed(p) && !maySkip {
		member.Outcome = OutcomeFailed
	}

	return member
}

// markFailedStart leaves out an address, which fails because of other machines, or of an interface that every node checks anyway.
func (m *Machine) markFailedStart(target Target, unit string) {
	if recovery := m.state.Recovery; recovery != nil && target.Group == RoleMaster.String() && !isAddress(unit) {
		recovery.FailedStarts = slices.Compact(slices.Sorted(slices.Values(append(m.FailedStarts(), unit))))
	}
}

func (m *Machine) clearFailedStart(unit string) {
	if recovery := m.state.Recovery; recovery != nil {
		recovery.FailedStarts = slices.Concat(slices.DeleteFunc(m.FailedStarts(), func(other string) bool { return other == unit }))
	}
}

// hasNotComeUp reports whether an ended member has failed in its start, or before its check could pass.
func (m *Machine) hasNotComeUp(member Member) bool {
	isAwaited := slices.ContainsFunc(m.state.Checks, func(c CheckView) bool { return c.judges(member.Unit) && c.isInDoubt() })

	return member.Outcome == OutcomeFailed && (member.StartedAt != 0 || member.HasExitedAtOnce || member.IsUnmet || isAwaited)
}

// startFaults returns the marks of a standby. They rank it behind a sound node, but add nothing to the handicap of its other faults, so
// that it still gets its try when no other node can serve.
func (m *Machine) startFaults(others []localFault) (faults []localFault) {
	for _, unit := range m.FailedStarts() {
		isNeeded := m.hasMember(func(target Target, other string) bool { return other == unit && !m.isOptional(target, unit) })
		isShown := slices.ContainsFunc(others, func(f localFault) bool { return f.unit == unit || f.Kind == FaultPromote })
		if isNeeded && !isShown && m.state.Role != RoleMaster {
			faults = append(faults, localFault{Fault: Fault{Kind: FaultStart, Name: unit, Text: "its last start has failed"}})
		}
	}
	if len(faults) > 0 && len(others) == 0 {
		faults[0].handicap = handicapMinor
	}

	return faults
}
