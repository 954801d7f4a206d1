package simulation

import (
	"strings"
	"testing"
)

// TestDeafViceNeverTakesOver reads the journals, because the judge's clients do not follow a node that they cannot reach.
func TestDeafViceNeverTakesOver(t *testing.T) {
	const text = "settings address=yes available=yes network=shared nodes=n1,n2\n+5s deaf n2 for=80s\n+70s settle"
	var trace strings.Builder
	result := simulate(t, parse(t, text), &trace, plantNone)
	if len(result.Violations) > 0 || strings.Count(trace.String(), "this node is the master of term") != 1 {
		t.Errorf("want one mastership; violations: %v\n%s", result.Violations, &trace)
	}
}
