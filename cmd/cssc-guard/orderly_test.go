package main

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/units"
)

const stoppingText = "log the agent is not back, stopping the members of the master: term=7 members=1"

// exitAgent leaves a lease whose members are killed at 1900 ms.
func exitAgent(stopAt int64, mayOutlast bool) (*fakeHost, *guard) {
	w := newFakeHost(service("db"), units.MasterMember{Unit: "srv.mount", IsActive: true})
	w.writeLease(7, false)
	w.record.StopAt, w.record.MayOutlast = stopAt, mayOutlast

	return w, newGuard(w, 500*time.Millisecond)
}

func (w *fakeHost) hasKilled() bool {
	return slices.ContainsFunc(w.calls, func(call string) bool { return strings.HasSuffix(call, "kill /db") })
}

func TestOrderlyStopDoesNotDelayTheKill(t *testing.T) {
	t.Parallel()
	w, g := exitAgent(1600*ms, false)
	w.runGuard(g, 800*time.Millisecond)
	w.wantLog(t, "1600ms stop db.service", "1600ms "+stoppingText)
	w.listed[0].IsDeactivating = true
	w.requestList()
	if w.runGuard(g, time.Second); !slices.Contains(w.calls, "1900ms kill /db") {
		t.Errorf("no kill before the end of the lease: %q", w.calls)
	}
}

func TestReturningAgentCancelsTheOrderlyStop(t *testing.T) {
	t.Parallel()
	w, g := exitAgent(1600*ms, false)
	w.runGuard(g, 599*time.Millisecond)
	w.writeLease(7, false)
	w.runGuard(g, 800*time.Millisecond)
	w.wantLog(t)
}

// TestOnlyAStopOutlastsTheLease waits for a save, but not for a process that systemd leaves running.
func TestOnlyAStopOutlastsTheLease(t *testing.T) {
	t.Parallel()
	w, g := exitAgent(1900*ms, true)
	w.runGuard(g, 1200*time.Millisecond)
	w.listed[0].IsDeactivating = true
	w.runGuard(g, time.Hour)
	w.wantLog(t, "1900ms stop db.service", "1900ms "+stoppingText)
	w.listed[0].IsDeactivating = false
	if w.runGuard(g, 2*time.Second); !w.hasKilled() {
		t.Errorf("a process has outlasted its unit: %q", w.calls)
	}
}
