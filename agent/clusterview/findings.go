package clusterview

import (
	"slices"

	"github.com/cssc-ha/cssc/internal/decide/standby"
	"github.com/cssc-ha/cssc/levels"
)

// describeFindings applies what the live nodes have found on each other. A bad disk explains a lagging state better.
func (b *builder) describeFindings(nodes []levels.NodeView) {
	for i := range b.GossipStates {
		state := &b.GossipStates[i]
		isFinder := func(node levels.NodeView) bool { return node.Node == state.Node && node.Alive && !node.OtherCluster }
		if state.Findings == "" || !state.Alive || !slices.ContainsFunc(nodes, isFinder) {
			continue
		}
		for j := range nodes {
			if node := &nodes[j]; node.Alive {
				hasBadDisk := node.TroubleKind == levels.ProblemCannotVote
				node.PortClosed = node.PortClosed || standby.PortClosed.IsIn(state.Findings, node.Node)
				node.StateLags = node.StateLags || !hasBadDisk && standby.StateLags.IsIn(state.Findings, node.Node)
			}
		}
	}
}
