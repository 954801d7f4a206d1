package main

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/cssc-ha/cssc/agent/lease"
	"github.com/cssc-ha/cssc/units"
)

// TestGuardWithRandomEvents checks four rules with random sequences of events:
//
//   - The guard kills, stops and freezes only at the end of a lease.
//   - It leaves nothing frozen under a new lease, and no command on which PID 1 waits.
//   - It reboots the node only with self_fence.
//   - If PID 1 answers, every member that SIGKILL can end has ended after the time limits.
func TestGuardWithRandomEvents(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		names := []string{"a", "b", "c"}
		w := newFakeHost()
		for _, name := range names {
			w.listed = append(w.listed, service(name))
		}
		g := newGuard(w, time.Duration(rapid.IntRange(40, 2000).Draw(t, "interval"))*time.Millisecond)
		term := uint64(0)
		run := func(length time.Duration) {
			for end := w.time + int64(length); w.time < end; {
				due, before := w.err == nil && w.record.Due(w.time), len(w.calls)
				next := g.check()
				for _, line := range w.calls[before:] {
					if isAction := !strings.Contains(line, " log ") && !strings.HasSuffix(line, " false"); isAction && !due {
						t.Fatalf("action before the end of the lease: %s", line)
					}
					if strings.Contains(line, "reboot") && !w.record.SelfFence {
						t.Fatalf("reboot without self_fence: %s", line)
					}
				}
				if !due && slices.Contains([]bool{w.frozen["/a"], w.frozen["/b"], w.frozen["/c"]}, true) {
					t.Fatalf("%dms: frozen before the end of the lease: %v", w.time/ms, w.frozen)
				}
				w.wait(min(next, end))
			}
		}
		actions := map[string]func(*rapid.T){
			"hold": func(t *rapid.T) { term++; w.writeLease(term, rapid.Bool().Draw(t, "fence")) },
			"renew": func(*rapid.T) {
				if w.record.Held {
					w.writeLease(term, w.record.SelfFence)
				}
			},
			"clear":   func(*rapid.T) { w.record = lease.Record{Term: term} },
			"silence": func(*rapid.T) { w.mute = !w.mute },
			"start": func(t *rapid.T) {
				i := rapid.IntRange(0, len(names)-1).Draw(t, "which")
				w.alive["/"+names[i]] = 1
				w.lingers["/"+names[i]] = rapid.SampledFrom([]threads{{}, exiting, closing, blocked}).Draw(t, "after a kill")
				w.listed[i] = service(names[i])
			},
			"stop command": func(t *rapid.T) {
				i := rapid.IntRange(0, len(names)-1).Draw(t, "which")
				w.alive["/"+names[i]] = 1
				w.listed[i] = units.MasterMember{Unit: names[i] + ".service", Group: "/" + names[i], IsStopping: true}
				w.notExecuted["/"+names[i]] = rapid.Bool().Draw(t, "not executed yet")
				maps.DeleteFunc(w.notExecuted, func(_ string, notExecuted bool) bool { return !notExecuted })
			},
			"time": func(t *rapid.T) { run(time.Duration(rapid.IntRange(1, 3000).Draw(t, "ms")) * time.Millisecond) },
		}
		t.Repeat(actions)
		w.mute = false
		run(20 * time.Millisecond)
		if len(w.notExecuted) > 0 {
			t.Fatalf("PID 1 is blocked by a frozen command: %v, frozen %v", w.notExecuted, w.frozen)
		}
		if w.err == nil && w.record.Held {
			run(time.Duration(max(0, w.record.Until-w.time)) + 31*time.Second)
			for i, member := range w.listed {
				if !member.IsStopping && w.alive["/"+names[i]] > 0 {
					t.Fatalf("%s still runs long after the end of the lease: %v", member.Unit, w.calls[max(0, len(w.calls)-5):])
				}
			}
		}
	})
}
