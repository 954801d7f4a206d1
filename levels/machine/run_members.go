package machine

import (
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/levels"
)

// What kind of unit a member is, and whether the node can do without it.

// runsOnMaster reports whether a master has the target.
func runsOnMaster(target levels.Target) bool {
	return target.Group == levels.RoleMaster.String() || isOfAllRoles(target)
}

func isAddress(unit string) bool {
	return strings.HasPrefix(unit, names.AddressPrefix) || strings.HasPrefix(unit, names.SharedPrefix)
}

// isGenerated reports whether the unit is one of an [[address]] or a [[resource]].
func isGenerated(unit string) bool {
	return isAddress(unit) || strings.HasPrefix(unit, names.ResourcePrefix) || strings.HasPrefix(unit, names.MonitorPrefix)
}

func isStorage(unit string) bool {
	return strings.HasSuffix(unit, ".mount") || strings.HasPrefix(unit, names.ResourcePrefix) || strings.HasPrefix(unit, names.MonitorPrefix)
}

// resourceOf returns the unit of the resource that a monitor is bound to, or "".
func resourceOf(unit string) string {
	if name, isMonitor := strings.CutPrefix(unit, names.MonitorPrefix); isMonitor {
		return names.ResourcePrefix + name
	}

	return ""
}

// isService tells the members that clients use from those on which such members depend.
func isService(unit string) bool { return !isAddress(unit) && !isStorage(unit) }

// hasMember reports whether a member of a master's lasting targets satisfies the condition.
func (m *Machine) hasMember(is func(target levels.Target, unit string) bool) bool {
	for target, units := range m.members {
		if runsOnMaster(target) && slices.ContainsFunc(units, func(unit string) bool { return is(target, unit) }) {
			return true
		}
	}

	return false
}

func isOfAllRoles(target levels.Target) bool {
	return target.Group == levels.Init.String() || target == levels.ReadyTarget()
}

// isOptional reports whether the node is fit for service without the member, because continue is set for it or for its level. The
// policy of a sequence only says whether a run goes on. So does that of a resource of all nodes, which only the recovery can restart.
func (m *Machine) isOptional(target levels.Target, unit string) bool {
	return m.isMadeOptional(startOf(target, unit)) && (!isGenerated(unit) || !isOfAllRoles(target))
}

func (m *Machine) isMadeOptional(p *ParticipantState) bool {
	policy, isExplicit := m.configuredPolicy(p)

	return policy == levels.PolicyContinue && isExplicit
}

// continuesWithout reports whether the higher levels start although the member does not run.
func (m *Machine) continuesWithout(target levels.Target, unit string) bool {
	policy, _ := m.configuredPolicy(startOf(target, unit))

	return policy == levels.PolicyContinue
}

func startOf(target levels.Target, unit string) *ParticipantState {
	return &ParticipantState{Participant: levels.Participant{Name: unit, Target: target, Position: startPosition(target)}}
}

func (p ParticipantState) isLasting() bool {
	return p.Kind == levels.KindMember && !p.Target.Momentary()
}

func succeededToStart(outcome levels.Outcome) bool {
	return outcome == levels.OutcomeDone || outcome == levels.OutcomeAlready
}
