package operations

import (
	"slices"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/core"
	"github.com/cssc-ha/cssc/agent/internal/host"
	"github.com/cssc-ha/cssc/agent/internal/problems"
	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// passOverUnheard rules out the successors that do not hear this master, provided that a node without faults does. A move to one of them
// would fail only after a timeout.
func passOverUnheard(peers []levels.Peer, isUnheardBy func(election.NodeID) bool) {
	isDeaf := func(peer levels.Peer) bool { return isUnheardBy(election.NodeID(peer.Node)) }
	if !slices.ContainsFunc(peers, func(peer levels.Peer) bool { return peer.CanTakeOver && len(peer.Faults) == 0 && !isDeaf(peer) }) {
		return
	}
	for i := range peers {
		peers[i].CanTakeOver = peers[i].CanTakeOver && !isDeaf(peers[i])
	}
}

// mayClaim reports whether a node that cannot be handed the role might take it. Where a third voter could tell, it must show that the node
// runs and would get its vote. Otherwise the services would stop for a dead node, or for good.
func (r *recoveryPart) mayClaim(node levels.NodeID) bool {
	id, machine, gossip := election.NodeID(node), r.Election.Machine, r.GossipState(node)
	cannotVote := func(voter levels.NodeID) bool { return r.GossipState(voter).ProblemKind == levels.ProblemCannotVote }
	isThird := func(n config.Node) bool { return n.Name != node && n.Name != r.Self() && r.Roster.IsHeard(n.Name) }
	switch {
	case !machine.MayClaim(id):
		return false
	case id == machine.Twin():
		return machine.IsUnheardBy(id) || cannotVote(node)
	case !machine.IsUnheardBy(id), slices.ContainsFunc(r.Config().Nodes, func(n config.Node) bool { return n.Vote && cannotVote(n.Name) }):
		return false
	case r.Config().Witness.Name == "", slices.ContainsFunc(r.Config().Nodes, isThird): // a witness does not say whom it hears
		return gossip.Alive
	default:
		return r.Facts.WitnessHasCandidate
	}
}

// markClaimants finds the nodes for which this master lets go, if it can hand over to none.
func (r *recoveryPart) markClaimants(peers []levels.Peer) {
	for i := range peers {
		if peers[i].MayClaim = r.mayClaim(peers[i].Node); peers[i].MayClaim {
			peers[i].CanTakeOver, peers[i].IsTwin = false, election.NodeID(peers[i].Node) == r.Election.Machine.Twin()
		}
	}
	if slices.ContainsFunc(peers, func(peer levels.Peer) bool { return peer.CanTakeOver }) {
		for i := range peers {
			peers[i].MayClaim = false
		}
	}
}

// hasLostPeer reports whether a master with a fault must look at its peers again. Unanswered renewals alone cause no batch.
func (r *recoveryPart) hasLostPeer(election.Event, error) bool {
	return r.source.isUrgent && r.unheardNodes() != r.source.unheard
}

// unheardNodes names the eligible nodes that do not hear this master. The levels must know them before a fault, because they choose
// a successor in the same batch.
func (f *Feature) unheardNodes() string {
	return problems.Names(core.NodeNames(f.Config().Nodes, func(node config.Node) bool {
		return node.Eligible && node.Name != f.Self() && f.Election.Machine.IsUnheardBy(election.NodeID(node.Name))
	}))
}

// deafMasterPart shows a master that does not hear this node. Its own status may be out of reach, and its gossip says that all is well.
type deafMasterPart struct {
	*Feature

	shown election.NodeID
}

func (p *deafMasterPart) hasChanged(election.Event, error) bool {
	return p.Election.Machine.DeafMaster() != p.shown
}

func (p *deafMasterPart) describe(report *host.Report) {
	if p.Election.Machine == nil {
		return
	}
	if p.shown = p.Election.Machine.DeafMaster(); p.shown != "" {
		master, command := levels.NodeID(p.shown), p.Election.Machine.StatementWithout(p.shown)
		report.Found.Put("deaf master", problems.Of(advice.MasterIsDeaf, master, report.Node, command).WithNode(master))
	}
}
