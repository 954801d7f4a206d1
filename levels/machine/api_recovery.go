package machine

import (
	"cmp"
	"slices"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/internal/layout"
)

// Events on which only the recovery depends.
type (
	// ResetsCounted reports that so many boots in a row have ended while the node's hardware watchdog was armed. The node has a minor fault
	// before Until. So it goes after every node that could serve, but does not leave clients without one.
	ResetsCounted struct {
		Resets int
		Until  levels.Instant
	}
	// InterruptionObserved reports that the owner begins to stop or restart units for an operator, if Active is set, or has ended that.
	InterruptionObserved struct {
		Active bool     `json:",omitempty"`
		Units  []string `json:",omitempty"`
	}
	// NewServicesObserved replaces the services that have never run on any node, as far as the cluster knows.
	NewServicesObserved struct{ Units []string }
)

func (ResetsCounted) event()        {}
func (InterruptionObserved) event() {}
func (NewServicesObserved) event()  {}

// Decisions returns why the recovery has last moved the role and last restarted a unit, and then what it decides now.
func (m *Machine) Decisions() []levels.Decision {
	return slices.Concat(m.memory.LastSteps(), m.facts.Decisions())
}

// RecoveryPlan lists what the recovery will do unless something changes.
func (m *Machine) RecoveryPlan() []levels.RecoveryItem { return m.facts.Planned() }

// NodeHealth returns the state of the given units for the other groups, and of those given checks that count.
func (m *Machine) NodeHealth(units, checks []string) (levels.NodeHealth, []levels.CheckView) {
	if len(units)+len(checks) == 0 {
		return levels.NodeHealth{}, nil
	}

	return m.supervision().HealthForGroups(m.facts, units, checks)
}

// ObservedUnits returns the units that should be active, sorted. It returns nil while a run is in progress, because the units may then
// change at any time.
func (m *Machine) ObservedUnits() []string {
	if !m.isAtRest() {
		return nil
	}

	return lists.Union(m.supervision().Observed(), m.SkippedUnits())
}

// SkippedUnits returns those of ObservedUnits whose failed start an operator has skipped, sorted. They do not belong in
// MembersEnded.Members.
func (m *Machine) SkippedUnits() []string { return m.supervision().Skipped() }

// StartedInRun returns the started units while ObservedUnits is nil for a run, sorted. The run may be stopping some of them.
func (m *Machine) StartedInRun() []string {
	if m.isAtRest() || m.state.Run == nil {
		return nil
	}

	return m.supervision().Observed()
}

// Expects reports whether a target wants the unit, and whether the unit must run now: an active target has started it, and it has not
// ended since, or systemd is about to start it again.
func (m *Machine) Expects(unit string) (isMember, mustRun bool) {
	isStarting := func(target levels.Target) bool { return m.taskState(target, unit) == levels.ServiceStarting }

	return m.targets.IsMember(unit), m.supervision().MustRun(unit, isStarting)
}

// HasNewMembers reports whether a target that has been reached has a member that the machine has neither tried to start nor deferred.
func (m *Machine) HasNewMembers() bool { return m.supervision().HasNewMembers() }

// MayMoveFor reports whether the settings let a failure of the unit move the master role.
func (m *Machine) MayMoveFor(unit string) bool { return m.supervision().MayMoveFor(unit) }

// IsOptionalOnMaster reports whether a unit belongs to the master, which serves without it.
func (m *Machine) IsOptionalOnMaster(unit string) bool {
	return slices.ContainsFunc(m.targets.Of(unit), func(target levels.Target) bool {
		return target.Group == levels.RoleMaster.String() && m.node().IsOptional(target, unit)
	})
}

// IsFinishedScript reports whether an ended unit is a script that has done its work within the time limit of its level, or an optional
// job. Such a unit does not belong in MembersEnded.
func (m *Machine) IsFinishedScript(member levels.Member) bool {
	config := &m.state.Config
	for _, target := range m.targets.Of(member.Unit) {
		if member.ScriptTime == 0 || !m.targets.Active[target] {
			continue
		}
		if m.node().IsOptional(target, member.Unit) {
			return true
		}
		position := layout.StartPosition(target)
		for _, sequence := range []levels.Sequence{levels.Init, position.Sequence} { // init also starts the targets of a role
			settings := config.Sequences[sequence]
			limit := cmp.Or(config.Components[member.Unit].Timeout, settings.Levels[position.Level].Timeout, settings.Timeout)
			if !member.StatesType && member.ScriptTime <= limit {
				return true
			}
		}
	}

	return false
}

// NewServices returns those of the last NewServicesObserved, sorted.
func (m *Machine) NewServices() []string { return m.units.NewServices() }

// HasRun reports whether one of NewServices has run on this node, so that the owner should take it from that list.
func (m *Machine) HasRun(unit string) bool { return m.units.HasRun(unit) }

// FailedStarts returns the units of the master whose last start on this node has failed, sorted. The owner keeps them for
// Options.FailedStarts of the next boot.
func (m *Machine) FailedStarts() []string { return m.units.FailedStarts() }

// KeepsFailing returns a unit that fails again after each restart or move, or "", and until when that counts.
func (m *Machine) KeepsFailing(now levels.Instant) (unit string, until levels.Instant) {
	return m.units.KeepsFailing(now)
}

// IsPortAnswered reports whether a machine outside the cluster answers the check of a port on the node with that standing.
func (m *Machine) IsPortAnswered(check string, on levels.Standing) bool {
	return m.checks.IsPortAnswered(check, on)
}
