package agent

import (
	"testing"
	"time"

	"github.com/cssc-ha/cssc/agent/internal/resync"
	"github.com/cssc-ha/cssc/internal/names"
	"github.com/cssc-ha/cssc/levels"
)

// TestLevelsStartAgainAfterIsolate stops targets from outside. The agent starts them only if all have stopped and it stays itself.
func TestLevelsStartAgainAfterIsolate(t *testing.T) {
	for _, c := range []struct{ areAllLost, agentStays bool }{{true, true}, {true, false}, {false, true}} {
		runTest(t, func(w *testEnv) {
			w.addMember("init-1", "a.service")
			r := w.startAgent()
			defer r.end()
			w.waitUp()
			time.Sleep(3 * resync.BusyInterval)
			w.set(func() {
				delete(w.active, "a.service")
				if w.lost = []levels.Target{{Group: "init", Level: 1}}; c.areAllLost {
					w.lost = append(w.lost, levels.ReadyTarget(), levels.PlainTarget("master"))
				}
				if c.agentStays {
					w.active[names.AgentUnit] = w.now()
				}
			})
			w.changed <- struct{}{}
			time.Sleep(3 * resync.BusyInterval)
			if got := w.isActive("a.service"); got != (c.areAllLost && c.agentStays) {
				t.Errorf("%+v: the service is active: %t", c, got)
			}
		})
	}
}
