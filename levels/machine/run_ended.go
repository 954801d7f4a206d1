package machine

import (
	"cmp"
	"slices"

	"github.com/cssc-ha/cssc/levels"
)

// A started member stays observed. If its unit ends and systemd does not start it again, the member
// has ended: it has failed unless the stop was requested. A new member that a sync could not start is
// listed with them and is tried again. The node served without it before, so that is no fault until it is elected.

func (m *Machine) endedIndex(target levels.Target, unit string) int {
	return slices.IndexFunc(m.state.Ended, func(ended levels.MemberView) bool { return ended.Target == target && ended.Unit == unit })
}

// listEnded adds or replaces ended members.
func (m *Machine) listEnded(members ...levels.MemberView) {
	for _, member := range members {
		m.forgetEnded(func(old levels.MemberView) bool { return old.Target == member.Target && old.Unit == member.Unit })
	}
	m.state.Ended = slices.Concat(m.state.Ended, members)
	slices.SortStableFunc(m.state.Ended, func(a, b levels.MemberView) int { return compareTargets(a.Target, b.Target) })
}

// markFailed lists a member as a fault.
func (m *Machine) markFailed(target levels.Target, unit, reason string) {
	m.listEnded(levels.MemberView{Unit: unit, Target: target, Outcome: levels.OutcomeFailed, Reason: reason, Ended: true})
}

func (m *Machine) hasEnded(unit string) bool {
	return slices.ContainsFunc(m.state.Ended, func(ended levels.MemberView) bool { return ended.Unit == unit })
}

// IsFinishedScript reports whether an ended unit is a script that has done its work within the time limit of its level. Such
// a unit does not belong in MembersEnded.
func (m *Machine) IsFinishedScript(member levels.Member) bool {
	config := &m.state.Config
	for target := range m.activeTargets {
		if member.ScriptTime == 0 || !m.wants(target, member.Unit) {
			continue
		}
		position := startPosition(target)
		for _, sequence := range []levels.Sequence{levels.Init, position.Sequence} { // init also starts the targets of a role
			settings := config.Sequences[sequence]
			if member.ScriptTime <= cmp.Or(config.Components[member.Unit].Timeout, settings.Levels[position.Level].Timeout, settings.Timeout) {
				return true
			}
		}
	}

	return false
}

// startPosition returns the level that starts the target.
func startPosition(target levels.Target) levels.Position {
	position := levels.Position{Sequence: levels.Promote, Level: target.Level}
	if target.Group == levels.Init.String() {
		position.Sequence = levels.Init
	}
	if target.Plain {
		position.Level = levels.Last
	}

	return position
}

// forgetEnded removes the ended members for which the function returns true.
func (m *Machine) forgetEnded(forget func(levels.MemberView) bool) {
	if slices.ContainsFunc(m.state.Ended, forget) {
		m.state.Ended = slices.DeleteFunc(slices.Clone(m.state.Ended), forget)
	}
}
