package recovery

import (
	"time"

	"github.com/cssc-ha/cssc/levels"
)

const (
	// busyTime is how long a unit that still works may fail its check before it is restarted. The cause may turn out to be a shared backend
	// or the stop of another unit, and a restart would then only drop its clients.
	busyTime = 10 * time.Second
	// repairedTime is how long after its last restart a unit counts as repaired.
	repairedTime = 2 * time.Minute
	// vainRestarts is the number of restarts in a row that show that restarts do not help.
	vainRestarts = 3
)

// The rules that forbid or delay a restart in place.
const (
	ruleNoUnit       levels.Rule = "no unit"
	ruleHeld         levels.Rule = "held"
	ruleOtherJob     levels.Rule = "other job"
	ruleLowerLevel   levels.Rule = "lower level"
	ruleRestartDelay levels.Rule = "restart delay"
	ruleStillAnswers levels.Rule = "still answers"
	ruleWarmUp       levels.Rule = "warm-up"
	ruleStopped      levels.Rule = "stopped"
	ruleUpgrade      levels.Rule = "upgrade"
	ruleSideEffect   levels.Rule = "side effect"
)

// restartVeto applies the rules by which no restart would help, or none is allowed.
func (f *Fault) restartVeto() due {
	isGone := f.Kind == levels.FaultMissing && !f.course.isStuck // only another kill shows that a stuck one has stopped

	return due{}.
		unless(f.isBlocking, ruleHeld). // the policy of the run decides
		unless(f.Unit == "" || !f.isOfActiveTarget || isGone, ruleNoUnit).
		unless(f.check.isWeak(), ruleWeakCheck). // the check may be wrong
		unless(f.awaitsVerdict(), ruleNoVerdict) // the unit may still be starting
}

func (f *Fault) isRestartable() bool { return f.restartVeto().at != never }

// restartTime applies the rules that hold for a restart in every situation.
func (n *Facts) restartTime(f *Fault) due {
	isOfRole := f.Target.Group == levels.RoleMaster.String() || f.Target.Group == levels.RoleVice.String()
	d := f.restartVeto().
		unless(n.awaitsSync(f), ruleOtherJob).
		unless(isOfRole && !n.isMasterKnown, ruleNoLease).       // another node may have the role by now
		unless(f.isBlocked && !f.course.isStuck, ruleLowerLevel) // only another kill shows that a stuck one has stopped
	if f.Kind == levels.FaultStopped {
		return d.after(n.startTime(f))
	}
	d = d.after(n.delayAfterRestart(f))
	if !f.isAtWork() {
		return d
	}

	return d.after(f.workEnd()).after(n.stillAnswersUntil(f))
}

// awaitsSync reports whether the restart for a fault must wait for a sync of that unit, or of one that it follows. Nothing starts beside a
// stop: a dependency would cancel its job, and the unit would be killed. A hung one is killed anyway, so it waits for no start.
func (n *Facts) awaitsSync(f *Fault) bool {
	mustStop := f.Kind == levels.FaultCheck && !f.IsHung() || f.course.isStuck || f.course.stoppingSince != 0

	return f.isSyncing || f.followsSync || n.isSyncStopping || n.hasSync && mustStop
}

// startTime returns when the recovery starts a stopped unit.
func (n *Facts) startTime(f *Fault) due {
	d := due{}.
		unless(f.course.staysStopped(), ruleStopped).      // its files may be in the middle of a restore
		unless(!f.course.seen.hasCauseEnded, ruleUpgrade). // they are being replaced
		unless(n.interruption.isActive, ruleOtherJob)      // the agent may be about to start it for an operator
	if f.course.upgrade != noUpgrade {
		return d.notBefore(n.now, ruleUpgrade)
	}

	return d.notBefore(n.now, ruleSideEffect)
}

// delayAfterRestart separates a restart from the last one.
func (n *Facts) delayAfterRestart(f *Fault) due {
	last := &f.course
	switch isCold := f.check.SinceStart && last.warmUps > 0; {
	case last.at == 0:
		return due{}
	case isCold && f.isAtWork(): // it may be loading its data, which each restart would begin anew
		return due{last.at.Add(Doubling(last.warmUps, steadyTime, n.memory)), ruleWarmUp}
	case isCold: // a slow unit gets enough time in the end
		return due{last.at.Add(Doubling(last.warmUps, 5*time.Second, 80*time.Second)), ruleWarmUp}
	default:
		return due{last.at.Add(retryDelay(last.attempts)), ruleRestartDelay}
	}
}

// stillAnswersUntil gives a unit that still works the time in which the cause may turn out to lie elsewhere. A master without a standby
// and beside no stop could learn nothing by waiting.
func (n *Facts) stillAnswersUntil(f *Fault) due {
	if n.isMaster && n.interruption.until == 0 && !n.hasPeer(func(peer *peerFacts) bool { return peer.CanTakeOver }) {
		return due{}
	}
	lastStop := n.interruption.until.Add(-interruptionGrace)
	d := due{max(f.since, lastStop).Add(busyTime), ruleStillAnswers}
	for i := range n.peers {
		d = d.notBefore(n.peers[i].sharedEndTime(f), ruleEnding)
	}

	return d
}
