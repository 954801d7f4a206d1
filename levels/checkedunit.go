package levels

import (
	"cmp"
	"slices"
	"time"
)

// Expects reports whether a target wants the unit, and whether the unit must run now: an active target has started it, and
// it has not ended since, or systemd is about to start it again.
func (m *Machine) Expects(unit string) (isMember, mustRun bool) {
	for target, members := range m.members {
		if slices.Contains(members, unit) {
			isMember = true
			i := m.endedIndex(target, unit)
			hasEnded := i >= 0 && m.state.Ended[i].Outcome != OutcomeWaiting
			mustRun = mustRun || m.activeTargets[target] && m.isObserved(target, unit) && !hasEnded
		}
	}

	return isMember, mustRun
}

// StartTimeout returns the longest time that a level gives the unit to start.
func (m *Machine) StartTimeout(unit string) (limit time.Duration) {
	for target := range m.members {
		if position := startPosition(target); m.wants(target, unit) {
			sequence := m.state.Config.Sequences[position.Sequence]
			limit = max(limit, cmp.Or(m.state.Config.Components[unit].Timeout, sequence.Levels[position.Level].Timeout, sequence.Timeout))
		}
	}

	return limit
}

// MayMoveFor reports whether the settings let a failure of the unit move the master role.
func (m *Machine) MayMoveFor(unit string) bool {
	_, counts := m.checkedTarget(unit)

	return counts && m.memberFailureAction() == FailureSwitchover
}
