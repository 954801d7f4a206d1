// Package layout says which units belong to which target, which targets are active, and what kind of unit a name stands for. The runs,
// the callbacks and the recovery all read it, and only the runs change it.
package layout

import (
	"slices"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
)

// Place is a unit as a member of one target.
type Place struct {
	Target levels.Target
	Unit   string
}

// Targets has the members of all targets of a node.
type Targets struct {
	// Members has the sorted units of each target that has some. Nobody may change it.
	Members map[levels.Target][]string
	// Active are the lasting targets whose level was reached.
	Active map[levels.Target]bool

	byUnit     map[string][]levels.Target
	hasAddress bool
}

// New indexes the members. It keeps the set of the active targets.
func New(members map[levels.Target][]string, active map[levels.Target]bool) *Targets {
	t := &Targets{Members: map[levels.Target][]string{}, Active: active, byUnit: map[string][]levels.Target{}}
	for _, target := range Sorted(members) {
		for _, unit := range lists.Union(members[target]) {
			t.Members[target] = append(t.Members[target], unit)
			t.byUnit[unit] = append(t.byUnit[unit], target)
		}
	}
	t.hasAddress = t.HasOnMaster(func(_ levels.Target, unit string) bool { return IsAddress(unit) && !t.WantedBy(levels.RoleVice, unit) })

	return t
}

// Of returns the targets that want the unit, in the order of Compare. The caller must not change them.
func (t *Targets) Of(unit string) []levels.Target { return t.byUnit[unit] }

// ActiveOf returns the active targets that want the unit, in the order of their starts.
func (t *Targets) ActiveOf(unit string) []levels.Target {
	targets := lists.Filter(t.Of(unit), func(target levels.Target) bool { return t.Active[target] })
	slices.SortFunc(targets, CompareStarts)

	return targets
}

// LastingOf returns the targets that keep a unit running, the lowest first. A unit with one is a service of the cluster.
func (t *Targets) LastingOf(unit string) []levels.Target {
	targets := lists.Filter(t.Of(unit), func(target levels.Target) bool { return !target.Momentary() })
	slices.SortFunc(targets, CompareHeights)

	return targets
}

// IsMember reports whether any target wants the unit.
func (t *Targets) IsMember(unit string) bool { return len(t.Of(unit)) > 0 }

// Wants reports whether the unit is a member of the target.
func (t *Targets) Wants(target levels.Target, unit string) bool {
	return slices.Contains(t.Of(unit), target)
}

// WantedBy reports whether a target of the role wants the unit.
func (t *Targets) WantedBy(role levels.Role, unit string) bool {
	return slices.ContainsFunc(t.Of(unit), func(target levels.Target) bool { return target.Group == role.String() })
}

// IsOfBothRoles reports whether both the master and the vice want the unit.
func (t *Targets) IsOfBothRoles(unit string) bool {
	return t.WantedBy(levels.RoleMaster, unit) && t.WantedBy(levels.RoleVice, unit)
}

// RunsOnAllNodes reports whether the unit belongs to a target that every node starts, whatever its role.
func (t *Targets) RunsOnAllNodes(unit string) bool {
	return slices.ContainsFunc(t.Of(unit), IsOfAllRoles)
}

// HasOnMaster reports whether a member of a master's lasting targets satisfies the condition.
func (t *Targets) HasOnMaster(is func(target levels.Target, unit string) bool) bool {
	for target, units := range t.Members {
		if RunsOnMaster(target) && slices.ContainsFunc(units, func(unit string) bool { return is(target, unit) }) {
			return true
		}
	}

	return false
}

// HasAddress reports whether the master has an address of its own. That of the vice, which it may hold as a fallback, does not count.
func (t *Targets) HasAddress() bool { return t.hasAddress }

// Sorted returns the keys of a map in the order of Compare.
func Sorted[V any](byTarget map[levels.Target]V) []levels.Target {
	var targets []levels.Target
	for target := range byTarget {
		targets = append(targets, target)
	}
	slices.SortFunc(targets, Compare)

	return targets
}
