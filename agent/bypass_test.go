package agent

import (
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// TestSystemShutdownRunsOnlyCallbacks checks that a shutdown only invokes callbacks while systemd stops all units: on a
// running node, during another shutdown, and after a restart of the agent.
func TestSystemShutdownRunsOnlyCallbacks(t *testing.T) {
	request := machine.OperationRequested{Kind: levels.OperationShutdown, Mode: levels.ModeReboot, By: "uid 0"}
	ask := func(w *testEnv, r *agentProcess) {
		w.t.Helper()
		if _, _, err := r.agent.Operation(w.t.Context(), request); err != nil {
			w.t.Fatal(err)
		}
	}
	stuckInShut := func(w *testEnv, r *agentProcess) {
		w.t.Helper()
		w.set(func() { w.stuck = true })
		ask(w, r)
		w.waitStatus("stuck", func(s *levels.Status) bool { return s.Run != nil && s.Run.Sequence == levels.Shut && s.Run.Level == 1 })
		time.Sleep(time.Second)
	}
	stories := map[string]func(w *testEnv, r *agentProcess) *agentProcess{
		"while up": func(w *testEnv, r *agentProcess) *agentProcess {
			w.set(func() { w.stopping = true })
			ask(w, r)

			return r
		},
		"during a shutdown": func(w *testEnv, r *agentProcess) *agentProcess {
			stuckInShut(w, r)
			w.set(func() { w.stopping = true })
			ask(w, r)

			return r
		},
		"after a restart": func(w *testEnv, r *agentProcess) *agentProcess {
			stuckInShut(w, r)
			r.end()
			w.set(func() { w.stopping, w.stuck = true, false })

			return w.startAgent()
		},
	}
	for name, scenario := range stories {
		t.Run(name, func(t *testing.T) {
			runTest(t, func(w *testEnv) {
				w.addMember("init-0", "a.service")
				w.addMember("init-2", "c.service")
				w.addMember("shut-1", "s.service")
				r := w.startAgent()
				w.register(":1.5", &component{name: "naming"}, "shut:0", "shut:3", "shut:last")
				w.waitUp()
				r = scenario(w, r)
				begin := time.Now()
				w.waitStatus("leaving", func(s *levels.Status) bool { return s.State == levels.StateLeaving })
				if took := time.Since(begin); took > 5*time.Second {
					w.t.Errorf("the callbacks took %s, want no wait for units", took)
				}
				time.Sleep(time.Minute)
				want := "start a.service, start c.service, call naming shut:0, call naming shut:3, call naming shut:last"
				if got := strings.ReplaceAll(w.serviceLog(), ", release inhibitor", ""); got != want || len(w.endings) != 0 {
					w.t.Errorf("services saw %s, endings %v\nwant %s and none", got, w.endings, want)
				}
				r.end()
			})
		})
	}
}
