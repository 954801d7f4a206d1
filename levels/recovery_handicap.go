package levels

import (
	"slices"

	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/decide/clientnet"
)

// Handicap ranks a node by what it could not serve as master; the lower one serves better. From the highest bits down, it counts the ways
// on which clients do not reach the node, its services that do not work, and its other faults.
type Handicap uint8

// The handicaps of single faults.
const (
	handicapMinor       Handicap = 1
	handicapHalfService Handicap = 1 << 2 // clients may use the service on other nodes
	handicapService     Handicap = 2 << 2
	handicapAllServices Handicap = 15 << 2
	handicapReach       Handicap = 1 << 6
	handicapCarrier     Handicap = 2 << 6 // unlike a silence, it cannot be the fault of the gateway
)

// plus adds each count up to its maximum, so that no number of lesser faults outweighs a greater one.
func (h Handicap) plus(other Handicap) (sum Handicap) {
	for _, mask := range []Handicap{3 * handicapMinor, handicapAllServices, 3 * handicapReach} {
		sum |= h&mask + min(other&mask, mask-h&mask)
	}

	return sum
}

// IsUnreachable reports whether clients do not reach the node.
func (h Handicap) IsUnreachable() bool { return h >= handicapReach }

// AffectsClients reports whether clients would notice a fault.
func (h Handicap) AffectsClients() bool { return h >= handicapHalfService }

// handicapOf adds up the faults.
func handicapOf(faults []localFault) (sum Handicap) {
	for i := range faults {
		sum = sum.plus(faults[i].handicap)
	}

	return sum
}

// memberHandicap returns the handicap of a member that does not run.
func (m *Machine) memberHandicap(target Target, unit string) Handicap {
	switch {
	case !runsOnMaster(target) && !m.wantedBy(RoleMaster, unit):
		return handicapMinor
	case !isService(unit):
		return handicapAllServices
	case isOfAllRoles(target) && !m.hasAddress():
		return handicapHalfService
	default:
		return handicapService
	}
}

// checkHandicap returns the handicap of a check that fails. target is that of its unit, if that has one.
func (m *Machine) checkHandicap(check *CheckView, target Target) Handicap {
	switch {
	case check.isWeak(), check.Unit == "" && check.Weight != CheckMajor && check.Kind != checkAsClient && !check.isOfReach():
		return handicapMinor
	case check.sensor() == clientnet.Carrier:
		return handicapCarrier
	case check.isOfReach():
		return handicapReach
	case check.Weight == CheckMajor, target == Target{}:
		return handicapService
	default:
		return m.memberHandicap(target, check.Unit)
	}
}

// hasAddress reports whether the master has an address of its own. That of the vice, which it may hold as a fallback, does not count.
func (m *Machine) hasAddress() bool {
	return m.hasMember(func(_ Target, unit string) bool { return isAddress(unit) && !m.wantedBy(RoleVice, unit) })
}

// servesAddresses reports whether the unit only sets up what goes with the addresses, and has no clients.
func servesAddresses(unit string) bool {
	return unit == names.RoutesUnit || names.IsInstance(unit, names.HooksUnit)
}

// runs reports whether a member has started or is starting, and has not ended.
func (m *Machine) runs(target Target, unit string) bool {
	return m.activeTargets[target] && !m.hasEnded(unit) &&
		(succeededToStart(m.outcomes[memberKey{target, unit}].Outcome) || m.taskState(target, unit) == ServiceStarting)
}

// servesClients reports whether a change of master would interrupt anything that works, or that is about to.
func (m *Machine) servesClients() bool {
	hasAddress, faults, failed := m.hasAddress(), m.localFaults(), m.failedStep()
	isReachable := m.hasMember(func(target Target, unit string) bool {
		return isAddress(unit) && (m.runs(target, unit) || !m.activeTargets[target] && m.blocker(target, unit) == "" && m.heldFault().Kind == "")
	})

	return isReachable && m.servesByNode(faults) || (isReachable || !hasAddress) && m.hasMember(func(target Target, unit string) bool {
		isOfClients := isService(unit) && !servesAddresses(unit) && (hasAddress || !isOfAllRoles(target))
		isUseless := slices.ContainsFunc(faults, func(f localFault) bool { return f.isSilent() && f.unit == unit }) ||
			slices.ContainsFunc(m.state.Unwell, func(c UnwellComponent) bool { return c.Registration.Unit == unit }) ||
			slices.ContainsFunc(m.state.Callbacks.CatchUps, func(c catchUp) bool { return c.Unit == unit && c.Failure != "" })
		awaitsPromote := failed != nil && (failed.Registration.Unit == unit || m.wantedBy(RoleVice, unit))

		return isOfClients && m.runs(target, unit) && !isUseless && !awaitsPromote && isService(m.blocker(target, unit))
	})
}
