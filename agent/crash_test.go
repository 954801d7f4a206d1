package agent

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// runLifecycle runs init with units and callbacks, a shutdown with noboot, a start, and a reboot.
func runLifecycle(w *testEnv) {
	w.t.Helper()
	ask := func(request machine.OperationRequested) {
		w.t.Helper()
		for { // an operator who repeats the command until the agent responds
			w.mu.Lock()
			agent := w.agent
			w.mu.Unlock()
			_, _, err := agent.Operation(w.t.Context(), request)
			if err == nil || strings.Contains(err.Error(), "in progress") {
				return
			}
			time.Sleep(50 * time.Millisecond)
			if status := agent.Status(); status != nil && request.Kind == levels.OperationShutdown && status.State == levels.StateDown {
				return // accepted, but the response was lost
			}
		}
	}
	term := w.waitUp().Term
	ask(machine.OperationRequested{Kind: levels.OperationShutdown, Mode: levels.ModeNoboot, By: "uid 0"})
	w.waitStatus("down", func(s *levels.Status) bool { return s.State == levels.StateDown })
	ask(machine.OperationRequested{Kind: levels.OperationStart, By: "uid 0"})
	w.waitStatus("up again", func(s *levels.Status) bool { return s.State == levels.StateUp && s.Run == nil && s.Term > term })
	ask(machine.OperationRequested{Kind: levels.OperationShutdown, Mode: levels.ModeReboot, By: "uid 0"})
	w.waitStatus("the ending", func(*levels.Status) bool { return strings.Contains(w.serviceLog(), "end reboot") })
}

// keepRunning restarts a killed agent as systemd does, and stops it when done is closed.
func keepRunning(w *testEnv, r *agentProcess, done <-chan struct{}) int {
	kills := 0
	for {
		select {
		case err, answered := <-r.result:
			if answered || err != nil {
				w.t.Errorf("Run = %v, want it to be killed", err)

				return kills
			}
			kills++
			w.mu.Lock()
			w.killAt = 0
			w.mu.Unlock()
			time.Sleep(200 * time.Millisecond) // RestartSec
			r = w.startAgent()
		case <-done:
			r.end()

			return kills
		}
	}
}

// TestKillAtEveryWrite kills the agent before and after each write to the boot log. The services must see the same as
// without a kill.
func TestKillAtEveryWrite(t *testing.T) {
	prepare := func(w *testEnv) *agentProcess {
		w.addMember("init-0", "a.service")
		w.addMember("init-1", "b.service")
		w.addMember("init-1", "c.service")
		w.addMember("master-2", "m.service")
		w.addMember("shut-1", "s.service")
		w.config.Levels.Components = map[string]machine.ComponentConfig{
			"naming": {Required: []levels.Position{at("init:1"), at("init:last"), at("shut:0"), at("demote:0")}},
			"config": {Required: []levels.Position{at("init:1"), at("shut:last")}},
		}

		return w.startAgent()
	}
	live := func(w *testEnv) {
		w.register(":1.6", &component{name: "config", takes: 10 * time.Millisecond}, "init:1", "shut:last")
		w.register(":1.5", &component{name: "naming", takes: 30 * time.Millisecond}, "shut:0", "demote:0", "init:last", "init:1")
		runLifecycle(w)
	}
	writes, want := 0, ""
	runTest(t, func(w *testEnv) {
		r := prepare(w)
		live(w)
		r.end()
		writes, want = w.appends, countCalls(w)
	})
	if writes < 20 {
		t.Fatalf("the story took %d writes, want at least 20: is it still a story?", writes)
	}
	for k := range 2 * writes {
		t.Run(fmt.Sprintf("write %d soon %v", k/2+1, k%2 == 1), func(t *testing.T) {
			runTest(t, func(w *testEnv) {
				t := w.t
				w.set(func() { w.killAt, w.killSoon = k/2+1, k%2 == 1 })
				r := prepare(w)
				done, kills := make(chan struct{}), make(chan int)
				go func() { kills <- keepRunning(w, r, done) }()
				live(w)
				close(done)
				if n := <-kills; n != 1 && w.appends >= k/2+1 { // how events fall into batches varies
					t.Errorf("the agent was killed %d times, want once", n)
				}
				if got := countCalls(w); got != want {
					t.Errorf("killed at write %d, the services saw\n%s\nwithout a kill\n%s\nin the order\n%s", k/2+1, got, want, w.serviceLog())
				}
				checkHistory(t, w)
			})
		})
	}
}

// countCalls counts the calls of each service. A callback may be repeated in another run, so runs are counted
// separately.
func countCalls(w *testEnv) string {
	w.mu.Lock()
	defer w.mu.Unlock()
	counts := map[string]int{}
	for _, line := range w.log {
		counts[line]++
	}
	delete(counts, "release inhibitor")
	var lines []string
	for line, n := range counts {
		lines = append(lines, fmt.Sprintf("%d× %s", n, line))
	}

	return sorted(strings.Join(lines, ", "))
}

// checkHistory checks that the history has every run once, in order.
func checkHistory(t *testing.T, w *testEnv) {
	t.Helper()
	entries, err := w.newStore().History(0)
	if err != nil {
		t.Fatal(err)
	}
	for i, entry := range entries {
		if want := levels.RunNumber(len(entries) - i); entry.Run != want {
			t.Errorf("history entry %d is run %d, want %d", i, entry.Run, want)
		}
		if entry.Outcome != "completed" {
			t.Errorf("run %d (%s): %s, want completed", entry.Run, entry.Sequence, entry.Outcome)
		}
	}
}

// TestPlannedRestartTouchesNothing restarts the agent on a node that is up, and within a level.
func TestPlannedRestartTouchesNothing(t *testing.T) {
	runTest(t, func(w *testEnv) {
		t := w.t
		w.addMember("init-0", "a.service")
		r := w.startAgent()
		w.register(":1.5", &component{name: "slow", takes: 40 * time.Second}, "init:2")
		w.waitStatus("at level 2", func(s *levels.Status) bool { return s.Run != nil && s.Run.Level == 2 })
		tag := r.agent.Status().Pending[0].Tag
		r.end()
		time.Sleep(time.Second)
		r = w.startAgent()
		status := w.waitStatus("pending again", func(s *levels.Status) bool { return len(s.Pending) == 1 })
		if status.Pending[0].Tag != tag || status.Term != 1 || status.Role != levels.RoleMaster {
			t.Errorf("tag %d term %d role %s after the restart, want %d, 1, master", status.Pending[0].Tag, status.Term, status.Role, tag)
		}
		w.waitUp()
		r.end()
		r = w.startAgent()
		synctest.Wait()
		w.waitUp()
		if got, want := w.serviceLog(), "start a.service, call slow init:2"; got != want {
			t.Errorf("services saw %s, want %s", got, want)
		}
		if got := r.agent.Status().Term; got != 1 {
			t.Errorf("term %d after restarts, want 1", got)
		}
		r.end()
	})
}

// TestInvalidSnapshotIsDiscarded checks that a saved machine that breaks an invariant is not used.
func TestInvalidSnapshotIsDiscarded(t *testing.T) {
	runTest(t, func(w *testEnv) {
		t := w.t
		r := w.startAgent()
		w.waitUp()
		r.end()
		disk := w.newStore()
		boot, err := disk.LoadBoot()
		if err != nil || boot.Machine == nil {
			t.Fatalf("LoadBoot = %+v, %v", boot, err)
		}
		boot.Machine.Qualified = false // a master that is not qualified
		if err := disk.Snapshot(boot); err != nil {
			t.Fatal(err)
		}
		r = w.startAgent()
		status := w.waitUp()
		if len(status.Problems) != 1 || !strings.Contains(status.Problems[0], "role-qualified") {
			t.Errorf("problems = %q, want one that names the invariant", status.Problems)
		}
		if status.Term != 2 {
			t.Errorf("term = %d, want 2: the old one was told already", status.Term)
		}
		r.end()
	})
}
