package main

import (
	"testing"
	"time"

	"github.com/cssc-ha/cssc/agent/lease"
	"github.com/cssc-ha/cssc/internal/linux/watchdog"
	"github.com/cssc-ha/cssc/units"
)

// TestQuietNeedsEveryMemberEnded lets a lease end, and checks whether the hardware watchdog may be fed afterwards.
func TestQuietNeedsEveryMemberEnded(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		spoil   func(w *fakeHost)
		isQuiet bool
	}{
		"all stop":                   {func(*fakeHost) {}, true},
		"a process survives SIGKILL": {func(w *fakeHost) { w.lingers["/db"] = threads{hasDying: true, hasBlocked: true} }, false},
		"a mount stays":              {func(w *fakeHost) { w.refusal, w.listed[0].IsActive = "busy", false }, false},
		"a mount is being stopped":   {func(w *fakeHost) { w.listed[1].IsDeactivating = true }, false},
		"only a target stays":        {func(w *fakeHost) { w.refusal, w.listed[0].IsActive, w.listed[1].IsActive = "busy", false, false }, true},
		"systemd hangs, and the last list is from before the start": {func(w *fakeHost) {
			w.mute, w.list.members = true, []units.MasterMember{{Unit: "data.mount"}}
		}, false},
	} {
		w := newFakeHost(service("db"), units.MasterMember{Unit: "data.mount", IsActive: true}, units.MasterMember{Unit: "a.target", IsActive: true})
		g := newGuard(w, 0)
		w.writeLease(1, false)
		w.runGuard(g, 500*time.Millisecond)
		c.spoil(w)
		w.runGuard(g, 600*time.Millisecond)
		for range 100 {
			w.runGuard(g, 100*time.Millisecond)
			if seen := observeLease(w.record, g.quietAt.Load(), w.time); seen.Lease != watchdog.LeaseEnded || seen.IsQuiet != c.isQuiet {
				t.Fatalf("%s: %+v at %d ms, want quiet %t", name, seen, w.time/ms, c.isQuiet)
			}
		}
	}
}

func TestObserveLease(t *testing.T) {
	t.Parallel()
	held := lease.Record{Seq: 1, Term: 3, Held: true, KillAt: 900 * ms, Until: 1000 * ms}
	for name, c := range map[string]struct {
		record       lease.Record
		quietAt, now int64
		want         watchdog.Observation
	}{
		"no record":                   {lease.Record{}, 0, 0, watchdog.Observation{}},
		"released":                    {lease.Record{Seq: 1}, 0, 0, watchdog.Observation{Lease: watchdog.LeaseReleased}},
		"valid":                       {held, 0, 999 * ms, watchdog.Observation{Lease: watchdog.LeaseValid, Term: 3}},
		"ended":                       {held, 0, 1000 * ms, watchdog.Observation{Lease: watchdog.LeaseEnded, Term: 3}},
		"quiet":                       {held, 950 * ms, 1100 * ms, watchdog.Observation{Lease: watchdog.LeaseEnded, Term: 3, IsQuiet: true}},
		"quiet after an older lease":  {held, 800 * ms, 1100 * ms, watchdog.Observation{Lease: watchdog.LeaseEnded, Term: 3}},
		"quiet before the guard hung": {held, 950 * ms, 2000 * ms, watchdog.Observation{Lease: watchdog.LeaseEnded, Term: 3}},
	} {
		if got := observeLease(c.record, c.quietAt, c.now); got != c.want {
			t.Errorf("%s: %+v, want %+v", name, got, c.want)
		}
	}
}
