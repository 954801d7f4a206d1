package recovery

import (
	"slices"
	"time"

	"github.com/cssc-ha/cssc/levels"
)

// unit is all that the node knows of one unit. Its states change independently of each other:
//
//	end        waits ──a start succeeds──▶ runs ──it fails or stops──▶ has ended ──a start succeeds──▶ runs
//	             └──a start fails, or a lower level blocks it──────────────▲         (for each of its targets)
//
//	stop       notStopped ──a stop is seen──────────────────▶ stoppedOnRequest
//	               └────────the same beside a required unit─▶ stoppedAlong
//
//	upgrade    noUpgrade ──a stop while its package changes──▶ upgradeRunning ◀──▶ upgradeBroken
//	               ▲────────────────its files have stayed the same────┴──────────────────┘
//
//	start      startSucceeded ──a start fails──▶ startFailed
//	               │ a stop ends a start             │ the same
//	               ▼                                 ▼
//	           startInterrupted                  startFailedThenInterrupted     (the result of the next start replaces each)
//
//	carried    notCarried ──a run begins during a stop──▶ carriedUpgrade or carriedStop ──it is observed again──▶ notCarried
//
//	trial      untried ──it is up──▶ onTrial ──it stays up──▶ proven ──flap_window──▶ untried
//	               ▲─────it is down─────┘           (passing checks or a kill prove it at once)
//
// stop, upgrade and start return to their first states when the unit has ended in no target any more.
type unit struct {
	course

	// name is that of the unit.
	name string
	// outcomes has the result of its last start or stop for each target that wants it.
	outcomes map[levels.Target]levels.MemberView
	// ends has an entry for each active target in which it has ended, or has not started.
	ends []*end
	// rank is its place among the units that have ever needed a restart or were stopped, from 1. The others have 0.
	rank int
	// missing is set while it is a configured service that systemd cannot load.
	missing *levels.Member
	// novelty says whether it has ever run.
	novelty novelty
	// hasFailedStart marks a unit of the master whose last start on this node has failed.
	hasFailedStart bool
	// isInLoop means that its last failure was a restart loop.
	isInLoop bool
	// carried is the stop that it had when the node lost or changed its role.
	carried carriedState
	// isInterrupting means that other services may be waiting for it.
	isInterrupting bool
	// wasAwayUntil is set for a while after it was kept stopped or was missing. Clients have had it, so it is no new member.
	wasAwayUntil levels.Instant
}

// end is a member that has ended after its start, or that has not started.
type end struct {
	levels.MemberView

	// unit is its record.
	unit *unit
}

// course is how a unit has stopped, and how its restarts have gone.
type course struct {
	incident

	// attempts counts its restarts in a row.
	attempts int
	// untried counts those that a stopped dependency has prevented. They delay the next one, but are no failures once the unit runs.
	untried int
	// warmUps counts the attempts for a failing check since it last passed. Other attempts do not show that the unit is slow.
	warmUps int
	// at is when the last attempt ended, or when the one in progress began.
	at levels.Instant
	// lasted is how long the unit had worked before that attempt, if it keeps failing.
	lasted time.Duration
	// isStuck means that it has survived SIGKILL. A start or a handover would wait for it in vain.
	isStuck bool
}

// incident is what holds only until the unit runs again.
type incident struct {
	// stop says whether something other than cssc has stopped it, or is doing so.
	stop stopState
	// upgrade says whether that was a package manager.
	upgrade upgradeState
	// seen is what systemd has shown of that stop.
	seen stopEvidence
	// start is how its last start has ended.
	start startState
	// isOwed means that a run has continued without it.
	isOwed bool
	// stopReason is set from the beginning of a restart until the unit has started. systemd shows that stop like one by an operator.
	stopReason string
	// stoppingSince is set until the stop for a restart has ended.
	stoppingSince levels.Instant
}

// stopEvidence is what systemd has shown of a stop.
type stopEvidence struct {
	// isUnderWay means that the unit was last seen on its way down.
	isUnderWay bool
	// wasUnwatched means that no agent has seen the stop, so that it may have been a crash.
	wasUnwatched bool
	// hasCauseEnded means that the stop was a side effect of something that is over, so that the recovery starts the unit.
	hasCauseEnded bool
}

type stopState uint8

const (
	notStopped       stopState = iota
	stoppedOnRequest           // an operator or a program has asked for it
	stoppedAlong               // a unit that it requires was stopping too
)

type upgradeState uint8

const (
	noUpgrade      upgradeState = iota
	upgradeRunning              // a package manager was changing its package when it stopped
	upgradeBroken               // that has ended without configuring the package
)

type startState uint8

const (
	startSucceeded             startState = iota // or none has ended yet
	startFailed                                  // the unit has failed in it
	startInterrupted                             // a stop has ended or prevented it
	startFailedThenInterrupted                   // that has happened to the start after a failed one
)

// carriedState is ordered: a stop by an operator outranks that of a package manager.
type carriedState uint8

const (
	notCarried carriedState = iota
	carriedUpgrade
	carriedStop
)

func (s startState) hasFailed() bool { return s == startFailed || s == startFailedThenInterrupted }

func (s startState) isInterrupted() bool {
	return s == startInterrupted || s == startFailedThenInterrupted
}

// interrupted returns the state after a stop has ended a start.
func (s startState) interrupted() startState {
	if s.hasFailed() {
		return startFailedThenInterrupted
	}

	return startInterrupted
}

// staysStopped reports whether the recovery leaves a stopped unit to the operator.
func (i *incident) staysStopped() bool { return !i.seen.hasCauseEnded && i.upgrade == noUpgrade }

// isStoppedForRestart reports whether the recovery has stopped the unit, and no start has failed since.
func (i *incident) isStoppedForRestart() bool { return i.stopReason != "" && !i.start.hasFailed() }

// isRecent reports whether the last restart still counts.
func (c *course) isRecent(now levels.Instant) bool { return now < c.at.Add(repairedTime) }

// attemptsInARow returns the restarts that count before the next one. A stop is no failure.
func (c *course) attemptsInARow(kind levels.FaultKind, now levels.Instant) int {
	if c.isRecent(now) && kind != levels.FaultStopped {
		return c.attempts
	}

	return 0
}

func (u *unit) hasEnded() bool { return len(u.ends) > 0 }

// endIn returns the entry for a target, or nil.
func (u *unit) endIn(target levels.Target) *end {
	if i := slices.IndexFunc(u.ends, func(e *end) bool { return e.Target == target }); i >= 0 {
		return u.ends[i]
	}

	return nil
}

// hasStarted reports whether its last start for the target has succeeded.
func (u *unit) hasStarted(target levels.Target) bool { return isStarted(u.outcomes[target].Outcome) }

func isStarted(outcome levels.Outcome) bool {
	return outcome == levels.OutcomeDone || outcome == levels.OutcomeAlready
}

// isObserved reports whether a member was started, or has ended since then.
func (u *unit) isObserved(target levels.Target) bool {
	return u.hasStarted(target) || u.endIn(target) != nil
}

// isUnstarted reports whether a run has continued without the unit, and the unit has not started since.
func (u *unit) isUnstarted() bool { return u.isOwed && u.hasEnded() }

// awaitsStart reports whether the unit is unstarted, and no operator has taken it over by a stop.
func (u *unit) awaitsStart() bool { return u.isUnstarted() && !u.start.isInterrupted() }

// isBlank reports whether the record says nothing.
func (u *unit) isBlank() bool {
	isMarked := u.hasFailedStart || u.isInterrupting || u.carried != notCarried || u.wasAwayUntil != 0

	return len(u.outcomes)+len(u.ends)+u.rank == 0 && u.missing == nil && u.novelty == novelty{} && !isMarked
}
