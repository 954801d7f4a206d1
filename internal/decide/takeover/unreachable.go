package takeover

import (
	"slices"

	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/recovery"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// A master cannot hand its role to a node that its messages do not reach. It can only step down, so that this node may claim the role.

// PassOverUnreachable rules out the successors that the master cannot reach, provided that it reaches a healthy one. A handover to an
// unreachable node would fail only after a timeout, during which clients wait.
func PassOverUnreachable(peers []recovery.Peer, isUnreachable func(election.NodeID) bool) {
	canBeAsked := func(peer recovery.Peer) bool { return peer.CanTakeOver && !isUnreachable(election.NodeID(peer.Node)) }
	if !slices.ContainsFunc(peers, func(peer recovery.Peer) bool { return canBeAsked(peer) && len(peer.Faults) == 0 }) {
		return
	}
	for i := range peers {
		peers[i].CanTakeOver = canBeAsked(peers[i])
	}
}

// Claimant is what a master with a fault knows about a node for which it might step down.
type Claimant struct {
	// HasVotes is the result of [election.Machine.MayClaim].
	HasVotes bool
	// IsTwin means that it is the other node of a pair with two_node = "available".
	IsTwin bool
	// IsUnreachable means that it has not answered the master's last renewals.
	IsUnreachable bool
	// HasBadDisk means that it cannot save a vote. AnyVoterHasBadDisk says the same of some voter.
	HasBadDisk, AnyVoterHasBadDisk bool
	// IsAlive is what gossip says. Gossip also travels through third nodes.
	IsAlive bool
	// OnlyWitnessCanTell means that the cluster has a witness, and that the master receives nothing from any third node.
	OnlyWitnessCanTell bool
	// WitnessHasCandidate means that some candidate reaches the witness, which does not say which one.
	WitnessHasCandidate bool
}

// mayClaim reports whether the node cannot be handed the role, but might take it. Where a third voter could tell, that voter must show
// that the node runs. Otherwise the master would stop its services for a dead node.
func (c Claimant) mayClaim() bool {
	switch {
	case !c.HasVotes:
		return false
	case c.IsTwin: // it needs neither a vote nor a disk to take vacant addresses
		return c.IsUnreachable || c.HasBadDisk
	case !c.IsUnreachable: // an ordinary handover works
		return false
	case c.AnyVoterHasBadDisk: // the election might fail, and leave the cluster without any master
		return false
	case c.OnlyWitnessCanTell:
		return c.WitnessHasCandidate
	default:
		return c.IsAlive
	}
}

// MarkClaimants marks the peers for which the master may step down. It marks none while a handover is possible, which is faster and surer.
func MarkClaimants(peers []recovery.Peer, describe func(levels.NodeID) Claimant) {
	for i := range peers {
		claimant := describe(peers[i].Node)
		peers[i].MayClaim = claimant.mayClaim()
		if peers[i].MayClaim {
			peers[i].CanTakeOver = false
			peers[i].IsTwin = claimant.IsTwin
		}
	}
	if slices.ContainsFunc(peers, func(peer recovery.Peer) bool { return peer.CanTakeOver }) {
		for i := range peers {
			peers[i].MayClaim = false
		}
	}
}
