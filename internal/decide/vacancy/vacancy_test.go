package vacancy

import (
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/internal/decide/agreed"
	"github.com/cssc-ha/cssc/internal/wire/addressunit"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

func answerOf(hardware string) addressunit.ProbeResult {
	return addressunit.ProbeResult{HasLink: true, User: hardware}
}

func TestVerdictFollowsOnlyRepeatedFailures(t *testing.T) {
	t.Parallel()
	answered, vacant := answerOf("02:00:00:00:00:01"), answerOf("")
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
			if !known.IsProven || (test.Explain(known) != "") != wantsFlaw {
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
		if text := test.Explain(known); strings.Contains(text, "use a witness") == isProven || strings.Contains(text, "cssc switchover") != isProven {
			t.Errorf("proven: %t; got %q", isProven, text)
		}
	}
}

func TestJudge(t *testing.T) {
	t.Parallel()
	const twin, stranger, unknown = "02:00:00:00:00:01", "02:00:00:00:00:02", "02:00:00:00:00:03"
	var test Test
	known, _ := test.Note(agreed.Probe{Stranger: stranger}, false, answerOf(twin))
	for result, want := range map[addressunit.ProbeResult]election.Finding{
		answerOf(twin):                    election.FoundOccupied,
		answerOf(unknown):                 election.FoundOccupied,
		answerOf(stranger):                election.FoundDoubtful,
		answerOf(""):                      election.FoundVacant,
		{HasLink: true, Doubt: "proxied"}: election.FoundDoubtful,
		{}:                                election.FoundNoLink,
	} {
		if got, isTwin := test.Judge(known, nil, result); got != want || isTwin != (result.User == twin) {
			t.Errorf("%+v: got %v, %t; want %v", result, got, isTwin, want)
		}
	}
	for range failuresForFlaw {
		test.Note(known, false, answerOf(""))
	}
	if got, _ := test.Judge(known, nil, answerOf("")); got != election.FoundDoubtful {
		t.Errorf("got %v after a failed test", got)
	}
	test.Judge(known, nil, answerOf(twin))
	if got, _ := test.Judge(known, nil, answerOf("")); got != election.FoundVacant {
		t.Errorf("got %v after the master has answered again", got)
	}
}

func TestOnlyACheckOfTheNetworkThatCanPassCastsDoubt(t *testing.T) {
	t.Parallel()
	for check, want := range map[levels.CheckView]bool{
		{Kind: "ping"}: true,
		{Kind: "ping", State: levels.CheckFailing}:                    true,
		{Kind: "port", State: levels.CheckPassing, Failures: 1}:       true,
		{Kind: "ping", State: levels.CheckPassing}:                    false,
		{Kind: "ping", State: levels.CheckFailing, NeverPassed: true}: false,
		{Kind: "port", State: levels.CheckIdle}:                       false,
		{Kind: "http", State: levels.CheckFailing}:                    false,
	} {
		if got, _ := new(Test).Judge(agreed.Probe{}, []levels.CheckView{check}, answerOf("")); (got == election.FoundDoubtful) != want {
			t.Errorf("%+v: got %v, want a doubt: %t", check, got, want)
		}
	}
}

func TestOnlyAnUnchangedCountIsQuiet(t *testing.T) {
	t.Parallel()
	var test Test
	for i, c := range []struct {
		result addressunit.ProbeResult
		want   bool
	}{
		{addressunit.ProbeResult{IsCounted: true}, true},
		{addressunit.ProbeResult{IsCounted: true, Received: 3}, false},
		{addressunit.ProbeResult{IsCounted: true, Received: 3}, true},
		{addressunit.ProbeResult{}, false},
		{addressunit.ProbeResult{}, false},
	} {
		if got := test.IsQuiet(c.result); got != c.want {
			t.Errorf("result %d: got %t, want %t", i, got, c.want)
		}
	}
}

func TestVerdictDelayOutlastsAShortLease(t *testing.T) {
	t.Parallel()
	ping, port := levels.CheckView{Kind: "ping", State: levels.CheckPassing}, levels.CheckView{Kind: "port", State: levels.CheckPassing}
	untested, doubtful := port, port
	untested.Untested, doubtful.Failures = true, 1
	for name, c := range map[string]struct {
		checks      []levels.CheckView
		lease, want time.Duration
	}{
		"no check":                  {nil, 400 * time.Millisecond, 0},
		"a port, the default lease": {[]levels.CheckView{ping, port, ping}, 2 * time.Second, 0},
		"a port, a short lease":     {[]levels.CheckView{port}, 400 * time.Millisecond, 700 * time.Millisecond},
		"only the ping tells":       {[]levels.CheckView{ping, untested}, 2 * time.Second, 500 * time.Millisecond},
		"a new carrier":             {[]levels.CheckView{{Kind: "port", State: levels.CheckUnknown}}, 2 * time.Second, 5 * time.Second},
		"a failed attempt":          {[]levels.CheckView{ping, doubtful}, 2 * time.Second, 5 * time.Second},
	} {
		if got := VerdictDelay(c.checks, c.lease); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

func TestPortStateIsThatOfTheLeastKnownPort(t *testing.T) {
	t.Parallel()
	tested, untested := levels.CheckView{Kind: "port", State: levels.CheckPassing}, levels.CheckView{Kind: "port", State: levels.CheckPassing}
	untested.Untested = true
	pending, down := levels.CheckView{Kind: "port", State: levels.CheckUnknown}, levels.CheckView{Kind: "port", State: levels.CheckIdle}
	for want, checks := range map[election.PortState][]levels.CheckView{
		election.PortTested:   {tested, {Kind: "port", State: levels.CheckFailing}, {Kind: "ping", State: levels.CheckUnknown}},
		election.PortUntested: {untested, tested},
		election.PortPending:  {pending, untested},
		election.PortDown:     {down, pending},
	} {
		if got := PortState(checks); got != want {
			t.Errorf("%+v: got %d, want %d", checks, got, want)
		}
	}
}
