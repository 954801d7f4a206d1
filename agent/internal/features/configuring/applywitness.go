package configuring

import (
	"fmt"
	"slices"

	"github.com/cssc-ha/cssc/agent/internal/problems"
	"github.com/cssc-ha/cssc/internal/advice"
	"github.com/cssc-ha/cssc/internal/diagnose"
	"github.com/cssc-ha/cssc/internal/takeover"
	"github.com/cssc-ha/cssc/levels"
)

// checkWitness refuses a new witness that a node could not use, and a replacement that would cost the majority.
func (r *applyRun) checkWitness() error {
	next, active := r.next.Witness, r.Config().Witness
	isNode := func(name levels.NodeID) bool { return r.cluster.Find(name).Node != "" && !r.cluster.Find(name).Witness }
	switch {
	case active.Name != "" && slices.Contains(r.added, active.Name):
		return fmt.Errorf(advice.NameOfWitness, levels.ErrRefused, active.Name)
	case next.Name == "" || next.Name == active.Name && next.ID == active.ID && next.Address == active.Address:
		return nil
	case isNode(next.Name):
		return fmt.Errorf(advice.NameOfNode, levels.ErrRefused, next.Name)
	}
	isOld := func(node levels.NodeView) bool {
		return knowsNoWitness(node.Version, r.Version) && !slices.Contains(r.removed, node.Node)
	}
	if old := diagnose.NodeNames(r.seen.Nodes, isOld); len(old) > 0 {
		return fmt.Errorf("%w: a witness needs version 0.4 or later on every node; first upgrade %s", levels.ErrRefused, problems.Names(old))
	}
	// Each node leaves the former witness as soon as it loads the file.
	left, all := takeover.Cluster{Nodes: r.seen.Nodes, Votes: r.seen.Votes}.VotesWithout(active.Name)
	if active.Name != "" && 2*left <= all {
		absent := diagnose.NodeNames(r.seen.Nodes, func(node levels.NodeView) bool { return node.Vote && !node.Alive && !node.Witness })

		return fmt.Errorf(advice.WitnessNeeded, levels.ErrRefused, active.Name, problems.Names(absent))
	}

	return nil
}
