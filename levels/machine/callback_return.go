package machine

import (
	"cmp"
	"maps"
	"slices"

	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/internal/layout"
)

// A service that was ended as a primary returns as a standby, unless an operator was stopping or removing it anyway.

const reasonEnded = "it was ended because it had not demoted, and starts again as a standby"

// planReturn notes units that the agent or the guard may end. Their stop would otherwise look like that of an operator, and last.
func (m *Machine) planReturn(units []string) {
	for _, unit := range units {
		state := &m.state.Callbacks
		isRemoved, isLeaving := state.Leaving[unit]
		isStopped := isLeaving || slices.Contains(state.Stopped, unit) || m.units.IsStopped(unit) ||
			m.units.HasEnded(unit) && !m.node().MayRestartUnits()
		if !isRemoved && (!isStopped || slices.Contains(state.Restarting, unit)) && !slices.Contains(state.Returning, unit) {
			state.Returning = append(state.Returning, unit)
		}
	}
}

// noteRestarting applies an observation of some units, of which those that are not active are among ended.
func (m *Machine) noteRestarting(isObserved func(unit string) bool, ended []levels.Member) {
	state := &m.state.Callbacks
	state.Restarting = slices.DeleteFunc(state.Restarting, isObserved)
	for _, member := range ended {
		if member.IsRestarting && isObserved(member.Unit) && slices.Contains(m.Primaries(), member.Unit) {
			state.Restarting = append(state.Restarting, member.Unit)
		}
	}
}

// outsidePrimaries returns the primaries that are no members, so that the recovery does not know of their stops.
func (m *Machine) outsidePrimaries() []string {
	return slices.DeleteFunc(m.Primaries(), func(unit string) bool { return m.targets.IsMember(unit) })
}

func (m *Machine) noteLeaving(unit string, isRemoved bool) {
	if m.state.Callbacks.Leaving == nil {
		m.state.Callbacks.Leaving = map[string]bool{}
	}
	m.state.Callbacks.Leaving[unit] = isRemoved
}

// noteRemovedPrimaries follows a change of the members. Their stop may not have begun yet, so no observation shows it.
func (m *Machine) noteRemovedPrimaries(before *layout.Targets) {
	state, outside := &m.state.Callbacks, m.outsidePrimaries()
	maps.DeleteFunc(state.Leaving, func(unit string, _ bool) bool { return !slices.Contains(outside, unit) })
	state.Returning = slices.DeleteFunc(state.Returning, func(unit string) bool { return before.IsMember(unit) && !m.targets.IsMember(unit) })
	for _, unit := range outside {
		if before.IsMember(unit) {
			m.noteLeaving(unit, true)
		}
	}
}

// noteStoppingPrimaries applies an observation of the units.
func (m *Machine) noteStoppingPrimaries(observed []string, ended map[string]levels.Member) {
	leaving, outside := m.state.Callbacks.Leaving, m.outsidePrimaries()
	maps.DeleteFunc(leaving, func(unit string, isRemoved bool) bool {
		return !slices.Contains(outside, unit) || !isRemoved && slices.Contains(observed, unit)
	})
	for _, unit := range outside {
		if ended[unit].IsRequested && ended[unit].IsStopping {
			m.noteLeaving(unit, leaving[unit])
		}
	}
}

// obeyUnwatchedStops cancels the return of the units that somebody else has stopped while the agent was away or stalled.
func (m *Machine) obeyUnwatchedStops(ev ClientUnitsObserved, ended map[string]levels.Member) {
	state := &m.state.Callbacks
	for _, a := range state.Absent {
		if (a.WasUnwatched || ev.WasGuardFirst) && ended[a.Unit].Outcome == levels.OutcomeDone && !slices.Contains(ev.EndedByGuard, a.Unit) {
			state.Returning = slices.DeleteFunc(state.Returning, func(unit string) bool { return unit == a.Unit })
		}
	}
}

// mayReturn reports whether the node stays in the cluster, and is done with a mastership that has ended.
func (m *Machine) mayReturn() bool {
	run := m.state.Run
	isDemoting := run != nil && run.Sequence == levels.Demote || m.state.Role == levels.RoleMaster && m.desiredRole() != levels.RoleMaster

	return !isDemoting && (m.state.State == levels.StateUp || m.state.State == levels.StateInitializing)
}

func (m *Machine) mayStartReturning() bool { return m.state.Callbacks.Start == nil && m.mayReturn() }

// startReturning forgets the observed units that have kept running, and starts those of the lowest level that are down.
func (m *Machine) startReturning(observed []string, ended map[string]levels.Member) {
	if !m.mayStartReturning() {
		return
	}
	state := &m.state.Callbacks
	state.Returning = slices.DeleteFunc(state.Returning, func(unit string) bool {
		return slices.Contains(observed, unit) && ended[unit].Unit == ""
	})
	var units []string
	var lowest levels.Target
	for _, unit := range state.Returning {
		switch target, _ := m.activeTarget(unit); {
		case ended[unit].Outcome == levels.OutcomeWaiting, m.supervision().Blocker(target, unit, m.work()) != "":
		case len(units) == 0 || target.Height() < lowest.Height():
			lowest, units = target, []string{unit}
		case target.Height() == lowest.Height():
			units = append(units, unit)
		}
	}
	if len(units) == 0 {
		return
	}
	for _, unit := range units {
		m.emit(ReportRestart{Unit: unit, Attempt: 1, Reason: "the role of the node needs its callbacks"})
	}
	// Units are started for a target. This one stays inactive.
	state.Start = &Task{ID: m.nextTask(), Target: levels.SequenceTarget(levels.Position{Sequence: levels.Shut, Level: levels.Last}), Units: units, Since: m.now}
	spared := m.units.SparedInRestart()
	spared = slices.DeleteFunc(spared, func(unit string) bool { return slices.Contains(units, unit) })
	m.emit(StartUnits{Task: state.Start.ID, Target: state.Start.Target, Units: units, Since: m.now, Spared: spared})
}

// finishReturn applies the result of that start. A member that has failed is left to the recovery.
func (m *Machine) finishReturn(ev TaskFinished) {
	state := &m.state.Callbacks
	for _, member := range ev.Members {
		state.Returning = slices.DeleteFunc(state.Returning, func(unit string) bool { return unit == member.Unit })
		target, isWanted := m.activeTarget(member.Unit)
		if !member.Outcome.Succeeded() {
			m.recovery().reportEnded(levels.MemberView{Unit: member.Unit, Target: cmp.Or(target, levels.ReadyTarget()), Reason: member.FailureReason()})

			continue
		}
		if isWanted {
			m.setMemberOutcome(target, member)
		}
		for i, a := range state.Absent {
			if a.Unit == member.Unit && !a.IsReplaced {
				state.Absent[i] = absentCallback{Registration: a.Registration}
			}
		}
	}
	state.Start = nil
}

// withReturning describes the ended members that are about to return as restarting.
func (m *Machine) withReturning(members []levels.Member) []levels.Member {
	for i, member := range members {
		if slices.Contains(m.state.Callbacks.Returning, member.Unit) {
			members[i] = levels.Member{Unit: member.Unit, Outcome: levels.OutcomeWaiting, Reason: reasonEnded}
		}
	}

	return members
}
