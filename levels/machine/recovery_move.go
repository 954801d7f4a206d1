package machine

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
)

const (
	// settleTime lets gossip tell the master that another node has the same fault. Clients do not wait for it.
	settleTime = 200 * time.Millisecond
	// riseTime is how far apart a shared fault may begin or end on two nodes, as when they boot or a switch starts its ports. Without this
	// margin, the node that notices first would cause a needless failover.
	riseTime = 2 * time.Second
	// doubtTime is how long the master waits for a successor whose check has no result yet, and which may turn out to have the same fault.
	doubtTime = 20 * time.Second
	// moveAnswerTimeout bounds the wait for the switchover or its refusal.
	moveAnswerTimeout = 5 * time.Second
)

// The rules that forbid or delay a move which the table allows.
const (
	ruleNoLease       levels.Rule = "no lease"
	ruleStuckUnit     levels.Rule = "stuck unit"
	ruleNoSuccessor   levels.Rule = "no successor"
	ruleSameFault     levels.Rule = "same fault"
	ruleSilentNetwork levels.Rule = "silent network"
	ruleNoGain        levels.Rule = "no gain"
	ruleDoubt         levels.Rule = "doubt"
	rulePingDoubt     levels.Rule = "ping doubt"
	ruleRestartFirst  levels.Rule = "restart first"
	ruleFailedPeer    levels.Rule = "failed peer"
	ruleWarmUp        levels.Rule = "warm-up"
	ruleRefused       levels.Rule = "refused"
	ruleSlowStart     levels.Rule = "slow start"
	ruleNewMaster     levels.Rule = "new master"
	ruleSpreading     levels.Rule = "spreading"
	ruleOldVerdicts   levels.Rule = "old verdicts"
	ruleSettling      levels.Rule = "settling"
	ruleEnding        levels.Rule = "ending"
	ruleUncertain     levels.Rule = "uncertain"
	ruleSteppedDown   levels.Rule = "stepped down"
	rulePeerLost      levels.Rule = "peer lost"
	ruleDeadPorts     levels.Rule = "dead ports"
	ruleReturnedPeer  levels.Rule = "returned peer"
	ruleFailback      levels.Rule = "failback"
	ruleSwitchedOver  levels.Rule = "switched over"
)

// plannedMove is a switchover. It has no target if there is none, and no cause if it is a failback.
type plannedMove struct {
	due

	to    levels.NodeID
	cause *localFault
	// retryAt delays another request after a refusal or a failed move. The move is never due before.
	retryAt levels.Instant
	// expected is the handicap that the target may turn out to have.
	expected levels.Handicap
	// failures is 1 if the target has failed as master with the same cause, of which a standby cannot show the repair.
	failures int
	// letsGo means that the target cannot be asked, so the master steps down instead.
	letsGo bool
}

// mastersVeto applies the rules that forbid every move.
func (m *Machine) mastersVeto() due {
	isStuck := func(r UnitRestart) bool {
		return r.IsStuck && m.hasEnded(r.Unit) && m.wantedBy(levels.RoleMaster, r.Unit)
	}

	return due{}.unless(!m.state.MasterKnown, ruleNoLease).unless(slices.ContainsFunc(m.state.Recovery.Restarts, isStuck), ruleStuckUnit)
}

// planMove returns the first move to a node that would serve better, to the best one if several are due. Without one it returns the
// failback.
func (m *Machine) planMove(faults []localFault) plannedMove {
	best, peers := plannedMove{due: due{at: never}}, m.peers()
	if !m.isMaster() || m.mastersVeto().at == never {
		return best
	}
	// Beginning after this node lets the role go round if all nodes have failed.
	first := max(slices.IndexFunc(peers, func(peer PeerState) bool { return !peer.IsPreferred }), 0)
	for _, peer := range slices.Concat(peers[first:], peers[:first]) {
		moves := slices.DeleteFunc(m.movesTo(&peer, faults), func(move plannedMove) bool { return move.at == never })
		if len(moves) == 0 {
			continue
		}
		next := slices.MinFunc(moves, func(a, b plannedMove) int { return cmp.Compare(a.at, b.at) })
		order := cmp.Or(cmp.Compare(next.at, best.at), cmp.Compare(next.retryAt, best.retryAt), cmp.Compare(next.expected, best.expected),
			cmp.Compare(next.failures, best.failures))
		isSoundVice := next.to == m.state.Vice && peer.Standing.Lacked == 0
		if order < 0 || order == 0 && isSoundVice {
			best = next
		}
	}
	if failback := m.planFailback(); best.to == "" && failback.at != never {
		return failback
	}

	return best
}

// planFailback has no target unless failback is set and a preferred node is fit.
func (m *Machine) planFailback() plannedMove {
	peers, delay := m.peers(), m.state.Config.Recovery.Failback
	i := slices.IndexFunc(peers, func(peer PeerState) bool { return peer.SteadySince != 0 })
	yielded := slices.IndexFunc(peers, func(peer PeerState) bool {
		return peer.IsPreferred && peer.Standing.Yielded && peer.CanTakeOver && len(peer.Faults) == 0
	})
	switch {
	case delay <= 0 || i < 0 && yielded < 0:
		return plannedMove{due: due{at: never}}
	case i < 0: // observePeers does not count such a node as steady
		return plannedMove{to: peers[yielded].Node, due: due{never, ruleSwitchedOver}}
	}
	steady := due{max(peers[i].SteadySince, m.state.Recovery.MasterSince).Add(delay), ruleFailback}

	return plannedMove{to: peers[i].Node, due: steady.notBefore(m.retryTime(peers[i].Node), ruleRefused).unless(m.keepsStop(), ruleKeptStop)}
}

// movesTo returns for each fault when it moves the role to the peer. A standby looks healthy merely because it does not run the master's
// services. So if a fault of those services is no reason to move, the peer is assumed to have it too. Otherwise that fault would make a
// worse peer look better.
func (m *Machine) movesTo(peer *PeerState, faults []localFault) []plannedMove {
	own, assumed, moves := handicapOf(faults), levels.Handicap(0), make([]plannedMove, len(faults))
	isLastResort := peer.IsLastResort && own.AffectsClients()
	areBothInitializing := peer.IsInitializing && m.state.State == levels.StateInitializing
	mayTakeOver := peer.CanTakeOver || isLastResort || areBothInitializing || peer.MayClaim
	for i := range faults {
		fault := &faults[i]
		allowed, isShared, isSilentThere := m.moveAllowed(fault), peer.has(fault.Fault), m.mayShareSilence(peer, fault)
		isRestarting := fault.isOfMaster() && m.isRestarting(fault.unit)
		if staysAnyway := fault.isOfMaster() && allowed.at == never || isRestarting; !isShared && (staysAnyway || isSilentThere) {
			assumed = assumed.Plus(fault.handicap)
		}
		moves[i] = plannedMove{to: peer.Node, cause: fault, due: allowed.unless(!mayTakeOver, ruleNoSuccessor).
			unless(isShared, ruleSameFault).unless(isRestarting, levels.RuleRestarting).unless(isSilentThere, ruleSilentNetwork)}
	}
	theirs := peer.Standing.Handicap.Plus(assumed)
	for i := range moves {
		cause := moves[i].cause
		isOfService := cause.handicap >= levels.HandicapService && !cause.handicap.IsUnreachable()
		risksNothing := isOfService && m.isDown(cause) && !m.servesClients()
		mayBeBetter := theirs == own || peer.MayClaim // the faults of an unheard node may have ended
		mayGain := theirs < own || mayBeBetter && risksNothing
		moves[i].due = moves[i].unless(!mayGain, ruleNoGain)
		m.weighMove(&moves[i], peer, assumed, own)
	}

	return moves
}

// weighMove adds the waits of a move to a peer that looks healthier. It waits if the peer's checks have no result yet, or if the peer has
// failed as master, because the role might otherwise come straight back.
func (m *Machine) weighMove(move *plannedMove, peer *PeerState, assumed, own levels.Handicap) {
	standing, fault := &peer.Standing, move.cause
	remembered := standing.Handicap.Plus(max(assumed, standing.Lacked))
	if move.expected = remembered.Plus(standing.Doubted); fault.isOfMaster() && peer.hasFailedWith(fault) {
		move.failures = 1
	}
	d := move.after(m.ownFaultTime(peer, fault))
	risksClients := standing.Doubted.AffectsClients() && !fault.handicap.AffectsClients()
	mayBeAsBad := standing.Handicap.Plus(assumed).Plus(standing.Doubted) >= own
	canPeerTell := !m.runsHereAlone(fault) && !fault.check.NeverPassed
	if mayBeAsBad && !risksClients && canPeerTell {
		d = d.notBefore(fault.since.Add(doubtTime+fault.timing.RiseLag), ruleDoubt)
		if isPing(&fault.check) { // clients may be served, so a node that has just booted gets the time for its own verdict
			d = d.notBefore(peer.AbleSince.Add(doubtTime+fault.timing.RiseLag), rulePingDoubt)
		}
	} else {
		d = d.unless((move.expected >= own || peer.isSuspectFor(fault)) && !m.needsMove(fault), ruleRestartFirst)
	}
	if remembered >= own && !m.isAnew(fault) { // only a repair of the peer would make it better
		d = d.notBefore(fault.since.Add(busyTime), ruleFailedPeer).notBefore(m.warmUpEnd(fault), ruleWarmUp)
		if peer.hasFailedWith(fault) || m.recall(gaveUpWith, fault.Fault) != nil { // else two faults would cause endless failovers
			d = d.notBefore(m.nextTurn(fault), levels.RuleNextTurn)
		}
	}
	if peer.IsLastResort {
		move.expected = ^levels.Handicap(0)
	}
	if move.letsGo = peer.MayClaim; move.letsGo {
		d = d.after(m.letGoTime(peer, fault))
	} else {
		move.retryAt = m.retryTime(peer.Node)
	}
	move.due = d.notBefore(move.retryAt, ruleRefused)
	move.at = max(move.at, m.now) // of the moves that are due, the one to the best node wins
}

// warmUpEnd returns how long a restarted unit may still take for its first answer, if a move would interrupt other services, and else 0.
func (m *Machine) warmUpEnd(fault *localFault) levels.Instant {
	if at := m.restartTime(fault).at; at != never && fault.check.SinceStart && !fault.isAtWork() && m.servesDespite(fault) {
		return at
	}

	return 0
}

// needsMove reports whether clients suffer from the fault, and a restart in place is not the better first try.
func (m *Machine) needsMove(fault *localFault) bool {
	return fault.handicap.AffectsClients() && (fault.isAtWork() || !m.restartMayHelp(fault))
}

// ownFaultTime returns when the fault is known to affect only this node. The peer may notice the beginning of a shared fault later, and its
// end earlier. A failover during either gap would interrupt clients for nothing.
func (m *Machine) ownFaultTime(peer *PeerState, fault *localFault) due {
	d := due{}.notBefore(fault.since.Add(fault.grace), ruleSlowStart).after(m.workEnd(fault))
	if m.state.Run != nil { // it gives the role back without asking the peer
		d = d.notBefore(m.state.Run.Started.Add(riseTime), ruleNewMaster)
	}
	if m.runsHereAlone(fault) {
		return d
	}
	noticed := due{max(fault.since, peer.AbleSince), ruleSettling}
	for _, other := range m.peers() {
		if other.has(fault.Fault) && fault.timing.FallLag > 0 { // two nodes have it, so the peer's next attempt may fail too
			noticed = noticed.notBefore(other.WorsenedAt.Add(fault.timing.FallLag), ruleSpreading)
		}
	}
	if peer.AbleSince > fault.since { // an agent that was stopped returns with its old verdicts
		noticed = noticed.notBefore(peer.AbleSince.Add(fault.timing.RiseLag), ruleOldVerdicts)
	}
	if fault.handicap <= levels.HandicapHalfService {
		noticed.at = noticed.at.Add(settleTime)
	} else if noticed.rule == ruleSettling {
		noticed = due{}
	}

	return d.after(noticed).notBefore(m.sharedEndTime(peer, fault), ruleEnding)
}

// sharedEndTime gives a fault that has just ended on the peer the time to end here too. There is no wait if the peer had the fault long
// before this node, as with a check that passes only on the primary of a database.
func (m *Machine) sharedEndTime(peer *PeerState, fault *localFault) levels.Instant {
	lag := fault.timing.RiseLag + riseTime
	if peer.ImprovedAt <= fault.since || peer.WorsenedAt.Add(lag) < fault.since {
		return 0
	}

	return peer.ImprovedAt.Add(lag)
}

// letGoTime returns when a master steps down for a node that it cannot reach. If that node is dead, all services stop in vain, so the fault
// must be certain and must affect clients. For the same reason, a second attempt needs a complete outage. In a pair, a fault from before
// this mastership counts as a first attempt, because the other node could have taken the role then; a failed move is exempt.
func (m *Machine) letGoTime(peer *PeerState, fault *localFault) due {
	since := m.state.Recovery.MasterSince
	isOld := peer.IsTwin && fault.since <= since && m.recall(askedInVain, levels.Fault{}) == nil
	hasSteppedDownInVain := m.recall(letGoFor, fault.Fault) != nil && !m.wasSteady(fault)
	isTried := isOld || m.state.Run != nil || hasSteppedDownInVain
	hasLostOnlyPeer := len(m.peers()) == 1 && slices.ContainsFunc(m.state.Checks, func(c levels.CheckView) bool { return c.PeerLost })
	areAllPortsDead := m.judgesPort(&fault.check) && m.answeredPorts() == 0
	isCertain := m.isDown(fault) || m.judgesPort(&fault.check)
	d := due{}.unless(!isCertain || !fault.handicap.AffectsClients(), ruleUncertain).
		unless(isTried && m.servesDespite(fault), ruleSteppedDown).
		unless(isOfReach(&fault.check) && hasLostOnlyPeer, rulePeerLost).
		unless(isTried && peer.IsTwin && areAllPortsDead, ruleDeadPorts)
	switch {
	case isTried:
		return d.notBefore(since.Add(roundTime), ruleSteppedDown)
	case peer.ClaimSince > fault.since.Add(riseTime):
		return d.notBefore(peer.ClaimSince.Add(riseTime), ruleReturnedPeer)
	default:
		return d
	}
}

// lettingGo returns the fault for which this node lets go now, or nil.
func (m *Machine) lettingGo() *failure {
	return lists.FindPointer(m.state.Failures, func(f *failure) bool {
		return f.Kind == letGoFor && f.Term == m.state.Term && m.state.MustReleaseRole
	})
}

func (m *Machine) requestMove(move *plannedMove) {
	by, reason := levels.ByFailback, fmt.Sprintf("%s is preferred and has been healthy for %v", move.to, m.state.Config.Recovery.Failback)
	if move.cause != nil {
		by, reason = levels.ByFailedMember, move.cause.String()
	}
	m.remember(askedInVain, levels.Fault{Name: string(move.to)}).At = m.now.Add(moveAnswerTimeout)
	m.emit(RequestSwitchover{To: move.to, By: by, Reason: reason})
}

func isRecoveryRequest(by string) bool { return by == levels.ByFailedMember || by == levels.ByFailback }

// obsoleteMoveReasons refuses a switchover of the recovery if its cause has ended since the request.
func (m *Machine) obsoleteMoveReasons(ev OperationRequested) []levels.Problem {
	if !isRecoveryRequest(ev.By) {
		return nil
	}
	if next := m.planMove(m.localFaults()); next.at > m.now || ev.To != "" && ev.To != next.to {
		return obstacle(levels.ProblemNoChange, "the health of the nodes has changed since the request")
	}

	return nil
}

func (m *Machine) noteOperation(ev OperationRequested) {
	if ev.Kind == levels.OperationQualify {
		m.forgetRecovery(m.state.Qualified) // the end of a maintenance says nothing about a service
	}
	if ev.Kind == levels.OperationSwitchover {
		m.noteSwitchover(ev)
	}
}

func (m *Machine) noteOperationEnd(op *OperationState, result levels.OperationResult) {
	if op.Kind == levels.OperationSwitchover && result == levels.ResultDone {
		m.forget(func(f failure) bool { return f.Kind == askedInVain })
	} else if isRecoveryRequest(op.By) {
		m.remember(askedInVain, levels.Fault{})
	}
}

// noteSwitchover records a switchover that begins.
func (m *Machine) noteSwitchover(ev OperationRequested) {
	m.noteAnswer()
	m.state.Recovery.Yielded = !isRecoveryRequest(ev.By) && ev.By != levels.ByAgentStop
	if ev.By == levels.ByFailedMember {
		m.state.Failures = append(m.state.Failures, failure{Kind: movedForFault, At: m.now, Until: m.now.Add(m.state.Config.Recovery.MoveWindow)})
	}
}

// openRequest returns the request for a move that has no answer yet, or nil.
func (m *Machine) openRequest() *failure {
	return lists.FindPointer(m.state.Failures, func(f *failure) bool { return f.Kind == askedInVain && f.At > m.now })
}

// noteAnswer begins the delay of the next request to that node. Meanwhile other nodes are asked, or units are restarted.
func (m *Machine) noteAnswer() {
	if request := m.openRequest(); request != nil {
		request.At, request.Until = m.now, m.now.Add(steadyTime)
	}
}

// retryTime returns when the node may be asked again to take over. A refusal delays only the requests to that node. A failed move delays
// the requests to all nodes, because each such move interrupts the services.
func (m *Machine) retryTime(node levels.NodeID) (at levels.Instant) {
	if open := m.openRequest(); open != nil && open.Fault.Name == string(node) {
		return 0
	}
	if failed := m.recall(askedInVain, levels.Fault{}); failed != nil {
		at = failed.At.Add(doubling(failed.Count, time.Second, time.Minute))
	}
	if asked := m.recall(askedInVain, levels.Fault{Name: string(node)}); asked != nil {
		at = max(at, asked.At).Add(retryDelay(asked.Count))
	}

	return at
}
