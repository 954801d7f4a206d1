package agent

import (
	"context"
	"fmt"

	"github.com/cssc-ha/cssc/levels"
)

// ApplyConfiguration replaces the configuration of every node, or with DryRun only checks it.
func (a *Agent) ApplyConfiguration(ctx context.Context, request levels.ApplyRequest) (levels.ApplyResult, error) {
	result := levels.ApplyResult{Base: a.applied.generation(0)}
	plan, err := a.Apply(ctx, request)
	result.Plan, result.Generation = plan, a.applied.generation(0)

	return result, err
}

// ConfigHistory returns the agreed configuration and the earlier ones.
func (a *Agent) ConfigHistory(context.Context) (levels.ConfigHistory, error) {
	c := a.config.Load()
	if c == nil {
		return levels.ConfigHistory{}, fmt.Errorf("%w: the agent has just started", levels.ErrTryAgain)
	}

	return levels.ConfigHistory{Entries: []levels.ConfigEntry{{Generation: a.applied.generation(0), Text: sharedFile(c)}}}, nil
}

// Rollout returns how far each listed node is with a generation of the configuration.
func (a *Agent) Rollout(ctx context.Context, generation uint64) ([]levels.NodeRollout, error) {
	a.WaitPublished(ctx)
	status := a.Status()
	if status == nil {
		return nil, fmt.Errorf("%w: the agent has just started", levels.ErrTryAgain)
	}
	var nodes []levels.NodeRollout
	for _, node := range status.Nodes {
		state := levels.RolloutPending
		switch {
		case !node.Alive:
			state = levels.RolloutAway
		case node.InStep && status.Generation >= generation:
			state = levels.RolloutActive
		}
		nodes = append(nodes, levels.NodeRollout{Node: node.Node, State: state})
	}

	return nodes, nil
}
