package clusterview

import (
	"slices"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// describeVote sets whether the node votes. The voter record decides; before there is one, the node table does.
func (b *builder) describeVote(node *levels.NodeView, entry config.Node) {
	node.Unlisted = entry.Unlisted
	if len(b.Election.Record.Voters) == 0 {
		return
	}
	if node.Self {
		node.Vote = b.Election.MayVote
	} else {
		peer := b.peer(node.Node)
		node.Vote = peer.IsVoter
		if peer.LastMessageAt == 0 { // its identity is not known yet
			node.Vote = slices.ContainsFunc(b.Election.Record.Voters, func(v election.Voter) bool { return v.Node == election.NodeID(node.Node) })
		}
	}
	node.SecondVote = node.Vote && slices.ContainsFunc(b.Election.Record.Voters, func(v election.Voter) bool {
		return v.Node == election.NodeID(node.Node) && v.Votes > 1
	})
	node.VotePending = entry.Vote && !entry.Unlisted && !node.Vote
}
