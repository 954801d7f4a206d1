// Package membership decides whether the cluster can do without the nodes that a configuration removes.
package membership

import (
	"fmt"
	"slices"

	"github.com/cssc-ha/cssc/internal/diagnose"
	"github.com/cssc-ha/cssc/levels"
)

// Removal is the effect of a configuration on the nodes.
type Removal struct {
	// Leaving are the nodes that it no longer lists. Voters are those to which it gives a vote.
	Leaving, Voters []levels.NodeID
	// Force accepts that the master is left without a successor.
	Force bool
}

// Check returns a levels.ErrRefused if the removal stops voters that the others need for a majority. A master can take the vote of a
// leaving node and continue with half of the others, so Force is accepted only with a master.
func (r Removal) Check(status *levels.Status) error {
	var stopped, absent []levels.NodeID
	remaining := 0
	reachable, all := levels.CountVotes(status.Nodes)
	for _, node := range status.Nodes {
		switch {
		case !node.Vote:
		case node.Alive && slices.Contains(r.Leaving, node.Node):
			stopped, reachable = append(stopped, node.Node), reachable-node.Votes()
		case slices.Contains(r.Voters, node.Node):
			if remaining++; !node.Alive {
				absent = append(absent, node.Node)
			}
		}
	}
	pronoun, noun := "it", "this node"
	if len(stopped) > 1 {
		pronoun, noun = "them", "these nodes"
	}
	switch who := diagnose.JoinNodes(stopped, " "); {
	case len(stopped) == 0:
		return nil
	case status.Master == "" && 2*reachable <= all:
		return fmt.Errorf("%w: %s must stay: the cluster has no master, and would have no majority without %s; "+
			"see why there is no master: cssc explain", levels.ErrRefused, who, noun)
	case len(absent) > 0 && 2*len(absent) >= remaining && !r.Force:
		return fmt.Errorf("%w: %s must stay: without %s, the reachable voters would be no majority, because %s cannot be reached; "+
			"first start %[5]s, or remove it: cssc node remove %[5]s; to leave the master without a successor: --force",
			levels.ErrRefused, who, pronoun, diagnose.JoinNodes(absent, " "), absent[0])
	default:
		return nil
	}
}
