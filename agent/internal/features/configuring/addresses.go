package configuring

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/wire/addressunit"
	"github.com/cssc-ha/cssc/levels"
)

// addressChange is what the next configuration does to the addresses of a node.
type addressChange struct {
	// removed leave their role, and moved are removed and added again.
	removed, moved []config.Address
	// stopped are the units that are not needed any more, and restarted the moved addresses that keep their own unit.
	stopped   []string
	restarted []config.Address
	// handovers stay on the interface: their next unit takes them before the former one lets them go.
	handovers []handover
	// reloaded are the shared units whose lists change, and retired the units that stop after their handovers.
	reloaded, retired []string
}

type handover struct {
	from string
	to   config.Address
}

func compareAddresses(now, next *config.Config) (c addressChange) {
	removed, moved := config.ChangedAddresses(*now, *next)
	c.moved = moved
	successors, before, after := map[netip.Addr]config.Address{}, listsOf(now), listsOf(next)
	for _, address := range next.Addresses {
		successors[address.IP.Addr()] = address
	}
	gone := map[string]bool{}
	for _, address := range now.Addresses {
		unit, successor := address.Unit(), successors[address.IP.Addr()]
		gone[unit] = after[unit] == nil
		switch isMoved := slices.Contains(moved, successor); {
		case slices.Contains(removed, addressunit.Name(address.IP.Addr())):
			c.removed, gone[unit] = append(c.removed, address), gone[unit] || !address.Shared
		case isMoved && !address.Shared && !successor.Shared:
			c.restarted = append(c.restarted, successor)
		case !isMoved && successor.Unit() != unit:
			c.handovers = append(c.handovers, handover{unit, successor})
		}
	}
	for _, unit := range slices.Sorted(maps.Keys(gone)) {
		switch {
		case !gone[unit]:
		case slices.ContainsFunc(c.handovers, func(h handover) bool { return h.from == unit }):
			c.retired = append(c.retired, unit)
		default:
			c.stopped = append(c.stopped, unit)
		}
	}
	c.orderReloads(before, after)

	return c
}

func listsOf(c *config.Config) map[string][]config.Address {
	byUnit := map[string][]config.Address{}
	for _, address := range c.Addresses {
		byUnit[address.Unit()] = append(byUnit[address.Unit()], address)
	}

	return byUnit
}

// orderReloads begins with the lists that take addresses from other lists. Of two that exchange addresses, one must let go first.
func (c *addressChange) orderReloads(before, after map[string][]config.Address) {
	var takers, others []string
	for _, unit := range slices.Sorted(maps.Keys(after)) {
		takes := func(h handover) bool { return h.to.Unit() == unit && after[h.from] != nil }
		switch {
		case !addressunit.IsShared(unit), slices.Equal(before[unit], after[unit]):
		case slices.ContainsFunc(c.handovers, takes):
			takers = append(takers, unit)
		default:
			others = append(others, unit)
		}
	}
	c.reloaded = slices.Concat(takers, others)
	for _, h := range c.handovers {
		if from := slices.Index(takers, h.from); from >= 0 && from < slices.Index(takers, h.to.Unit()) && before[h.to.Unit()] != nil {
			c.moved = append(c.moved, h.to)
		}
	}
}

func (c *addressChange) isEmpty() bool {
	return len(c.stopped)+len(c.restarted)+len(c.handovers)+len(c.reloaded) == 0
}

// stopAddresses stops the units that end or restart. It returns the addresses to start afterwards.
func (f *Feature) stopAddresses(ctx context.Context, c *addressChange) (starts []config.Address, _ error) {
	asked := lists.Map(c.restarted, config.Address.Unit)
	for _, h := range c.handovers {
		asked = append(asked, h.from)
	}
	active, err := f.Units.Port.Active(ctx, slices.Compact(asked))
	if err != nil {
		return nil, fmt.Errorf("reload: change the addresses: %w", err)
	}
	stops := slices.Clone(c.stopped)
	for _, h := range c.handovers {
		if _, isActive := active[h.from]; isActive {
			starts = append(starts, h.to)
		}
	}
	for _, address := range c.restarted {
		if _, isActive := active[address.Unit()]; isActive {
			stops, starts = append(stops, address.Unit()), append(starts, address)
		}
	}

	return starts, f.stopRemoved(ctx, stops)
}

// startAddresses starts and reloads the units of changed addresses, and then stops those that have handed theirs over.
func (f *Feature) startAddresses(ctx context.Context, c *addressChange, starts []config.Address) (err error) {
	started := map[string]bool{}
	for _, address := range starts {
		target, isOfRole := address.TargetOf(f.Status().Role)
		if !isOfRole || started[address.Unit()] || err != nil {
			continue
		}
		started[address.Unit()] = true
		// A unit that fails is shown and handled like any other.
		order := levels.StartUnits{Target: target, Units: []string{address.Unit()}}
		if _, err = f.Units.Port.Start(ctx, order, func(levels.Member) {}); err != nil {
			err = fmt.Errorf("reload: start the changed address %s: %w", address.IP.Addr(), err)
		}
	}
	if err == nil {
		err = f.reloadLists(ctx, c.reloaded)
	}

	return errors.Join(err, f.stopRemoved(ctx, c.retired)) // no demote would stop them
}

// reloadLists gives the shared units their new lists. An address that cannot be added fails the rollout, but not its unit.
func (f *Feature) reloadLists(ctx context.Context, units []string) error {
	for _, unit := range units {
		failure, err := f.Units.Port.ReloadUnit(ctx, unit)
		if err == nil && failure != "" {
			err = f.Tasks.Do(ctx, func() { f.rollout.fail(unit + " did not take its new list: " + failure) })
		}
		if err != nil {
			return fmt.Errorf("reload: change the addresses of %s: %w", unit, err)
		}
	}

	return nil
}
