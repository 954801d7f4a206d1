package witness

import (
	"strings"
	"testing"
)

func requireNoViolation(t *testing.T, c setup) {
	t.Helper()
	states, history := explore(&c)
	t.Logf("%+v: %d states", c, states)
	if history != nil {
		t.Errorf("%+v:\n\t%s", c, strings.Join(history, "\n\t"))
	}
}

// Goal: within small bounds, no restore makes two masters, and only a snapshot that no count reveals loses a write.
func TestRestoresKeepThePromise(t *testing.T) {
	t.Parallel()
	requireNoViolation(t, setup{terms: 2, writes: 1, saves: 2})
}

// Goal: without any one of the rules, the search finds the violation that the rule prevents.
func TestEachRuleIsNeeded(t *testing.T) {
	t.Parallel()
	const loss = "a master lacks a committed write"
	for removed, want := range map[flaw]string{trustsCopy: loss, ignoresSeen: loss, votesEarly: "two masters", excusesNothing: loss} {
		_, history := explore(&setup{terms: 2, writes: 1, saves: 2, flaw: removed})
		t.Logf("%s:\n\t%s", removed, strings.Join(history, "\n\t"))
		if len(history) == 0 || history[len(history)-1] != want {
			t.Errorf("if %s: got %q, want a history that ends with %q", removed, history, want)
		}
	}
}
