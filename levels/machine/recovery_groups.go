package machine

import (
	"cmp"
	"slices"

	"github.com/cssc-ha/cssc/levels"
)

// NodeHealth returns the state of the given units for the other groups, and of those given checks that count.
func (m *Machine) NodeHealth(units, checks []string) (health levels.NodeHealth, views []levels.CheckView) {
	if len(units)+len(checks) == 0 {
		return health, nil
	}
	faults := m.localFaults()
	units = slices.DeleteFunc(slices.Clone(units), func(unit string) bool {
		return !m.hasMember(func(target levels.Target, other string) bool { return other == unit && !m.isOptional(target, unit) })
	})
	for _, unit := range units {
		health.Units = append(health.Units, m.nodeUnit(unit, faults))
	}
	for _, check := range m.state.Checks {
		if slices.Contains(checks, check.Name) && (check.Unit == "" || slices.Contains(units, check.Unit)) {
			if _, counts := m.checkedTarget(check.Unit); !counts {
				check = levels.CheckView{Name: check.Name, Kind: check.Kind, Target: check.Target, Unit: check.Unit, State: levels.CheckIdle}
			}
			check.IsOfNode = true
			views = append(views, check)
		}
	}

	return health, views
}

func (m *Machine) nodeUnit(unit string, faults []localFault) levels.NodeUnit {
	isOther := func(member levels.MemberView) bool { return member.Unit != unit || member.Component != "" }
	outage := (&levels.View{EndedMembers: slices.DeleteFunc(slices.Concat(m.missingNow(), m.endedMembers()), isOther)}).OwnOutage()
	isStarted := m.hasMember(func(target levels.Target, _ string) bool {
		return succeededToStart(m.outcomes[memberKey{target, unit}].Outcome)
	})
	isAwaited := !isStarted && !m.state.Ready
	if isAwaited {
		outage = cmp.Or(outage, levels.Outage{Kind: levels.OutageFailure, Text: unit + " has not started yet"})
	}
	state := levels.NodeUnit{Unit: unit, Outage: outage.Kind, OutageText: outage.Text}
	for _, fault := range faults {
		switch {
		case fault.unit == unit:
			if state.RestartMayHelp = m.restartMayHelp(&fault); fault.Kind != levels.FaultCheck {
				state.Fault = fault.Fault
			}
		case isAwaited && fault.isBlocking && state.Fault.Kind == "":
			state.Fault = levels.Fault{Kind: levels.FaultUnit, Name: unit, Text: "it waits because " + fault.String()}
		}
	}

	return state
}

// nodeFaults returns the faults of the node's units. They have no target here, so this machine never restarts them.
func (m *Machine) nodeFaults() (faults []localFault) {
	for _, u := range m.state.NodeHealth.Units {
		if u.Fault.Kind != "" {
			faults = append(faults, localFault{Fault: u.Fault, unit: u.Unit, handicap: m.memberHandicap(levels.ReadyTarget(), u.Unit)})
		}
	}

	return faults
}

// nodeDoubts ranks the units of the node that do not run, by their names.
func (m *Machine) nodeDoubts() map[string]levels.Handicap {
	doubts := map[string]levels.Handicap{}
	for _, u := range m.state.NodeHealth.Units {
		if u.Outage != "" {
			doubts[u.Unit] = m.memberHandicap(levels.ReadyTarget(), u.Unit)
		}
	}

	return doubts
}

func (m *Machine) mayNodeRepair(unit string) bool {
	return slices.ContainsFunc(m.state.NodeHealth.Units, func(u levels.NodeUnit) bool { return u.Unit == unit && u.RestartMayHelp })
}

// worksForOtherGroup reports whether a unit only looks broken here, because it has the clients of another group.
func (m *Machine) worksForOtherGroup(fault *localFault) bool {
	return fault.isAtWork() && slices.Contains(m.state.NodeHealth.Followed, fault.Name)
}

// servesByNode reports whether a service of the node works for the clients of this group's addresses.
func (m *Machine) servesByNode(faults []localFault) bool {
	return slices.ContainsFunc(m.state.NodeHealth.Units, func(u levels.NodeUnit) bool {
		isSilent := slices.ContainsFunc(faults, func(f localFault) bool { return f.isSilent() && f.unit == u.Unit })

		return isService(u.Unit) && u.Outage == "" && !isSilent
	})
}
