package recovery

import (
	"cmp"
	"time"

	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/internal/layout"
)

// The recovery acts on the faults of this node until they are gone. If other nodes run the same unit or check, it believes their results.
// Otherwise it tries once, looks, and remembers. The table below says what may be done about a fault. A move then needs a node that would
// serve better (rule_move.go), and goes before a restart in place (rule_restart.go).

const (
	// atOnce is the time of a step that the table does not delay.
	atOnce levels.Instant = 0
	// forcedTime is how long the role stays where an operator has forced it, although clients are not served there.
	forcedTime = 30 * time.Second
	// roundTime is the time in which each other node gets a try while no client is served.
	roundTime = 40 * time.Second
)

// The rows of the table.
const (
	ruleWeakCheck      levels.Rule = "weak check"
	ruleReportOnly     levels.Rule = "report only"
	ruleShared         levels.Rule = "shared"
	ruleKeptStop       levels.Rule = "kept stop"
	ruleInterrupted    levels.Rule = "interrupted"
	ruleRestartOnly    levels.Rule = "restart only"
	ruleForced         levels.Rule = "forced"
	ruleDownEverywhere levels.Rule = "down everywhere"
	ruleFlapLimit      levels.Rule = "flap limit"
	ruleOwnFault       levels.Rule = "own fault"
)

// row is a row of the table in cssc-recovery(7).
type row struct {
	// rule is its name.
	rule levels.Rule
	// moveAt is the earliest time of a move.
	moveAt levels.Instant
	// restartAt adds to the waits that hold for every restart.
	restartAt levels.Instant
}

// rowOf returns the first row that applies.
func (n *Facts) rowOf(f *Fault) row {
	switch setting := n.settingFor(f); {
	case f.isUnconfirmable():
		return row{ruleWeakCheck, never, never}
	case setting == FailureReport:
		return row{ruleReportOnly, never, never}
	case f.isOptional:
		return row{ruleOptional, never, atOnce}
	case f.isNew:
		return row{ruleNewService, never, atOnce}
	case n.isShared(f) && (f.isAtWork() || n.nextTurn(f) == never): // some clients are served, and a move would only interrupt them
		return row{ruleShared, never, n.sharedRestartTime(f)}
	case n.keepsStop && f.handicap < levels.HandicapAllServices:
		// the next master would undo the stop; only a fault of the whole node is worth that
		return row{ruleKeptStop, never, atOnce}
	case n.mayFollowFromStop(f):
		return row{ruleInterrupted, never, atOnce}
	case setting == FailureRestart:
		return row{ruleRestartOnly, never, atOnce}
	case n.wasForced && f.since <= cmp.Or(n.electedAt, n.masterSince): // an operator has chosen this node although it had the fault
		return row{ruleForced, n.forcedMoveTime(f), atOnce}
	case n.isShared(f) && (f.dampedUntil == 0 || !n.followsAddress(f)): // only a try shows a repair, unless the clients bring the fault
		return row{ruleDownEverywhere, n.nextTurn(f), atOnce}
	case f.dampedUntil != 0 && n.canWait(f):
		return row{ruleFlapLimit, f.dampedUntil, atOnce}
	default:
		return row{ruleOwnFault, atOnce, atOnce}
	}
}

// moveAllowed returns when the table allows a move. It begins with the fault, so that no wait which had ended before takes the row's place.
func (n *Facts) moveAllowed(f *Fault) due {
	row := n.rowOf(f)

	return due{max(f.since, row.moveAt), row.rule}
}

// restartDue returns when the unit of the fault is restarted.
func (n *Facts) restartDue(f *Fault) due {
	row := n.rowOf(f)

	return due{max(f.since, row.restartAt), row.rule}.after(n.restartTime(f))
}

// settingFor returns on_member_failure, which concerns neither the checks of the node nor a start that has failed.
func (n *Facts) settingFor(f *Fault) FailureAction {
	isOfNode := f.Kind != levels.FaultComponent && f.Unit == ""
	if f.isBlocking || isOfNode || f.isUnstarted {
		return FailureSwitchover
	}

	return n.onFailure
}

// isShared reports whether a failover would not help: the last master had the same fault, or every possible successor has it now. If the
// process still answers here, a successor on which its unit has failed counts too, because a restart here might fail in the same way.
func (n *Facts) isShared(f *Fault) bool {
	has := func(peer *peerFacts) bool {
		return peer.has(f.Fault) || f.isAtWork() && peer.has(levels.Fault{Kind: levels.FaultUnit, Name: f.Unit})
	}
	lacks := func(peer *peerFacts) bool { return peer.CanTakeOver && !has(peer) }

	return n.followsFrom(f) != "" || n.hasPeer(has) && !n.hasPeer(lacks)
}

// followsFrom returns a node that has given up the role for the same fault, or "" if that says nothing about another move.
func (n *Facts) followsFrom(f *Fault) levels.NodeID {
	former := n.findPeer(func(peer *peerFacts) bool { return peer.hasFailedWith(f) })
	if former == nil || !n.isMaster || !n.heedsEarlierTry(f) {
		return ""
	}

	return former.Node
}

// heedsEarlierTry reports whether the failure of an earlier master predicts that of the next one.
func (n *Facts) heedsEarlierTry(f *Fault) bool {
	switch {
	case n.isDown(f): // a fact of this node, such as a unit that does not start
		return false
	case n.isMeasuredElsewhere(f): // the present results count, until flap_limit shows that they mislead
		return f.dampedUntil != 0 && !n.isAnew(f)
	default: // each wave of load, or hiccup of a shared backend, would otherwise stop a process that still serves its other clients
		return f.check.Failure == levels.CheckBusy || f.isAtWork() && f.cameWithRole || !n.isAnew(f)
	}
}

// sharedRestartTime handles a fault that other nodes have too. A process that still works is not restarted while it has clients, because
// the cause is probably elsewhere. A standby without clients risks nothing, so it tries a restart in the end.
func (n *Facts) sharedRestartTime(f *Fault) levels.Instant {
	switch {
	case !f.isAtWork():
		return atOnce
	case n.isMaster, n.hasOtherClients && layout.IsOfAllRoles(f.Target):
		return never
	default:
		return f.since.Add(n.memory)
	}
}

// mayFollowFromStop reports whether a service may fail merely because another one is stopped or being restarted. A standby that runs it
// shows whether that is so.
func (n *Facts) mayFollowFromStop(f *Fault) bool {
	isOfUnit := (f.Kind == levels.FaultUnit || f.Kind == levels.FaultCheck) && f.Unit != ""
	deservesRestart := n.hasKeptStopped && layout.IsService(f.Unit) && n.restartMayHelp(f) // it shows whether the service needs that one

	return isOfUnit && !f.isBlocking && (f.isBesideStop || deservesRestart) && !n.isMeasuredElsewhere(f)
}

// forcedMoveTime returns when the role leaves an unhealthy node that an operator has chosen. A check may be wrong, so only a certain fault
// that clients notice overrules the operator.
func (n *Facts) forcedMoveTime(f *Fault) levels.Instant {
	isOfInterface := f.check.Kind == checkOfLink || f.check.Kind == checkOfPort
	isCertain := f.Kind == levels.FaultUnit || f.Kind == levels.FaultMissing || f.Kind == levels.FaultStopped || isOfInterface
	if !isCertain || !f.handicap.AffectsClients() {
		return never
	}

	return n.masterSince.Add(forcedTime)
}

// followsAddress reports whether a unit works on the standbys, but fails on each node soon after it has got the clients.
func (n *Facts) followsAddress(f *Fault) bool {
	hasStarted := f.Unit != "" && f.Kind != levels.FaultStopped && !f.course.start.hasFailed()
	worksAgain := func(peer *peerFacts) bool { return peer.hasFailedWith(f) && !peer.has(f.Fault) }

	return hasStarted && n.isMeasuredElsewhere(f) && !n.isAnew(f) && n.hasPeer(worksAgain)
}

// nextTurn returns when the cluster fails over again to a node that has failed before. That node may have been repaired, but only an
// attempt shows that. While clients are still served there is no such attempt, because each one would interrupt them.
func (n *Facts) nextTurn(f *Fault) levels.Instant {
	if f.awaitsOperator || n.servesDespite(f) {
		return never
	}
	since := max(n.masterSince, f.since)
	if f.isRelapse && f.Kind == levels.FaultUnit { // one that is active for a moment after each restart would never have its turn
		since = n.masterSince
	}

	return since.Add(roundTime / time.Duration(len(n.peers)))
}

// canWait reports whether the limit of moves applies to a fault. It does not to an outage that only a move can end.
func (n *Facts) canWait(f *Fault) bool {
	return !f.handicap.AffectsClients() || n.restartMayHelp(f) && !n.isMeasuredElsewhere(f) || n.followsAddress(f)
}
