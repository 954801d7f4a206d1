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
	// riseTime is how far apart a shared fault may begin or end on two nodes, as when they boot or a switch starts its ports.
	riseTime = 2 * time.Second
	// doubtTime is how long a node whose own test has no verdict may turn out to share a fault.
	doubtTime = 20 * time.Second
	// moveAnswerTimeout bounds the wait for the switchover or its refusal.
	moveAnswerTimeout = 5 * time.Second
)

// plannedMove is a switchover. It has no target if there is none.
type plannedMove struct {
	to NodeID
	at Instant
	// cause is nil for a failback.
	cause    *localFault
	isDamped bool
	// letsGo means that the target cannot be asked.
	letsGo bool
	// expected is the handicap that the target may turn out to have. retryAt is 0 unless it was asked in vain.
	expected Handicap
	retryAt  Instant
}

func (p *Peer) has(fault Fault) bool { return slices.ContainsFunc(p.Faults, fault.isSame) }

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
		next := PeerState{Peer: peer, ImprovedAt: old.ImprovedAt}
		if len(peer.Faults)+int(peer.Standing.Doubts) < len(old.Faults)+int(old.Standing.Doubts) {
			next.ImprovedAt = m.now
		}
		isFit := len(peer.Faults) == 0 && peer.Standing == Standing{Failed: peer.Standing.Failed, Answered: peer.Standing.Answered}
		if peer.CanTakeOver {
			next.AbleSince = cmp.Or(old.AbleSince, m.now)
		}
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
func (m *Machine) planMove(faults []localFault) (best plannedMove) {
	isStuck := func(r UnitRestart) bool { return r.IsStuck && m.hasEnded(r.Unit) && m.wantedBy(RoleMaster, r.Unit) }
	if !m.isMaster() || !m.state.MasterKnown || slices.ContainsFunc(m.state.Recovery.Restarts, isStuck) {
		return best
	}
	peers := m.peers()
	// Beginning after this node lets the role go round if all nodes have failed.
	first := max(slices.IndexFunc(peers, func(peer PeerState) bool { return !peer.IsPreferred }), 0)
	for i := range peers {
		peer := &peers[(first+i)%len(peers)]
		for _, next := range m.movesTo(peer, faults) {
			order := cmp.Or(cmp.Compare(m.dueTime(next), m.dueTime(best)),
				cmp.Compare(next.retryAt, best.retryAt), cmp.Compare(next.expected, best.expected))
			if order < 0 || order == 0 && next.to != best.to && next.to == m.state.Vice && peer.Standing.Lacked == 0 {
				best = next
			}
		}
	}
	for i, delay := 0, m.state.Config.Recovery.Failback; best.to == "" && delay > 0 && i < len(peers); i++ {
		if since := peers[i].SteadySince; since != 0 {
			return plannedMove{to: peers[i].Node, at: max(since, m.state.Recovery.MasterSince).Add(delay), retryAt: m.retryTime(peers[i].Node)}
		}
	}

	return best
}

func (m *Machine) dueTime(move plannedMove) Instant {
	switch {
	case move.to == "":
		return never
	case move.isDamped:
		return never - 1
	default:
		return max(move.at, move.retryAt, m.now)
	}
}

// movesTo returns a move for each fault that the peer does not have, if it would serve better. A standby cannot test the services of the
// master, so it is assumed to share each of their faults that is no reason for a move.
func (m *Machine) movesTo(peer *PeerState, faults []localFault) (moves []plannedMove) {
	assumed := Handicap(0)
	for i := range faults {
		fault := &faults[i]
		row := m.situationOf(fault)
		switch at := row.moveAt(m, fault); {
		case peer.has(fault.Fault):
		case fault.isOfMaster() && (at == never || m.isRestarting(fault.unit)), m.mayShareSilence(peer, fault):
			assumed = assumed.plus(fault.handicap)
		default:
			moves = append(moves, plannedMove{to: peer.Node, at: at, cause: fault, isDamped: row.name == situationDamped})
		}
	}
	mayTakeOver := peer.CanTakeOver || peer.IsLastResort || peer.IsInitializing && m.state.State == StateInitializing
	if !mayTakeOver && !peer.MayClaim || peer.Standing.Handicap.plus(assumed) >= handicapOf(faults) {
		return nil
	}
	for i := range moves {
		if m.weighMove(&moves[i], peer, assumed, handicapOf(faults)); peer.MayClaim {
			moves[i].letsGo, moves[i].retryAt, moves[i].at = true, 0, max(moves[i].at, m.letGoTime(moves[i].cause))
		}
	}

	return slices.DeleteFunc(moves, func(move plannedMove) bool { return move.at == never })
}

// weighMove delays a move to a peer that looks fitter than this node, but has doubts or has failed as master.
func (m *Machine) weighMove(move *plannedMove, peer *PeerState, assumed, own Handicap) {
	fault, standing := move.cause, &peer.Standing
	remembered := standing.Handicap.plus(max(assumed, standing.Lacked))
	if move.expected = remembered.plus(standing.Doubted); peer.IsLastResort {
		move.expected = ^Handicap(0)
	}
	move.at, move.retryAt = max(move.at, m.ownFaultTime(peer, fault)), m.retryTime(peer.Node)
	if standing.Handicap.plus(assumed).plus(standing.Doubted) >= own && !m.runsHereAlone(fault) && !fault.check.NeverPassed {
		since := m.faultSince(fault)
		if fault.check.isPing() { // clients may be served, so a node that has just booted gets the time for its own verdict
			since = max(since, peer.AbleSince)
		}
		move.at = max(move.at, since.Add(doubtTime+m.checkTiming(fault).RiseLag))
	} else if (move.expected >= own || standing.GaveUp && fault.isOfMaster()) && !m.needsMove(fault) {
		move.at = never
	}
	if remembered < own || m.isAnew(fault) {
		return
	}
	// Only a repair of the peer would make it better.
	if move.at = max(move.at, m.faultSince(fault).Add(busyTime)); peer.hasFailedWith(fault) || m.recall(gaveUpWith, fault.Fault) != nil {
		move.at = max(move.at, m.nextTurn(fault))
	}
}

// needsMove reports whether clients suffer from the fault, and a restart in place is not the better first try.
func (m *Machine) needsMove(fault *localFault) bool {
	return fault.handicap.AffectsClients() && (fault.isAtWork() || !m.restartMayHelp(fault))
}

func (m *Machine) checkTiming(fault *localFault) CheckTiming {
	return m.state.Config.Recovery.Checks[fault.check.Name]
}

// ownFaultTime returns from when on the fault is known to be one of this node alone. The peer may notice the beginning of a shared
// fault later than this node, and its end earlier.
func (m *Machine) ownFaultTime(peer *PeerState, fault *localFault) Instant {
	since := m.faultSince(fault)
	at := since
	if fault.isBlocking && m.recall(lacksComponent, fault.Fault) != nil { // it has had blockedDelay already
		at = since.Add(riseTime)
	} else if fault.isBlocking {
		at = since.Add(blockedDelay)
	}
	if m.state.Run != nil { // it gives the role back without asking the peer
		at = max(at, m.state.Run.Started.Add(riseTime))
	}
	if m.runsHereAlone(fault) {
		return at
	}
	noticed := since.Add(m.checkTiming(fault).FallLag)
	if peer.AbleSince > since { // an agent that was stopped returns with its old verdicts
		noticed = max(noticed, peer.AbleSince.Add(m.checkTiming(fault).RiseLag))
	}
	if fault.handicap <= handicapHalfService || m.state.Config.Compat.Has(CompatDelayMoves) {
		noticed = noticed.Add(settleTime)
	}

	return max(at, noticed, m.sharedEndTime(peer, fault))
}

// sharedEndTime returns when the fault would have ended here too, if it has just ended on the peer.
func (m *Machine) sharedEndTime(peer *PeerState, fault *localFault) Instant {
	if peer.ImprovedAt <= m.faultSince(fault) {
		return 0
	}

	return peer.ImprovedAt.Add(m.checkTiming(fault).RiseLag + riseTime)
}

// letGoTime returns when a master gives up the role for a node that may be dead. That interrupts its other services, so the fault must be
// certain, and gets one try while all clients get something. For a fault that is as old as the mastership, the election was that try,
// unless it has followed a move that failed.
func (m *Machine) letGoTime(fault *localFault) Instant {
	since := m.state.Recovery.MasterSince
	isOld := m.faultSince(fault) <= since && m.recall(askedInVain, Fault{}) == nil
	isTried := m.recall(letGoFor, fault.Fault) != nil || isOld || m.state.Run != nil
	switch {
	case !m.isWorthLettingGo(fault):
		return never
	case !isTried:
		return 0
	case m.servesClients() && !m.cutsOffClients(fault):
		return never
	default:
		return since.Add(roundTime)
	}
}

// cutsOffClients reports whether the services are of no use to the clients of some network, or no port of this node is answered.
func (m *Machine) cutsOffClients(fault *localFault) bool {
	return fault.check.Kind == checkOfLink || fault.check.Kind == checkOfPort && m.answeredPorts() == 0
}

// isWorthLettingGo reports whether clients certainly suffer from the fault. A port on which nobody answers leads to no client.
func (m *Machine) isWorthLettingGo(fault *localFault) bool {
	return fault.handicap.AffectsClients() && (m.isDown(fault) || fault.check.Kind == checkOfPort)
}

// noteLettingGo uses up the try of each present fault.
func (m *Machine) noteLettingGo() {
	for _, fault := range m.localFaults() {
		if m.isWorthLettingGo(&fault) {
			entry := m.remember(letGoFor, fault.Fault)
			entry.Term, entry.Until = m.state.Term, 0
		}
	}
}

// lettingGo returns the fault for which this node lets go now, or nil.
func (m *Machine) lettingGo() *failure {
	return m.find(func(f failure) bool { return f.Kind == letGoFor && f.Term == m.state.Term && m.state.MustReleaseRole })
}

func (m *Machine) requestMove(next plannedMove) {
	m.remember(askedInVain, Fault{Name: string(next.to)}).At = m.now.Add(moveAnswerTimeout)
	if next.cause == nil {
		reason := fmt.Sprintf("%s is preferred and has been fit for %v", next.to, m.state.Config.Recovery.Failback)
		m.emit(RequestSwitchover{To: next.to, By: ByFailback, Reason: reason})
	} else {
		m.emit(RequestSwitchover{To: next.to, By: ByFailedMember, Reason: next.cause.String()})
	}
}

func isRecoveryRequest(by string) bool { return by == ByFailedMember || by == ByFailback }

// obsoleteMoveReasons refuses a switchover of the recovery if its cause has ended since the request.
func (m *Machine) obsoleteMoveReasons(ev OperationRequested) []Problem {
	if !isRecoveryRequest(ev.By) || m.state.Recovery == nil {
		return nil
	}
	if next := m.planMove(m.localFaults()); m.dueTime(next) > m.now || ev.To != "" && ev.To != next.to {
		return obstacle(ProblemNoChange, "the fitness of the nodes has changed since the request")
	}

	return nil
}

// noteSwitchover records a switchover that begins.
func (m *Machine) noteSwitchover(ev OperationRequested) {
	if m.noteAnswer(); m.state.Recovery != nil {
		m.state.Recovery.Yielded = !isRecoveryRequest(ev.By) && ev.By != ByAgentStop
	}
	if ev.By == ByFailedMember {
		m.noteMove(m.now)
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

// retryTime returns when the node may be asked again. A move that has failed has interrupted the services, so it delays all.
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
