package recovery

import (
	"cmp"
	"maps"
	"slices"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/internal/layout"
)

// Units has one record for each unit of a node. Create it with Restore.
type Units struct {
	// byName finds a record.
	byName map[string]*unit
	// all has the same records, sorted by their names.
	all []*unit
	// ended lists their ends for each target, the oldest first. That is the order of the faults, and so of the restarts.
	ended map[levels.Target][]*end
	// missing lists the missing ones, in the order of the configuration.
	missing []*unit
	// lastRank is the highest rank of a record.
	lastRank int
	// interruption is the stop or restart for which other services may be waiting.
	interruption interruption
}

// Supervision applies what happens at one moment to the records.
type Supervision struct {
	Node
	*Units
}

// of returns a record for reading. That of an unknown unit is blank.
func (s *Units) of(name string) *unit {
	if u := s.byName[name]; u != nil {
		return u
	}

	return &unit{}
}

// record returns a record for a change.
func (s *Units) record(name string) *unit {
	if s.byName[name] == nil {
		s.byName[name] = &unit{name: name, outcomes: map[levels.Target]levels.MemberView{}}
		i, _ := slices.BinarySearchFunc(s.all, name, func(u *unit, name string) int { return cmp.Compare(u.name, name) })
		s.all = slices.Insert(s.all, i, s.byName[name])
	}

	return s.byName[name]
}

// supervise returns a record for a change of its course.
func (s *Units) supervise(name string) *unit {
	u := s.record(name)
	if u.rank == 0 {
		s.lastRank++
		u.rank = s.lastRank
	}

	return u
}

// names returns the units whose records satisfy the condition, sorted.
func (s *Units) names(is func(*unit) bool) []string {
	return lists.FilterMap(s.all, func(u *unit) (string, bool) { return u.name, is(u) })
}

// ends returns those of all units, sorted by target. A change does not affect the list.
func (s *Units) ends() (all []*end) {
	for _, target := range layout.Sorted(s.ended) {
		all = append(all, s.ended[target]...)
	}

	return all
}

// listEnded adds or replaces ended members.
func (s *Units) listEnded(members ...levels.MemberView) {
	for _, member := range members {
		s.forgetEnd(member.Target, member.Unit)
	}
	for _, member := range members {
		e := &end{MemberView: member, unit: s.record(member.Unit)}
		e.unit.ends = append(e.unit.ends, e)
		s.ended[e.Target] = append(s.ended[e.Target], e)
	}
}

// markFailed lists a member as a fault.
func (s *Units) markFailed(target levels.Target, name, reason string) {
	s.listEnded(levels.MemberView{Unit: name, Target: target, Outcome: levels.OutcomeFailed, Reason: reason, Ended: true})
}

func (s *Units) forgetEnd(target levels.Target, name string) {
	s.forgetEnds(s.of(name), func(e *end) bool { return e.Target == target })
}

func (s *Units) forgetEnds(u *unit, isVoid func(*end) bool) {
	for _, e := range lists.Filter(u.ends, isVoid) {
		u.ends = without(u.ends, e)
		s.ended[e.Target] = without(s.ended[e.Target], e)
		if len(s.ended[e.Target]) == 0 {
			delete(s.ended, e.Target)
		}
	}
}

func without(ends []*end, e *end) []*end {
	i := slices.Index(ends, e)

	return slices.Delete(ends, i, i+1)
}

// ForgetTarget follows the stop of a target: its members are no longer meant to run.
func (s *Units) ForgetTarget(target levels.Target) {
	for _, e := range slices.Clone(s.ended[target]) {
		s.forgetEnd(target, e.Unit)
	}
}

// Outcome returns the result of the last start or stop of a member, and whether there was one.
func (s *Units) Outcome(target levels.Target, name string) (last levels.MemberView, isTried bool) {
	last, isTried = s.of(name).outcomes[target]

	return last, isTried
}

// ForgetOutcome makes a member count as one that was never tried.
func (s *Units) ForgetOutcome(target levels.Target, name string) { delete(s.of(name).outcomes, target) }

// HasEnded reports whether the unit has ended, or has not started, in any active target.
func (s *Units) HasEnded(name string) bool { return s.of(name).hasEnded() }

// IsStopped reports whether something other than cssc has stopped the unit, or is doing so.
func (s *Units) IsStopped(name string) bool { return s.of(name).stop != notStopped }

// HasBegunRestart reports whether the recovery has begun a restart of the unit, and the unit has not started since.
func (s *Units) HasBegunRestart(name string) bool { return s.of(name).stopReason != "" }

// MarkStuck records that a unit has survived SIGKILL.
func (s *Units) MarkStuck(name string) { s.supervise(name).isStuck = true }

// SetOutcome records the result of a start or a stop. One that has succeeded ends a fault of the member.
func (s *Supervision) SetOutcome(target levels.Target, member levels.Member) {
	if s.Targets.Wants(target, member.Unit) {
		s.record(member.Unit).outcomes[target] = levels.MemberView{
			Unit: member.Unit, Target: target, Outcome: member.Outcome, Reason: member.Reason,
		}
	}
	if member.Outcome.Succeeded() {
		s.forgetEnd(target, member.Unit)
	}
}

// ObserveMembers follows a change of the targets, and replaces the services that systemd cannot load.
func (s *Supervision) ObserveMembers(missing []levels.Member) {
	s.observeMissing(missing)
	for _, u := range s.all {
		maps.DeleteFunc(u.outcomes, func(target levels.Target, _ levels.MemberView) bool { return !s.Targets.Wants(target, u.name) })
		s.forgetEnds(u, func(e *end) bool { return !s.Targets.Wants(e.Target, u.name) })
	}
}

// Expire forgets what is too old to count, and the incidents of the units that run again or whose target has stopped.
func (s *Supervision) Expire() {
	for _, u := range s.all {
		u.novelty.expire(s.Now)
		if s.Now >= u.wasAwayUntil {
			u.wasAwayUntil = 0
		}
		if !u.hasEnded() {
			u.incident = incident{}
			u.isStuck = u.isStuck && s.Role == levels.RoleMaster // else the release waits for it
		}
		if u.isBlank() {
			delete(s.byName, u.name)
		}
	}
	if len(s.all) > len(s.byName) {
		s.all = slices.DeleteFunc(s.all, (*unit).isBlank)
	}
}

// Wake returns the next time at which Expire or FollowInterruption changes something, or 0.
func (s *Units) Wake() levels.Instant {
	at := s.interruption.until
	for _, u := range s.all {
		at = at.Earlier(u.novelty.provenAt).Earlier(u.novelty.forgetAt).Earlier(u.wasAwayUntil)
	}

	return at
}

// Forget drops what would expire anyway, because an operator says that all causes are gone. isRepaired also clears the failed starts.
// It reports whether the records had any of those.
func (s *Units) Forget(isRepaired bool) (hadAny bool) {
	for _, u := range s.all {
		hadAny = hadAny || u.hasFailedStart || u.wasAwayUntil != 0 || u.novelty.trial != untried
		u.novelty = novelty{isListed: u.novelty.isListed}
		u.wasAwayUntil = 0
		u.hasFailedStart = u.hasFailedStart && !isRepaired
	}

	return hadAny
}
