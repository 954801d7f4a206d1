package recovery

import (
	"cmp"
	"slices"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
)

// Restart is a restart in place that has begun.
type Restart struct {
	// Attempt counts the restarts of the unit in a row.
	Attempt int
	// MustKill means that the unit still runs, and that only SIGKILL would end it.
	MustKill bool
	// MustStop means that it still runs, and is stopped first.
	MustStop bool
}

// BeginRestart records a restart for one of the faults of a plan.
func (s *Supervision) BeginRestart(f *Fault, facts *Facts) Restart {
	u := s.supervise(f.Unit)
	u.attempts = u.attemptsInARow(f.Kind, s.Now)
	if !f.check.SinceStart { // it has passed since, so it was not slow
		u.warmUps = 0
	}
	s.noteLasted(f, facts)
	u.attempts++
	u.at = s.Now
	u.seen.hasCauseEnded = false
	if f.Kind == levels.FaultCheck {
		u.warmUps++
		u.stoppingSince = s.Now
	}
	if f.Kind != levels.FaultUnit { // systemd does not show it as failed, and it must count as that until it has started
		u.stopReason = f.String()
		s.markFailed(f.Target, f.Unit, u.stopReason)
	}
	if f.Kind == levels.FaultStopped {
		s.noteInterruption(f.Unit)
	} else {
		s.stopAwaiting(u)
	}

	// A stop is also due if a change of the role has interrupted the last attempt.
	return Restart{Attempt: u.attempts, MustKill: u.isStuck || f.IsHung(), MustStop: u.stoppingSince != 0}
}

// NoteRestartStop records the end of the stop for a restart.
func (s *Supervision) NoteRestartStop(names []string, results []levels.Member) {
	hasStopped := map[string]bool{}
	for _, member := range results {
		hasStopped[member.Unit] = hasStopped[member.Unit] || member.Outcome.Succeeded()
	}
	for _, name := range names {
		u := s.supervise(name)
		u.stoppingSince = 0
		u.at = s.Now
		u.isStuck = !hasStopped[name]
	}
}

// FailedIn returns the members of a target that have failed or wait for a lower level, the oldest first.
func (s *Units) FailedIn(target levels.Target) []string {
	return lists.FilterMap(s.ended[target], func(e *end) (string, bool) { return e.Unit, e.Outcome == levels.OutcomeFailed })
}

// HasEndedAfterStart reports whether a member has run, or was tried, and is down.
func (s *Units) HasEndedAfterStart(target levels.Target, name string) bool {
	e := s.of(name).endIn(target)

	return e != nil && e.Ended
}

// Sync describes the start outside a run that a result belongs to.
type Sync struct {
	// IsRestart means that the recovery restarts this very unit.
	IsRestart bool
	// IsOfFailed means that the sync starts only members that have failed.
	IsOfFailed bool
}

// FinishStart records the result of a start outside a run. A member that did not start is listed with those that have ended.
func (s *Supervision) FinishStart(target levels.Target, member levels.Member, sync Sync) {
	if s.KeepInterrupted(target, member) {
		return
	}
	u := s.record(member.Unit)
	member = s.FailIfMissed(target, member, sync.IsRestart && s.HasEndedAfterStart(target, u.name) && !u.isUnstarted())
	isMissed := u.hasStarted(target) || u.wasAwayUntil != 0 || u.novelty.isNew() // else the node has served without it
	if member.Outcome == levels.OutcomeFailed && isMissed && !sync.IsOfFailed && s.MayRestartUnits() {
		s.supervise(u.name).isOwed = true // it is no longer merely stopped
		s.markFailed(target, u.name, member.FailureReason())
	}
	s.SetOutcome(target, member)
	s.noteStart(u, target, member)
	isWanted := s.Targets.Wants(target, u.name)
	if isWanted && u.isUnstarted() {
		s.markFailed(target, u.name, member.FailureReason())
		u.isOwed = !s.continuesWithout(target, u.name)
	} else if isWanted && u.stopReason != "" { // why it was stopped matters less now
		u.stopReason = member.FailureReason()
		s.markFailed(target, u.name, u.stopReason)
	}
	s.forgetEnds(u, func(e *end) bool { return e.Target == target && !e.Ended }) // it has had its try
	if isWanted && member.Outcome == levels.OutcomeFailed && u.endIn(target) == nil {
		s.listEnded(levels.MemberView{Unit: u.name, Target: target, Outcome: levels.OutcomeFailed, Reason: member.Reason})
	}
}

// noteStart applies that result to the course. A unit that runs again has not ended in any of its targets.
func (s *Supervision) noteStart(u *unit, target levels.Target, member levels.Member) {
	wasTried := member.StoppedNeed == ""
	if isStarted(member.Outcome) {
		u.hasFailedStart = false
	} else if member.Outcome == levels.OutcomeFailed && wasTried {
		s.MarkFailedStart(target, u.name)
	}
	if u.rank == 0 { // it is the first start of a new member
		return
	}
	u.at = s.Now
	if !member.Outcome.Succeeded() {
		u.start = startFailed
		if !wasTried {
			u.untried++
		}

		return
	}
	u.start = startSucceeded
	u.stopReason = ""
	u.isOwed = false
	u.attempts = max(u.attempts-u.untried, min(u.attempts, 1))
	u.untried = 0
	s.forgetEnds(u, func(*end) bool { return true })
}

// KeepsFailing returns a unit that fails again after each restart or move, or "". Between the failures it is no fault. It counts until
// it has worked twice as long as the last time.
func (s *Units) KeepsFailing(now levels.Instant) (name string, until levels.Instant) {
	failing := lists.Filter(s.all, func(u *unit) bool { return u.lasted > 0 && now < u.at.Add(2*u.lasted) })
	if len(failing) == 0 {
		return "", 0
	}
	first := slices.MinFunc(failing, compareRanks)

	return first.name, first.at.Add(2 * first.lasted)
}

func compareRanks(a, b *unit) int { return cmp.Compare(a.rank, b.rank) }

// noteLasted precedes a restart or a move for the fault. It records how long the unit has worked, if it has failed often enough here and
// on earlier masters.
func (s *Supervision) noteLasted(f *Fault, facts *Facts) {
	u := s.of(f.Unit)
	failures := 1 + lists.Count(facts.peers, func(peer peerFacts) bool { return peer.hasFailedWith(f) })
	if u.isRecent(s.Now) {
		failures += u.attempts
	}
	failedAt := f.since
	if f.isNew { // its failure is not remembered as a fault of the node
		failedAt = s.Now
	}
	lasted := failedAt.Sub(max(u.at, facts.masterSince))
	hasWorked := lasted > 0 && !u.start.hasFailed() && !f.check.SinceStart && f.Kind != levels.FaultStopped
	u.lasted = 0
	if f.Unit != "" && hasWorked && failures >= vainRestarts && lasted < repairedTime {
		u = s.supervise(f.Unit)
		u.lasted = lasted
		u.at = s.Now
	}
}
