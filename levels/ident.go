package levels

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// Identifiers have types of their own, so that one cannot be passed for another.
type (
	// NodeID is the configured name of a node.
	NodeID string
	// ClientID is the unique bus name of a client's connection.
	ClientID string
	// Term numbers a mastership. It only increases, with the exceptions in cssc-safety(7), so services can use it as a fencing token.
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

// enumText returns the text of an enumeration value. A value without a text gets that of the zero
// value, which is the first entry of names.
func enumText[T ~uint8](value T, names []string) string {
	if int(value) >= len(names) {
		return names[0]
	}

	return names[value]
}

// parseEnum is the inverse of enumText. It rejects the text of the zero value.
func parseEnum[T ~uint8](kind, text string, names []string) (T, error) {
	for value, candidate := range names {
		if value > 0 && candidate == text {
			return T(value), nil
		}
	}

	return 0, fmt.Errorf("%w: %s %q, want one of %q", ErrInvalid, kind, text, slices.Clone(names[1:])) // names itself stays on the stack
}

// MaxComponentName bounds the name of a component, in bytes.
const MaxComponentName = 128

// ComponentNameProblem returns why no component can register under a name, or "".
func ComponentNameProblem(name string) string {
	switch {
	case name == "":
		return "component name is empty"
	case len(name) > MaxComponentName:
		return fmt.Sprintf("component name has %d bytes, at most %d are allowed", len(name), MaxComponentName)
	case strings.ContainsFunc(name, func(r rune) bool {
		return (r < 'a' || r > 'z') && (r < 'A' || r > 'Z') && (r < '0' || r > '9') && !strings.ContainsRune("@._:-", r)
	}):
		return fmt.Sprintf("component name %q, want letters, digits and @._:- only", name)
	default:
		return ""
	}
}
