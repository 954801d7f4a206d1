package election

import "time"

// Clauses are the parts of a value that the election must honor. Options.Decode reads them from Value.Data, of which the election
// knows nothing else. The zero value changes nothing.
type Clauses struct {
	// Pause binds the voters to one node, see register_pause.go.
	Pause Pause
	// InSync restricts the candidates, see register_insync.go.
	InSync InSync
	// Successor may get the right to power off the master of two voters, see fence_right.go.
	Successor Successor
	// Probe says whether a probe for the master's addresses proves anything, see vacancy.go.
	Probe ProbeVerdict
}

// Pause is a long promise to one node. The zero value means none.
type Pause struct {
	// ID differs between any two pauses. An extension is a new pause.
	ID uint64
	// Master is the only node that may be master, and Vice its vice, if it has one.
	Master Identity
	Vice   NodeID
	// Length counts from the time at which Master has stored that value.
	Length time.Duration
}

// clauseCache holds the clauses of the last two values, because a writer compares its draft with the active value.
type clauseCache struct {
	decode  func(data string) Clauses
	entries [2]decodedValue
	// isSealed is Options.HasSealedValues.
	isSealed bool
}

type decodedValue struct {
	stamp   Stamp
	clauses Clauses
}

// clauses returns the clauses of this node's newest value, which may be neither saved nor committed.
func (m *Machine) clauses() Clauses { return m.clausesOf(m.state.Value) }

// clausesOf returns the clauses of any value. The caller must not change them.
func (m *Machine) clausesOf(value Value) Clauses {
	c := &m.decoded
	switch {
	case value.Serial == 0 || c.decode == nil:
		return Clauses{}
	case value.IsSameWrite(c.entries[0].stamp):
	case value.IsSameWrite(c.entries[1].stamp):
		return c.entries[1].clauses
	default:
		c.entries = [2]decodedValue{{stamp: value.Stamp, clauses: c.decode(value.Data)}, c.entries[0]}
	}

	return c.entries[0].clauses
}
