package machine

import (
	"maps"
	"slices"

	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/internal/layout"
)

// A service that was ended as a primary returns as a standby, unless an operator was stopping or removing it anyway.

const reasonEnded = "it was ended because it had not demoted, and starts again as a standby"

// planReturn notes units that the agent or the guard may end. Their stop would otherwise look like that of an operator, and last.
func (s *callbacks) planReturn(units []string, isLeftDown func(unit string) bool) {
	for _, unit := range units {
		isRemoved, isLeaving := s.Leaving[unit]
		isStopped := isLeaving || slices.Contains(s.Stopped, unit) || isLeftDown(unit)
		if !isRemoved && (!isStopped || slices.Contains(s.Restarting, unit)) && !slices.Contains(s.Returning, unit) {
			s.Returning = append(s.Returning, unit)
		}
	}
}

// noteRestarting applies an observation of some units, of which those that are not active are among ended.
func (t *tracker) noteRestarting(isObserved func(unit string) bool, ended []levels.Member) {
	t.Restarting = slices.DeleteFunc(t.Restarting, isObserved)
	for _, member := range ended {
		if member.IsRestarting && isObserved(member.Unit) && slices.Contains(t.primaries(), member.Unit) {
			t.Restarting = append(t.Restarting, member.Unit)
		}
	}
}

// outsidePrimaries returns the primaries that are no members, so that the recovery does not know of their stops.
func (t *tracker) outsidePrimaries() []string {
	return slices.DeleteFunc(t.primaries(), func(unit string) bool { return t.targets.IsMember(unit) })
}

func (s *callbacks) noteLeaving(unit string, isRemoved bool) {
	if s.Leaving == nil {
		s.Leaving = map[string]bool{}
	}
	s.Leaving[unit] = isRemoved
}

// noteRemovedPrimaries follows a change of the members. Their stop may not have begun yet, so no observation shows it.
func (t *tracker) noteRemovedPrimaries(before *layout.Targets) {
	outside := t.outsidePrimaries()
	maps.DeleteFunc(t.Leaving, func(unit string, _ bool) bool { return !slices.Contains(outside, unit) })
	t.Returning = slices.DeleteFunc(t.Returning, func(unit string) bool { return before.IsMember(unit) && !t.targets.IsMember(unit) })
	for _, unit := range outside {
		if before.IsMember(unit) {
			t.noteLeaving(unit, true)
		}
	}
}

// noteStoppingPrimaries applies an observation of the units.
func (t *tracker) noteStoppingPrimaries(observed []string, ended map[string]clientEnd) {
	leaving := t.Leaving
	outside := t.outsidePrimaries()
	maps.DeleteFunc(leaving, func(unit string, isRemoved bool) bool {
		return !slices.Contains(outside, unit) || !isRemoved && slices.Contains(observed, unit)
	})
	for _, unit := range outside {
		if ended[unit].IsRequested && ended[unit].IsStopping {
			t.noteLeaving(unit, leaving[unit])
		}
	}
}

// obeyUnwatchedStops cancels the return of the units that somebody else has stopped while the agent was away or stalled.
func (s *callbacks) obeyUnwatchedStops(ev ClientUnitsObserved, ended map[string]clientEnd) {
	for _, a := range s.Absent {
		if (a.WasUnwatched || ev.WasGuardFirst) && ended[a.Unit].Outcome == levels.OutcomeDone && !slices.Contains(ev.EndedByGuard, a.Unit) {
			s.Returning = slices.DeleteFunc(s.Returning, func(unit string) bool { return unit == a.Unit })
		}
	}
}

// withReturning describes the ended members that are about to return as restarting.
func (s *callbacks) withReturning(members []levels.Member) []levels.Member {
	for i, member := range members {
		if slices.Contains(s.Returning, member.Unit) {
			members[i] = levels.Member{Unit: member.Unit, Outcome: levels.OutcomeWaiting, Reason: reasonEnded}
		}
	}

	return members
}

func (s *callbacks) dropReturning(is func(unit string) bool) {
	s.Returning = slices.DeleteFunc(s.Returning, is)
}

// awaitAnew gives the absent callbacks of a unit that has just started their whole time again.
func (s *callbacks) awaitAnew(unit string) {
	for i, a := range s.Absent {
		if a.Unit == unit && !a.IsReplaced {
			s.Absent[i] = absentCallback{Registration: a.Registration}
		}
	}
}
