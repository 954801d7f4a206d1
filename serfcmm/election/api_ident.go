package election

import (
	"strconv"
	"time"
)

// The identifiers have different types, so that the compiler detects a mix-up.
type (
	// NodeID is the configured name of a node.
	NodeID string
	// Term is the number of a mastership. Terms only rise, and each has at most one master.
	Term uint64
	// Round is the number of a request. It rises across restarts of the process.
	Round uint64
)

// Instant is a time of one node's lease clock in nanoseconds. Instants of different nodes or boots are not
// comparable.
type Instant int64

// Add returns the instant d later, at most Forever.
func (i Instant) Add(d time.Duration) Instant {
	if d == Endless || i == Forever {
		return Forever
	}

	return i + Instant(d)
}

// Sub returns the duration from other to i, or Endless if i is Forever.
func (i Instant) Sub(other Instant) time.Duration {
	if i == Forever {
		return Endless
	}

	return time.Duration(i - other)
}

const (
	// Forever is an instant that is never reached.
	Forever = Instant(1<<63 - 1)
	// Endless is an unlimited duration.
	Endless = time.Duration(1<<63 - 1)
)

// enumText returns the name of an enumeration's value.
func enumText[T ~uint8](value T, names []string) string {
	if int(value) < len(names) {
		return names[value]
	}

	return "number " + strconv.Itoa(int(value))
}
