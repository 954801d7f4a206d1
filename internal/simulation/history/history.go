// Package history describes what happens to a simulated cluster: its settings, and a list of faults and commands. It draws,
// prints, reads and shrinks histories, and runs nothing. See docs/internals/simulation.md.
package history

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// History is the input of one simulation.
type History struct {
	Settings Settings
	Steps    []Step
}

// Step is a fault, a repair or a command, such as "+2s break master web for=30s".
type Step struct {
	// After is the time since the step before.
	After time.Duration
	Kind  string
	// Node is a name such as n1, or one of the words master, vice, spare, off and all, which the simulation resolves when the
	// step begins. It is empty for the kinds settle and heal.
	Node string
	// Words are flags, and options of the form key=value.
	Words []string
}

// Has reports whether the step has a flag.
func (s Step) Has(flag string) bool { return slices.Contains(s.Words, flag) }

// Option returns the value of an option, or "".
func (s Step) Option(key string) string {
	for _, word := range s.Words {
		if value, found := strings.CutPrefix(word, key+"="); found {
			return value
		}
	}

	return ""
}

// Duration returns the value of an option that is a time, or 0.
func (s Step) Duration(key string) time.Duration {
	value, _ := time.ParseDuration(s.Option(key))

	return value
}

// String returns the step without its delay.
func (s Step) String() string {
	return strings.TrimSpace(s.Kind + " " + s.Node + " " + strings.Join(s.Words, " "))
}

// String returns the text that Parse reads.
func (h History) String() string {
	var text strings.Builder
	_, _ = fmt.Fprintf(&text, "settings %s\n", h.Settings)
	for _, step := range h.Steps {
		_, _ = fmt.Fprintf(&text, "+%v %v\n", step.After, step)
	}

	return text.String()
}

// Parse reads a history. It ignores empty lines and those that begin with "#".
func Parse(text string) (History, error) {
	var h History
	for line := range strings.Lines(text) {
		switch words := strings.Fields(line); {
		case len(words) == 0, strings.HasPrefix(words[0], "#"):
		case words[0] == "settings":
			h.Settings = Settings{}.With(words[1:]...)
		default:
			step, err := parseStep(words)
			if err != nil {
				return h, fmt.Errorf("read %q: %w", strings.TrimSpace(line), err)
			}
			h.Steps = append(h.Steps, step)
		}
	}
	if len(h.Settings.Nodes()) == 0 {
		return h, fmt.Errorf("the settings %q list no nodes", h.Settings)
	}

	return h, nil
}

func parseStep(words []string) (Step, error) {
	after, err := time.ParseDuration(words[0])
	if err != nil {
		return Step{}, err
	}
	if kinds := append(Kinds(), Remedies()...); len(words) < 2 || !slices.Contains(kinds, words[1]) {
		return Step{}, fmt.Errorf("the delay must be followed by one of %v", kinds)
	}
	step := Step{After: after, Kind: words[1]}
	if len(words) > 2 {
		step.Node = words[2]
		step.Words = words[3:]
	}

	return step, nil
}
