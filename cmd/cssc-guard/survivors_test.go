package main

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/units"
)

// These are the states of a killed process.
var (
	exiting = threads{hasDying: true}
	closing = threads{hasDying: true, hasClosing: true}
	blocked = threads{hasDying: true, hasBlocked: true}
)

// timeOf returns the time in milliseconds of the first action that contains the text, or 0.
func (w *fakeHost) timeOf(text string) (at int64) {
	for _, line := range w.calls {
		if strings.Contains(line, text) {
			_, _ = fmt.Sscanf(line, "%dms", &at)

			break
		}
	}

	return at
}

// TestOnlySurvivorsCauseReboot has a lease that ends at 2000 ms. A survivor is always reported, and causes a reboot only with self_fence.
func TestOnlySurvivorsCauseReboot(t *testing.T) {
	t.Parallel()
	lingers := func(state threads, until int64) func(*fakeHost) {
		return func(w *fakeHost) { w.lingers["/db"], w.exitAt = state, until*ms }
	}
	staysActive := func(unit string, isIdle bool) func(*fakeHost) {
		return func(w *fakeHost) {
			w.listed, w.refusal = append(w.listed, units.MasterMember{Unit: unit, IsActive: true, IsIdle: isIdle}), "no"
		}
	}
	for name, c := range map[string]struct {
		prepare func(*fakeHost)
		want    int64
	}{
		"a short write":           {lingers(blocked, 1990), 0},
		"a write to a dead disk":  {lingers(blocked, 1e6), 2000},
		"much memory to free":     {lingers(exiting, 60_000), 0},
		"an exit that never ends": {lingers(exiting, 1e6), 121_900},
		"a slow close":            {lingers(closing, 2500), 0},
		"a close that hangs":      {lingers(closing, 1e6), 2905},
		"a kill that fails":       {func(w *fakeHost) { w.killError = errors.New("denied") }, 2000},
		"a target":                {staysActive("a.target", false), 0},
		"a finished script":       {staysActive("a.service", true), 0},
		"a mount":                 {staysActive("a.mount", false), 3000},
	} {
		for _, fence := range []bool{true, false} {
			w := newFakeHost(service("db"))
			c.prepare(w)
			w.writeLease(7, fence)
			w.runGuard(newGuard(w, 0), 3*time.Minute)
			reported, rebooted := w.timeOf(survivorText), w.timeOf("reboot")
			if reported < c.want || reported > c.want+20 || fence && rebooted != reported || !fence && rebooted != 0 {
				t.Errorf("%s, fence %v: reported at %d ms, rebooted at %d ms, want %d", name, fence, reported, rebooted, c.want)
			}
			if asked := w.timeOf("ask to kill") != 0; asked != (w.killError != nil) {
				t.Errorf("%s: PID 1 was asked to kill: %v", name, asked)
			}
		}
	}
}

// TestWaitingJobsCauseNoReboot has mounts whose stop jobs wait for a slow exit and then for each other, ten leases in all.
func TestWaitingJobsCauseNoReboot(t *testing.T) {
	t.Parallel()
	w := newFakeHost(service("db"))
	for i := range 8 {
		w.listed = append(w.listed, units.MasterMember{Unit: fmt.Sprintf("m%d.mount", i), IsActive: true})
	}
	w.lingers["/db"], w.exitAt, w.refusal = exiting, 6000*ms, "later"
	g := newGuard(w, 0)
	w.writeLease(7, true)
	w.runGuard(g, 5*time.Second)
	for i := range w.listed {
		w.listed[i].IsActive = false
		w.runGuard(g, 800*time.Millisecond)
	}
	w.runGuard(g, time.Minute)
	if w.timeOf(survivorText) != 0 {
		t.Errorf("actions: %q", w.calls)
	}
}

// TestEndedLeaseLeavesTimeToDie ends a lease without a kill margin, while the member finishes a write.
func TestEndedLeaseLeavesTimeToDie(t *testing.T) {
	t.Parallel()
	w := newFakeHost(service("db"))
	w.lingers["/db"], w.exitAt = blocked, 1300*ms
	g := newGuard(w, 0)
	w.writeLease(7, true)
	w.runGuard(g, 100*time.Millisecond)
	w.record.KillAt, w.record.Until = w.time, w.time
	w.runGuard(g, time.Minute)
	if w.timeOf("kill /db") != 1100 || w.timeOf(survivorText) != 0 {
		t.Errorf("actions: %q", w.calls)
	}
}

// TestResourceStopNeedsNoSystemd checks that the stop of a resource is neither frozen nor killed again while PID 1 is silent.
func TestResourceStopNeedsNoSystemd(t *testing.T) {
	t.Parallel()
	w := newFakeHost(service("cssc-resource@fs"))
	g := newGuard(w, 0)
	w.writeLease(7, false)
	w.runGuard(g, 500*time.Millisecond)
	w.mute, w.resourceStop = true, "/cssc-resource@fs"
	w.runGuard(g, 401*time.Millisecond)
	w.calls = nil
	w.runGuard(g, time.Minute)
	if w.timeOf("kill") != 0 || w.timeOf("freeze") != 0 || w.timeOf(survivorText) != 3000 {
		t.Errorf("actions: %q", w.calls)
	}
}
