package levels

import (
	"cmp"
	"slices"
)

// Some services and checks belong to the node, and not to one group. The machine of the default group runs and restarts them. Those of
// the other groups get its findings with ChecksObserved, so that each moves its own role, and none touches the units.

// NodeHealth is what the other groups of a node tell the machine of one group.
type NodeHealth struct {
	// Units are the services and resources of the node. Only a named group gets them.
	Units []NodeUnit `json:",omitempty"`
	// HasClients tells the default group that the node is the master of another one.
	HasClients bool `json:",omitempty"`
	// Followed are the checks whose failure has followed such a role to this node, as load does.
	Followed []string `json:",omitempty"`
}

// NodeUnit is the state of a service or resource of the node.
type NodeUnit struct {
	Unit string
	// Fault is zero unless the unit itself has one. Its checks are reported as checks.
	Fault Fault `json:",omitzero"`
	// Outage and OutageText are empty while it runs.
	Outage     OutageKind `json:",omitempty"`
	OutageText string     `json:",omitempty"`
	// RestartMayHelp means that the default group has yet to find out whether a restart ends its fault.
	RestartMayHelp bool `json:",omitempty"`
}

// NodeHealth returns the state of the given units for the other groups, and of those given checks that count.
func (m *Machine) NodeHealth(units, checks []string) (health NodeHealth, views []CheckView) {
	if len(units)+len(checks) == 0 {
		return health, nil
	}
	faults := m.localFaults()
	units = slices.DeleteFunc(slices.Clone(units), func(unit string) bool {
		return !m.hasMember(func(target Target, other string) bool { return other == unit && !m.isOptional(target, unit) })
	})
	for _, unit := range units {
		health.Units = append(health.Units, m.nodeUnit(unit, faults))
	}
	for _, check := range m.state.Checks {
		if slices.Contains(checks, check.Name) && (check.Unit == "" || slices.Contains(units, check.Unit)) {
			if _, counts := m.checkedTarget(check.Unit); !counts {
				check = CheckView{Name: check.Name, Kind: check.Kind, Target: check.Target, Unit: check.Unit, State: CheckIdle}
			}
			check.IsOfNode = true
			views = append(views, check)
		}
	}

	return health, views
}

func (m *Machine) nodeUnit(unit string, faults []localFault) NodeUnit {
	isOther := func(member MemberView) bool { return member.Unit != unit || member.Component != "" }
	outage := (&View{EndedMembers: slices.DeleteFunc(slices.Concat(m.missingNow(), m.endedMembers()), isOther)}).OwnOutage()
	isStarted := m.hasMember(func(target Target, _ string) bool {
		return succeededToStart(m.outcomes[memberKey{target, unit}].Outcome)
	})
	isAwaited := !isStarted && !m.state.Ready
	if isAwaited {
		outage = cmp.Or(outage, Outage{Kind: OutageFailure, Text: unit + " has not started yet"})
	}
	state := NodeUnit{Unit: unit, Outage: outage.Kind, OutageText: outage.Text}
	for _, fault := range faults {
		switch {
		case fault.unit == unit:
			if state.RestartMayHelp = m.restartMayHelp(&fault); fault.Kind != FaultCheck {
				state.Fault = fault.Fault
			}
		case isAwaited && fault.isBlocking && state.Fault.Kind == "":
			state.Fault = Fault{Kind: FaultUnit, Name: unit, Text: "it waits because " + fault.String()}
		}
	}

	return state
}

// nodeFaults returns the faults of the node's units. They have no target here, so this machine never restarts them.
func (m *Machine) nodeFaults() (faults []localFault) {
	for _, u := range m.state.NodeHealth.Units {
		if u.Fault.Kind != "" {
			faults = append(faults, localFault{Fault: u.Fault, unit: u.Unit, handicap: m.memberHandicap(ReadyTarget(), u.Unit)})
		}
	}

	return faults
}

// nodeDoubts ranks the units of the node that do not run, by their names.
func (m *Machine) nodeDoubts() map[string]Handicap {
	doubts := map[string]Handicap{}
	for _, u := range m.state.NodeHealth.Units {
		if u.Outage != "" {
			doubts[u.Unit] = m.memberHandicap(ReadyTarget(), u.Unit)
		}
	}

	return doubts
}

func (m *Machine) mayNodeRepair(unit string) bool {
	return slices.ContainsFunc(m.state.NodeHealth.Units, func(u NodeUnit) bool { return u.Unit == unit && u.RestartMayHelp })
}

// worksForOtherGroup reports whether a unit only looks broken here, because it has the clients of another group.
func (m *Machine) worksForOtherGroup(fault *localFault) bool {
	return fault.isAtWork() && slices.Contains(m.state.NodeHealth.Followed, fault.Name)
}

// servesByNode reports whether a service of the node works for the clients of this group's addresses.
func (m *Machine) servesByNode(faults []localFault) bool {
	return slices.ContainsFunc(m.state.NodeHealth.Units, func(u NodeUnit) bool {
		isSilent := slices.ContainsFunc(faults, func(f localFault) bool { return f.isSilent() && f.unit == u.Unit })

		return isService(u.Unit) && u.Outage == "" && !isSilent
	})
}
