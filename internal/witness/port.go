package witness

import "time"

// Target is the witness to which a node connects. The zero value means none.
type Target struct {
	ID, Address string
	// Group selects one of the cluster's voters at the witness. It is "" for the default group. A link serves only one.
	Group string
	// Hello has no mark; the connection adds it.
	Hello Hello
}

// SilenceTimeout is the time without a frame after which a node connects anew. It sends a ping after half of that.
func (h Hello) SilenceTimeout() time.Duration { return max(h.Lease, time.Second) }

// AnswerTimeout is the time without an answer after which a node pings; half of it later, it opens a second connection.
// A master that needs the witness's vote must have it before it gives up: it asks after 0.2 leases, and ceases after 0.6.
func (h Hello) AnswerTimeout() time.Duration { return h.Lease / 10 }

// DialInterval is the time after which a node that is still connecting begins a further attempt. TCP alone would wait for seconds, and a
// master may need the vote of a witness as soon as that is back.
func (h Hello) DialInterval() time.Duration { return h.SilenceTimeout() / 10 }

// Contact is the state of a node's connection.
type Contact uint8

// The states.
const (
	ContactPending     Contact = iota // no attempt has ended yet
	ContactOpen                       //
	ContactUnreachable                //
	ContactUnknown                    // the witness has no token with this ID
	ContactWrongKey                   // its token is for another key
)

// Event is a frame of the witness, or else the end of a connection or of an attempt.
type Event struct {
	// ID is that of the target.
	ID    string
	Frame Frame
	// Contact is ContactOpen with a frame. Cause explains ContactUnreachable.
	Contact Contact
	Cause   string
}

// Link is a node's connection to its witness. All methods return at once.
type Link interface {
	// Configure connects to the target, and keeps connecting.
	Configure(target Target)
	// Keys returns the keys for the target, or nil without one.
	Keys() *Keys
	// AllowRekey sets whether the link may replace a credential that the keyring no longer yields. At first it may not.
	AllowRekey(isAllowed bool)
	// Send sends a frame, which may get lost.
	Send(frame Frame)
	// Events is never closed.
	Events() <-chan Event
}
