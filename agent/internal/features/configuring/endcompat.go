package configuring

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/agent/internal/configchange"
	"github.com/cssc-ha/cssc/agent/internal/peer"
	"github.com/cssc-ha/cssc/agent/internal/problems"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/decide/agreed"
	"github.com/cssc-ha/cssc/internal/upgrade/compatfiles"
	"github.com/cssc-ha/cssc/levels"
)

// endCompatTimeout limits the wait until the reachable nodes have removed their files.
const endCompatTimeout = time.Minute

// EndCompat is agent.Agent.EndCompat.
func (f *Feature) EndCompat(ctx context.Context, by string, isDryRun bool) (plan []string, err error) {
	ctx = peer.WithRequester(ctx, by, "")
	nodes, err := tasks.Get(ctx, f.Tasks, func() []levels.NodeID {
		others, _ := f.reachableNodes(f.Clock())

		return append(others, f.Self())
	})
	if err != nil {
		return nil, err
	}
	files, _, err := f.loadedCompat(ctx, nodes)
	if err != nil {
		return nil, err
	}
	state, err := f.Register.ReadUnderMaster(ctx)
	if err != nil {
		return nil, err
	}
	maps.Copy(files, state.Compat.Files)
	for _, name := range compatfiles.Differing(files, nil) {
		plan = append(plan, fmt.Sprintf("remove %s/%s from every node, and reload", names.ConfigDir, name))
	}
	if isDryRun || len(plan) == 0 {
		return plan, nil
	}
	f.LogRun(ctx, "end of the behavior of earlier releases")
	if _, err := f.Register.UpdateForGood(ctx, func(next *agreed.State) error {
		next.Compat = newCompat(nil)

		return nil
	}); err != nil {
		return nil, err
	}

	return plan, f.awaitCompatEnded(ctx, nodes)
}

// loadedCompat returns the files that any of the nodes has loaded, and the nodes that have one. It fails if a node would keep its files.
func (f *Feature) loadedCompat(ctx context.Context, nodes []levels.NodeID) (files compatfiles.Texts, holders []levels.NodeID, _ error) {
	files = compatfiles.Texts{}
	for _, result := range f.calls.compat.All(ctx, nodes, struct{}{}) {
		switch {
		case peer.IsUnknownRequest(result.Err):
			return nil, nil, fmt.Errorf("%w: %s runs an older release; upgrade it first", levels.ErrRefused, result.Node)
		case result.Err != nil:
			return nil, nil, result.Err
		case len(result.Answer.Files) == 0:
		case result.Answer.IsForbidden:
			return nil, nil, fmt.Errorf(advice.CompatForbidden, levels.ErrRefused, result.Node, names.ConfigDir)
		default:
			maps.Copy(files, result.Answer.Files)
			holders = append(holders, result.Node)
		}
	}

	return files, holders, nil
}

func (f *Feature) awaitCompatEnded(ctx context.Context, nodes []levels.NodeID) error {
	ctx, cancel := context.WithTimeout(ctx, endCompatTimeout)
	defer cancel()
	for len(nodes) > 0 {
		if !async.Sleep(ctx, configchange.PollInterval) {
			return fmt.Errorf(advice.CompatStillLoaded, levels.ErrTryAgain, problems.Names(slices.Sorted(slices.Values(nodes))))
		}
		if _, holders, err := f.loadedCompat(ctx, nodes); err == nil {
			nodes = holders
		}
	}

	return nil
}
