package configchange

import (
	"maps"
	"net/netip"
	"slices"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/internal/wire/addressunit"
)

// Addresses is what the next configuration does to the addresses of a node.
type Addresses struct {
	// Removed leave their role, and Moved are removed and added again.
	Removed, Moved []config.Address
	// Stopped are the units that are not needed any more, and Restarted the moved addresses that keep their own unit.
	Stopped   []string
	Restarted []config.Address
	// Handovers stay on the interface: their next unit takes them before the former one lets them go.
	Handovers []Handover
	// Reloaded are the shared units whose lists change, and Retired the units that stop after their handovers.
	Reloaded, Retired []string
}

// Handover passes an address from one unit to the one that its next configuration names.
type Handover struct {
	From string
	To   config.Address
}

// CompareAddresses compares two configurations of one node.
func CompareAddresses(now, next *config.Config) (c Addresses) {
	removed, moved := config.ChangedAddresses(*now, *next)
	c.Moved = moved
	successors := map[netip.Addr]config.Address{}
	before := listsOf(now)
	after := listsOf(next)
	for _, address := range next.Addresses {
		successors[address.IP.Addr()] = address
	}
	gone := map[string]bool{}
	for _, address := range now.Addresses {
		unit := address.Unit()
		successor := successors[address.IP.Addr()]
		gone[unit] = after[unit] == nil
		switch isMoved := slices.Contains(moved, successor); {
		case slices.Contains(removed, addressunit.Name(address.IP.Addr())):
			c.Removed = append(c.Removed, address)
			gone[unit] = gone[unit] || !address.Shared
		case isMoved && !address.Shared && !successor.Shared:
			c.Restarted = append(c.Restarted, successor)
		case !isMoved && successor.Unit() != unit:
			c.Handovers = append(c.Handovers, Handover{unit, successor})
		}
	}
	for _, unit := range slices.Sorted(maps.Keys(gone)) {
		switch {
		case !gone[unit]:
		case slices.ContainsFunc(c.Handovers, func(h Handover) bool { return h.From == unit }):
			c.Retired = append(c.Retired, unit)
		default:
			c.Stopped = append(c.Stopped, unit)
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
func (c *Addresses) orderReloads(before, after map[string][]config.Address) {
	var takers, others []string
	for _, unit := range slices.Sorted(maps.Keys(after)) {
		takes := func(h Handover) bool { return h.To.Unit() == unit && after[h.From] != nil }
		switch {
		case !addressunit.IsShared(unit), slices.Equal(before[unit], after[unit]):
		case slices.ContainsFunc(c.Handovers, takes):
			takers = append(takers, unit)
		default:
			others = append(others, unit)
		}
	}
	c.Reloaded = slices.Concat(takers, others)
	for _, h := range c.Handovers {
		if from := slices.Index(takers, h.From); from >= 0 && from < slices.Index(takers, h.To.Unit()) && before[h.To.Unit()] != nil {
			c.Moved = append(c.Moved, h.To)
		}
	}
}

// IsEmpty reports whether no unit of an address has anything to do.
func (c *Addresses) IsEmpty() bool {
	return len(c.Stopped)+len(c.Restarted)+len(c.Handovers)+len(c.Reloaded) == 0
}
