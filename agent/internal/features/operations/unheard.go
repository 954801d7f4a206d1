package operations

import (
	"slices"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/core"
	"github.com/cssc-ha/cssc/agent/internal/host"
	"github.com/cssc-ha/cssc/agent/internal/problems"
	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/decide/takeover"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// claimant collects what this master knows about a node for which it might step down.
func (r *recoveryPart) claimant(node levels.NodeID) takeover.Claimant {
	id := election.NodeID(node)
	machine := r.Election.Machine
	c := r.Config()
	if !machine.MayClaim(id) {
		return takeover.Claimant{}
	}
	hasBadDisk := func(voter levels.NodeID) bool { return r.GossipState(voter).ProblemKind == levels.ProblemCannotVote }
	isThird := func(n config.Node) bool { return n.Name != node && n.Name != r.Self() && r.Roster.IsHeard(n.Name) }

	return takeover.Claimant{
		HasVotes: true, IsTwin: id == machine.Twin(), IsUnreachable: machine.IsUnheardBy(id), IsAlive: r.GossipState(node).Alive,
		HasBadDisk:          hasBadDisk(node),
		AnyVoterHasBadDisk:  slices.ContainsFunc(c.Nodes, func(n config.Node) bool { return n.Vote && hasBadDisk(n.Name) }),
		OnlyWitnessCanTell:  c.Witness.Name != "" && !slices.ContainsFunc(c.Nodes, isThird),
		WitnessHasCandidate: r.Facts.WitnessHasCandidate,
	}
}

// hasLostPeer reports whether a master with a fault must choose its successor again. Unanswered renewals cause no batch by themselves, so
// the master would otherwise keep waiting for a node that it cannot reach.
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

// deafMasterPart reports a master that receives nothing from this node. Nothing else would tell the operator: the master's own status may
// be out of reach, and its gossip says that all is well.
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
		master := levels.NodeID(p.shown)
		command := p.Election.Machine.StatementWithout(p.shown)
		report.Found.Put("deaf master", problems.Of(advice.MasterIsDeaf, master, report.Node, command).WithNode(master))
	}
}
