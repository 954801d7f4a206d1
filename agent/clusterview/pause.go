package clusterview

import (
	"fmt"
	"slices"

	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/decide/mastership"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// whyPaused explains a missing master if the master of the pause is another node that answers, and is empty otherwise. The election
// knows only that its renewals have ended, or that it has lost its state.
func (b *builder) whyPaused(nodes []levels.NodeView) string {
	i := slices.IndexFunc(nodes, func(node levels.NodeView) bool { return node.Node == b.PausedMaster && node.Alive && !node.Self })
	if i < 0 || b.Election.Cause != election.CauseNoMaster || b.peer(b.PausedMaster).IsReplaced || !b.Election.CanElect {
		return ""
	}
	switch node := &nodes[i]; {
	case mastership.BarsTakeover(node.ReportedProblem().Kind):
		return fmt.Sprintf("%s cannot serve: %s", node.Node, node.Trouble) + b.pauseEffect()
	case node.Role != levels.RoleMaster:
		return fmt.Sprintf("%s answers, but does not have the role", node.Node) + b.pauseEffect()
	default: // it may serve, and its messages do not arrive
		return ""
	}
}

// pauseEffect ends the reason why the master of a pause does not serve. A resume needs a majority.
func (b *builder) pauseEffect() string {
	const effect = "; the cluster is paused, so no other node takes over"
	if !b.Election.CanElect {
		return effect
	}

	return effect + advice.OrResume
}
