package levels

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// Target names one of the generated systemd targets. Its text form is the part of the unit name
// between "cssc-" and ".target".
type Target struct {
	// Group is the name of a sequence, "master" or "vice". For a plain target it is "ready",
	// "master", "vice", "spare" or "offline".
	Group string
	// Level is valid only if Plain is false.
	Level Level
	// Plain marks a target without a level.
	Plain bool
}

// ReloadTimeout bounds a daemon-reload of systemd, which takes minutes on a slow machine with many units. systemctl
// waits as long.
const ReloadTimeout = 3 * time.Minute

// SequenceTarget returns the target of one level of a sequence, such as "init-3". Only those of
// init are lasting, see Momentary.
func SequenceTarget(p Position) Target {
	return Target{Group: p.Sequence.String(), Level: p.Level}
}

// RoleTarget returns the target that a role starts at a level, such as "master-3". Only master and
// vice have such targets.
func RoleTarget(r Role, l Level) Target { return Target{Group: r.String(), Level: l} }

// PlainTarget returns a target without a level: "ready", "master", "vice", "spare" or "offline".
func PlainTarget(group string) Target { return Target{Group: group, Plain: true} }

// ReadyTarget returns the target that is active when init is complete on this node.
func ReadyTarget() Target { return PlainTarget("ready") }

// Momentary reports whether the target is active only while its level runs. All others are lasting.
func (t Target) Momentary() bool {
	return slices.Contains(SequenceNames()[Init+1:MasterChange], t.Group)
}

// Height orders the targets by their levels. A plain one follows the last level.
func (t Target) Height() int {
	if t.Plain {
		return Last.Rank() + 1
	}

	return t.Level.Rank()
}

// String returns a text such as "init-3", "master-last" or "ready".
func (t Target) String() string {
	if t.Plain {
		return t.Group
	}

	return t.Group + "-" + t.Level.String()
}

// ParseTarget is the inverse of String. It returns ErrInvalid for any other text.
func ParseTarget(text string) (Target, error) {
	switch text {
	case "ready", "master", "vice", "spare", "offline":
		return PlainTarget(text), nil
	}
	group, levelText, found := strings.Cut(text, "-")
	_, notSequence := ParseSequence(group)
	if !found || (notSequence != nil && group != "master" && group != "vice") {
		return Target{}, fmt.Errorf("%w: target %q", ErrInvalid, text)
	}
	level, err := ParseLevel(levelText)
	if err != nil {
		return Target{}, fmt.Errorf("target %q: %w", text, err)
	}

	return Target{Group: group, Level: level}, nil
}

// MarshalText implements encoding.TextMarshaler.
func (t Target) MarshalText() ([]byte, error) { return []byte(t.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (t *Target) UnmarshalText(text []byte) error {
	value, err := ParseTarget(string(text))
	*t = value

	return err
}
