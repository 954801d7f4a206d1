package vacancy

import (
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/internal/addressunit"
	"github.com/cssc-ha/cssc/internal/agreed"
	"github.com/cssc-ha/cssc/levels"
)

func TestVerdictFollowsOnlyRepeatedFailures(t *testing.T) {
	t.Parallel()
	answered, vacant := addressunit.ProbeResult{HasLink: true, User: "02:00:00:00:00:01"}, addressunit.ProbeResult{HasLink: true}
	for _, c := range []struct {
		name        string
		isMaster    bool
		good, wrong addressunit.ProbeResult
	}{
		{"no answer", false, answered, vacant},
		{"an answer for any machine", false, answered, addressunit.ProbeResult{HasLink: true, Doubt: "proxied"}},
		{"proxy ARP", true, vacant, answered},
	} {
		var test Test
		known, _ := test.Note(agreed.Probe{}, false, answered)
		note := func(result addressunit.ProbeResult, times int, wantsFlaw bool) {
			t.Helper()
			for range times {
				known, _ = test.Note(known, c.isMaster, result)
			}
			if !known.IsProven || (Explain(known) != "") != wantsFlaw {
				t.Errorf("%s: after %d times %+v: %+v, want a flaw: %t", c.name, times, result, known, wantsFlaw)
			}
		}
		note(c.wrong, failuresForFlaw-1, false)
		note(c.good, 1, false)
		note(addressunit.ProbeResult{}, failuresForFlaw, false) // without a link
		note(c.wrong, failuresForFlaw-1, false)
		note(c.wrong, 1, true)
		note(c.good, 1, false)
	}
}

func TestNetworkIsSuspectedOnlyIfTheProbeHasNeverWorked(t *testing.T) {
	t.Parallel()
	for _, isProven := range []bool{false, true} {
		var test Test
		known := agreed.Probe{IsProven: isProven}
		for range failuresForFlaw {
			known, _ = test.Note(known, false, addressunit.ProbeResult{HasLink: true})
		}
		if text := Explain(known); strings.Contains(text, "use a witness") == isProven || strings.Contains(text, "cssc switchover") != isProven {
			t.Errorf("proven: %t; got %q", isProven, text)
		}
	}
}

func TestOnlyAPingThatCanPassDelaysATakeover(t *testing.T) {
	t.Parallel()
	for check, want := range map[levels.CheckView]string{
		{Name: "gw", Kind: "ping"}:                                                "gw",
		{Name: "gw", Kind: "ping", State: levels.CheckFailing}:                    "gw",
		{Name: "gw", Kind: "ping", State: levels.CheckPassing}:                    "",
		{Name: "gw", Kind: "ping", State: levels.CheckFailing, NeverPassed: true}: "",
		{Name: "web", Kind: "http", State: levels.CheckFailing}:                   "",
	} {
		if got := PendingCheck([]levels.CheckView{check}); got != want {
			t.Errorf("%+v: got %q, want %q", check, got, want)
		}
	}
}
