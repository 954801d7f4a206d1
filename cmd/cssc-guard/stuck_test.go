package main

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/units"
)

// TestFrozenCommandDoesNotBlockSystemd has a stop command that PID 1 starts in a frozen group. The
// guard must thaw the group until the command has called exec. It must also thaw empty groups and
// groups of removed members.
func TestFrozenCommandDoesNotBlockSystemd(t *testing.T) {
	t.Parallel()
	w := newFakeHost(service("db"), service("ip"))
	w.alive["/ip"] = 0 // a oneshot service is active without a process
	g := newGuard(w, 500*time.Millisecond)
	w.writeLease(7, true)
	w.runGuard(g, 901*time.Millisecond)
	w.listed[1].IsStopping, w.listed[1].IsActive = true, false
	w.alive["/ip"], w.notExecuted["/ip"], w.frozen["/ip"], g.termination.frozen["/ip"] = 1, true, true, true
	w.list.since, w.calls = 1, nil
	w.runGuard(g, 10*time.Millisecond)
	w.wantLog(t, "1901ms freeze /ip false", "1902ms freeze /ip true", "1906ms freeze /ip false")
	w.alive["/ip"] = 0
	w.runGuard(g, 10*time.Second)
	if slices.ContainsFunc(w.calls, func(line string) bool { return strings.Contains(line, survivorText) }) {
		t.Errorf("actions: %q", w.calls)
	}
	w.frozen["/ip"], g.termination.frozen["/ip"] = true, true
	w.runGuard(g, time.Second)
	if w.frozen["/ip"] {
		t.Error("an empty group is still frozen")
	}
	w.alive["/ip"], w.listed = 1, w.listed[:1]
	w.frozen["/ip"], g.termination.frozen["/ip"] = true, true
	w.runGuard(g, time.Second)
	if w.frozen["/ip"] {
		t.Error("the group of a removed member is still frozen")
	}
}

// TestNextGuardThawsFrozenGroups checks that no group stays frozen after a guard was stopped or
// killed.
func TestNextGuardThawsFrozenGroups(t *testing.T) {
	t.Parallel()
	for _, due := range []bool{true, false} {
		w := newFakeHost(service("db"))
		w.requestList()
		w.frozen["/db"] = true
		if w.writeLease(7, false); due {
			w.time += 950 * ms
		}
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		newGuard(w, 500*time.Millisecond).run(ctx)
		if w.frozen["/db"] || w.alive["/db"] > 0 == due {
			t.Errorf("due %v: frozen %v, alive %v: %q", due, w.frozen["/db"], w.alive["/db"], w.calls)
		}
	}
	w := newFakeHost(service("db"))
	g := newGuard(w, 500*time.Millisecond)
	w.writeLease(7, false)
	w.runGuard(g, 901*time.Millisecond)
	w.mute, w.alive["/db"], w.list.since = true, 1, 1
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	g.run(ctx)
	if w.frozen["/db"] || !slices.Contains(w.calls, "1901ms freeze /db true") {
		t.Errorf("frozen %v after the end: %q", w.frozen["/db"], w.calls)
	}
}

// TestRefusedStopIsRepeatedAndReported checks a member that PID 1 refuses to stop, without a new
// list and beside a member that survives SIGKILL.
func TestRefusedStopIsRepeatedAndReported(t *testing.T) {
	t.Parallel()
	for _, left := range []threads{{}, blocked} {
		w := newFakeHost(service("db"), units.MasterMember{Unit: "ip.service", IsActive: true})
		w.lingers["/db"], w.refusal = left, "unit ip.service: no"
		g := newGuard(w, 500*time.Millisecond)
		w.writeLease(7, false)
		w.runGuard(g, 500*time.Millisecond)
		w.mute = true
		w.runGuard(g, 4400*time.Millisecond)
		requests := 0
		for _, line := range w.calls {
			if strings.Contains(line, "ms stop ") && strings.HasSuffix(line, " ip.service") {
				requests++
			}
		}
		if requests != 4 {
			t.Errorf("%+v: %d stop requests in 4 s, want 4: %q", left, requests, w.calls[:min(20, len(w.calls))])
		}
		if !slices.ContainsFunc(w.calls, func(line string) bool {
			return strings.Contains(line, survivorText) && strings.HasSuffix(line, `fence=false listed=never pid1="unit ip.service: no"`)
		}) {
			t.Errorf("%+v: the refusal is not reported: %q", left, w.calls[:min(20, len(w.calls))])
		}
	}
}

// TestGuardReportsUnlistedMembers starts a process after the kill while PID 1 does not answer. The
// process must stay frozen and be reported after the time limit.
func TestGuardReportsUnlistedMembers(t *testing.T) {
	t.Parallel()
	w := newFakeHost(service("db"))
	g := newGuard(w, 500*time.Millisecond)
	w.writeLease(7, true)
	w.runGuard(g, 950*time.Millisecond)
	w.mute, w.alive["/db"], w.calls = true, 1, nil
	w.runGuard(g, 3*time.Second)
	if !slices.ContainsFunc(w.calls, func(line string) bool { return strings.Contains(line, "PID 1 does not report its state") }) || !w.frozen["/db"] {
		t.Errorf("actions: %q", w.calls)
	}
}
