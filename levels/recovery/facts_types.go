package recovery

import (
	"cmp"
	"time"

	"github.com/cssc-ha/cssc/levels"
)

// Facts is all that the rules know of the node at one moment. It shares nothing that a later step changes, and no rule changes it.
type Facts struct {
	// now is that moment.
	now levels.Instant
	// state is that of the node.
	state levels.NodeState
	// vice is the vice, unless that is this node.
	vice levels.NodeID
	// isMaster means that this node has the role, and that no other node has replaced it.
	isMaster bool
	// isMasterKnown is false while the election has no master.
	isMasterKnown bool
	// isLocked means that an operator has disqualified the node.
	isLocked bool
	// isPaused means that an operator has paused the cluster.
	isPaused bool
	// letsGo means that the node is stepping down for one that it cannot ask.
	letsGo bool

	// onFailure is on_member_failure for the present role.
	onFailure FailureAction
	// failback is how long a preferred node must be fit before it gets the role back; 0 = never.
	failback time.Duration
	// memory is how long a failure counts.
	memory time.Duration

	// hasRun means that a sequence is in progress.
	hasRun bool
	// runStarted is when it began.
	runStarted levels.Instant
	// isIdle means that no run, release or operation is about to change the units.
	isIdle bool
	// mayRetreat means that the node starts as master, and is either blocked or in the midst of its promote.
	mayRetreat bool
	// hasSync means that units are being started or restarted outside a run.
	hasSync bool
	// isSyncStopping means that some are being stopped for a restart.
	isSyncStopping bool

	// faults make the node unfit. A unit occurs once, with its worst fault.
	faults []*Fault
	// idle are the members that are only started like faults: deferred, new, optional, or stopped where no other node runs them.
	idle []*Fault
	// exemptions say why the other units and checks that do not work are no faults.
	exemptions []levels.Decision
	// ended are the ended members, and then the components that are unhealthy or not ready.
	ended []levels.MemberView
	// standing is what the node tells its peers.
	standing levels.Standing
	// servesClients means that a change of master would interrupt anything that works, or that is about to.
	servesClients bool
	// hasOtherClients means that the node is the master of another group.
	hasOtherClients bool
	// keepsStop means that somebody is stopping or has stopped a unit that the next master would start.
	keepsStop bool
	// hasKeptStopped means that the configuration keeps a service stopped which those of this master may need.
	hasKeptStopped bool
	// isKeptInGrace means that the present interruption concerns such a service.
	isKeptInGrace bool
	// awaitsOwnVerdict means that a check of a service of the master alone has no verdict.
	awaitsOwnVerdict bool
	// hasStuckUnit means that a unit of the master has survived SIGKILL.
	hasStuckUnit bool
	// interruption is the stop or restart for which other services may be waiting.
	interruption interruption
	// asksNeighbors means that a network check has a machine to ask.
	asksNeighbors bool
	// isPeerLost means that the only other node on a network that works has stopped answering there.
	isPeerLost bool

	// peers are the other eligible nodes, in the order of the node table.
	peers []peerFacts
	// masterSince is when this node became a ready master.
	masterSince levels.Instant
	// electedAt is when its promote began.
	electedAt levels.Instant
	// wasForced means that an operator has moved the role away from the last master.
	wasForced bool
	// requestOpenUntil is 0 unless a request for a move has no answer yet.
	requestOpenUntil levels.Instant
	// hasFailedMove means that a move has failed lately.
	hasFailedMove bool
	// backoff is nil unless promote has failed lately.
	backoff *levels.PromoteBackoff
}

// Fault is a fault of this node, with all that the rules know about it.
type Fault struct {
	levels.Fault

	// Unit is the unit that has failed, or that the check or the component belongs to.
	Unit string
	// Target is its active target, if it has one.
	Target levels.Target

	// handicap is how much it weighs.
	handicap levels.Handicap
	// check is zero unless the fault is one of a check.
	check check
	// timing is that of the check.
	timing CheckTiming
	// portBit is that of the check in Standing.Answered, or 0.
	portBit uint8
	// bits are those of the fault in Standing.Failed.
	bits uint32
	// isBlocking means that it keeps init, or a promote to master, from continuing.
	isBlocking bool
	// awaitsOperator means that its policy wants no automatic retry.
	awaitsOperator bool
	// isOptional marks a crashed member that is only restarted.
	isOptional bool
	// since is when it began.
	since levels.Instant
	// grace is how long it may last before it moves the role.
	grace time.Duration
	// isRequested means that the unit is only being stopped or restarted on request, which says nothing about the node.
	isRequested bool
	// isRelapse means that it has begun less than steadyTime after its end.
	isRelapse bool
	// wasGivenUpFor means that the node had it when it last gave up the role.
	wasGivenUpFor bool
	// cameWithRole means that it has lately followed the role to this node.
	cameWithRole bool
	// dampedUntil is 0 unless the node has reached its limit of moves for it.
	dampedUntil levels.Instant
	// wasLetGoFor means that the node has lately stepped down for it.
	wasLetGoFor bool

	// course is how the unit has stopped, and how its restarts have gone.
	course course
	// runsHereAlone means that it is one of the master, of which the vice shows nothing.
	runsHereAlone bool
	// isNew means that the unit has never run on any node.
	isNew bool
	// isUnstarted means that a run has continued without the unit, which has not started since.
	isUnstarted bool
	// isOfActiveTarget means that the unit should run here.
	isOfActiveTarget bool
	// isBlocked means that a lower member keeps the unit from starting.
	isBlocked bool
	// isSyncing means that a sync restarts the unit, or starts it now.
	isSyncing bool
	// followsSync means that the same holds for a lower member which has ended.
	followsSync bool
	// isBesideStop means that another service is stopped or being restarted, or has just been.
	isBesideStop bool
	// hasOwnTimeout means that the configuration gives the unit a time limit of its own.
	hasOwnTimeout bool
	// stopLimit is the time that an occupied unit has to stop for a restart, or 0 if that is left to systemd.
	stopLimit time.Duration
	// mayNodeRepair means that the default group has yet to find out whether a restart ends it.
	mayNodeRepair bool
}

// origin is the same for all faults of one unit.
func (f *Fault) origin() levels.Fault { return levels.Fault{Name: cmp.Or(f.Unit, f.Name)} }

func (f *Fault) key() faultKey { return keyOf(f.Fault) }

// peerFacts is what the rules know of another node.
type peerFacts struct {
	PeerState

	// subjects has what is broken there.
	subjects map[faultKey]bool
	// retryAt is when it may be asked again to take over.
	retryAt levels.Instant
}
