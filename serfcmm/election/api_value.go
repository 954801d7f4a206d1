package election

import (
	"cmp"
	"fmt"
)

// MaxValue limits Value.Data, in bytes, so that it fits one peer request.
const MaxValue = 180 << 10

// Features is what this release states in Message.Features. Each release raises it by one, so that a node can tell the release of
// another. Compare a stated value only by its order.
const Features uint8 = 4

// The least values of Message.Features for each ability.
const (
	// FeatureRegister means that the node stores a Value, and honors it when it votes.
	FeatureRegister uint8 = 1
	// featureResignation means that it honors a Resignation, and sends its record to a node without one.
	featureResignation uint8 = 2
	// featureFallback means that it does not use a right to fence while it has the quorum (rule 41).
	featureFallback uint8 = 3
)

// Stamp identifies and orders the values of the register. The zero value means that there is none.
type Stamp struct {
	// Term is that of the last master that has written or inherited the value.
	Term Term
	// Serial counts the writes, from 1.
	Serial uint64
	// Digest identifies the data.
	Digest uint64
}

// Compare returns a negative number if s is older than other.
func (s Stamp) Compare(other Stamp) int {
	return cmp.Or(cmp.Compare(s.Term, other.Term), cmp.Compare(s.Serial, other.Serial))
}

// IsSameWrite reports whether both stamps belong to one write, which a later master may have inherited.
func (s Stamp) IsSameWrite(other Stamp) bool {
	return s.Serial == other.Serial && s.Digest == other.Digest
}

// String returns term and serial, such as "3.17".
func (s Stamp) String() string { return fmt.Sprintf("%d.%d", s.Term, s.Serial) }

// Value is the content of the register that the voters replicate beside their record. It knows only the Clauses of Data.
type Value struct {
	Stamp

	Data string
}

// DigestOf returns Stamp.Digest for the data, which is its 64-bit FNV-1a hash.
func DigestOf(data string) uint64 {
	sum := uint64(0xcbf29ce484222325)
	for i := range len(data) {
		sum = (sum ^ uint64(data[i])) * 0x100000001b3
	}

	return sum
}

// isValid reports whether the data is that of the stamp.
func (v Value) isValid() bool {
	return v.Serial > 0 && len(v.Data) <= MaxValue && v.Digest == DigestOf(v.Data)
}
