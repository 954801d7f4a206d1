package main

import (
	"fmt"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/agent/lease"
)

// Goal: the guard wakes up seldom, notices each new or shorter lease before it must kill, and waits only a short time
// before a kill.
// Method: the time until the next reading, for each kind of record.
func TestTimeBetweenReadings(t *testing.T) {
	t.Parallel()
	const watchdog = 667 * time.Millisecond // for a lease of 2 s
	for name, c := range map[string]struct {
		record lease.Record
		want   int64
	}{
		"no lease, of an agent that does not say its length": {lease.Record{}, 250},
		"no lease":               {lease.Record{Until: 2000 * ms}, 500},
		"no lease, now shorter":  {lease.Record{Until: 250 * ms}, 62},
		"a lease":                {lease.Record{Held: true, From: 900 * ms, Until: 2900 * ms, KillAt: 2780 * ms}, 500},
		"a lease without an end": {lease.Record{Held: true, Until: lease.Forever, KillAt: lease.Forever}, 250},
		"a lease that soon ends": {lease.Record{Held: true, From: -500 * ms, Until: 1500 * ms, KillAt: 1400 * ms}, 337},
		"a lease that ends":      {lease.Record{Held: true, From: -800 * ms, Until: 1200 * ms, KillAt: 1100 * ms}, 37},
	} {
		w := newFakeHost()
		w.record, w.err = c.record, nil
		if got := (newGuard(w, watchdog).check() - w.time) / ms; got != c.want {
			t.Errorf("%s: the next reading is after %d ms, want %d", name, got, c.want)
		}
	}
}

// Goal: the guard of a master wakes up seldom, even with the shortest lease, and still kills in time.
// Method: a lease of 250 ms that is renewed every 62 ms for 10 s and then no more.
func TestShortestLeaseIsReadSeldom(t *testing.T) {
	t.Parallel()
	w := newFakeHost(service("db"))
	g := newGuard(w, 250*time.Millisecond)
	next := int64(0)
	for renewal := range int64(160) {
		at := (1000 + 62*renewal) * ms
		for next < at {
			w.wait(next)
			next = g.check()
		}
		w.time = at
		w.record, w.err = lease.Record{Term: 7, Held: true, From: at, Until: at + 247*ms, KillAt: at + 222*ms}, nil
	}
	if w.pings > 80 {
		t.Errorf("%d readings in 10 s, want at most 80", w.pings)
	}
	w.runGuard(g, time.Second)
	if want := fmt.Sprintf("%dms kill /db", w.record.KillAt/ms); len(w.calls) == 0 || w.calls[0] != want {
		t.Errorf("actions %q, want %q first", w.calls, want)
	}
}

// Goal: PID 1 has little to do for the guard of a node on which the agent does not start again.
// Method: no new lease for an hour, with the short interval of the profile floor; count the lists.
func TestEndedMembersAreListedSeldom(t *testing.T) {
	t.Parallel()
	w := newFakeHost(service("db"))
	g := newGuard(w, 62*time.Millisecond)
	w.writeLease(7, false)
	w.runGuard(g, time.Hour)
	if most := int(time.Hour/longestListInterval) + 100; w.lists > most {
		t.Errorf("%d lists in an hour, want at most %d", w.lists, most)
	}
}

// TestGuardNotifiesWatchdog checks that the watchdog gets a ping in each interval, and few more during a termination.
func TestGuardNotifiesWatchdog(t *testing.T) {
	t.Parallel()
	w := newFakeHost(service("db"))
	w.lingers["/db"] = blocked
	g := newGuard(w, 333*time.Millisecond)
	w.writeLease(7, false)
	for range 40 {
		w.pings = 0
		w.runGuard(g, 300*time.Millisecond)
		if w.pings < 1 || w.pings > 5 {
			t.Fatalf("%d pings in the interval, at %dms", w.pings, w.time/ms)
		}
	}
}

// TestWatchdogFollowsLease changes the lease in both directions. Neither the long lease for a restart of the agent nor one that
// is ended early changes the timeout.
func TestWatchdogFollowsLease(t *testing.T) {
	t.Parallel()
	w := newFakeHost()
	g := newGuard(w, time.Second)
	for i, step := range []struct {
		isHeld       bool
		length, want int64
	}{
		{false, 9000, 3000},
		{true, 8910, 3000},
		{true, 1800, 600},
		{true, 600_000, 600},
		{true, 1800, 600},
		{true, 6000, 600},
		{true, 6000, 2000},
		{true, 10, 2000},
		{false, 300, 250},
	} {
		until := w.time + step.length*ms
		w.record, w.err = lease.Record{Held: step.isHeld, From: w.time, Until: until, KillAt: until - 10*ms}, nil
		w.runGuard(g, 100*time.Millisecond)
		if next := g.check(); int64(w.watchdog) != step.want*ms || next >= g.pingedAt+step.want*ms {
			t.Errorf("step %d: timeout %v, next check in %d ms; want a timeout of %d ms", i, w.watchdog, (next-w.time)/ms, step.want)
		}
	}
}

// TestSlowMachineKeepsItsCPU bounds the guard's share of a CPU on which each look at a group takes 2 ms, and its requests to a
// PID 1 that is too busy to send a list.
func TestSlowMachineKeepsItsCPU(t *testing.T) {
	t.Parallel()
	w := newFakeHost(service("db"), service("web"))
	g := newGuard(w, 333*time.Millisecond)
	w.writeLease(7, true)
	w.runGuard(g, 899*time.Millisecond)
	w.mute, w.isBusy = true, true
	w.runGuard(g, 10*time.Millisecond)
	w.alive["/db"], w.cost, w.calls = 1, 2*ms, nil
	used := int64(0)
	for end := w.time + 10_000*ms; w.time < end; {
		begin := w.time
		next := g.check()
		used += w.time - begin
		w.wait(next)
	}
	if used > 1100*ms {
		t.Errorf("the guard used %d ms of 10 s, want about a tenth", used/ms)
	}
	w.wantLog(t, "1913ms freeze /db true")
}
