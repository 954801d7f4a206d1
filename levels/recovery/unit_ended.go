package recovery

import (
	"slices"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/internal/layout"
)

// A started member stays observed. If its unit ends and systemd does not start it again, the member has ended: it has failed unless the
// stop was requested. A new member that a sync could not start is listed with them and is tried again. The node served without it before,
// so that is no fault until it is elected.

// WithoutSynced omits the unread members from an observation, and those that a restart may have stopped together with its unit.
func (s *Units) WithoutSynced(members []levels.Member, unread map[string]bool, work *Work) []levels.Member {
	hasStoppedUnit := slices.ContainsFunc(s.ends(), func(e *end) bool { return work.Syncing[e.Unit] && e.unit.isStoppedForRestart() })

	return lists.Filter(members, func(member levels.Member) bool {
		mayBeStoppedAlong := hasStoppedUnit && member.Outcome != levels.OutcomeFailed && !s.HasEnded(member.Unit)

		return !unread[member.Unit] && !mayBeStoppedAlong
	})
}

// ObserveEnded replaces the ended members, except for the unread ones, and returns the new failures.
func (s *Supervision) ObserveEnded(members []levels.Member, unread map[string]bool) (failed []levels.MemberView) {
	ended := s.keptEnded(members, unread)
	members = s.observeStops(members)
	for _, target := range layout.Sorted(s.Targets.Active) {
		for _, member := range members {
			u := s.of(member.Unit)
			if !s.Targets.Wants(target, member.Unit) || !u.isObserved(target) || u.awaitsStart() {
				continue // it was not meant to run
			}
			now := levels.MemberView{Unit: member.Unit, Target: target, Outcome: member.Outcome, Reason: member.Reason, Ended: true}
			before := u.endIn(target)
			if before != nil && !before.Ended { // it has never started
				now = before.MemberView
			}
			if now.Outcome == levels.OutcomeFailed && (before == nil || before.Outcome != levels.OutcomeFailed) {
				s.noteNewFailure(target, member)
				failed = append(failed, now)
			}
			ended = append(ended, now)
		}
	}
	s.replaceEnded(ended)

	return failed
}

// Skipped returns the members whose failed start an operator has skipped, sorted. They have not ended, so the recovery leaves them alone.
func (s *Supervision) Skipped() []string {
	return s.names(func(u *unit) bool {
		targets := s.Targets.ActiveOf(u.name)
		hasFailed := func(target levels.Target) bool { return u.outcomes[target].Outcome == levels.OutcomeFailed }

		return slices.ContainsFunc(targets, hasFailed) && !slices.ContainsFunc(targets, u.isObserved)
	})
}

// EndSkip counts a skipped member as started, because something else has started it.
func (s *Supervision) EndSkip(name string) {
	s.ClearFailedStart(name)
	for _, target := range s.Targets.ActiveOf(name) {
		s.SetOutcome(target, levels.Member{Unit: name, Outcome: levels.OutcomeAlready})
	}
}

// noteNewFailure tells a unit that has not come up from one that has run until somebody ended it, however briefly.
func (s *Supervision) noteNewFailure(target levels.Target, member levels.Member) {
	_, isAwaited := s.Checks.Judging(member.Unit, (*levels.CheckView).IsInDoubt)
	if member.StartedAt != 0 || member.HasExitedAtOnce || member.IsUnmet || isAwaited {
		s.MarkFailedStart(target, member.Unit)
	}
	s.of(member.Unit).isInLoop = member.IsInLoop
	if member.WasKilled {
		s.noteHasRun(s.of(member.Unit))
	}
}

// keptEnded returns the unread and the unstarted members. Only a start tells whether the latter work, but in a pause none follows. So one
// that seems to run then is no longer a fault, which would move the role at the end of the pause.
func (s *Supervision) keptEnded(inactive []levels.Member, unread map[string]bool) (kept []levels.MemberView) {
	isInactive := lists.Set(inactive, func(member levels.Member) string { return member.Unit })
	for _, e := range s.ends() {
		old := e.MemberView
		if unread[old.Unit] {
			kept = append(kept, old)
		} else if e.unit.awaitsStart() {
			old.Ended = old.Ended && (!s.IsPaused || isInactive[old.Unit])
			kept = append(kept, old)
		}
	}

	return kept
}

func (s *Supervision) replaceEnded(ended []levels.MemberView) {
	hasEnded := lists.Set(ended, func(member levels.MemberView) string { return member.Unit })
	before := s.ends()
	for _, e := range before {
		e.unit.ends = nil
	}
	clear(s.ended)
	for _, e := range before {
		if hasEnded[e.Unit] {
			continue
		}
		e.unit.hasFailedStart = false
		if e.unit.outcomes[e.Target].Outcome == levels.OutcomeFailed { // something else has started it, and it must stay observed
			s.SetOutcome(e.Target, levels.Member{Unit: e.Unit, Outcome: levels.OutcomeAlready})
		}
	}
	s.listEnded(ended...)
}

// CountFailedNewMembers makes faults of the new members that have not started. Clients may have had them from the last master.
func (s *Units) CountFailedNewMembers() {
	for _, e := range s.ends() {
		if !e.Ended && !e.unit.isUnstarted() {
			s.markFailed(e.Target, e.Unit, e.Reason)
		}
	}
}

// NotePassed lists a member that a run has left behind as failed. Otherwise the node would count as fit, and could power off a master
// that serves.
func (s *Supervision) NotePassed(target levels.Target, name, reason string) {
	if s.Targets.Wants(target, name) {
		s.markFailed(target, name, reason)
	}
}

// endedMembers returns the ended members for the view.
func (s *Supervision) endedMembers() []levels.MemberView {
	return lists.Map(s.ends(), func(e *end) levels.MemberView {
		member := e.MemberView
		member.Optional = s.IsOptional(e.Target, e.Unit)
		member.OfMaster = s.Targets.WantedBy(levels.RoleMaster, e.Unit)
		member.Unstarted = e.unit.isUnstarted()
		member.IsNew = e.unit.novelty.isNew()
		member.IsStuck = e.unit.isStuck
		member.IsInUpgrade = e.unit.upgrade != noUpgrade
		member.IsUnconfigured = e.unit.upgrade == upgradeBroken
		member.IsStopping = e.unit.seen.isUnderWay
		member.IsEndUnseen = e.unit.seen.wasUnwatched && e.Outcome == levels.OutcomeDone

		return member
	})
}

// Observed returns the units that should be active, sorted.
func (s *Supervision) Observed() []string {
	return s.names(func(u *unit) bool {
		return slices.ContainsFunc(s.Targets.Of(u.name), func(target levels.Target) bool {
			return s.Targets.Active[target] && u.isObserved(target)
		})
	})
}

// MustRun reports whether an active target has started the unit, and it has not ended since, or systemd is about to start it again.
// While a level starts it, its outcome is still that of an earlier role.
func (s *Supervision) MustRun(name string, isStarting func(levels.Target) bool) bool {
	u := s.of(name)

	return slices.ContainsFunc(s.Targets.Of(name), func(target levels.Target) bool {
		e := u.endIn(target)

		return s.Targets.Active[target] && !isStarting(target) && u.isObserved(target) && (e == nil || e.Outcome == levels.OutcomeWaiting)
	})
}

// HasNewMembers reports whether an active target has a member that was neither tried nor deferred.
func (s *Supervision) HasNewMembers() bool {
	for target := range s.Targets.Active {
		for _, name := range s.Targets.Members[target] {
			if _, isTried := s.Outcome(target, name); !isTried && !s.HasEnded(name) {
				return true
			}
		}
	}

	return false
}

// runs reports whether a member has started or is starting, and has not ended.
func (s *Supervision) runs(target levels.Target, name string, work *Work) bool {
	u := s.of(name)

	return s.Targets.Active[target] && !u.hasEnded() && (u.hasStarted(target) || work.Starting[layout.Place{Target: target, Unit: name}])
}

// checkedTarget returns the active target that wants the unit of a check, and whether the check counts. The target is zero for a check of
// the node, and for a unit that belongs to no level.
func (s *Supervision) checkedTarget(name string) (_ levels.Target, counts bool) {
	if !s.Targets.IsMember(name) {
		return levels.Target{}, true
	}
	u := s.of(name)
	target, isObserved := lists.Find(s.Targets.ActiveOf(name), u.isObserved)
	e := u.endIn(target)
	isLeftDown := e != nil && (e.Outcome == levels.OutcomeDone || !e.Ended) // its check can only fail

	return target, isObserved && !s.IsOptional(target, name) && !isLeftDown
}

// MayMoveFor reports whether the settings let a failure of the unit move the master role.
func (s *Supervision) MayMoveFor(name string) bool {
	_, counts := s.checkedTarget(name)

	return counts && s.OnFailure == FailureSwitchover
}
