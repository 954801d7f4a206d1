package recovery

import (
	"cmp"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/levels"
)

const (
	// settleTime lets gossip tell the master that another node has the same fault. Clients do not wait for it.
	settleTime = 200 * time.Millisecond
	// riseTime is how far apart a shared fault may begin or end on two nodes, as when they boot or a switch starts its ports. Without this
	// margin, the node that notices first would cause a needless failover.
	riseTime = 2 * time.Second
	// pauseTime is how much longer a service of all nodes may be stopped or restarting if its failover would stop other services. It covers
	// the hooks of a certificate's renewal.
	pauseTime = 5 * time.Second
	// doubtTime is how long the master waits for a successor whose check has no result yet, and which may turn out to have the same fault.
	doubtTime = 20 * time.Second
)

// The rules that forbid or delay a move which the table allows.
const (
	ruleNoLease      levels.Rule = "no lease"
	ruleStuckUnit    levels.Rule = "stuck unit"
	ruleNoSuccessor  levels.Rule = "no successor"
	ruleSameFault    levels.Rule = "same fault"
	ruleNoGain       levels.Rule = "no gain"
	ruleDoubt        levels.Rule = "doubt"
	ruleRefused      levels.Rule = "refused"
	ruleSlowStart    levels.Rule = "slow start"
	ruleNewMaster    levels.Rule = "new master"
	ruleEnding       levels.Rule = "ending"
	ruleSettling     levels.Rule = "settling"
	ruleUncertain    levels.Rule = "uncertain"
	ruleSteppedDown  levels.Rule = "stepped down"
	ruleFailback     levels.Rule = "failback"
	ruleSwitchedOver levels.Rule = "switched over"
)

// Move is a switchover.
type Move struct {
	due

	// To is empty if there is no node to move to.
	To levels.NodeID
	// Cause is nil for a failback.
	Cause *Fault
	// LetsGo means that the target cannot be asked, so the master steps down instead.
	LetsGo bool

	// retryAt delays another request after a refusal or a failed move. The move is never due before.
	retryAt levels.Instant
	// expected is the handicap that the target may turn out to have.
	expected levels.Handicap
	// failures is 1 if the target has failed as master with the same cause, of which a standby cannot show the repair.
	failures int
}

// mastersVeto applies the rules that forbid every move.
func (n *Facts) mastersVeto() due {
	return due{}.
		unless(!n.isMasterKnown, ruleNoLease). // no other node can be elected
		unless(n.hasStuckUnit, ruleStuckUnit)  // the next master would run beside it
}

// planMove returns the first move to a node that would serve better, to the best one if several are due. Without one it returns the
// failback.
func (n *Facts) planMove(faults []*Fault) Move {
	best := Move{at: never}
	if !n.isMaster || n.mastersVeto().at == never {
		return best
	}
	// Beginning after this node lets the role go round if all nodes have failed.
	first := max(slices.IndexFunc(n.peers, func(peer peerFacts) bool { return !peer.IsPreferred }), 0)
	for i := range n.peers {
		peer := &n.peers[(first+i)%len(n.peers)]
		moves := slices.DeleteFunc(n.movesTo(peer, faults), func(move Move) bool { return move.at == never })
		if len(moves) == 0 {
			continue
		}
		next := slices.MinFunc(moves, func(a, b Move) int { return cmp.Compare(a.at, b.at) })
		order := cmp.Or(cmp.Compare(next.at, best.at), cmp.Compare(next.retryAt, best.retryAt), cmp.Compare(next.expected, best.expected),
			cmp.Compare(next.failures, best.failures))
		isSoundVice := next.To == n.vice && peer.Standing.Lacked == 0 // it has started the most already
		if order < 0 || order == 0 && isSoundVice {
			best = next
		}
	}
	if failback := n.planFailback(); best.To == "" && failback.at != never {
		return failback
	}

	return best
}

// planFailback has no target unless failback is set and a preferred node is fit.
func (n *Facts) planFailback() Move {
	steady := n.findPeer(func(peer *peerFacts) bool { return peer.SteadySince != 0 })
	yielded := n.findPeer(func(peer *peerFacts) bool {
		return peer.IsPreferred && peer.Standing.Yielded && peer.CanTakeOver && len(peer.Faults) == 0
	})
	switch {
	case n.failback <= 0 || steady == nil && yielded == nil:
		return Move{at: never}
	case steady == nil: // a failback would undo what an operator has chosen
		return Move{To: yielded.Node, due: due{never, ruleSwitchedOver}}
	}
	d := due{max(steady.SteadySince, n.masterSince).Add(n.failback), ruleFailback}

	return Move{To: steady.Node, due: d.notBefore(steady.retryAt, ruleRefused).unless(n.keepsStop, ruleKeptStop)}
}

// movesTo returns for each fault when it moves the role to the peer. A standby looks healthy merely because it does not run the master's
// services. So if a fault of those services is no reason to move, the peer is assumed to have it too. Otherwise that fault would make a
// worse peer look better.
func (n *Facts) movesTo(peer *peerFacts, faults []*Fault) []Move {
	own := handicapOf(faults)
	isLastResort := peer.IsLastResort && own.AffectsClients()                         // another configuration is better than no service
	areBothInitializing := peer.IsInitializing && n.state == levels.StateInitializing // its init may be waiting for that of this master
	mayTakeOver := peer.CanTakeOver || isLastResort || areBothInitializing || peer.MayClaim
	moves := make([]Move, len(faults))
	var assumed levels.Handicap
	for i, f := range faults {
		allowed := n.moveAllowed(f)
		isShared := peer.has(f.Fault)
		hasNotStartedThere := peer.has(levels.Fault{Kind: levels.FaultStart, Name: f.Unit}) && n.restartMayHelp(f)
		isRestarting := f.IsOfMaster() && f.isRestarting()
		staysAnyway := f.IsOfMaster() && allowed.at == never || isRestarting
		if !isShared && staysAnyway { // a shared one is part of the peer's handicap already
			assumed = assumed.Plus(f.handicap)
		}
		moves[i] = Move{To: peer.Node, Cause: f, due: allowed.
			unless(!mayTakeOver, ruleNoSuccessor).
			unless(isShared || hasNotStartedThere, ruleSameFault).
			unless(isRestarting, levels.RuleRestarting)}
	}
	theirs := peer.Standing.Handicap.Plus(assumed)
	mayBeBetter := theirs == own || peer.MayClaim // the faults of an unheard node may have ended
	for i, f := range faults {
		isOfService := f.handicap >= levels.HandicapService && !f.handicap.IsUnreachable()
		risksNothing := isOfService && n.isDown(f) && !n.servesClients // no client would notice a vain try
		mayGain := theirs < own || mayBeBetter && risksNothing
		moves[i].due = moves[i].unless(!mayGain, ruleNoGain)
		n.weighMove(&moves[i], peer, assumed, own)
	}

	return moves
}

// weighMove adds the waits of a move to a peer that looks healthier. It waits if the peer's checks have no result yet, or if the peer has
// failed as master, because the role might otherwise come straight back.
func (n *Facts) weighMove(move *Move, peer *peerFacts, assumed, own levels.Handicap) {
	standing := &peer.Standing
	f := move.Cause
	remembered := standing.Handicap.Plus(max(assumed, standing.Lacked))
	move.expected = remembered.Plus(standing.Doubted)
	if f.IsOfMaster() && peer.hasFailedWith(f) {
		move.failures = 1
	}
	d := move.after(n.ownFaultTime(peer, f))
	switch mayBeAsBad := standing.Handicap.Plus(assumed).Plus(standing.Doubted) >= own; {
	case standing.Doubted.AffectsClients() && !f.handicap.AffectsClients(): // clients could only lose
		d = d.notBefore(never, ruleDoubt)
	case mayBeAsBad && !f.runsHereAlone && !f.check.NeverPassed: // its verdict will show whether the move gains anything
		d = d.notBefore(f.since.Add(doubtTime+f.timing.RiseLag), ruleDoubt)
	}
	hasFailedBefore := peer.hasFailedWith(f) || f.wasGivenUpFor // the latter, or two faults would cause endless failovers
	if hasFailedBefore && remembered >= own && !n.isAnew(f) {   // only a repair of the peer would make it better
		d = d.notBefore(n.nextTurn(f), levels.RuleNextTurn)
	}
	startsAgain := f.Kind == levels.FaultUnit && f.isRestartable() && !f.course.start.hasFailed()
	wouldHandBack := standing.Lacked >= own && !peer.hasFailedWith(f) // it could not run another service
	d = d.unless(startsAgain && wouldHandBack && n.servesClients, ruleNoGain)
	if peer.IsLastResort { // any other node goes first
		move.expected = ^levels.Handicap(0)
	}
	move.LetsGo = peer.MayClaim
	if move.LetsGo {
		d = d.after(n.letGoTime(peer, f))
	} else {
		move.retryAt = peer.retryAt
	}
	move.due = d.notBefore(move.retryAt, ruleRefused)
	move.at = max(move.at, n.now) // of the moves that are due, the one to the best node wins
}

// ownFaultTime returns when the fault is known to affect only this node. The peer may notice the beginning of a shared fault later, and its
// end earlier. A failover during either gap would interrupt clients for nothing.
func (n *Facts) ownFaultTime(peer *peerFacts, f *Fault) due {
	d := due{f.since.Add(f.grace), ruleSlowStart}.after(f.workEnd())
	if n.hasRun { // it gives the role back without asking the peer, and may not know yet that an operator has chosen it
		d = d.notBefore(n.runStarted.Add(riseTime), ruleNewMaster)
	}
	if f.runsHereAlone { // the peer will never notice it
		return d
	}
	if f.handicap <= levels.HandicapHalfService { // no client waits for this move
		d = d.notBefore(f.since.Add(settleTime), ruleSettling)
	}

	return d.notBefore(peer.sharedEndTime(f), ruleEnding)
}

// sharedEndTime gives a fault that has just ended on the peer the time to end here too. There is no wait if the peer had the fault long
// before this node, as with a check that passes only on the primary of a database.
func (p *peerFacts) sharedEndTime(f *Fault) levels.Instant {
	lag := f.timing.RiseLag + riseTime
	if p.ImprovedAt <= f.since || p.WorsenedAt.Add(lag) < f.since {
		return 0
	}

	return p.ImprovedAt.Add(lag)
}

// letGoTime returns when a master steps down for a node that it cannot reach. If that node is dead, all services stop in vain, so the fault
// must be certain and must affect clients. For the same reason, a second attempt needs a complete outage. In a pair, a fault from before
// this mastership counts as a first attempt, because the other node could have taken the role then; a failed move is exempt.
func (n *Facts) letGoTime(peer *peerFacts, f *Fault) due {
	isOld := peer.IsTwin && f.since <= n.masterSince && !n.hasFailedMove
	hasSteppedDownInVain := f.wasLetGoFor && !n.wasSteady(f)
	isTried := isOld || n.hasRun || hasSteppedDownInVain
	isCertain := n.isDown(f) || n.judgesPort(f)
	isPeerOff := f.check.isOfReach() && n.isPeerLost && len(n.peers) == 1 // the clients of that other network would lose their service in vain
	d := due{}.
		unless(!isCertain || !f.handicap.AffectsClients(), ruleUncertain).
		unless(isPeerOff, ruleNoSuccessor).
		unless(isTried && n.servesDespite(f), ruleSteppedDown)
	if isTried {
		return d.notBefore(n.masterSince.Add(roundTime), ruleSteppedDown)
	}

	return d
}
