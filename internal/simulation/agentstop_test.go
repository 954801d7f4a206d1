package simulation

import (
	"strings"
	"testing"
)

// TestStoppedAgentWaitsForTheLastSave hands over with a service that needs longer to stop than the agent's own unit allows.
func TestStoppedAgentWaitsForTheLastSave(t *testing.T) {
	const settings = "settings address=yes available=yes nodes=n1,n2\n+5s slow-save n1 unit=web takes=60s\n"
	for _, before := range []string{"", "+1s switchover n1\n"} {
		var trace strings.Builder
		result := simulate(t, parse(t, settings+before+"+1s stop-agent n1 for=70s\n+75s settle"), &trace, plantNone)
		journal, _, _ := strings.Cut(trace.String(), "STEP settle")
		hasSaved := strings.Contains(journal, "sequence=demote term=1 outcome=completed duration=1m0")
		if len(result.Violations) > 0 || !hasSaved || strings.Contains(trace.String(), "both nodes were master") {
			t.Errorf("after %q: violations: %v\n%s", before, result.Violations, journal)
		}
	}
}

// TestAvailableMasterHandsOverOnlyAtAStop reads from the journals who has become master, and whether a lease was lost.
func TestAvailableMasterHandsOverOnlyAtAStop(t *testing.T) {
	const settings = "settings address=yes nodes=n1,n2 two_node="
	for text, handsOver := range map[string]bool{
		"available\n+5s stop-agent n1 for=8s":                           true,
		"available\n+5s restart-agent n1":                               false,
		"available\n+5s kill-agent n1":                                  false,
		"available\n+5s pause n1 for=1m\n+2s stop-agent n1 for=20s":     false,
		"available\n+5s lock n2 on=n2\n+2s stop-agent n1 for=5s":        false,
		"available\n+5s stop-agent n2 for=9s\n+0s stop-agent n1 for=8s": false,
		"hold\n+5s stop-agent n1 for=20s":                               false,
	} {
		var trace strings.Builder
		result := simulate(t, parse(t, settings+text+"\n+30s settle"), &trace, plantNone)
		journal, _, _ := strings.Cut(trace.String(), "STEP settle")
		if strings.Contains(journal, "this node is the master of term 2") != handsOver || strings.Contains(journal, "lost=true") ||
			len(result.Violations) > 0 {
			t.Errorf("%q: want a handover: %t, and no lost lease; violations: %v\n%s", text, handsOver, result.Violations, journal)
		}
	}
}
