package levels

import (
	"cmp"
	"slices"
	"time"
)

const (
	// settleTime lets gossip tell the master that another node has the same fault. Clients do not wait for it.
	settleTime = 200 * time.Millisecond
	// riseTime is how much later than on another node a shared fault may end, as when a switch starts its ports.
	riseTime = 2 * time.Second
	// maxMoveWait bounds how long a restart waits for a move that is not due yet.
	maxMoveWait = time.Second
	// moveAnswerTimeout bounds the wait for the switchover or its refusal.
	moveAnswerTimeout = 5 * time.Second
	// doubtTime bounds how long doubts about another node delay a move for a fault that no restart can repair.
	doubtTime = 20 * time.Second
	// gaveUpTime is how long a failed service of the master counts against the node on which it no longer runs.
	gaveUpTime = time.Minute
	// vainRestarts is the number of restarts in a row that show that restarts do not help.
	vainRestarts = 3
	// steadyTime is how long all services must work for their next failure to count as a new one.
	steadyTime = 30 * time.Second
	// roundTime is the time in which each other node gets a try while no client is served.
	roundTime = 40 * time.Second
	// forcedTime is how long the role stays where an operator has forced it, although clients are not served there.
	forcedTime = 30 * time.Second
)

// Peer is another eligible node, as gossip shows it.
type Peer struct {
	Node NodeID `json:"node"`
	// CanTakeOver means that the node could be forced to take over. IsPreferred means that it precedes this node in the node table.
	CanTakeOver bool `json:"can_take_over,omitempty"`
	IsPreferred bool `json:"preferred,omitempty"`
	// IsLastResort means that its only obstacle is a configuration that differs.
	IsLastResort bool `json:"last_resort,omitempty"`
	// IsInitializing means that its only obstacle is an init that has not ended.
	IsInitializing bool `json:"initializing,omitempty"`
	// Faults need no Text.
	Faults   []Fault  `json:"faults,omitempty"`
	Standing Standing `json:"standing,omitzero"`
}

// weight is the most faults that the node may turn out to have.
func (p *Peer) weight() int { return len(p.Faults) + int(p.Standing.Doubts) }

func (p *Peer) handicap() Handicap { return p.Standing.Handicap.orEstimate(p.Faults, nil) }

// doubted assumes the worst about the doubts of a node that does not rank them.
func (p *Peer) doubted() Handicap {
	if p.Standing.Doubts == 0 {
		return 0
	}

	return cmp.Or(p.Standing.Doubted, handicapReach)
}

func (p *Peer) has(kind FaultKind, name string) bool {
	return slices.ContainsFunc(p.Faults, func(f Fault) bool { return f.Kind == kind && f.Name == name })
}

func (p *Peer) mayFailBack() bool {
	return p.CanTakeOver && p.IsPreferred && len(p.Faults) == 0 && p.Standing == Standing{}
}

// PeerState adds what the machine has seen of a peer.
type PeerState struct {
	Peer

	// ImprovedAt is when it last lost a fault or a doubt. SteadySince is when it became a target for a failback, or 0.
	ImprovedAt  Instant `json:"improved_at,omitempty"`
	SteadySince Instant `json:"steady_since,omitempty"`
	// RefusedAt is when a move to it was last refused. Other nodes come first then, since it may not hear this one.
	RefusedAt Instant `json:"refused_at,omitempty"`
}

// MoveRequest counts the requests for a switchover in a row.
type MoveRequest struct {
	Attempts int `json:"attempts,omitempty"`
	// To is the target of the last one.
	To NodeID `json:"to,omitempty"`
	// AnswerBy is set while the last request has no answer. The next one waits until Next.
	AnswerBy Instant `json:"answer_by,omitempty"`
	Next     Instant `json:"next,omitempty"`
}

// MemberFailure describes the failed service for which this node has given up the master role.
type MemberFailure struct {
	// Attempts is 1, and Requested is set. Next is when the failure no longer counts.
	Attempts  int     `json:"attempts"`
	Next      Instant `json:"next"`
	Requested bool    `json:"requested,omitempty"`
	// Term is that of the mastership.
	Term Term `json:"term"`
	// Unit is the member that failed, for Reason.
	Unit   string `json:"unit"`
	Reason string `json:"reason"`
	// Component is set if the member is a component that reported a failure.
	Component string `json:"component,omitempty"`
}

// Member returns the member that failed.
func (f *MemberFailure) Member() *MemberView {
	return &MemberView{Unit: f.Unit, Component: f.Component, Reason: f.Reason}
}

// plannedMove is a switchover. It has no target if there is none.
type plannedMove struct {
	to NodeID
	at Instant
	// cause is nil for a failback.
	cause    *localFault
	isDamped bool
	// expected is the handicap that the target may turn out to have.
	expected  Handicap
	refusedAt Instant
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
		peer.Standing.Handicap = peer.Standing.Handicap.orEstimate(peer.Faults, m.state.Checks)
		next := PeerState{Peer: peer, ImprovedAt: old.ImprovedAt, RefusedAt: old.RefusedAt}
		if peer.weight() < old.weight() {
			next.ImprovedAt = m.now
		}
		if peer.mayFailBack() {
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
		return plannedMove{}
	}
	peers := m.peers()
	// Beginning after this node lets the role go round if all nodes have failed.
	first := max(slices.IndexFunc(peers, func(peer PeerState) bool { return !peer.IsPreferred }), 0)
	for i := 0; i < len(peers) && len(faults) > 0; i++ {
		peer := &peers[(first+i)%len(peers)]
		next := m.moveTo(peer, faults)
		if order := m.compareMoves(next, best); order < 0 || order == 0 && next.to == m.state.Vice && peer.Standing.Lacked == 0 {
			best = next
		}
	}
	if delay := m.state.Config.Recovery.Failback; best.to == "" && delay > 0 {
		for i := range peers {
			if since := peers[i].SteadySince; since != 0 {
				return plannedMove{to: peers[i].Node, at: max(since, m.state.Recovery.MasterSince).Add(delay)}
			}
		}
	}

	return best
}

func (m *Machine) compareMoves(a, b plannedMove) int {
	const never = Instant(1<<63 - 1)
	due := func(move plannedMove) Instant {
		switch {
		case move.to == "":
			return never
		case move.isDamped:
			return never - 1
		default:
			return max(move.at, m.now)
		}
	}

	return cmp.Or(cmp.Compare(due(a), due(b)), cmp.Compare(a.refusedAt, b.refusedAt), cmp.Compare(a.expected, b.expected))
}

// moveTo returns the earliest move to a peer that would serve better, for a fault that it does not share.
func (m *Machine) moveTo(peer *PeerState, faults []localFault) (best plannedMove) {
	own := handicapOf(faults)
	causes, known := m.compareFaults(peer, faults)
	waitsForThisNode := peer.IsInitializing && m.state.State == StateInitializing
	if known >= own || !peer.CanTakeOver && !peer.IsLastResort && !waitsForThisNode {
		return best
	}
	remembered := known.plus(peer.Standing.Lacked)
	for _, fault := range causes {
		next := plannedMove{to: peer.Node, at: m.moveTime(peer, fault), cause: fault, expected: remembered.plus(peer.doubted())}
		next.isDamped, next.refusedAt = m.isDamped() && !m.needsMove(fault), peer.RefusedAt
		if remembered >= own {
			at, isWorthTrying := m.retryTime(fault)
			if next.at = max(next.at, at); !isWorthTrying {
				continue
			}
		}
		if known.plus(peer.doubted()) >= own || peer.IsLastResort {
			next.at = max(next.at, m.faultSince(fault).Add(doubtTime+m.checkTiming(fault).RiseLag))
			if !m.outlastsDoubts(peer, fault) {
				continue
			}
		}
		if m.compareMoves(next, best) < 0 {
			best = next
		}
	}

	return best
}

// compareFaults returns the faults that a move to the peer would end, and the handicap that would remain. A standby cannot test the
// services of the master, so it is assumed to share each of their faults that is no reason for a move.
func (m *Machine) compareFaults(peer *PeerState, faults []localFault) (causes []*localFault, remaining Handicap) {
	remaining = peer.handicap()
	for i := range faults {
		fault := &faults[i]
		isCause := m.failureAction(fault) == FailureSwitchover && (!fault.isOfMaster() || !m.isRestarting(fault.unit))
		switch {
		case peer.has(fault.Kind, fault.Name):
		case fault.isOfMaster() && (!isCause || peer.Standing.GaveUp && !m.needsMove(fault) || m.sharesDeadLink(peer)):
			remaining = remaining.plus(fault.handicap)
		case m.isAccepted(fault) && (!fault.isCertainOutage() || m.state.Config.Compat.Has(CompatKeepForcedMaster)):
		case isCause:
			causes = append(causes, fault)
		}
	}

	return causes, remaining
}

// outlastsDoubts reports whether the fault moves the role in the end, although the peer is not known to serve better.
func (m *Machine) outlastsDoubts(peer *PeerState, fault *localFault) bool {
	if peer.IsLastResort || fault.isOfMaster() {
		return m.needsMove(fault)
	}

	return fault.unit == "" && !fault.check.NeverPassed
}

// retryTime returns when a node that has failed as master gets another try. It may have been repaired, but only a try shows that.
func (m *Machine) retryTime(fault *localFault) (at Instant, isWorthTrying bool) {
	recovery := m.state.Recovery
	if fault.awaitsOperator {
		return 0, false
	}
	if recovery.HasWorked && fault.isOfMaster() {
		return 0, m.needsMove(fault)
	}

	return recovery.MasterSince.Add(roundTime / time.Duration(len(m.peers()))), m.needsMove(fault) && !m.servesClients()
}

// needsMove reports whether clients suffer from the fault, and a restart in place does not help them as soon as a move.
func (m *Machine) needsMove(fault *localFault) bool {
	switch restart := m.restartOf(fault.unit); {
	case !fault.handicap.AffectsClients():
		return false
	case !m.isRestartable(fault), fault.Kind == FaultCheck && (fault.check.SinceStart || !fault.isOfMaster()):
		return true
	default:
		return restart != nil && m.now < restart.At.Add(repairedTime) &&
			(restart.HasFailed || restart.IsStuck ||
				restart.Attempts >= vainRestarts && m.state.Sync == nil && m.faultSince(fault) < restart.At.Add(dependentTime))
	}
}

// sharesDeadLink reports whether the same link is down on both nodes. An address on it would fail on the peer, too.
func (m *Machine) sharesDeadLink(peer *PeerState) bool {
	return slices.ContainsFunc(m.state.Checks, func(c CheckView) bool {
		return c.Kind == checkOfLink && c.State == CheckFailing && peer.has(FaultCheck, c.Name)
	})
}

// isAccepted reports whether an operator has made this node master although it had the fault.
func (m *Machine) isAccepted(fault *localFault) bool {
	wasKnown := m.faultSince(fault) <= cmp.Or(m.state.Recovery.ElectedAt, m.state.Recovery.MasterSince)

	return wasKnown && slices.ContainsFunc(m.state.Recovery.Peers, func(peer PeerState) bool {
		return peer.Standing.Yielded && peer.Node == m.state.Recovery.FormerMaster
	})
}

func (m *Machine) faultSince(fault *localFault) Instant {
	return cmp.Or(m.state.Recovery.FaultSince[fault.key()], m.now)
}

func (m *Machine) checkTiming(fault *localFault) CheckTiming {
	if fault.Kind != FaultCheck {
		return CheckTiming{}
	}

	return m.state.Config.Recovery.Checks[fault.Name]
}

// moveTime returns from when on the fault is known to be one of this node alone. The peer may notice the beginning of a shared
// fault later than this node, and its end earlier.
func (m *Machine) moveTime(peer *PeerState, fault *localFault) Instant {
	since, timing := m.faultSince(fault), m.checkTiming(fault)
	at := since
	if restart := m.restartOf(fault.unit); fault.Kind == FaultCheck && restart != nil && !restart.HasPassed {
		at = max(at, restart.At.Add(warmUpDelay(1)))
	}
	if m.isAccepted(fault) {
		at = max(at, m.state.Recovery.MasterSince.Add(forcedTime))
	}
	if fault.isBlocking {
		at = max(at, since.Add(blockedDelay))
	}
	if m.state.Run != nil { // it gives the role back without asking the peer
		at = max(at, m.state.Run.Started.Add(riseTime))
	}
	if fault.isOfMaster() && !m.wantedBy(RoleVice, fault.unit) {
		return at
	}
	noticed := since.Add(timing.FallLag)
	if fault.handicap <= handicapErrors || m.state.Config.Compat.Has(CompatDelayMoves) {
		noticed = noticed.Add(settleTime)
	}
	at = max(at, noticed, m.state.Recovery.MasterSince.Add(settleTime))
	if peer.ImprovedAt > since {
		at = max(at, peer.ImprovedAt.Add(timing.RiseLag+riseTime))
	}

	return at
}

// isDamped reports whether this node has reached its limit of moves.
func (m *Machine) isDamped() bool {
	limit := m.state.Config.Recovery.MoveLimit

	return limit > 0 && len(m.state.Recovery.Moves) >= limit
}
