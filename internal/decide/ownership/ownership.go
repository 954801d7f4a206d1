// Package ownership keeps a service, an address or a disk from being in two groups at once.
//
// Each node and each group loads a configuration at its own time, and the masters of two groups know nothing of each other. If one change
// moved a disk to another group, both masters could mount it. So a thing gets a new group only when no node can have it in the former one.
// The reachable nodes look at what they have loaded, and the cluster state remembers what the other nodes may have.
package ownership

import (
	"maps"
	"slices"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/decide/agreed"
)

// Owners has the group of each service, address and disk. The default group is "".
type Owners = map[string]string

// Moved returns the first thing that is in both maps with different groups, or "".
func Moved(from, to Owners) string {
	thing, _ := lists.Find(slices.Sorted(maps.Keys(from)), func(thing string) bool {
		group, stays := to[thing]

		return stays && group != from[thing]
	})

	return thing
}

// MovedInto returns the first thing that an edited file has taken from another group and given to this one, or "".
func MovedInto(group string, before, edited Owners) string {
	own := maps.Clone(edited)
	maps.DeleteFunc(own, func(_, owner string) bool { return owner != group })

	return Moved(before, own)
}

// Possible returns the group in which some node may have each thing. That includes removed things, which may not have stopped yet.
func Possible(state *agreed.State) Owners {
	owners := Owners{}
	maps.Copy(owners, state.Released)
	maps.Copy(owners, state.Configuration.Owners)

	return owners
}

// Change is a change of the agreed configuration.
type Change struct {
	// Earlier is what earlier changes have removed.
	Earlier   Owners
	Now, Next Owners
	// AllHaveLoaded means that every node has confirmed that all its groups run the present configuration.
	AllHaveLoaded bool
	// HasGroups means that the next configuration has named groups.
	HasGroups bool
}

// Released returns the next value of agreed.State.Released: the things that are no longer configured, but that a node may still run.
func (c Change) Released() Owners {
	released := Owners{}
	if !c.AllHaveLoaded {
		maps.Copy(released, c.Earlier)
	}
	maps.Copy(released, c.Now)
	maps.DeleteFunc(released, func(thing, group string) bool {
		_, stays := c.Next[thing]

		return stays || group == "" && !c.HasGroups // adding the first group needs all nodes anyway
	})

	return released
}
