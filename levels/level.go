package levels

import (
	"fmt"
	"iter"
	"strconv"
	"strings"
)

// Level is one step of a sequence: 0 to N, then Last.
type Level int

const (
	// Last follows the highest numbered level of every sequence. CSSC_LAST_LEVEL in libcssc and the
	// D-Bus interface have the same value.
	Last Level = -1
	// MaxLevel is the highest N that a configuration may set.
	MaxLevel Level = 99
)

// String returns the number, or "last".
func (l Level) String() string {
	if l == Last {
		return "last"
	}

	return strconv.Itoa(int(l))
}

// ParseLevel is the inverse of String. It returns ErrInvalid for any other text, such as "+1".
func ParseLevel(text string) (Level, error) {
	if text == "last" {
		return Last, nil
	}
	n, err := strconv.Atoi(text)
	if err != nil || n < 0 || Level(n) > MaxLevel || strconv.Itoa(n) != text {
		return 0, fmt.Errorf("%w: level %q, want 0…%d or \"last\"", ErrInvalid, text, MaxLevel)
	}

	return Level(n), nil
}

// MarshalText implements encoding.TextMarshaler.
func (l Level) MarshalText() ([]byte, error) { return []byte(l.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (l *Level) UnmarshalText(text []byte) error {
	value, err := ParseLevel(string(text))
	*l = value

	return err
}

// LevelRange holds the levels of one sequence: 0 to Top, then Last.
type LevelRange struct {
	// Top is N, the highest numbered level, at most MaxLevel.
	Top Level `json:"top"`
}

// Len returns the number of levels, Last included.
func (d LevelRange) Len() int { return int(d.Top) + 2 }

// Index returns the position of l in the range, from 0 to Len()-1 for Last. The result ok is false
// if the range has no such level.
func (d LevelRange) Index(l Level) (index int, ok bool) {
	switch {
	case l == Last:
		return d.Len() - 1, true
	case l >= 0 && l <= d.Top:
		return int(l), true
	default:
		return 0, false
	}
}

// At is the inverse of Index. It panics if index is out of range.
func (d LevelRange) At(index int) Level {
	switch {
	case index < 0 || index >= d.Len():
		panic(fmt.Sprintf("levels: index %d out of range with %d levels", index, d.Len()))
	case index == d.Len()-1:
		return Last
	default:
		return Level(index)
	}
}

// All yields the levels in ascending order, Last at the end.
func (d LevelRange) All() iter.Seq[Level] {
	return func(yield func(Level) bool) {
		for index := range d.Len() {
			if !yield(d.At(index)) {
				return
			}
		}
	}
}

// Position is one level of one sequence.
type Position struct {
	Sequence Sequence `json:"sequence"`
	Level    Level    `json:"level"`
}

// String returns a text such as "init:3" or "shut:last".
func (p Position) String() string { return p.Sequence.String() + ":" + p.Level.String() }

// ParsePosition is the inverse of String. It returns ErrInvalid for any other text.
func ParsePosition(text string) (Position, error) {
	sequence, level, found := strings.Cut(text, ":")
	if !found {
		return Position{}, fmt.Errorf("%w: position %q, want SEQUENCE:LEVEL", ErrInvalid, text)
	}
	s, err := ParseSequence(sequence)
	if err != nil {
		return Position{}, err
	}
	l, err := ParseLevel(level)

	return Position{s, l}, err
}

// Rank orders the levels of any range.
func (l Level) Rank() int {
	if l == Last {
		return int(MaxLevel) + 1
	}

	return int(l)
}
