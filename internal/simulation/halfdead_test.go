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

// TestMasterWithOneOfTwoCablesLetsGo reads from the journals whether the first mastership has ended.
func TestMasterWithOneOfTwoCablesLetsGo(t *testing.T) {
	const settings = "settings address=apart available=yes network=shared nodes=n1,n2\n"
	for _, text := range []string{
		"+5s no-carrier n1 for=70s",
		"+5s cut n1 from=n2\n+5s no-carrier n1 for=70s",
		"+5s power-cut n2\n+5s no-carrier n1 for=70s\n+5s boot n2",
	} {
		var trace strings.Builder
		result := simulate(t, parse(t, settings+text+"\n+60s settle"), &trace, plantNone)
		journal, _, _ := strings.Cut(trace.String(), "STEP settle")
		if !strings.Contains(journal, "the mastership of term 1 has ended") || len(result.Violations) > 0 {
			t.Errorf("%q: want it to let go; violations: %v\n%s", text, result.Violations, journal)
		}
	}
}

func TestDefaultGroupWithoutAddressFollowsTheAddressOfAnother(t *testing.T) {
	const settings = "settings address=yes available=yes nodes=n1,n2 group=web "
	for text, masterships := range map[string]int{
		"prefer=n2\n+20s power-cut n1":   3,
		"prefer=n2\n+20s cut n1 from=n2": 3,
		"prefer=n1\n+20s cut n1 from=n2": 2,
	} {
		var trace strings.Builder
		result := simulate(t, parse(t, settings+text+"\n+30s settle"), &trace, plantNone)
		journal, _, _ := strings.Cut(trace.String(), "STEP settle")
		if len(result.Violations) > 0 || strings.Count(journal, "this node is the master of term") != masterships {
			t.Errorf("%q: want %d masterships in both groups; violations: %v\n%s", text, masterships, result.Violations, journal)
		}
	}
}
