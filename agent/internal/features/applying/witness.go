package applying

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/cssc-ha/cssc/agent/internal/problems"
	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/decide/takeover"
	"github.com/cssc-ha/cssc/internal/explain/diagnose"
	"github.com/cssc-ha/cssc/levels"
)

// checkWitness refuses a new witness whose name is taken, and a replacement that would cost the majority.
func (r *run) checkWitness() error {
	if err := r.checkWitnessForGroups(); err != nil {
		return err
	}
	next := r.next.Witness
	active := r.Config().Witness
	isNode := func(name levels.NodeID) bool { return r.cluster.Find(name).Node != "" && !r.cluster.Find(name).Witness }
	switch {
	case active.Name != "" && slices.Contains(r.added, active.Name):
		return fmt.Errorf(advice.NameOfWitness, levels.ErrRefused, active.Name)
	case next.Name == "" || next.Name == active.Name && next.ID == active.ID && next.Address == active.Address:
		return nil
	case isNode(next.Name):
		return fmt.Errorf(advice.NameOfNode, levels.ErrRefused, next.Name)
	}
	err := checkMajorityWithout(active.Name, r.seen)
	for _, m := range r.Family.Members() {
		if status := m.Status(); status != nil && status.Master != "" {
			err = cmp.Or(err, problems.Wrap(checkMajorityWithout(active.Name, status), "group "+m.Name))
		}
	}

	return err
}

// checkMajorityWithout refuses to replace a witness whose vote is needed. Each node leaves it as soon as it loads the file.
func checkMajorityWithout(witness levels.NodeID, status *levels.Status) error {
	left, all := takeover.Cluster{Nodes: status.Nodes, Votes: status.Votes}.VotesWithout(witness)
	if witness != "" && 2*left <= all {
		absent := diagnose.NodeNames(status.Nodes, func(node levels.NodeView) bool { return node.Vote && !node.Alive && !node.Witness })

		return fmt.Errorf(advice.WitnessNeeded, levels.ErrRefused, witness, problems.Names(absent))
	}

	return nil
}

// checkWitnessForGroups refuses a new group whose founding would wait for the witness.
func (r *run) checkWitnessForGroups() error {
	isNew := func(group string) bool { return !slices.Contains(r.now.GroupNames(), group) }
	switch next, seen := r.next.Witness, diagnose.Witness(r.seen); {
	case next.Name == "" || !slices.ContainsFunc(r.next.GroupNames(), isNew):
		return nil
	case next != r.now.Witness:
		return fmt.Errorf("%w: a new group starts only when the witness answers; set up the witness %s with one change, "+
			"and add the group with the next", levels.ErrRefused, next.Name)
	case !seen.Alive || seen.Problem.Kind == levels.ProblemNoWitness || len(diagnose.MissingWitnessLinks(r.seen)) > 0:
		return fmt.Errorf(advice.GroupNeedsWitness, levels.ErrRefused, next.Name)
	}

	return nil
}
