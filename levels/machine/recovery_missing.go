package machine

import (
	"maps"
	"slices"

	"github.com/cssc-ha/cssc/levels"
)

// A level skips a member without a usable unit file. If the configuration lists the unit as a service, the node also has a
// fault, whether or not it has the role now.

// observeMissing replaces the missing services. A sync starts one that has become available. It was a fault, so a failed start is one too.
func (m *Machine) observeMissing(missing []levels.Member) {
	for _, old := range m.state.Missing {
		if !slices.ContainsFunc(missing, func(now levels.Member) bool { return now.Unit == old.Unit }) {
			m.remember(wasStopped, levels.Fault{Name: old.Unit})
		}
	}
	maps.DeleteFunc(m.outcomes, func(key memberKey, last levels.MemberView) bool {
		isUnit := func(member levels.Member) bool { return member.Unit == key.unit }

		return last.Outcome == levels.OutcomeSkipped && slices.ContainsFunc(m.state.Missing, isUnit) && !slices.ContainsFunc(missing, isUnit)
	})
	m.state.Missing = slices.Clone(missing)
}

// missingFaults returns one fault for each missing service, with the target that matters most for the master role.
func (m *Machine) missingFaults() []localFault {
	var faults []localFault
	for _, member := range m.state.Missing {
		fault := localFault{Fault: levels.Fault{Kind: levels.FaultMissing, Name: member.Unit, Text: member.Reason}, unit: member.Unit}
		for _, target := range slices.SortedFunc(maps.Keys(m.members), compareTargets) {
			if m.wants(target, member.Unit) && !m.isOptional(target, member.Unit) && !runsOnMaster(fault.target) {
				fault.target = target
			}
		}
		if fault.handicap = m.memberHandicap(fault.target, fault.unit); m.state.Role == levels.RoleMaster && m.runs(fault.target, fault.unit) {
			fault.handicap = levels.HandicapMinor // it serves until its next stop
		}
		if fault.target != (levels.Target{}) {
			faults = append(faults, fault)
		}
	}

	return faults
}

// missingNow returns the missing services that should run now.
func (m *Machine) missingNow() []levels.MemberView {
	var members []levels.MemberView
	for _, fault := range m.missingFaults() {
		for _, target := range slices.SortedFunc(maps.Keys(m.activeTargets), compareTargets) {
			if m.wants(target, fault.unit) && !succeededToStart(m.outcomes[memberKey{target, fault.unit}].Outcome) {
				members = append(members, levels.MemberView{Unit: fault.unit, Target: target, Outcome: levels.OutcomeFailed, Reason: fault.Text})
			}
		}
	}

	return members
}

// missingBelow returns a missing service that holds back an address as a failed one would, or "". The address would keep a node that
// only probes from serving.
func (m *Machine) missingBelow(target levels.Target, unit string) string {
	isServing := func(at levels.Target, other string) bool { return isService(other) && m.runs(at, other) }
	for _, missing := range m.missingNow() {
		isNeeded := isAddress(unit) && m.blocks(missing.Target, target, unit) && m.isNeededBy(unit, missing.Target, missing.Unit)
		if isNeeded && m.isMaster() && m.mayRestartUnits() && !m.hasMember(isServing) {
			return missing.Unit
		}
	}

	return ""
}
