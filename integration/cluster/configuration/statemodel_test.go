//go:build integration

package configuration_test

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"
)

// The objects of the cluster state, besides a lock for each node.
const (
	objectConfig = "configuration"
	objectKey    = "primary key"
)

// stateVerb says what a command has done to an object, as its client sees it. Refused commands are not part of the model, so
// any effect of theirs is a violation.
type stateVerb string

const (
	verbRead    stateVerb = "read"
	verbWrite   stateVerb = "write"
	verbUnknown stateVerb = "write with unknown outcome"
	verbStale   stateVerb = "write refused as stale"
	// verbEnd follows the last read of the configuration. Writes with unknown outcome that remain have had no effect.
	verbEnd stateVerb = "end"
)

// stateCommand is a finished command. value is the marker of a text, the fingerprint of a key, "locked" or "unlocked". A rotation
// with unknown outcome has none. base is 0 for an apply without one.
type stateCommand struct {
	node, object     string
	verb             stateVerb
	value            string
	base, generation uint64
	began, ended     time.Duration
}

// objectState is the state of one object in the model.
type objectState struct {
	value      string
	generation uint64
	hasEnded   bool
	// pending counts the writes with unknown outcome of a lock or a key that may still take effect. past has the keys so far.
	pendingLocks, pendingUnlocks, pendingKeys int
	past                                      string
}

// stateModel is the sequential specification. The first command of an object is a read, which gives its initial value.
type stateModel struct {
	// texts has the marker that a client has seen in each generation. It only shortens the search.
	texts map[uint64]string
	// rotated has the keys that successful rotations have returned.
	rotated map[string]bool
}

func (m stateModel) stepConfig(s objectState, c stateCommand) (bool, objectState) {
	next := objectState{value: c.value, generation: s.generation + 1}
	isCurrent := c.base == 0 || c.base == s.generation
	switch c.verb {
	case verbRead:
		return c.generation == s.generation && c.value == s.value, s
	case verbWrite:
		return isCurrent && c.generation == next.generation, next
	case verbStale:
		return !isCurrent, s
	case verbUnknown:
		if s.hasEnded {
			return true, s
		}

		return isCurrent && cmp.Or(m.texts[next.generation], c.value) == c.value, next
	case verbEnd:
		s.hasEnded = true
	}

	return true, s
}

// stepRegister is the step of a lock or of the key. A write with unknown outcome takes effect when a read needs it, at any time after
// its call. Equal ones are only counted, because the search would try all their orders.
func (m stateModel) stepRegister(s objectState, c stateCommand) (bool, objectState) {
	pending := &s.pendingKeys
	if c.object != objectKey {
		pending = map[string]*int{"locked": &s.pendingLocks, "unlocked": &s.pendingUnlocks}[c.value]
	}
	switch {
	case c.verb == verbUnknown:
		*pending++

		return true, s
	case c.verb == verbRead && c.value == s.value:
		return true, s
	case c.verb == verbRead:
		if *pending--; *pending < 0 || m.rotated[c.value] || strings.Contains(s.past, c.value) {
			return false, s
		}
	}
	if c.object == objectKey {
		s.past += s.value + " "
	}
	s.value = c.value

	return true, s
}

func (m stateModel) step(state, input, _ any) (bool, any) {
	s, c := state.(objectState), input.(stateCommand)
	switch {
	case s.value == "":
		return c.verb == verbRead, objectState{value: c.value, generation: c.generation}
	case c.object == objectConfig:
		return m.stepConfig(s, c)
	default:
		return m.stepRegister(s, c)
	}
}

// checkLinearizable returns an error with the commands of the first object whose history is not linearizable.
func checkLinearizable(commands []stateCommand) error {
	m, byObject := stateModel{texts: map[uint64]string{}, rotated: map[string]bool{}}, map[string][]porcupine.Operation{}
	for _, c := range commands {
		operation := porcupine.Operation{Input: c, Call: int64(c.began), Return: int64(c.ended)}
		switch {
		case c.verb == verbUnknown && c.object == objectConfig:
			operation.Return = math.MaxInt64
		case c.verb == verbUnknown:
			operation.Return = operation.Call
		case c.object == objectConfig && (c.verb == verbRead || c.verb == verbWrite):
			m.texts[c.generation] = c.value
		case c.object == objectKey && c.verb == verbWrite:
			m.rotated[c.value] = true
		}
		byObject[c.object] = append(byObject[c.object], operation)
	}
	model := porcupine.Model{Init: func() any { return objectState{} }, Step: m.step}
	for _, object := range slices.Sorted(maps.Keys(byObject)) {
		operations := byObject[object]
		result, info := porcupine.CheckOperationsVerbose(model, operations, time.Minute)
		if result == porcupine.Ok {
			continue
		}
		var longest []int
		for _, partial := range info.PartialLinearizations()[0] {
			if len(partial) > len(longest) {
				longest = partial
			}
		}
		var text strings.Builder
		for i, operation := range operations {
			fmt.Fprintf(&text, "\n%4d %+v", slices.Index(longest, i), operation.Input)
		}

		return fmt.Errorf("history of the %s: %s; the number is the place in the longest valid order, or -1:%s", object, result, &text)
	}

	return nil
}

// TestStateModelFindsViolations gives the model sequential histories with the faults that it must find, and valid ones beside them.
func TestStateModelFindsViolations(t *testing.T) {
	t.Parallel()
	for history, isValid := range map[string]bool{
		"configuration: read a 0 1, write b 1 2, stale c 1 0, read b 0 2, end - 0 0":        true,
		"configuration: read a 0 1, write b 0 2, read a 0 1, end - 0 0":                     false,
		"configuration: read a 0 1, write b 1 2, write c 1 3, end - 0 0":                    false,
		"configuration: read a 0 1, stale b 1 0, end - 0 0":                                 false,
		"configuration: read a 0 1, read b 0 2, end - 0 0":                                  false,
		"configuration: read a 0 1, unknown b 0 0, read a 0 1, end - 0 0":                   true,
		"configuration: read a 0 1, unknown b 0 0, write c 0 2, read b 0 3, end - 0 0":      true,
		"configuration: read a 0 1, unknown b 1 0, write c 0 2, read b 0 3, end - 0 0":      false,
		"lock: read unlocked 0 0, write locked 0 0, read unlocked 0 0":                      false,
		"lock: read unlocked 0 0, unknown locked 0 0, read unlocked 0 0, read locked 0 0":   true,
		"lock: read unlocked 0 0, unknown locked 0 0, read locked 0 0, read unlocked 0 0":   false,
		"primary key: read a 0 0, unknown - 0 0, write b 0 0, read c 0 0":                   true,
		"primary key: read a 0 0, unknown - 0 0, write b 0 0, read a 0 0":                   false,
		"primary key: read a 0 0, unknown - 0 0, write b 0 0, write c 0 0, read b 0 0":      false,
		"primary key: read a 0 0, unknown - 0 0, unknown - 0 0, read b 0 0, read other 0 0": true,
	} {
		object, list, _ := strings.Cut(history, ": ")
		var commands []stateCommand
		for i, words := range strings.Split(list, ", ") {
			c := stateCommand{object: object, began: time.Duration(2 * i), ended: time.Duration(2*i + 1)}
			if _, err := fmt.Sscan(words, &c.verb, &c.value, &c.base, &c.generation); err != nil {
				t.Fatal(err)
			}
			c.verb = cmp.Or(map[stateVerb]stateVerb{"unknown": verbUnknown, "stale": verbStale}[c.verb], c.verb)
			commands = append(commands, c)
		}
		if err := checkLinearizable(commands); (err == nil) != isValid {
			t.Errorf("%s: got %v, want valid = %v", history, err, isValid)
		}
	}
}
