package agreed

import (
	"errors"
	"fmt"
	"slices"

	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
)

// Keys are the fingerprints of the cluster's keys. The keys themselves are never part of the state.
//
// A key passes through Added, Active, Replaced and Dropped, and never returns. Nodes act only on the keys that these fields name. An
// outdated state is therefore harmless, and a keyring that a person has written stays as it is.
type Keys struct {
	// Version is that of the state in which the keys were last written.
	Version uint64 `json:"version,omitempty"`
	// Active encrypts. It is empty without encryption, and if the nodes were found to differ. Accepted are all keys that decrypt.
	Active   string   `json:"active,omitempty"`
	Accepted []string `json:"accepted,omitempty"`

	// Added is the key that the nodes take when it is offered to them.
	Added string `json:"added,omitempty"`
	// Replaced are the keys from which the nodes switch to Active.
	Replaced []string `json:"replaced,omitempty"`
	// Dropped are the keys that the nodes delete.
	Dropped []string `json:"dropped,omitempty"`
}

// IsChanging reports whether the nodes have a step to follow.
func (k Keys) IsChanging() bool { return k.Added != "" || len(k.Replaced)+len(k.Dropped) > 0 }

// Describes reports whether a keyring has exactly the accepted keys, and encrypts with the active one.
func (k Keys) Describes(ring []string) bool {
	return k.Active == primary(ring) && slices.Equal(k.Accepted, slices.Sorted(slices.Values(ring)))
}

// Follow returns a keyring, the encrypting key first, after the step of a committed state. offered is a key whose material the node has
// received, or empty.
func (k Keys) Follow(ring []string, offered string) []string {
	if len(ring) == 0 {
		return nil
	}
	first := ring[0]
	if slices.Contains(k.Replaced, first) && slices.Contains(ring, k.Active) {
		first = k.Active
	}
	next := append([]string{first}, without(without(ring, k.Dropped...), first)...)
	if offered != "" && offered == k.Added && !slices.Contains(next, offered) {
		next = append(next, offered)
	}

	return next
}

// Keyring is the confirmation of one node: its keys on disk after it has followed a state, the encrypting key first.
type Keyring struct {
	Node levels.NodeID
	Keys []string
}

// ErrKeysChanged means that another command has changed the keys. That command continues.
var ErrKeysChanged = errors.New("another key command has come in between and continues")

// ErrNoEncryption refuses a change of the keys of a cluster that has none.
var ErrNoEncryption = errors.New("this cluster runs without encryption")

// KeyCommand decides the writes of one command. Without New and Remove, it ends an abandoned command and records the keys that the
// nodes have.
//
// Its owner has every listed node confirm Base, passes the confirmations to Next, and writes the result if the keys of the state are
// still Base. It then calls Wrote, or Overtaken if they are not.
type KeyCommand struct {
	// New is the key of a rotation. It has never been used before.
	New string
	// Remove is the key to remove.
	Remove string
	// Base is committed.
	Base Keys

	hasWritten bool
}

// Next returns the keys that follow Base. It returns ErrUnchanged if the command is done.
func (c *KeyCommand) Next(rings []Keyring) (Keys, error) {
	base := c.Base
	all := allKeys(rings)
	switch {
	case len(all) == 0 && c.New+c.Remove != "":
		return Keys{}, ErrNoEncryption
	case c.New != "" && !c.hasWritten:
		next := dropUnused(rings, append(all, base.Added))
		next.Added = c.New
		next.Accepted = sortedSet(append(next.Accepted, c.New))

		return next, nil
	case c.New != "" && base.Added == c.New:
		lacking := nodesWhere(rings, func(ring []string) bool { return !slices.Contains(ring, c.New) })
		if lacking != "" {
			return Keys{}, fmt.Errorf("key %s is missing on %s", c.New, lacking)
		}

		return Keys{Active: c.New, Accepted: all, Replaced: without(all, c.New)}, nil
	case c.New != "" && len(base.Replaced) > 0:
		if others := nodesWhere(rings, func(ring []string) bool { return primary(ring) != c.New }); others != "" {
			return Keys{}, fmt.Errorf("key %s does not encrypt on %s", c.New, others)
		}

		return dropUnused(rings, all), nil
	case c.Remove != "":
		if users := nodesWhere(rings, func(ring []string) bool { return primary(ring) == c.Remove }); users != "" {
			return Keys{}, fmt.Errorf(advice.KeyInUse, c.Remove, users)
		}
		if !c.hasWritten && !slices.Contains(all, c.Remove) {
			return Keys{}, ErrUnchanged
		}
		if !c.hasWritten {
			return dropUnused(rings, append([]string{c.Remove, base.Added}, base.Replaced...)), nil
		}
	}
	next := dropUnused(rings, append([]string{base.Added}, base.Replaced...))
	if !base.IsChanging() && next.Active == base.Active && slices.Equal(next.Accepted, base.Accepted) {
		return Keys{}, ErrUnchanged
	}

	return next, nil
}

// Wrote records that the result of Next, with its Version, is committed. It reports whether the command is done.
func (c *KeyCommand) Wrote(keys Keys) (isDone bool) {
	c.Base = keys
	c.hasWritten = true

	return !keys.IsChanging()
}

// Overtaken takes committed keys that are newer than Base. It returns nil if the command begins again with them, ErrUnchanged if it is
// done, and ErrKeysChanged if it must end.
func (c *KeyCommand) Overtaken(keys Keys) error {
	switch {
	case c.IsEffective():
		return ErrUnchanged // the other writer has had every node confirm the last step
	case c.hasWritten || keys.IsChanging():
		return ErrKeysChanged
	}
	c.Base = keys

	return nil
}

// IsEffective reports whether the command has written its last step. The nodes complete it by themselves.
func (c *KeyCommand) IsEffective() bool {
	return c.hasWritten && c.Base.Added == "" && len(c.Base.Replaced) == 0
}

// dropUnused returns the keys of the nodes without those candidates that no node encrypts with.
func dropUnused(rings []Keyring, candidates []string) Keys {
	used := sortedSet(lists.Map(rings, func(ring Keyring) string { return primary(ring.Keys) }))
	next := Keys{Dropped: sortedSet(without(candidates, append(used, "")...))}
	next.Accepted = without(allKeys(rings), next.Dropped...)
	if len(used) == 1 {
		next.Active = used[0]
	}

	return next
}

func primary(ring []string) string {
	if len(ring) == 0 {
		return ""
	}

	return ring[0]
}

func allKeys(rings []Keyring) []string {
	return sortedSet(slices.Concat(lists.Map(rings, func(ring Keyring) []string { return ring.Keys })...))
}

func nodesWhere(rings []Keyring, applies func(ring []string) bool) string {
	return lists.Join(lists.FilterMap(rings, func(ring Keyring) (levels.NodeID, bool) { return ring.Node, applies(ring.Keys) }), ", ")
}

func sortedSet(keys []string) []string {
	return slices.Clip(lists.Union(keys))
}

func without(keys []string, others ...string) []string {
	return lists.Without(keys, func(key string) bool { return slices.Contains(others, key) })
}
