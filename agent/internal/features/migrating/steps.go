package migrating

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/agent/internal/host"
	"github.com/cssc-ha/cssc/agent/internal/peer"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/decide/migration"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// pollInterval is short, because clients wait for what follows.
const pollInterval = 25 * time.Millisecond

// perform carries out a request that changes something.
func (f *Feature) perform(ctx context.Context, tool migration.Tool, request migration.Request) error {
	saved := f.record.Load()
	switch {
	case saved == nil && request.Action == migration.Begin && request.Plan != nil && request.Plan.Tool == tool.Name:
		return f.begin(ctx, tool, request.Plan)
	case saved == nil || saved.Tool != tool.Name:
		return fmt.Errorf("%w: no migration from %s has begun on %s", levels.ErrRefused, tool.Name, f.Self())
	}
	record := *saved
	switch action := request.Action; {
	case action == migration.NoteUnfit && record.Phase == migration.Open && request.Plan != nil:
		record.Unfit = request.Plan.Unfit
		record.Groups = request.Plan.Groups
	case action == migration.Disable && record.Phase == migration.Open:
		return f.disable(ctx, tool)
	case action == migration.Release && record.Phase == migration.Open:
		if err := f.disable(ctx, tool); err != nil {
			return err
		}

		return f.stop(ctx, tool.Units[0])
	case action == migration.Retire && record.Phase == migration.Open:
		return f.retire(ctx, tool)
	case action == migration.Restore && record.Phase != migration.Done:
		if err := f.requireNoSilentHolder(ctx, tool, saved); err != nil {
			return err
		}

		return f.restore(ctx, tool, true)
	case action == migration.Finish && !record.IsBack:
		if err := f.retire(ctx, tool); err != nil { // this node may just have returned
			return err
		}
		record.Phase = migration.Done
	case action == migration.TurnBack:
		record.IsBack = true
		if record.Phase == migration.Done {
			record.Phase = migration.Open
		}
	case action == migration.Forget && record.Phase == migration.Restored:
		return f.save(nil)
	default:
		return fmt.Errorf("%w: the migration on %s is %s, which does not allow the step %.40q", levels.ErrRefused, f.Self(), record.Phase, action)
	}

	return f.save(&record)
}

// requireNoSilentHolder keeps the old tool from taking the addresses beside a node that has missed the way back. With
// two_node = "available", such a node serves without a majority.
func (f *Feature) requireNoSilentHolder(ctx context.Context, tool migration.Tool, record *migration.Record) error {
	sight, err := (&follower{Feature: f}).look(ctx, tool, record)
	if err != nil || !sight.MayHaveSilentHolder() || f.ports.IsVacant(ctx, record.Addresses) {
		return err
	}

	return fmt.Errorf(advice.WayBackBlocked, levels.ErrRefused, tool.Name)
}

// begin saves what restore needs. A request can thus start only a service that this agent has seen running.
func (f *Feature) begin(ctx context.Context, tool migration.Tool, plan *migration.Plan) error {
	var own migration.Report
	if err := f.findTool(ctx, tool, &own); err != nil {
		return err
	}
	record := migration.Record{Plan: *plan, Phase: migration.Open, Found: own.Units, File: own.File}
	services, err := f.ports.Units.Read(ctx, plan.Services)
	if err != nil {
		return err
	}
	if err := f.ports.MarkRetired.set(false); err != nil { // an earlier migration may have left the file
		return err
	}
	record.Running = lists.FilterMap(services, func(u migration.Unit) (string, bool) { return u.Name, u.IsActive && !tool.RunsServices })
	if err := f.save(&record); err != nil || tool.RunsServices {
		return err
	}

	return f.ports.Units.Reload(ctx) // cssc-generator finds the record, and lets the services of the old tool's scripts outlast its stop
}

func (f *Feature) disable(ctx context.Context, tool migration.Tool) error {
	units, err := f.ports.Units.Read(ctx, tool.As(f.record.Load()).Units)
	for _, unit := range units {
		if unit.IsEnabled {
			err = errors.Join(err, f.ports.Units.SetEnabled(ctx, unit.Name, false))
		}
	}

	return err
}

// retire disables and stops the old tool, and keeps it from starting: it would take the addresses beside cssc.
func (f *Feature) retire(ctx context.Context, tool migration.Tool) error {
	if record := *f.record.Load(); record.Phase == migration.Restored {
		record.Phase = migration.Open
		if err := f.save(&record); err != nil {
			return err
		}
	}
	if err := f.disable(ctx, tool); err != nil {
		return err
	}
	units, err := f.ports.Units.Read(ctx, tool.As(f.record.Load()).Units)
	for _, unit := range units {
		switch {
		case !unit.IsActive || err != nil:
		case unit.Name == tool.Passive:
			err = f.awaitStop(ctx, unit.Name, nil)
		default:
			err = f.stop(ctx, unit.Name)
		}
	}

	return errors.Join(err, f.ports.MarkRetired.set(true))
}

// stop stops a unit of the old tool. Its scripts may stop a service that cssc has taken over. That is no fault, and is undone at once.
func (f *Feature) stop(ctx context.Context, unit string) error {
	var (
		kept        []string
		interrupted []*host.Host
	)
	defer func() {
		for _, h := range interrupted {
			_ = h.Tasks.Do(context.WithoutCancel(ctx), func() { h.Push(machine.InterruptionObserved{}) }) // fails only at the exit
		}
	}()
	for _, h := range f.WithGroups() {
		own, err := tasks.Get(ctx, h.Tasks, func() []string {
			own := lists.FilterMap(h.Levels.Services(), func(service levels.ServiceView) (string, bool) {
				return service.Unit, service.Wanted && slices.Contains(f.record.Load().Running, service.Unit)
			})
			if len(own) > 0 {
				h.Push(machine.InterruptionObserved{Active: true, Units: own})
			}

			return own
		})
		if err != nil {
			return err
		}
		if len(own) > 0 {
			kept = append(kept, own...)
			interrupted = append(interrupted, h)
		}
	}
	f.Journal.NoteCommand(peer.Requester(ctx, f.Self()), fmt.Sprintf("migration: stop of %s on %s", unit, f.Self()))
	if err := f.ports.Units.Enqueue(ctx, unit, "stop"); err != nil {
		return err
	}

	return f.awaitStop(ctx, unit, kept)
}

// awaitStop waits for the end of a unit. It starts each kept service that stops meanwhile, and only once: systemd limits the starts.
func (f *Feature) awaitStop(ctx context.Context, unit string, kept []string) error {
	for async.Sleep(ctx, pollInterval) {
		units, err := f.ports.Units.Read(ctx, append([]string{unit}, kept...))
		if err != nil {
			return err
		}
		kept = nil
		for _, service := range units[1:] {
			if service.IsActive {
				kept = append(kept, service.Name)
			} else {
				_ = f.ports.Units.Enqueue(ctx, service.Name, "start") // the levels report a service that stays down
			}
		}
		if !units[0].IsActive && !slices.ContainsFunc(units, func(u migration.Unit) bool { return u.IsStopping }) {
			_ = f.ports.Units.RepeatHooks(ctx) // the same scripts have last been told that the tool stops

			return nil
		}
	}

	if errors.Is(ctx.Err(), context.DeadlineExceeded) {
		return fmt.Errorf("%w: %s has not stopped within %v", levels.ErrRefused, unit, stepTimeout)
	}

	return fmt.Errorf("stop %s: %w", unit, ctx.Err())
}

// restore starts the services that cssc has stopped, and puts the old tool back as it was. Unless isFinal, it enables nothing.
func (f *Feature) restore(ctx context.Context, tool migration.Tool, isFinal bool) error {
	record := *f.record.Load()
	own, err := f.observe(ctx, tool)
	if err != nil {
		return err
	}
	if own.HasAddresses || own.Claims {
		return fmt.Errorf("%w: cssc still has addresses on %s", levels.ErrRefused, f.Self())
	}
	f.Journal.NoteCommand(peer.Requester(ctx, f.Self()), fmt.Sprintf("migration: return to %s on %s", tool.Name, f.Self()))
	if err := f.ports.MarkRetired.set(false); err != nil {
		return err
	}
	for _, service := range record.Running {
		_ = f.ports.Units.Enqueue(ctx, service, "start") // the old tool must return even if a service has been uninstalled
	}
	for _, unit := range slices.Backward(record.Found) {
		if unit.IsEnabled && isFinal {
			err = errors.Join(err, f.ports.Units.SetEnabled(ctx, unit.Name, true))
		}
		if unit.Name == tool.Passive && unit.IsEnabled { // the other units must require it before they start
			err = errors.Join(err, f.ports.Units.Reload(ctx))
		}
		if unit.IsActive && unit.Name != tool.Passive {
			err = errors.Join(err, f.ports.Units.Enqueue(ctx, unit.Name, "start"))
		}
	}
	if err != nil || !isFinal {
		return err
	}
	record.Phase = migration.Restored

	return f.save(&record)
}
