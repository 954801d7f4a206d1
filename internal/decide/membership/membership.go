// Package membership decides whether the cluster can do without the nodes and the votes that a configuration removes.
package membership

import (
	"fmt"
	"slices"

	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
)

// Removal is the effect of a configuration on the nodes.
type Removal struct {
	// Leaving are the nodes that it no longer lists. Voters are those to which it gives a vote.
	Leaving, Voters []levels.NodeID
	// Force accepts that the master is left without a successor.
	Force bool
}

// Check returns a levels.ErrRefused if the removal stops voters that the others need for a majority, or takes their votes. A master can
// take the vote of a leaving node and continue with half of the others, so Force is accepted only with a master.
func (r Removal) Check(status *levels.Status) error {
	e := r.effect(status)
	pronoun := "it"
	noun := "this node"
	if len(e.stopped)+len(e.silenced) > 1 {
		pronoun = "them"
		noun = "these nodes"
	}
	who := lists.Join(slices.Concat(e.stopped, e.silenced), " ")
	demand := "must stay"
	if len(e.stopped) == 0 {
		demand = "must keep voting"
	}
	switch {
	case len(e.stopped) > 0 && status.Master == "" && 2*e.reachable <= e.all:
		return fmt.Errorf(advice.RemovalWithoutMaster, levels.ErrRefused, who, noun)
	case e.losesMajority() && !r.Force:
		return fmt.Errorf(advice.RemovalLosesMajority, levels.ErrRefused, who, demand, pronoun, lists.Join(e.absent, " "), e.absent[0])
	default:
		return nil
	}
}

// Warnings names the risk that Force accepts, because the same flag accepts others.
func (r Removal) Warnings(status *levels.Status) []string {
	e := r.effect(status)
	if !e.losesMajority() {
		return nil
	}

	return []string{"the reachable voters will be no majority, because " + lists.Join(e.absent, " ") +
		" cannot be reached: no node takes over from a lost master"}
}

// OnlyCopyWarnings warns if the removed nodes are the only ones that are in sync.
func OnlyCopyWarnings(status *levels.Status, removed []levels.NodeID) []string {
	var lost []levels.NodeID
	lacksData := false
	for _, node := range status.Nodes {
		switch {
		case !node.Eligible:
		case len(node.OutOfSync) > 0:
			lacksData = true
		case slices.Contains(removed, node.Node):
			lost = append(lost, node.Node)
		default:
			return nil
		}
	}
	if !lacksData || len(lost) == 0 {
		return nil
	}

	return []string{fmt.Sprintf(advice.RemovalLosesData, lists.Join(lost, ", "))}
}

// effect is what a removal does to the voters.
type effect struct {
	// stopped are the running voters that leave, silenced those that stay without a vote.
	stopped, silenced []levels.NodeID
	// remaining counts the voters afterwards, and absent are those of them that cannot be reached.
	remaining int
	absent    []levels.NodeID
	// reachable of all votes are left when the leaving nodes have stopped.
	reachable, all int
}

func (r Removal) effect(status *levels.Status) (e effect) {
	e.reachable, e.all = levels.CountVotes(status.Nodes)
	gained := 0
	for _, node := range status.Nodes {
		switch isVoter := slices.Contains(r.Voters, node.Node); {
		case !node.Vote && node.Alive && isVoter:
			gained++
		case !node.Vote:
		case node.Alive && slices.Contains(r.Leaving, node.Node):
			e.stopped = append(e.stopped, node.Node)
			e.reachable -= node.Votes()
		case isVoter:
			e.remaining++
			if !node.Alive {
				e.absent = append(e.absent, node.Node)
			}
		case node.Alive:
			e.silenced = append(e.silenced, node.Node)
		}
	}
	if len(e.stopped) == 0 { // a leaving node stops before another one gets its vote
		e.remaining += gained
	}

	return e
}

func (e effect) losesMajority() bool {
	return len(e.stopped)+len(e.silenced) > 0 && len(e.absent) > 0 && 2*len(e.absent) >= e.remaining
}
