package standby

import (
	"testing"
	"time"

	"github.com/cssc-ha/cssc/levels"
)

func at(seconds int) levels.Instant {
	return levels.Instant(0).Add(time.Duration(seconds) * time.Second)
}

// TestPortNeedsProbesInARow plays probes that find the port open (o), closed (c) or nothing (?).
func TestPortNeedsProbesInARow(t *testing.T) {
	for probes, want := range map[string]bool{"cc": false, "occc": true, "cc?cc": false, "ccocc": false, "????": false, "cccc?": true, "ccco": false} {
		var w Watch
		subjects := []Subject{{Node: "n2", NeedsProbe: true}}
		w.Observe(at(1), subjects)
		for _, result := range probes {
			now, _ := w.Deadline()
			if len(w.Observe(now-1, subjects)) != 0 || len(w.Observe(now, subjects)) != 1 || len(w.Observe(now, subjects)) != 0 {
				t.Fatalf("%s: want exactly one probe, at the deadline", probes)
			}
			w.NoteProbe(now, Probe{Node: "n2", IsOpen: result == 'o', IsKnown: result != '?'})
		}
		if got := w.Findings(); PortClosed.IsIn(got, "n2") != want || PortClosed.IsIn(got, "n3") || StateLags.IsIn(got, "n2") {
			t.Errorf("%s: findings %q, want a closed port: %t", probes, got, want)
		}
		if w.Observe(at(100), nil); w.Findings() != "" {
			t.Errorf("%s: a finding outlasts its subject", probes)
		}
	}
}

func TestOpenPortsShareOneWakeUp(t *testing.T) {
	var w Watch
	subjects := []Subject{{Node: "n2", NeedsProbe: true}, {Node: "n3", NeedsProbe: true}}
	w.Observe(at(1), subjects)
	w.NoteProbe(at(2), Probe{Node: "n2", IsOpen: true})
	w.NoteProbe(at(7), Probe{Node: "n3", IsOpen: true})
	if next, _ := w.Deadline(); next != at(15) || len(w.Observe(next, subjects)) != 2 {
		t.Errorf("the next probe is at %v, want both at 15 s", next)
	}
}

func TestOnlyAStateWithoutProgressLags(t *testing.T) {
	var w Watch
	for second := range 60 { // busy until 30 s, stuck until 50 s
		w.Observe(at(second), []Subject{{Node: "n2", Serial: uint64(min(second, 30) / 5), IsBehind: second < 50}})
		_, needsLook := w.Deadline()
		if lags := StateLags.IsIn(w.Findings(), "n2"); lags != (second >= 38 && second < 50) || needsLook != (second < 50) {
			t.Errorf("at %d s: lags %t, needs another look %t", second, lags, needsLook)
		}
	}
}
