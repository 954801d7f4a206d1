package levels

import "slices"

// Sequence is one of the six series of levels that a node runs. The zero value is unknown, and no
// function accepts it.
type Sequence uint8

// The sequences, in the order of their numbers in libcssc.
const (
	SequenceUnknown Sequence = iota
	Init                     // the node joins the cluster
	Shut                     // the node leaves the cluster
	Promote                  // the node takes the master or vice role
	Demote                   // the node gives up the master or vice role
	Disqualify               // the node is locked: it may hold no role
	Qualify                  // the node is unlocked: it may hold a role again
	MasterChange             // not a sequence: a registration for each new master, see notify.go
	Reconnect                // not a sequence: a registration for one level of each new master, see notify_reconnect.go
	NodeChange               // not a sequence: a registration for nodes that join or leave, see notify_nodechange.go
)

// SequenceNames returns the texts of the sequences, by their values.
func SequenceNames() []string {
	return []string{"unknown", "init", "shut", "promote", "demote", "disqualify", "qualify", "master-change", "reconnect", "node-change"}
}

// IsNotification reports whether the calls of such a registration belong to no run.
func (s Sequence) IsNotification() bool { return s >= MasterChange && s <= NodeChange }

// String returns the name that configuration, D-Bus and logs use.
func (s Sequence) String() string { return enumText(s, SequenceNames()) }

// ParseSequence is the inverse of String for the six sequences. It returns ErrInvalid for any other text.
func ParseSequence(text string) (Sequence, error) {
	return parseEnum[Sequence]("sequence", text, SequenceNames()[:MasterChange])
}

// ParseRegistrationSequence also accepts MasterChange, Reconnect and NodeChange.
func ParseRegistrationSequence(text string) (Sequence, error) {
	return parseEnum[Sequence]("sequence", text, SequenceNames())
}

// MarshalText implements encoding.TextMarshaler.
func (s Sequence) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (s *Sequence) UnmarshalText(text []byte) error {
	value, err := ParseRegistrationSequence(string(text))
	*s = value

	return err
}

// Sequences returns all six sequences in the order of their numbers.
func Sequences() []Sequence {
	return []Sequence{Init, Shut, Promote, Demote, Disqualify, Qualify}
}

// Outranks reports whether a run of s cancels a run of other. The order is shut, demote,
// disqualify, qualify, promote, init.
func (s Sequence) Outranks(other Sequence) bool { return s.rank() > other.rank() }

func (s Sequence) rank() int {
	return slices.Index([]Sequence{Init, Promote, Qualify, Disqualify, Demote, Shut}, s)
}
