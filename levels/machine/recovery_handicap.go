package machine

import (
	"slices"

	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/decide/clientnet"
	"github.com/cssc-ha/cssc/levels"
)

// handicapOf adds up the faults.
func handicapOf(faults []localFault) (sum levels.Handicap) {
	for i := range faults {
		sum = sum.Plus(faults[i].handicap)
	}

	return sum
}

// memberHandicap returns the handicap of a member that does not run.
func (m *Machine) memberHandicap(target levels.Target, unit string) levels.Handicap {
	switch {
	case !runsOnMaster(target) && !m.wantedBy(levels.RoleMaster, unit):
		return levels.HandicapMinor
	case !isService(unit):
		return levels.HandicapAllServices
	case isOfAllRoles(target) && !m.hasAddress():
		return levels.HandicapHalfService
	default:
		return levels.HandicapService
	}
}

// checkHandicap returns the handicap of a check that fails. target is that of its unit, if that has one.
func (m *Machine) checkHandicap(check *levels.CheckView, target levels.Target) levels.Handicap {
	switch {
	case isWeak(check), check.Unit == "" && check.Weight != levels.CheckMajor && check.Kind != checkAsClient && !isOfReach(check):
		return levels.HandicapMinor
	case sensor(check) == clientnet.Carrier:
		return levels.HandicapCarrier
	case isOfReach(check):
		return levels.HandicapReach
	case check.Weight == levels.CheckMajor, target == levels.Target{}:
		return levels.HandicapService
	default:
		return m.memberHandicap(target, check.Unit)
	}
}

// hasAddress reports whether the master has an address of its own. That of the vice, which it may hold as a fallback, does not count.
func (m *Machine) hasAddress() bool {
	return m.hasMember(func(_ levels.Target, unit string) bool { return isAddress(unit) && !m.wantedBy(levels.RoleVice, unit) })
}

// servesAddresses reports whether the unit only sets up what goes with the addresses, and has no clients.
func servesAddresses(unit string) bool {
	return unit == names.RoutesUnit || names.IsInstance(unit, names.HooksUnit)
}

// runs reports whether a member has started or is starting, and has not ended.
func (m *Machine) runs(target levels.Target, unit string) bool {
	return m.activeTargets[target] && !m.hasEnded(unit) &&
		(succeededToStart(m.outcomes[memberKey{target, unit}].Outcome) || m.taskState(target, unit) == levels.ServiceStarting)
}

// servesClients reports whether a change of master would interrupt anything that works, or that is about to.
func (m *Machine) servesClients() bool {
	hasAddress, faults, failed := m.hasAddress(), m.localFaults(), m.failedStep()
	isReachable := m.hasMember(func(target levels.Target, unit string) bool {
		return isAddress(unit) && (m.runs(target, unit) || !m.activeTargets[target] && m.blocker(target, unit) == "" && m.heldFault().Kind == "")
	})

	return isReachable && m.servesByNode(faults) || (isReachable || !hasAddress) && m.hasMember(func(target levels.Target, unit string) bool {
		isOfClients := isService(unit) && !servesAddresses(unit) && (hasAddress || !isOfAllRoles(target))
		isUseless := slices.ContainsFunc(faults, func(f localFault) bool { return f.isSilent() && f.unit == unit }) ||
			slices.ContainsFunc(m.state.Unwell, func(c UnwellComponent) bool { return c.Registration.Unit == unit }) ||
			slices.ContainsFunc(m.state.Callbacks.CatchUps, func(c catchUp) bool { return c.Unit == unit && c.Failure != "" })
		awaitsPromote := failed != nil && (failed.Registration.Unit == unit || m.wantedBy(levels.RoleVice, unit))

		return isOfClients && m.runs(target, unit) && !isUseless && !awaitsPromote && isService(m.blocker(target, unit))
	})
}
