package agent

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/agent/internal/journal"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// TestCanceledShutdownKeepsTheNode
//
// Goal: a node whose shutdown the operating system cancels runs on, says so, and "cssc start" brings it back.
// Method: cancel the announced shutdown while the services stop, after that, and while the agent restarts.
func TestCanceledShutdownKeepsTheNode(t *testing.T) {
	leaving := func(s *levels.Status) bool { return s.State == levels.StateLeaving }
	cancel := func(w *testEnv) { w.set(func() { w.preparing = false }) }
	for name, story := range map[string]func(w *testEnv, r *agentProcess) *agentProcess{
		"while a service stops": func(w *testEnv, r *agentProcess) *agentProcess {
			w.register(":1.5", &component{name: "slow", takes: time.Minute}, "shut:1")
			w.announce(levels.ModeReboot)
			w.waitStatus("shut", func(s *levels.Status) bool { return s.Run != nil && s.Run.Sequence == levels.Shut })
			cancel(w)

			return r
		},
		"after the stop": func(w *testEnv, r *agentProcess) *agentProcess {
			w.announce(levels.ModeReboot)
			w.waitStatus("leaving", leaving)
			cancel(w)

			return r
		},
		"during a restart of the agent": func(w *testEnv, r *agentProcess) *agentProcess {
			w.announce(levels.ModeReboot)
			w.waitStatus("leaving", leaving)
			r.end()
			cancel(w)

			return w.startAgent()
		},
		"after systemd has begun": func(w *testEnv, r *agentProcess) *agentProcess {
			w.set(func() { w.stopping = true })
			shutdown := machine.OperationRequested{Kind: levels.OperationShutdown, Mode: levels.ModeReboot, By: "uid 0"}
			if _, _, err := r.agent.Operation(w.t.Context(), shutdown); err != nil {
				w.t.Fatal(err)
			}
			w.waitStatus("leaving", leaving)
			w.set(func() { w.stopping = false })

			return r
		},
	} {
		t.Run(name, func(t *testing.T) {
			runTest(t, func(w *testEnv) {
				t := w.t
				w.addMember("init-1", "a.service")
				r := w.startAgent()
				w.waitUp()
				r = story(w, r)
				w.waitStatus("down with a problem", func(s *levels.Status) bool {
					return s.State == levels.StateDown && slices.ContainsFunc(s.Problems, func(p string) bool { return strings.Contains(p, "cssc start") })
				})
				if !strings.Contains(strings.Join(w.journal, "\n"), journal.ShutdownCanceled.ID) {
					t.Error("the journal does not say that the shutdown was canceled")
				}
				r.end() // a restart must not end the node
				r = w.startAgent()
				w.waitStatus("down", func(s *levels.Status) bool { return s.State == levels.StateDown })
				if _, _, err := r.agent.Operation(t.Context(), machine.OperationRequested{Kind: levels.OperationStart, By: "uid 0"}); err != nil {
					t.Fatal(err)
				}
				if up := w.waitUp(); len(up.Problems) != 0 || len(w.endings) != 0 {
					t.Errorf("problems %q, endings %v, want none", up.Problems, w.endings)
				}
				if w.active["a.service"] == 0 || !w.inhibited {
					t.Errorf("services active %v, inhibited %v; want a.service and the inhibitor", w.active, w.inhibited)
				}
				r.end()
			})
		})
	}
}

// TestSlowReloadIsNoFailure
//
// Goal: a member does not fail because a daemon-reload delays its start. Method: the reload takes longer than its limit.
func TestSlowReloadIsNoFailure(t *testing.T) {
	runTest(t, func(w *testEnv) {
		w.addMember("init-1", "a.service")
		w.stuck = true
		r := w.startAgent()
		w.waitStatus("the start", func(s *levels.Status) bool { return s.Run != nil && s.Run.Level == 1 })
		w.reloading <- true
		time.Sleep(2 * time.Minute)
		if run := r.agent.Status().Run; run == nil || run.Phase != levels.PhaseRunning {
			w.t.Errorf("run after two minutes of a reload: %+v, want it to wait", run)
		}
		w.reloading <- false
		w.waitStatus("the failure", func(s *levels.Status) bool { return s.Run != nil && s.Run.Phase == levels.PhaseHeld })
		r.end()
	})
}
