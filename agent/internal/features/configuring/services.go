package configuring

import (
	"context"
	"fmt"
	"slices"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/configchange"
	"github.com/cssc-ha/cssc/agent/internal/host"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// cssc-generator makes the unit of a [[service]] a member of its target, and a sync starts it. This file stops the unit of a
// changed entry where it does not belong.

// stopServices stops the changed services that this node must not run with the next configuration, the highest level first.
func (f *Feature) stopServices(ctx context.Context, now, next *config.Config) error {
	changes, err := configchange.Services(ctx, f.Host, configchange.Group{Now: now, Next: next})
	if err != nil {
		return fmt.Errorf("reload: change the services: %w", err)
	}
	isStopped := func(c configchange.Service) bool { return c.IsStopped && c.IsActive }
	if slices.ContainsFunc(changes, isStopped) { // the levels get next only afterwards
		f.reportInterruption(ctx, true)
		defer f.reportInterruption(ctx, false)
	}
	f.noteAwaited(ctx, changes)
	var units []string
	byRank := map[int][]string{}
	for _, change := range changes {
		if !change.IsWanted && change.IsActive && !f.runsInOtherGroup(change.Unit) {
			units = append(units, change.Unit)
			byRank[change.Level.Rank()] = append(byRank[change.Level.Rank()], change.Unit)
		}
	}
	view, err := tasks.Get(ctx, f.Tasks, func() *levels.View { return f.Levels.View() })
	if err != nil {
		return fmt.Errorf("reload: change the services: %w", err)
	}

	return configchange.EndDemoted(ctx, f.Host, view, configchange.Ending{Units: units}, func() error {
		for rank := levels.Last.Rank(); rank >= 0; rank-- {
			if err := f.stopLevel(ctx, lists.Union(byRank[rank])); err != nil {
				return err
			}
		}

		return nil
	})
}

func (f *Feature) reportInterruption(ctx context.Context, isActive bool) {
	_ = f.Tasks.Do(context.WithoutCancel(ctx), func() { f.Push(machine.InterruptionObserved{Active: isActive}) }) // fails only at the exit
}

// noteAwaited records the services that start only after the stops of a change. The levels do not know them yet.
func (f *Feature) noteAwaited(ctx context.Context, changes []configchange.Service) {
	awaited := lists.FilterMap(changes, func(c configchange.Service) (levels.MemberView, bool) {
		return levels.MemberView{Unit: c.Unit}, c.IsWanted && !c.IsActive
	})
	_ = f.Tasks.Do(ctx, func() { f.awaited = awaited }) // the stops then fail too
}

// describeAwaited makes them an outage when a stop is slow.
func (f *Feature) describeAwaited(report *host.Report) {
	if report.Found.Has(topicSlowStop) {
		report.MissingMembers = slices.Concat(report.MissingMembers, f.awaited)
	}
}

// stopLevel stops the changed services of one level. The levels no longer count them as members, so the status needs their names.
func (f *Feature) stopLevel(ctx context.Context, units []string) error {
	if len(units) == 0 {
		return nil
	}
	f.Tasks.Send(ctx, func() { f.stopping = units })
	defer f.Tasks.Send(f.Tasks.Context(), func() { f.stopping = nil })

	return f.stopRemoved(ctx, units)
}

func (f *Feature) describeStopping(report *host.Report) {
	for _, unit := range f.stopping {
		service := lists.FindPointer(report.Services, func(s *levels.ServiceView) bool { return s.Unit == unit })
		entries := config.ServicesOf(f.Config().Services, unit)
		switch {
		case service != nil:
			service.State = levels.ServiceStopping
		case len(entries) > 0:
			report.Services = append(report.Services, levels.ServiceView{
				Name: unit, Kind: levels.ServiceUnit, Unit: unit, Node: report.Node, Target: entries[0].Target, State: levels.ServiceStopping,
			})
		}
	}
}
