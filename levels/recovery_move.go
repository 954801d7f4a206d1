package levels

import (
	"cmp"
	"fmt"
	"slices"
	"time"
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

// plannedMove is a switchover. It has no target if there is none, and no cause if it is a failback.
type plannedMove struct {
	to    NodeID
	cause *localFault
	// at is when the move is due. It is never before retryAt, which delays another request after a refusal or a failed move.
	at, retryAt Instant
	// expected is the handicap that the target may turn out to have.
	expected Handicap
	// isDamped means that flap_limit delays the move. letsGo means that the target cannot be asked, so the master steps down instead.
	isDamped, letsGo bool
}

// has reports whether the node has the fault too. A broken resource fails in its monitor where it has run, and otherwise in its own unit.
func (p *Peer) has(fault Fault) bool {
	subject := func(f Fault) string { return cmp.Or(resourceOf(f.Name), f.Name) }

	return slices.ContainsFunc(p.Faults, func(other Fault) bool { return other.Kind == fault.Kind && subject(other) == subject(fault) })
}

// isSuspectFor reports whether the services of the master have failed on the node, so that a restart in place is the better first try.
func (p *Peer) isSuspectFor(fault *localFault) bool {
	return p.Standing.GaveUp && fault.isOfMaster() || slices.ContainsFunc(p.Faults, func(f Fault) bool { return f.Kind == FaultStart })
}

// hasFailedWith reports whether the node had the fault when it gave up the role. An earlier release does not say which it was.
func (p *Peer) hasFailedWith(fault *localFault) bool {
	if s := &p.Standing; s.Failed == 0 {
		return fault.isOfMaster() && (s.GaveUp || s.Lacked != 0)
	}

	return p.Standing.Failed&fault.bits() == fault.bits()
}

// observePeers replaces the peers. The first such event also ends the replay of an earlier release, which had no recovery.
func (m *Machine) observePeers(ev PeersObserved) {
	recovery := cmp.Or(m.state.Recovery, &RecoveryState{})
	before := map[NodeID]PeerState{}
	for _, peer := range recovery.Peers {
		before[peer.Node] = peer
	}
	m.state.Recovery, recovery.Peers, recovery.HasPeers = recovery, nil, true
	for _, peer := range ev.Peers {
		old := before[peer.Node]
		peer.Standing = peer.Standing.orEstimate(peer.Faults, m.state.Checks)
		next := PeerState{Peer: peer, ImprovedAt: old.ImprovedAt, WorsenedAt: old.WorsenedAt}
		if peer.CanTakeOver {
			next.AbleSince = cmp.Or(old.AbleSince, m.now)
		} else if peer.MayClaim {
			next.ClaimSince = cmp.Or(old.ClaimSince, m.now)
		}
		if len(peer.Faults)+int(peer.Standing.Doubts) < len(old.Faults)+int(old.Standing.Doubts) {
			next.ImprovedAt = m.now
		} else if len(peer.Faults) > len(old.Faults) || peer.Standing.Doubts > old.Standing.Doubts {
			next.WorsenedAt = m.now
		}
		isFit := peer.Standing == Standing{Failed: peer.Standing.Failed, Answered: peer.Standing.Answered}
		if peer.CanTakeOver && peer.IsPreferred && isFit {
			next.SteadySince = cmp.Or(old.SteadySince, m.now)
		}
		recovery.Peers = append(recovery.Peers, next)
	}
}

// peers returns the known peers. Without PeersObserved, the vice counts as fit.
func (m *Machine) peers() []PeerState {
	if !m.state.Recovery.HasPeers && m.hasOtherVice() {
		return []PeerState{{Peer: Peer{Node: m.state.Vice, CanTakeOver: true}}}
	}

	return m.state.Recovery.Peers
}

// planMove returns the first move to a node that would serve better, to the best one if several are due. Without one it returns the
// failback.
func (m *Machine) planMove(faults []localFault) plannedMove {
	best, peers := plannedMove{at: never}, m.peers()
	isStuck := func(r UnitRestart) bool { return r.IsStuck && m.hasEnded(r.Unit) && m.wantedBy(RoleMaster, r.Unit) }
	if !m.isMaster() || !m.state.MasterKnown || slices.ContainsFunc(m.state.Recovery.Restarts, isStuck) {
		return best
	}
	// Beginning after this node lets the role go round if all nodes have failed.
	first := max(slices.IndexFunc(peers, func(peer PeerState) bool { return !peer.IsPreferred }), 0)
	for _, peer := range slices.Concat(peers[first:], peers[:first]) {
		next := m.moveTo(&peer, faults)
		order := cmp.Or(cmp.Compare(next.at, best.at), cmp.Compare(next.retryAt, best.retryAt), cmp.Compare(next.expected, best.expected))
		isSoundVice := next.to == m.state.Vice && peer.Standing.Lacked == 0
		if order < 0 || order == 0 && isSoundVice {
			best = next
		}
	}
	i := slices.IndexFunc(peers, func(peer PeerState) bool { return peer.SteadySince != 0 })
	delay := m.state.Config.Recovery.Failback
	hasFailbackTarget := delay > 0 && i >= 0
	if best.to == "" && hasFailbackTarget && !m.keepsStop() {
		due := max(peers[i].SteadySince, m.state.Recovery.MasterSince).Add(delay)

		return plannedMove{to: peers[i].Node, at: max(due, m.retryTime(peers[i].Node))}
	}

	return best
}

// moveTo returns the earliest move to the peer, if the peer may serve better. A standby looks healthy merely because it does not run the
// master's services. So if a fault of those services is no reason to move, the peer is assumed to have it too. Otherwise that fault would
// make a worse peer look better.
func (m *Machine) moveTo(peer *PeerState, faults []localFault) plannedMove {
	best, own, assumed := plannedMove{at: never}, handicapOf(faults), Handicap(0)
	var causes []localFault
	for _, fault := range faults {
		switch staysAnyway := m.situationOf(&fault).moveAt(m, &fault) == never || m.isRestarting(fault.unit); {
		case peer.has(fault.Fault):
		case fault.isOfMaster() && staysAnyway, m.mayShareSilence(peer, &fault):
			assumed = assumed.plus(fault.handicap)
		default:
			causes = append(causes, fault)
		}
	}
	theirs, isLastResort := peer.Standing.Handicap.plus(assumed), peer.IsLastResort && own.AffectsClients()
	areBothInitializing := peer.IsInitializing && m.state.State == StateInitializing
	mayBeHandedRole := peer.CanTakeOver || isLastResort || areBothInitializing
	mayTakeOver := mayBeHandedRole || peer.MayClaim
	for _, cause := range causes {
		isOfService := cause.handicap >= handicapService && !cause.handicap.IsUnreachable()
		risksNothing := isOfService && m.isDown(&cause) && !m.servesClients()
		mayBeBetter := theirs == own || peer.MayClaim // the faults of an unheard node may have ended
		mayGain := theirs < own || mayBeBetter && risksNothing
		isWorthTrying := mayTakeOver && mayGain
		if next := m.weighMove(peer, &cause, assumed, own); isWorthTrying && next.at < best.at {
			best = next
		}
	}

	return best
}

// weighMove returns when to move to a peer that looks healthier. It waits if the peer's checks have no result yet, or if the peer has
// failed as master, because the role might otherwise come straight back.
func (m *Machine) weighMove(peer *PeerState, fault *localFault, assumed, own Handicap) plannedMove {
	standing, allowedAt := &peer.Standing, m.situationOf(fault).moveAt(m, fault)
	remembered := standing.Handicap.plus(max(assumed, standing.Lacked))
	move := plannedMove{to: peer.Node, cause: fault, expected: remembered.plus(standing.Doubted)}
	move.at, move.isDamped = max(m.now, allowedAt, m.ownFaultTime(peer, fault)), allowedAt != 0 && allowedAt == m.dampedUntil()
	risksClients := standing.Doubted.AffectsClients() && !fault.handicap.AffectsClients()
	mayBeAsBad := standing.Handicap.plus(assumed).plus(standing.Doubted) >= own
	canPeerTell := !m.runsHereAlone(fault) && !fault.check.NeverPassed
	if mayBeAsBad && !risksClients && canPeerTell {
		move.at = max(move.at, fault.since.Add(doubtTime+fault.timing.RiseLag))
		if fault.check.isPing() { // clients may be served, so a node that has just booted gets the time for its own verdict
			move.at = max(move.at, peer.AbleSince.Add(doubtTime+fault.timing.RiseLag))
		}
	} else if (move.expected >= own || peer.isSuspectFor(fault)) && !m.needsMove(fault) {
		move.at = never
	}
	if remembered >= own && !m.isAnew(fault) { // only a repair of the peer would make it better
		move.at = max(move.at, fault.since.Add(busyTime), m.warmUpEnd(fault))
		if peer.hasFailedWith(fault) || m.recall(gaveUpWith, fault.Fault) != nil { // else two faults would cause endless failovers
			move.at = max(move.at, m.nextTurn(fault))
		}
	}
	if peer.IsLastResort {
		move.expected = ^Handicap(0)
	}
	if move.letsGo = peer.MayClaim; move.letsGo {
		move.at = max(move.at, m.letGoTime(peer, fault))
	} else {
		move.retryAt = m.retryTime(peer.Node)
	}
	move.at = max(move.at, move.retryAt)

	return move
}

// warmUpEnd returns how long a restarted unit may still take for its first answer, if a move would interrupt other services, and else 0.
func (m *Machine) warmUpEnd(fault *localFault) Instant {
	if at := m.restartTime(fault); at != never && fault.check.SinceStart && !fault.isAtWork() && m.servesDespite(fault) {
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
func (m *Machine) ownFaultTime(peer *PeerState, fault *localFault) Instant {
	at, noticed := max(fault.since.Add(fault.grace), m.workEnd(fault)), fault.since
	if m.state.Run != nil { // it gives the role back without asking the peer
		at = max(at, m.state.Run.Started.Add(riseTime))
	}
	if m.runsHereAlone(fault) {
		return at
	}
	for _, other := range m.peers() {
		if other.has(fault.Fault) && fault.timing.FallLag > 0 { // two nodes have it, so the peer's next attempt may fail too
			noticed = max(noticed, other.WorsenedAt.Add(fault.timing.FallLag))
		}
	}
	if peer.AbleSince > fault.since { // an agent that was stopped returns with its old verdicts
		noticed = max(noticed, peer.AbleSince.Add(fault.timing.RiseLag))
	}
	if fault.handicap <= handicapHalfService || m.state.Config.Compat.Has(CompatDelayMoves) {
		noticed = noticed.Add(settleTime)
	}

	return max(at, noticed, m.sharedEndTime(peer, fault))
}

// sharedEndTime gives a fault that has just ended on the peer the time to end here too. There is no wait if the peer had the fault long
// before this node, as with a check that passes only on the primary of a database.
func (m *Machine) sharedEndTime(peer *PeerState, fault *localFault) Instant {
	lag := fault.timing.RiseLag + riseTime
	if peer.ImprovedAt <= fault.since || peer.WorsenedAt.Add(lag) < fault.since {
		return 0
	}

	return peer.ImprovedAt.Add(lag)
}

// letGoTime returns when a master steps down for a node that it cannot reach. If that node is dead, all services stop in vain, so the fault
// must be certain and must affect clients. For the same reason, a second attempt needs a complete outage. In a pair, a fault from before
// this mastership counts as a first attempt, because the other node could have taken the role then; a failed move is exempt.
func (m *Machine) letGoTime(peer *PeerState, fault *localFault) Instant {
	since := m.state.Recovery.MasterSince
	isOld := peer.IsTwin && fault.since <= since && m.recall(askedInVain, Fault{}) == nil
	hasSteppedDownInVain := m.recall(letGoFor, fault.Fault) != nil && !m.wasSteady(fault)
	isTried := isOld || m.state.Run != nil || hasSteppedDownInVain
	hasLostOnlyPeer := len(m.peers()) == 1 && slices.ContainsFunc(m.state.Checks, func(c CheckView) bool { return c.PeerLost })
	areAllPortsDead := m.judgesPort(&fault.check) && m.answeredPorts() == 0
	switch isCertain := m.isDown(fault) || m.judgesPort(&fault.check); {
	case !isCertain, !fault.handicap.AffectsClients(), isTried && m.servesDespite(fault):
		return never
	case fault.check.isOfReach() && hasLostOnlyPeer:
		return never // the other node is off, or cannot serve the clients that this one still reaches
	case isTried && peer.IsTwin && areAllPortsDead:
		return never // if all ports are dead, the twin finds the addresses vacant anyway
	case isTried:
		return since.Add(roundTime)
	case peer.ClaimSince > fault.since.Add(riseTime): // it has just returned, and its answers may be on their way
		return peer.ClaimSince.Add(riseTime)
	default:
		return 0
	}
}

// lettingGo returns the fault for which this node lets go now, or nil.
func (m *Machine) lettingGo() *failure {
	return m.find(func(f failure) bool { return f.Kind == letGoFor && f.Term == m.state.Term && m.state.MustReleaseRole })
}

func (m *Machine) requestMove(move *plannedMove) {
	by, reason := ByFailback, fmt.Sprintf("%s is preferred and has been healthy for %v", move.to, m.state.Config.Recovery.Failback)
	if move.cause != nil {
		by, reason = ByFailedMember, move.cause.String()
	}
	m.remember(askedInVain, Fault{Name: string(move.to)}).At = m.now.Add(moveAnswerTimeout)
	m.emit(RequestSwitchover{To: move.to, By: by, Reason: reason})
}

func isRecoveryRequest(by string) bool { return by == ByFailedMember || by == ByFailback }

// obsoleteMoveReasons refuses a switchover of the recovery if its cause has ended since the request.
func (m *Machine) obsoleteMoveReasons(ev OperationRequested) []Problem {
	if !isRecoveryRequest(ev.By) || m.state.Recovery == nil {
		return nil
	}
	if next := m.planMove(m.localFaults()); next.at > m.now || ev.To != "" && ev.To != next.to {
		return obstacle(ProblemNoChange, "the health of the nodes has changed since the request")
	}

	return nil
}

// noteSwitchover records a switchover that begins.
func (m *Machine) noteSwitchover(ev OperationRequested) {
	if m.noteAnswer(); m.state.Recovery != nil {
		m.state.Recovery.Yielded = !isRecoveryRequest(ev.By) && ev.By != ByAgentStop
	}
	if ev.By == ByFailedMember {
		m.state.Failures = append(m.state.Failures, failure{Kind: movedForFault, At: m.now, Until: m.now.Add(m.state.Config.Recovery.MoveWindow)})
	}
}

// openRequest returns the request for a move that has no answer yet, or nil.
func (m *Machine) openRequest() *failure {
	return m.find(func(f failure) bool { return f.Kind == askedInVain && f.At > m.now })
}

// noteAnswer begins the delay of the next request to that node. Meanwhile other nodes are asked, or units are restarted.
func (m *Machine) noteAnswer() {
	if request := m.openRequest(); request != nil {
		request.At, request.Until = m.now, m.now.Add(steadyTime)
	}
}

// retryTime returns when the node may be asked again to take over. A refusal delays only the requests to that node. A failed move delays
// the requests to all nodes, because each such move interrupts the services.
func (m *Machine) retryTime(node NodeID) (at Instant) {
	if open := m.openRequest(); open != nil && open.Fault.Name == string(node) {
		return 0
	}
	if failed := m.recall(askedInVain, Fault{}); failed != nil {
		at = failed.At.Add(doubling(failed.Count, time.Second, time.Minute))
	}
	if asked := m.recall(askedInVain, Fault{Name: string(node)}); asked != nil {
		at = max(at, asked.At).Add(retryDelay(asked.Count))
	}

	return at
}
