package configuring

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/configchange"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// stopAddresses stops the units that end or restart. It returns the addresses to start afterwards.
func (f *Feature) stopAddresses(ctx context.Context, c *configchange.Addresses) (starts []config.Address, _ error) {
	asked := lists.Map(c.Restarted, config.Address.Unit)
	for _, h := range c.Handovers {
		asked = append(asked, h.From)
	}
	active, err := f.Units.Port.Active(ctx, slices.Compact(asked))
	if err != nil {
		return nil, fmt.Errorf("reload: change the addresses: %w", err)
	}
	stops := slices.Clone(c.Stopped)
	for _, h := range c.Handovers {
		if _, isActive := active[h.From]; isActive {
			starts = append(starts, h.To)
		}
	}
	for _, address := range c.Restarted {
		if _, isActive := active[address.Unit()]; isActive {
			stops = append(stops, address.Unit())
			starts = append(starts, address)
		}
	}

	return starts, f.stopRemoved(ctx, stops)
}

// startAddresses starts and reloads the units of changed addresses, and then stops those that have handed theirs over.
func (f *Feature) startAddresses(ctx context.Context, c *configchange.Addresses, starts []config.Address) (err error) {
	started := map[string]bool{}
	for _, address := range starts {
		target, isOfRole := address.TargetOf(f.Status().Role)
		if !isOfRole || started[address.Unit()] || err != nil {
			continue
		}
		started[address.Unit()] = true
		// A unit that fails is shown and handled like any other.
		order := machine.StartUnits{Target: target, Units: []string{address.Unit()}}
		if _, err = f.Units.Port.Start(ctx, order, func(levels.Member) {}); err != nil {
			err = fmt.Errorf("reload: start the changed address %s: %w", address.IP.Addr(), err)
		}
	}
	if err == nil {
		err = f.reloadLists(ctx, c.Reloaded)
	}

	return errors.Join(err, f.stopRemoved(ctx, c.Retired)) // no demote would stop them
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
