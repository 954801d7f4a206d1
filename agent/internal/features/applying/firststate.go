package applying

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/cssc-ha/cssc/agent/internal/problems"
	"github.com/cssc-ha/cssc/agent/internal/register"
	"github.com/cssc-ha/cssc/agent/internal/voting"
	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/levels"
)

// The first write of the cluster state waits for each voter that the master has not heard. An apply then can only remove such nodes,
// which is the way out if one is lost for good.

func (r *run) removeOldNodes(ctx context.Context, old []levels.NodeID) error {
	_, err := r.calls.removeOld.Call(ctx, cmp.Or(levels.NodeID(r.cluster.Election.Master), r.Self()), removeRequest{old})

	return err
}

// checkOldNodes refuses while the first write waits for a node that the file does not remove.
func (r *run) checkOldNodes(old []levels.NodeID) error {
	if slices.ContainsFunc(old, func(node levels.NodeID) bool { return !slices.Contains(r.removed, node) }) {
		return fmt.Errorf(advice.UpgradeOrCopy, levels.ErrRefused, register.OldNodesError(problems.Names(old)))
	}

	return nil
}

// removeRequest asks the master to take the votes of nodes that it has not heard, so that the cluster can have a state.
type removeRequest struct {
	Nodes []levels.NodeID `json:"nodes"`
}

func (f *Feature) removeVoters(ctx context.Context, _ levels.NodeID, request removeRequest) (struct{}, error) {
	return struct{}{}, f.Tasks.Try(ctx, func() error {
		if slices.ContainsFunc(request.Nodes, f.Roster.IsHeard) {
			return fmt.Errorf("%w: the master can still reach %s; stop the agent there", levels.ErrRefused, problems.Names(request.Nodes))
		}

		return voting.ToLevelsError(f.Election.RemoveVoters(request.Nodes))
	})
}
