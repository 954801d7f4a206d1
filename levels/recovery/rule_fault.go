package recovery

import (
	"cmp"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/internal/decide/clientnet"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/internal/layout"
)

// The terms in which several rules speak of a fault.

// ownStopTime is the shortest TimeoutStopSec= that says that a unit needs its time. A few seconds, as nginx has, do not.
const ownStopTime = 10 * time.Second

// ruleWorking is for a unit that is too busy to answer.
const ruleWorking levels.Rule = "working"

// IsOfMaster reports whether the fault concerns the work of the master, which a standby cannot test.
func (f *Fault) IsOfMaster() bool {
	return f.Target.Group == levels.RoleMaster.String() || f.check.Kind == checkAsClient
}

// isAtWork reports whether a unit fails its check, but answers, uses CPU time or waits for a disk. It may be serving other clients.
func (f *Fault) isAtWork() bool { return f.Unit != "" && f.check.Failure != "" }

// isSilent reports whether a unit that has answered before neither answers nor works.
func (f *Fault) isSilent() bool {
	return f.Kind == levels.FaultCheck && f.Unit != "" && !f.isAtWork() && !f.check.isWeak()
}

// IsHung reports whether a unit is killed instead of stopped. A process that neither answers nor works would ignore SIGTERM, and clients
// would wait for the timeout. A unit with a configured or a long stop time is spared, because it may need that time to save its data.
func (f *Fault) IsHung() bool {
	return f.isSilent() && !f.hasOwnTimeout && f.check.StopTime < ownStopTime
}

// awaitsVerdict reports whether the unit does not serve, but is still being restarted or in its start period.
func (f *Fault) awaitsVerdict() bool { return f.check.IsNotServing }

// isRestarting reports whether the unit is down only because the recovery has stopped it.
func (f *Fault) isRestarting() bool { return f.isSyncing && f.course.isStoppedForRestart() }

// isUnconfirmable reports whether the check is minor or has never passed, and runs on no other node. Such a check may have a typo, which
// must not interrupt a service that works.
func (f *Fault) isUnconfirmable() bool { return f.check.isWeak() && f.runsHereAlone }

// workEnd returns until when a service of the master alone may fail its check while it works without pause. Its stop would have to
// wait for the same work, so a move or a restart would only add to the outage.
func (f *Fault) workEnd() due {
	if !f.check.IsOccupied || !f.runsHereAlone || f.check.StopTime == 0 { // only its own TimeoutStopSec= says that it may take long
		return due{}
	}
	limit := min(f.check.StopTime, cmp.Or(f.stopLimit, f.check.StopTime))

	return due{f.since.Add(min(limit, never.Sub(f.since))), ruleWorking}
}

// has reports whether the node has the fault too.
func (p *peerFacts) has(fault levels.Fault) bool { return p.subjects[subjectOf(fault)] }

// hasFailedWith reports whether the node had the fault when it gave up the role.
func (p *peerFacts) hasFailedWith(f *Fault) bool { return p.Standing.Failed&f.bits == f.bits }

// hasPeer reports whether another node satisfies the condition.
func (n *Facts) hasPeer(is func(*peerFacts) bool) bool { return n.findPeer(is) != nil }

// findPeer returns the first such node, or nil.
func (n *Facts) findPeer(is func(*peerFacts) bool) *peerFacts {
	for i := range n.peers {
		if is(&n.peers[i]) {
			return &n.peers[i]
		}
	}

	return nil
}

// isMeasuredElsewhere reports whether a standby runs the same unit or check, and so shows whether it would do better. Lost pings are not
// measured in that way, because a path that loses some packets passes on each node at times.
func (n *Facts) isMeasuredElsewhere(f *Fault) bool {
	isOfUnitOrCheck := f.Kind == levels.FaultCheck || f.Kind == levels.FaultUnit || f.Kind == levels.FaultStopped

	return isOfUnitOrCheck && !f.isBlocking && !f.runsHereAlone && f.check.Kind != checkByPing && !n.mayBeLoad(f)
}

// mayBeLoad reports whether a unit is too busy to accept its clients, or to answer them ever since it got them. A standby has none.
// Otherwise a busy unit has another fault, such as a proxy that keeps trying a dead backend.
func (n *Facts) mayBeLoad(f *Fault) bool {
	cameWithClients := f.isRelapse || f.since < n.masterSince.Add(busyTime)

	return f.check.Failure == levels.CheckBusy && (f.check.HasBacklog || cameWithClients)
}

// isAnew reports whether the fault is a new incident, so that the failures of earlier masters must not delay a failover. That is so if the
// service had worked here for steadyTime. It is also so the first time that a service which did run here no longer starts.
func (n *Facts) isAnew(f *Fault) bool {
	hasStoppedStarting := f.since > n.masterSince && f.course.start.hasFailed() && !f.course.isOwed

	return !n.hasRun && (n.wasSteady(f) || hasStoppedStarting && !f.wasGivenUpFor)
}

func (n *Facts) wasSteady(f *Fault) bool {
	return f.since >= n.masterSince.Add(steadyTime) && !f.isRelapse && !f.check.SinceStart
}

// restartMayHelp reports whether a restart is possible, and none has shown that the fault outlasts it.
func (n *Facts) restartMayHelp(f *Fault) bool {
	hasUsedAllAttempts := f.course.attempts >= vainRestarts && !f.isSyncing // the last one may still succeed
	wasInVain := f.course.start.hasFailed() || f.course.isStuck || hasUsedAllAttempts
	outlastsIt := f.check.SinceStart || wasInVain && f.course.isRecent(n.now)
	mayRepairHere := f.isRestartable() && f.Kind != levels.FaultStopped && !outlastsIt

	return mayRepairHere || f.awaitsVerdict() || f.mayNodeRepair
}

// isDown reports whether the fault is a fact of this node that no load and no other server can cause, and that outlasts a restart.
func (n *Facts) isDown(f *Fault) bool {
	if f.Kind == levels.FaultCheck && f.Unit == "" || f.Kind == levels.FaultComponent { // nothing says what such a check or program depends on
		return f.check.Kind == checkOfLink || f.isBlocking
	}

	return !f.isAtWork() && !f.check.isWeak() && !n.restartMayHelp(f)
}

// needsMove reports whether clients suffer from the fault, and a restart in place is not the better first try.
func (n *Facts) needsMove(f *Fault) bool {
	return f.handicap.AffectsClients() && (f.isAtWork() || !n.restartMayHelp(f))
}

// servesDespite reports whether all clients get something.
func (n *Facts) servesDespite(f *Fault) bool {
	cutsOffClients := f.handicap.IsUnreachable() && !n.mayBeEmptyNetwork(f)

	return !f.handicap.AffectsClients() || !cutsOffClients && n.servesClients
}

// A network check may fail because of this node, or because nobody is there to answer. The answers that the other nodes get tell which.

// mayBeEmptyNetwork reports whether a network check may fail only because the other machines on that network are off: no node gets an
// answer there, while another interface of this node does. A failover would interrupt the clients of that interface in vain.
func (n *Facts) mayBeEmptyNetwork(f *Fault) bool {
	isAnswered := func(peer *peerFacts) bool { return peer.CanTakeOver && peer.Standing.Answered&f.portBit != 0 }

	return f.check.sensor() == clientnet.Neighbors && n.standing.Answered != 0 && !n.hasPeer(isAnswered)
}

// judgesPort reports whether the check is the best evidence of a dead switch port. A ping also fails when only its target is down, so it
// counts only if no network check has a machine to ask.
func (n *Facts) judgesPort(f *Fault) bool {
	return f.check.sensor() == clientnet.Neighbors || f.check.sensor() == clientnet.Ping && !n.asksNeighbors
}

// MayLackStopped reports whether a service of the master has not worked since the configuration has stopped another one, here or on the
// last master. That prolongs the interruption for as long as the stop lasts. If all have gone on working, a service that is stopped for
// good ends no failover.
func (n *Facts) MayLackStopped() bool {
	mayLack := func(f *Fault) bool {
		hasFollowed := n.hasPeer(func(peer *peerFacts) bool { return peer.hasFailedWith(f) })

		return f.Unit != "" && layout.IsService(f.Unit) && f.runsHereAlone && (n.isKeptInGrace || hasFollowed)
	}

	return n.isKeptInGrace && n.awaitsOwnVerdict || slices.ContainsFunc(n.faults, mayLack)
}
