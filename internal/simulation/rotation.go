package simulation

import "slices"

// removal is an acknowledged one that has asked for a rotation of the keys.
type removal struct {
	machine *machine
	epoch   int
}

// sharesKeyWithRemoved reports whether the machine still accepts a key of a removed node. A cluster of one listens to nobody.
// The rotation waits for a node that was added until it has joined, which the status asks for.
func (j *judge) sharesKeyWithRemoved(m *machine) bool {
	isAccepted := func(key string) bool { return slices.Contains(m.etc.keys, key) }
	isAwaited := func(other *machine) bool { return j.reference().Lists(other.name) && other.settings() == nil }

	return len(j.reference().Nodes()) > 1 && j.world.find(isAwaited) == nil && slices.ContainsFunc(j.removals, func(r removal) bool {
		return r.epoch == j.ledger.epoch && slices.ContainsFunc(r.machine.etc.keys, isAccepted)
	})
}

// noteListed forgets the removal of each node that a file lists again.
func (j *judge) noteListed() {
	j.removals = slices.DeleteFunc(j.removals, func(r removal) bool { return j.reference().Lists(r.machine.name) })
}
