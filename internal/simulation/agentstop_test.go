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

// TestStoppedAgentLetsServicesSave reads from the trace how the service of the first master ends.
func TestStoppedAgentLetsServicesSave(t *testing.T) {
	const (
		three, pair      = "nodes=n1,n2,n3", "nodes=n1,n2 two_node="
		available, fence = pair + "available", pair + "fence fence=yes"
		quick, slow      = "\n+9s slow-save n1 unit=web takes=300ms", "\n+9s slow-save n1 unit=web takes=30s"
		stop, stopVice   = "\n+0s stop-agent n1 for=70s", "\n+0s stop-agent n2 for=80s"
		later            = "\n+5s stop-agent n1 for=70s"
	)
	for text, want := range map[string]string{
		available + slow + stopVice + later:                                                                 "saves",
		available + slow + stopVice + stop:                                                                  "saves",
		available + slow + stop + stopVice:                                                                  "saves",
		available + slow + "\n+0s lock n2 on=n2" + later:                                                    "saves",
		available + slow + stopVice + "\n+5s stop-agent n1 for=9500ms":                                      "runs",
		three + quick + "\n+0s stop-agent n2 for=6s\n+0s stop-agent n3 for=6s\n+300ms stop-agent n1 for=6s": "runs",

		three + quick + stop:                                                      "saves",
		three + " group=web" + quick + stop:                                       "saves",
		three + slow + "\n+0s switchover n1" + later:                              "saves",
		three + slow + stop:                                                       "is killed",
		pair + "hold" + slow + "\n+0s switchover n1" + later:                      "saves",
		fence + slow + "\n+0s switchover n1" + later:                              "saves",
		three + quick + "\n+0s stop-agent n1 for=9s":                              "runs",
		three + quick + "\n+0s pause n1 for=5m" + later:                           "runs",
		pair + "hold" + quick + stop:                                              "runs",
		fence + quick + stop:                                                      "saves",
		fence + quick + "\n+0s board-fails n1 for=20s\n+0s stop-agent n1 for=15s": "saves",
		fence + quick + "\n+0s stop-agent n1 for=9900ms":                          "runs",
		fence + quick + stopVice + later:                                          "runs",
		fence + quick + "\n+0s pause n1 for=5m" + later:                           "runs",
	} {
		var trace strings.Builder
		result := simulate(t, parse(t, "settings address=yes "+text+"\n+60s settle"), &trace, plantNone)
		journal, _, _ := strings.Cut(trace.String(), "STEP settle")
		_, journal, _ = strings.Cut(journal, "STEP slow-save")
		got := "runs"
		if strings.Contains(journal, "n1: the guard kills web") {
			got = "is killed"
		} else if strings.Contains(journal, "n1: web.service is inactive") {
			got = "saves"
		}
		if got != want || len(result.Violations) > 0 {
			t.Errorf("%q: the service %s, want that it %s; violations: %v\n%s", text, got, want, result.Violations, journal)
		}
	}
}

// TestOnlyTheGuardsEndOfARestartIsUndone reads from the trace whether the next agent starts a service whose start the last one has seen.
func TestOnlyTheGuardsEndOfARestartIsUndone(t *testing.T) {
	const (
		restart, stop = "\n+0s service-restart n1 unit=cache", "\n+20ms stop-agent n1 for=70s"
		slow, byHand  = "\n+0s slow-start n1 unit=cache takes=5s for=20s", "stop-unit n1 unit=cache for=10m disabled"
	)
	for _, settings := range []string{
		"cache_has=catch-up,simple nodes=n1,n2,n3", "cache_has=catch-up,restart nodes=n1,n2,n3", "nodes=n1,n2,n3 group=web",
		"cache_has=catch-up nodes=n1,n2 cssc_witness=1 keyring=yes",
	} {
		for steps, returns := range map[string]bool{
			restart + stop:                              true,
			slow + restart + stop:                       true,
			restart + stop + "\n+2s " + byHand:          false,
			slow + restart + stop + "\n+2s " + byHand:   false,
			slow + restart + "\n+1s " + byHand + stop:   false,
			restart + "\n+1s " + byHand + stop:          false,
			slow + restart + "\n+1s isolate n1 for=70s": true,
		} {
			var trace strings.Builder
			result := simulate(t, parse(t, "settings cache=all "+settings+steps+"\n+150s back-up n2"), &trace, plantNone)
			journal, _, _ := strings.Cut(trace.String(), "STEP back-up")
			_, last, _ := strings.Cut(journal[strings.LastIndex(journal, "n1: cache.service is "):], " is ")
			if strings.HasPrefix(last, "active") != returns || len(result.Violations) > 0 {
				t.Errorf("%q: want a return: %t; violations: %v\n%s", settings+steps, returns, result.Violations, journal)
			}
		}
	}
}
