package simulation

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/internal/simulation/history"
)

// Known is a failure of the agent that is not fixed yet. Its file is a history with these further lines:
//
//	violates INVARIANT        what the history violates
//	when INVARIANTS FACT...   a violation that has this cause; the line may occur several times
//
// A fact must hold, or with a leading "!" must not. A "|" separates alternatives.
type Known struct {
	Name     string
	History  history.History
	Violates Invariant
	causes   [][]string
}

// ParseKnown reads the file of a known failure.
func ParseKnown(name, text string) (Known, error) {
	k := Known{Name: name}
	var rest strings.Builder
	for line := range strings.Lines(text) {
		switch words := strings.Fields(line); {
		case len(words) == 2 && words[0] == "violates":
			k.Violates = Invariant(words[1])
		case len(words) > 2 && words[0] == "when":
			k.causes = append(k.causes, words[1:])
		default:
			rest.WriteString(line)
		}
	}
	var err error
	if k.History, err = history.Parse(rest.String()); err == nil && (k.Violates == "" || len(k.causes) == 0) {
		err = errors.New(`it needs the lines "violates" and "when"`)
	}
	if err != nil {
		return k, fmt.Errorf("known failure %s: %w", name, err)
	}

	return k, nil
}

// FormatKnown returns the file of a known failure whose cause is all that is known of the violation.
func FormatKnown(h history.History, v Violation) string {
	text := strings.Join(strings.Fields(v.Text), " ")

	return fmt.Sprintf("# %s\nviolates %s\nwhen %[2]s %s\n%v", text, v.Invariant, strings.Join(v.Facts, " "), h)
}

// Explains reports whether a violation has the cause of the known failure.
func (k Known) Explains(v Violation) bool {
	isUnmet := func(condition string) bool {
		alternatives, isNegated := strings.CutPrefix(condition, "!")

		return isNegated == slices.ContainsFunc(strings.Split(alternatives, "|"), func(fact string) bool {
			return fact == string(v.Invariant) || slices.Contains(v.Facts, fact)
		})
	}

	return slices.ContainsFunc(k.causes, func(conditions []string) bool { return !slices.ContainsFunc(conditions, isUnmet) })
}
