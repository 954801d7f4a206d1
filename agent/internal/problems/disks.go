package problems

import (
	"fmt"

	"github.com/cssc-ha/cssc/levels"
)

// ApplyPeerDisks adds the other nodes that cannot save a vote, or are too slow to, to the problems of a status.
func (r *Registry) ApplyPeerDisks(nodes []levels.NodeView) {
	const prefix = "vote of "
	for i := range nodes {
		node := &nodes[i]
		if node.Self || node.Witness || !node.Alive || !node.Vote && !node.Eligible {
			continue
		}
		kind := node.ReportedProblem().Kind
		remedy := "make /var/lib/cssc writable there"
		if kind == levels.ProblemDiskSlow {
			remedy = "move its /var/lib/cssc to a faster disk, or raise mastership.lease"
		} else if kind != levels.ProblemCannotVote {
			continue
		}
		text := fmt.Sprintf("%s %s; a takeover may fail: %s", node.Node, node.Trouble, remedy)
		r.Put(prefix+string(node.Node), levels.NewProblem(kind, text).WithNode(node.Node))
	}
}
