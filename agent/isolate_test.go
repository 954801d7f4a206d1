package agent

import (
	"slices"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/agent/internal/resync"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/levels"
)

// TestLevelsStartAgainAfterIsolate stops targets from outside. The agent starts them only if all have stopped and it stays itself.
// One target may return before the sync, as it does when the recovery restarts a member.
func TestLevelsStartAgainAfterIsolate(t *testing.T) {
	for _, c := range []struct{ areAllLost, agentStays, oneReturns bool }{
		{true, true, false}, {true, true, true}, {true, false, false}, {false, true, false},
	} {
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
			if c.oneReturns {
				w.waitStatus("the loss", func(s *levels.Status) bool { return len(s.LostTargets) == 3 })
				w.set(func() { w.lost = w.lost[:2] })
			}
			time.Sleep(3 * resync.BusyInterval)
			if got := w.isActive("a.service"); got != (c.areAllLost && c.agentStays) {
				t.Errorf("%+v: the service is active: %t", c, got)
			}
		})
	}
}

// TestMasterStoppedWithItsLevelsReleasesItsTerm stops the agent of the master as an isolate does. The vice takes over at once, unless a
// unit does not stop or a level is left. The former master returns without its role.
func TestMasterStoppedWithItsLevelsReleasesItsTerm(t *testing.T) {
	for _, test := range []struct{ areAllLost, isBusy bool }{{true, false}, {true, true}, {false, false}} {
		runClusterTest(t, func(c *cluster) {
			c.waitFormed()
			time.Sleep(3 * resync.BusyInterval)
			n1 := c.nodes["n1"]
			n1.set(func() {
				n1.busy = map[string]bool{"lead.service": test.isBusy}
				if n1.lost = []levels.Target{{Group: "master"}, levels.PlainTarget("master")}; test.areAllLost {
					n1.lost = append(n1.lost, levels.ReadyTarget())
				}
			})
			c.lives["n1"].end()
			c.requireSingleMaster(testLease / 4)
			want := levels.NodeID("n1")
			if test.areAllLost && !test.isBusy {
				want = "n2"
			}
			if nodes := c.servingNodes(); !slices.Equal(nodes, []levels.NodeID{want}) {
				t.Errorf("%+v: the master's unit runs on %v, want %s", test, nodes, want)
			}
			n1.set(func() { n1.lost, n1.busy = nil, nil })
			c.lives["n1"] = n1.startAgent()
			c.requireSingleMaster(3 * testLease)
			if status := c.waitRole(want, levels.RoleMaster); n1.agent.Status().Master != want || !status.MasterReady {
				t.Errorf("%+v: n1 follows %q, want the ready master %s", test, n1.agent.Status().Master, want)
			}
		})
	}
}
