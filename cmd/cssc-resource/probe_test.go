package main

import (
	"context"
	"os"
	"strings"
	"testing"
)

func (n *node) checkFinding(what string, want finding) {
	n.t.Helper()
	if text, err := os.ReadFile(n.path("web.probe")); !strings.HasPrefix(string(text), string(want)) {
		n.t.Errorf("%s: found %q, %v; want %s", what, text, err, want)
	}
}

// TestFindings checks that only a clear answer, a successful stop or a missing agent counts as absent.
func TestFindings(t *testing.T) {
	n := newNode(t)
	for status, want := range map[string]finding{
		"0": active, "8": active, "190": active, "7": absent, "5": absent, "6": unprobed, "1": unknown, "42": unknown,
	} {
		n.answer("monitor", status)
		n.check("probe", n.probe(t.Context()), "", "monitor")
		n.checkFinding("monitor "+status, want)
	}
	for answers, want := range map[[2]string]finding{
		{"0", "7"}: absent, {"0", "1"}: absent, {"1", "7"}: absent, {"0", "0"}: active, {"1", "0"}: active, {"1", "1"}: unknown,
	} {
		n.answer("stop", answers[0])
		n.answer("monitor", answers[1])
		if err := n.evict(t.Context()); (err == nil) != (want == absent) {
			t.Errorf("stop and monitor %v: %v", answers, err)
		}
		n.checkFinding("stop "+answers[0]+", monitor "+answers[1], want)
	}
	n.root = t.TempDir()
	if err := n.probe(t.Context()); err != nil {
		t.Fatal(err)
	}
	n.checkFinding("missing agent", absent)
}

// TestUnitTakesOver checks that a start restarts what runs already, and that only its unit stops it from then on.
func TestUnitTakesOver(t *testing.T) {
	n, ctx := newNode(t), t.Context()
	n.write("calls.running", "", 0o600)
	n.check("start", n.start(ctx), "", "monitor stop start")
	n.check("evict", n.evict(ctx), "", "")
	started, err := n.load()
	if err != nil {
		t.Fatal(err)
	}
	twin := *n.control
	twin.name, started.Resource.Name = "twin", "twin"
	n.check("record of a twin", twin.save(started), "", "")
	n.check("forget", n.forget(), "", "")
	n.check("evict beside a twin", n.evict(ctx), "", "")
	n.systemctl = func(context.Context, ...string) (string, error) { return "failed\n", nil }
	n.check("evict after the end of the unit", n.evict(ctx), "", "stop monitor")
}

// TestFailedStopNeedsProof checks which probes end a stop that has failed.
func TestFailedStopNeedsProof(t *testing.T) {
	for answers, want := range map[[3]string]bool{
		{"5", "1", "7"}: true, {"0", "1", "7"}: true, {"5", "1", "5"}: true, {"5", "5", "1"}: true,
		{"5", "5", "0"}: false, {"0", "5", "5"}: false, {"5", "1", "1"}: false, {"0", "1", "42"}: false, {"0", "190", "190"}: false,
	} {
		n := newNode(t)
		n.answer("start", answers[0])
		_ = n.start(t.Context())
		n.answer("stop", answers[1])
		n.answer("monitor", answers[2])
		if err := n.tryStop(t.Context()); (err == nil) != want {
			t.Errorf("start, stop and monitor %v: got %v, want it stopped: %v", answers, err, want)
		}
	}
}
