package recovery

import (
	"cmp"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
)

// Peer is another eligible node, as gossip shows it.
type Peer struct {
	// Node is its name.
	Node levels.NodeID `json:"node"`
	// CanTakeOver means that the node could be forced to take over.
	CanTakeOver bool `json:"can_take_over,omitempty"`
	// IsPreferred means that it precedes this node in the node table.
	IsPreferred bool `json:"preferred,omitempty"`
	// IsLastResort means that its only obstacle is a configuration that differs.
	IsLastResort bool `json:"last_resort,omitempty"`
	// IsInitializing means that its only obstacle, apart from such a configuration, is an init that has not ended.
	IsInitializing bool `json:"initializing,omitempty"`
	// MayClaim means that it cannot be handed the role, but may take it if this node lets go.
	MayClaim bool `json:"may_claim,omitempty"`
	// IsTwin means that it needs a probe for that, and no vote, so nothing shows whether it runs.
	IsTwin bool `json:"twin,omitempty"`
	// Faults need no Text.
	Faults []levels.Fault `json:"faults,omitempty"`
	// Standing is what it says of itself beside them.
	Standing levels.Standing `json:"standing,omitzero"`
}

// PeerState adds what this node has seen of a peer.
type PeerState struct {
	Peer

	// ImprovedAt is when it last lost a fault or a doubt.
	ImprovedAt levels.Instant `json:"improved_at,omitempty"`
	// WorsenedAt is when it last gained one.
	WorsenedAt levels.Instant `json:"worsened_at,omitempty"`
	// SteadySince is when it became a target for a failback, or 0.
	SteadySince levels.Instant `json:"steady_since,omitempty"`
}

// ObservePeers replaces the peers.
func (m *Memory) ObservePeers(now levels.Instant, peers []Peer) {
	var states []PeerState
	for _, peer := range peers {
		old, _ := lists.Find(m.Peers, func(p PeerState) bool { return p.Node == peer.Node })
		states = append(states, old.next(now, peer))
	}
	m.Peers = states
	m.HasPeers = true
}

func (p *PeerState) next(now levels.Instant, peer Peer) PeerState {
	next := PeerState{Peer: peer, ImprovedAt: p.ImprovedAt, WorsenedAt: p.WorsenedAt}
	if len(peer.Faults)+int(peer.Standing.Doubts) < len(p.Faults)+int(p.Standing.Doubts) {
		next.ImprovedAt = now
	} else if len(peer.Faults) > len(p.Faults) || peer.Standing.Doubts > p.Standing.Doubts {
		next.WorsenedAt = now
	}
	isFit := peer.Standing == levels.Standing{Failed: peer.Standing.Failed, Answered: peer.Standing.Answered} // those two are no weakness
	if peer.CanTakeOver && peer.IsPreferred && isFit {
		next.SteadySince = cmp.Or(p.SteadySince, now)
	}

	return next
}

// knownPeers returns the peers. Without an observation, the vice counts as fit.
func (m *Memory) knownPeers(n *Node) []PeerState {
	if !m.HasPeers && n.OtherVice != "" {
		return []PeerState{{Node: n.OtherVice, CanTakeOver: true}}
	}

	return m.Peers
}
