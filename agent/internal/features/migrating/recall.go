package migrating

import (
	"context"
	"errors"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/core"
	"github.com/cssc-ha/cssc/agent/internal/peer"
	"github.com/cssc-ha/cssc/internal/decide/migration"
	"github.com/cssc-ha/cssc/levels"
)

// recall repeats this node's part of a move that it has forgotten. Otherwise the old tool would take the addresses beside cssc.
// It does not wait for the agreed configuration, which may take longer to load than keepalived takes to elect itself.
func (f *Feature) recall(ctx context.Context) (err error) {
	if f.Config() != nil {
		for _, tool := range migration.Tools() {
			err = errors.Join(err, f.recallMoveFrom(peer.WithRequester(ctx, "the agent", ""), tool))
		}
	}

	return err
}

// recallMoveFrom fails while no other node answers.
func (f *Feature) recallMoveFrom(ctx context.Context, tool migration.Tool) error {
	units, err := f.ports.Units.Read(ctx, tool.Units)
	if own := (migration.Report{Units: units}); !own.IsActive() && !own.IsEnabled() {
		return err
	}
	others := core.NodeNames(f.Config().Nodes, func(n config.Node) bool { return n.Name != f.Self() })
	hasAnswer := false
	for _, result := range f.read.All(ctx, others, migration.Request{Action: migration.Inspect, Tool: tool.Name}) {
		if record := migration.Forgotten(f.Self(), tool.Name, &result.Answer); record != nil {
			return f.locked(ctx, func(ctx context.Context) error {
				err := f.perform(ctx, tool, migration.Request{Action: migration.Begin, Plan: &record.Plan})
				if err != nil || record.Phase != migration.Done {
					return err
				}

				return f.perform(ctx, tool, migration.Request{Action: migration.Finish})
			})
		}
		err = errors.Join(err, result.Err)
		hasAnswer = hasAnswer || result.Err == nil || errors.Is(result.Err, levels.ErrRefused)
	}
	if hasAnswer {
		return nil
	}

	return err
}
