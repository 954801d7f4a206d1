package levels

import "time"

// Identifiers have types of their own, so that one cannot be passed for another.
type (
	// NodeID is the configured name of a node.
	NodeID string
	// ClientID is the unique bus name of a client's connection.
	ClientID string
	// Term numbers a mastership. It never decreases, so services can use it as a fencing token.
	Term uint64
	// Tag identifies one invocation of one callback. Tags are never reused.
	Tag uint64
	// RegistrationID identifies a registration. It is unique within one boot.
	RegistrationID uint64
	// OperationID identifies an operation of this node.
	OperationID uint64
	// RunNumber identifies a run of this node. It increases over all boots.
	RunNumber uint64
	// TaskID identifies a start or stop of units, so that its result can be assigned.
	TaskID uint64
)

// Instant is a time on the node's CLOCK_BOOTTIME, in nanoseconds. The clock continues during an
// agent restart and a suspend, and starts again at each boot.
type Instant int64

// Add returns the instant i+d.
func (i Instant) Add(d time.Duration) Instant { return i + Instant(d) }

// Sub returns the duration i-other.
func (i Instant) Sub(other Instant) time.Duration { return time.Duration(i - other) }

// Earlier returns the earlier one of two deadlines. A deadline of 0 is not set.
func (i Instant) Earlier(other Instant) Instant {
	if i == 0 || other != 0 && other < i {
		return other
	}

	return i
}

// Before reports whether i is earlier than other.
func (i Instant) Before(other Instant) bool { return i < other }
