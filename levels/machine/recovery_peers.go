package machine

import (
	"cmp"
	"slices"

	"github.com/cssc-ha/cssc/levels"
)

// What the recovery knows of the other nodes.

// has reports whether the node has the fault too. A broken resource fails in its monitor where it has run, and otherwise in its own unit.
func (p *Peer) has(fault levels.Fault) bool {
	subject := func(f levels.Fault) string { return cmp.Or(resourceOf(f.Name), f.Name) }

	return slices.ContainsFunc(p.Faults, func(other levels.Fault) bool { return other.Kind == fault.Kind && subject(other) == subject(fault) })
}

// isSuspectFor reports whether the services of the master have failed on the node, so that a restart in place is the better first try.
func (p *Peer) isSuspectFor(fault *localFault) bool {
	return p.Standing.GaveUp && fault.isOfMaster() || slices.ContainsFunc(p.Faults, func(f levels.Fault) bool { return f.Kind == levels.FaultStart })
}

// hasFailedWith reports whether the node had the fault when it gave up the role.
func (p *Peer) hasFailedWith(fault *localFault) bool {
	return p.Standing.Failed&faultBits(fault.Fault) == faultBits(fault.Fault)
}

// observePeers replaces the peers.
func (m *Machine) observePeers(ev PeersObserved) {
	recovery := &m.state.Recovery
	before := map[levels.NodeID]PeerState{}
	for _, peer := range recovery.Peers {
		before[peer.Node] = peer
	}
	recovery.Peers, recovery.HasPeers = nil, true
	for _, peer := range ev.Peers {
		old := before[peer.Node]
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
		isFit := peer.Standing == levels.Standing{Failed: peer.Standing.Failed, Answered: peer.Standing.Answered}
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
