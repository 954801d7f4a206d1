package applying

import (
	"context"
	"fmt"
	"slices"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/core"
	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/decide/agreed"
	"github.com/cssc-ha/cssc/internal/decide/membership"
	"github.com/cssc-ha/cssc/levels"
)

// checkIdle refuses while an operation is in progress. Only a master deletes an operation from the state, so without one
// the operation must not prevent a repair, unless its owner still shows it.
func (r *run) checkIdle(state *agreed.State) error {
	operation := state.Operation
	owner := r.cluster.Find(operation.Owner)
	isOver := r.cluster.Election.Master == "" && owner.Operation() == levels.OperationUnknown ||
		!owner.Answers() && !core.IsListed(&r.next, operation.Owner)
	if operation.Owner == "" || isOver {
		return nil
	}

	return fmt.Errorf(advice.AwaitOperation, levels.ErrOperationInProgress, operation.Kind, operation.Owner)
}

// sortNodes finds out what the file changes for each node.
func (r *run) sortNodes() error {
	if len(r.next.Nodes) == 0 && len(r.now.Nodes) > 1 {
		return fmt.Errorf(advice.FileWithoutNodes, levels.ErrRefused, len(r.now.Nodes))
	}
	r.members = []levels.NodeID{r.Self()}
	for i := range r.cluster.Nodes {
		view := &r.cluster.Nodes[i]
		switch listed := core.IsListed(&r.next, view.Node); {
		case view.Self, view.Witness:
		case !listed && view.Answers() && r.now.IsAvailable() && r.state.Probe.IsProven:
			return fmt.Errorf(advice.TwinStillRuns, levels.ErrRefused, view.Node)
		case !listed && view.Answers() && r.asked.DryRun:
			r.running = append(r.running, view.Node)
		case !listed && view.Answers():
			return fmt.Errorf(advice.UnlistedNodeRuns, levels.ErrRefused, view.Node, view.Node)
		case !listed:
			r.removed = append(r.removed, view.Node)
		case view.Answers():
			r.members = append(r.members, view.Node)
		default:
			r.away = append(r.away, view.Node)
		}
	}
	known := slices.Concat(r.members, r.away, r.running, r.removed)
	r.added = core.NodeNames(r.next.Nodes, func(node config.Node) bool { return !slices.Contains(known, node.Name) })
	known = append(known, r.next.Witness.Name)
	for _, voter := range r.cluster.Election.Record.Voters { // after a boot, the node table lacks voters that the files do not list
		if node := levels.NodeID(voter.Node); node != "" && !slices.Contains(known, node) && !core.IsListed(&r.next, node) {
			r.removed = append(r.removed, node)
		}
	}

	return nil
}

func (r *run) removal() membership.Removal {
	return membership.Removal{Leaving: r.running, Voters: listedVoters(&r.next), Force: r.asked.Force}
}

// checkPause refuses a file that changes the voters.
func (r *run) checkPause(ctx context.Context) error {
	if !r.state.IsPaused() || len(r.removed) == 0 && slices.Equal(r.now.Election().Nodes, r.next.Election().Nodes) {
		return nil
	}

	return r.Election.RefuseInPause(ctx)
}

// checkPausedMaster refuses in a pause whose master is missing. No other node may change the state then, so waiting would not help.
func (r *run) checkPausedMaster() error {
	pause := r.seen.Pause
	switch {
	case pause == nil, pause.Master == r.Self():
		return nil
	case !r.cluster.Find(pause.Master).Answers():
		return fmt.Errorf(advice.ApplyWithoutPausedMaster, levels.ErrRefused, pause.Master)
	case r.cluster.Election.Master == "":
		return fmt.Errorf(advice.PausedWithoutMaster, levels.ErrRefused, pause.Master)
	}

	return nil
}
