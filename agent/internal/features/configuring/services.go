package configuring

import (
	"context"
	"fmt"
	"slices"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/host"
	"github.com/cssc-ha/cssc/agent/internal/resync"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/wire/activeconfig"
	"github.com/cssc-ha/cssc/internal/wire/serviceunit"
	"github.com/cssc-ha/cssc/levels"
)

// cssc-generator makes the unit of a [[service]] a member of its target, and a sync starts it. This file finds out what a
// changed entry means for this node, and stops the unit where it does not belong.

// serviceChange is a unit whose entries differ between two configurations of this node.
type serviceChange struct {
	serviceunit.State

	// name is the unit as the entries spell it. level is its level in the old configuration, or else in the new one.
	name  string
	level levels.Level
	// isWanted reports that the node runs the unit in its present role, isStopped that the new configuration lets no node run it.
	isWanted, isStopped bool
}

// changedServices returns the units whose entries change on this node.
func changedServices(now, next *config.Config) []string {
	before := now.NodeServices()
	if next.Levels.Eligible && !now.Levels.Eligible { // a witness need not have had them
		return config.ChangedServices(nil, append(next.NodeServices(), before...))
	}

	return config.ChangedServices(before, next.NodeServices())
}

// serviceChanges returns what loading the next configuration would change, sorted by name.
func (f *Feature) serviceChanges(ctx context.Context, group groupChange) ([]serviceChange, error) {
	now, next := group.now, group.next
	names := changedServices(now, next)
	if len(names) == 0 {
		return nil, nil
	}
	list := activeconfig.Services(next)
	list.Foreign = group.foreign
	states, err := f.Units.Port.InspectServices(ctx, list, names)
	if err != nil {
		return nil, err
	}
	status := f.statusOf(next)
	changes := make([]serviceChange, len(names))
	for i, name := range names {
		state, entries := states[name], append(config.ServicesOf(now.Services, name), config.ServicesOf(next.Services, name)...)
		changes[i] = serviceChange{State: state, name: name, level: entries[0].Target.Level}
		changes[i].isStopped = config.IsStopped(next.NodeServices(), name)
		changes[i].isWanted = !changes[i].isStopped &&
			slices.ContainsFunc(slices.Concat(state.Listed, state.Attached), func(target levels.Target) bool { return runsTarget(status, target) })
	}

	return changes, nil
}

// runsTarget reports whether the node has started the target, or is about to.
func runsTarget(status *levels.Status, target levels.Target) bool {
	role, err := levels.ParseRole(target.Group)
	switch {
	case err != nil:
		return !target.Momentary()
	case status == nil:
		return false
	default:
		return status.Role == role || role == levels.RoleMaster && status.Master == status.Node ||
			role == levels.RoleVice && status.Vice == status.Node
	}
}

// stopServices stops the changed services that this node must not run with the next configuration, the highest level first.
func (f *Feature) stopServices(ctx context.Context, now, next *config.Config) error {
	changes, err := f.serviceChanges(ctx, groupChange{now: now, next: next})
	if err != nil {
		return fmt.Errorf("reload: change the services: %w", err)
	}
	if slices.ContainsFunc(changes, func(c serviceChange) bool { return c.isStopped && c.IsActive }) { // the levels get next only afterwards
		f.reportInterruption(ctx, true)
		defer f.reportInterruption(ctx, false)
	}
	f.noteAwaited(ctx, changes)
	byRank := map[levels.Level][]string{}
	for _, change := range changes {
		if rank := change.level; !change.isWanted && change.IsActive {
			if rank == levels.Last {
				rank = levels.MaxLevel + 1
			}
			byRank[rank] = append(byRank[rank], change.Unit)
		}
	}
	for rank := levels.MaxLevel + 1; rank >= 0; rank-- {
		if err := f.stopRemoved(ctx, resync.Union(byRank[rank])); err != nil {
			return err
		}
	}

	return nil
}

func (f *Feature) reportInterruption(ctx context.Context, isActive bool) {
	_ = f.Tasks.Do(context.WithoutCancel(ctx), func() { f.Push(levels.InterruptionObserved{Active: isActive}) }) // fails only at the exit
}

// noteAwaited records the services that start only after the stops of a change. The levels do not know them yet.
func (f *Feature) noteAwaited(ctx context.Context, changes []serviceChange) {
	awaited := lists.FilterMap(changes, func(c serviceChange) (levels.MemberView, bool) {
		return levels.MemberView{Unit: c.Unit}, c.isWanted && !c.IsActive
	})
	_ = f.Tasks.Do(ctx, func() { f.awaited = awaited }) // the stops then fail too
}

// describeAwaited makes them an outage when a stop is slow.
func (f *Feature) describeAwaited(report *host.Report) {
	if report.Found.Has(topicSlowStop) {
		report.MissingMembers = slices.Concat(report.MissingMembers, f.awaited)
	}
}
