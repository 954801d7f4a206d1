package migrating

import (
	"context"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/agent/internal/peer"
	"github.com/cssc-ha/cssc/agent/internal/problems"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/decide/migration"
	"github.com/cssc-ha/cssc/levels"
)

const (
	// idleInterval is the interval of the checks while no client waits for them.
	idleInterval = 500 * time.Millisecond
	// abandonedAfter is the time without a command after which an open record is a problem.
	abandonedAfter = 10 * time.Second
)

// follower is the state of the task that does what migration.Follow says.
type follower struct {
	*Feature

	// loadedAt is when the configuration was first seen with addresses, and claimedAt when a node was first seen to claim them.
	loadedAt, claimedAt time.Time
	// remedy is the command that the status asks for, or empty.
	remedy string
}

// follow runs until the agent ends. It sleeps without an open record.
func (f *Feature) follow(ctx context.Context) {
	w := follower{Feature: f}
	for ctx.Err() == nil {
		record := f.record.Load()
		if !w.report(ctx, record) {
			async.Sleep(ctx, peekTimeout)

			continue
		}
		if record == nil && w.recall(ctx) != nil {
			async.Sleep(ctx, idleInterval)

			continue
		}
		if record == nil || record.Phase == migration.Done {
			tasks.WaitFor(ctx, f.changed)

			continue
		}
		if record.Phase == migration.Restored && !f.mayHaveAddresses() { // such a record stays until the next command, perhaps for months
			async.Sleep(ctx, idleInterval)

			continue
		}
		isUrgent := w.pass(peer.WithRequester(ctx, "the agent", ""), record)
		for end := time.Now().Add(idleInterval); async.Sleep(ctx, pollInterval) && !isUrgent && time.Now().Before(end); {
			isUrgent = w.loadedAt.IsZero() && f.hasAddresses()
		}
	}
}

func (f *Feature) hasAddresses() bool {
	return f.Config() != nil && len(f.Config().Merged().Addresses) > 0
}

// mayHaveAddresses reports whether the configuration of this node lists addresses, or another node runs with a different one.
func (f *Feature) mayHaveAddresses() bool {
	differs := func(node levels.NodeView) bool { return node.OtherCluster || node.Alive && !node.InStep }
	status := f.Status()

	return f.hasAddresses() || status != nil && slices.ContainsFunc(status.Nodes, differs)
}

// report shows a move that its command has left unfinished, or whose way back this node has missed. It reports whether that is certain.
func (w *follower) report(ctx context.Context, record *migration.Record) (isCertain bool) {
	remedy := ""
	isCertain = true
	switch {
	case record == nil, record.Phase == migration.Done && w.hasAddresses():
	case record.Phase == migration.Done:
		var isUndone bool
		if isUndone, isCertain = w.isUndoneElsewhere(ctx, record); isUndone {
			remedy = record.Tool + " --back"
		}
	case time.Since(*w.commandAt.Load()) > abandonedAfter:
		remedy = record.Tool
		if record.IsBack || record.Phase == migration.Restored {
			remedy += " --back"
		}
	}
	if remedy != w.remedy {
		w.remedy = remedy
		w.Tasks.Send(ctx, func() {
			w.Problems.PutIf(remedy != "", "migration", problems.Of(advice.MigrationOpen, remedy))
		})
	}

	return isCertain
}

// isUndoneElsewhere tells the way back from an operator's removal of the addresses, which leaves the records of all nodes as they are.
func (w *follower) isUndoneElsewhere(ctx context.Context, record *migration.Record) (isUndone, isCertain bool) {
	if w.Config() == nil {
		return false, false
	}
	isCertain = true
	for _, result := range w.read.All(ctx, w.othersOf(record), migration.Request{Action: migration.Inspect, Tool: record.Tool}) {
		if other := result.Answer.Record; result.Err == nil && (other == nil || other.IsBack) {
			return true, true
		}
		isCertain = isCertain && result.Err == nil
	}

	return false, isCertain
}

func (w *follower) othersOf(record *migration.Record) []levels.NodeID {
	return lists.Without(record.Nodes, func(node levels.NodeID) bool { return node == w.Self() })
}

// pass decides and acts once. The next pass repeats what has failed.
func (w *follower) pass(ctx context.Context, record *migration.Record) (isUrgent bool) {
	tool, _ := migration.FindTool(record.Tool)
	heardAt := w.heardAt.Load()
	sight, err := w.look(ctx, tool, record)
	if err != nil {
		return false
	}
	duty := migration.Follow(sight)
	if duty == migration.Wait || duty == migration.StartIfVacant && !w.ports.IsVacant(ctx, record.Addresses) {
		return sight.Own.HasAddresses && sight.Own.IsActive() && time.Since(w.loadedAt) < migration.HandoverTimeout
	}
	_ = w.locked(ctx, func(ctx context.Context) error {
		switch {
		case w.record.Load() != record:
			return nil
		case duty == migration.MustRetire:
			return w.retire(ctx, tool)
		case w.heardAt.Load() != heardAt:
			return nil
		default:
			return w.restore(ctx, tool, duty == migration.MustRestore)
		}
	})

	return false
}

func (w *follower) look(ctx context.Context, tool migration.Tool, record *migration.Record) (*migration.Sight, error) {
	own, err := w.observe(ctx, tool)
	if err != nil {
		return nil, err
	}
	now := time.Now()
	sight := &migration.Sight{Self: w.Self(), Record: record, Own: own}
	for _, result := range w.read.All(ctx, w.othersOf(record), migration.Request{Action: migration.Peek, Tool: tool.Name}) {
		sight.Others = append(sight.Others, nil)
		if result.Err == nil {
			sight.Others[len(sight.Others)-1] = &result.Answer
		}
	}
	if own.HasAddresses || w.Facts.IsReloading.Load() || sight.IsApplying() {
		w.heardAt.Store(&now)
	}
	w.loadedAt = since(w.loadedAt, own.HasAddresses, now)
	w.claimedAt = since(w.claimedAt, sight.Claims() > 0, now)
	sight.Quiet = now.Sub(*w.heardAt.Load())
	if !w.claimedAt.IsZero() {
		sight.Claimed = now.Sub(w.claimedAt)
	}

	return sight, nil
}

// since returns the time from which a condition has held, or the zero time.
func since(before time.Time, holds bool, now time.Time) time.Time {
	switch {
	case !holds:
		return time.Time{}
	case before.IsZero():
		return now
	default:
		return before
	}
}
