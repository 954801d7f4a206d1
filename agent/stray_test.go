package agent

import (
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/agent/internal/journal"
	"github.com/cssc-ha/cssc/agent/internal/resync"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// runStray starts a unit on the node without its agent, which gets a signal.
func (t *testEnv) runStray(unit string) {
	t.set(func() { t.active[unit] = t.now() })
	t.changed <- struct{}{}
}

func (t *testEnv) isActive(unit string) (active bool) {
	t.set(func() { _, active = t.active[unit] })

	return active
}

func reportsStray(s *levels.Status) bool {
	return strings.Contains(strings.Join(s.Problems, "\n"), levels.WithoutRole)
}

// TestStrayUnitsAreStopped starts the units of both roles on the spare. Its agent stops them, and those of the other
// nodes keep running.
func TestStrayUnitsAreStopped(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitFormed()
		n3 := c.nodes["n3"]
		n3.runStray("lead.service")
		n3.runStray("second.service")
		time.Sleep(3 * resync.BusyInterval)
		if n3.isActive("lead.service") || n3.isActive("second.service") || !c.journalHas("n3", journal.StrayStopped.ID) {
			t.Errorf("the units run on, or the journal does not say that they were stopped: %s", n3.serviceLog())
		}
		for id, unit := range map[levels.NodeID]string{"n1": "lead.service", "n2": "second.service"} {
			if !c.nodes[id].isActive(unit) || c.journalHas(id, journal.StrayStopped.ID) {
				t.Errorf("%s was stopped on %s, which has its role", unit, id)
			}
		}
		c.nodes["n1"].waitStatus("no problem", func(s *levels.Status) bool { return !reportsStray(s) })
	})
}

// TestQueryWithoutCandidatesIsRepeated hands the spare the result of a query that began during a change of role and ended after it.
// The stray unit was running before, so no signal follows.
func TestQueryWithoutCandidatesIsRepeated(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitFormed()
		time.Sleep(resync.IdleInterval / 4)
		n3 := c.nodes["n3"]
		n3.set(func() { n3.active["lead.service"] = n3.now() })
		if err := n3.agent.inLoop(c.t.Context(), func(l *loop) {
			for _, hooks := range l.Hooks {
				if query := (&resync.Query{Tasks: l.Units.Begun}); hooks.Resync != nil {
					if share := hooks.Resync(query); query.Suspects != nil {
						query.Suspects = nil
						share.Apply()
					}
				}
			}
		}); err != nil {
			t.Error(err)
		}
		if time.Sleep(3 * resync.BusyInterval); n3.isActive("lead.service") {
			t.Error("the unit of the master still runs on the spare")
		}
	})
}

// TestDoubtfulStraysKeepRunning has two reasons to report a unit without stopping it: its condition is masked, or the
// configuration says so. All nodes report it, and the spare can still take over.
func TestDoubtfulStraysKeepRunning(t *testing.T) {
	for name, prepare := range map[string]func(c *cluster){
		"masked":     func(c *cluster) { c.nodes["n3"].masked = map[string]bool{"lead.service": true} },
		"configured": func(c *cluster) { c.nodes["n3"].config.Mastership.Stray = "report" },
	} {
		t.Run(name, func(t *testing.T) {
			runClusterTest(t, func(c *cluster) {
				c.waitFormed()
				n3 := c.nodes["n3"]
				n3.runStray("lead.service")
				for id, w := range c.nodes {
					w.waitStatus(string(id)+" reports it", reportsStray)
				}
				time.Sleep(2 * resync.IdleInterval)
				if !n3.isActive("lead.service") {
					t.Error("the unit was stopped")
				}
				for _, node := range c.nodes["n1"].agent.Status().Nodes {
					if obstacles := node.Obstacles(); node.Node == "n3" && len(obstacles) > 0 {
						t.Errorf("n3 cannot take over: %q", obstacles)
					}
				}
			}, prepare)
		})
	}
}

// TestStraysWithoutMaster checks a locked node that knows no master. Its agent stops a unit of the role that it has given
// up itself. A new agent does not know that and only reports the unit.
func TestStraysWithoutMaster(t *testing.T) {
	runTest(t, func(w *testEnv) {
		w.config.Mastership.Stray = "stop"
		w.addMember("master-1", "m.service")
		r := w.startAgent()
		w.waitUp()
		if _, _, err := r.agent.Operation(w.t.Context(), machine.OperationRequested{Kind: levels.OperationDisqualify, By: "test", Force: true}); err != nil {
			w.t.Fatal(err)
		}
		w.waitStatus("locked", func(s *levels.Status) bool { return s.Role == levels.RoleOffline && s.Run == nil })
		w.runStray("m.service")
		time.Sleep(3 * resync.BusyInterval)
		if w.isActive("m.service") {
			w.t.Error("the unit runs on, although the node has given up its role")
		}
		r.end()
		r = w.startAgent()
		w.runStray("m.service")
		w.waitStatus("the problem", reportsStray)
		if time.Sleep(2 * resync.IdleInterval); !w.isActive("m.service") {
			w.t.Error("the unit was stopped, although no master is known")
		}
		r.end()
	})
}

// TestStrayThatDoesNotStop checks that the agent tries again without filling the journal, and that every node says why.
func TestStrayThatDoesNotStop(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitFormed()
		n3 := c.nodes["n3"]
		n3.set(func() { n3.busy = map[string]bool{"lead.service": true} })
		n3.runStray("lead.service")
		n3.waitStatus("the problem", func(s *levels.Status) bool {
			return strings.Contains(strings.Join(s.Problems, "\n"), "lead.service runs without its role and does not stop")
		})
		c.nodes["n1"].waitStatus("the problem of n3", reportsStray)
		time.Sleep(3 * resync.ProblemInterval)
		n := 0
		n3.set(func() { n = strings.Count(strings.Join(n3.journal, "\n"), journal.StrayStopped.ID) })
		if n != 1 {
			t.Errorf("the journal reports the stop %d times, want once", n)
		}
		n3.set(func() { n3.busy = nil })
		c.nodes["n1"].waitStatus("no problem", func(s *levels.Status) bool { return !reportsStray(s) })
		if n3.isActive("lead.service") || len(n3.agent.Status().Problems) > 0 {
			t.Errorf("the unit runs, or there are problems: %q", n3.agent.Status().Problems)
		}
	})
}

// TestAttachedUnitIsAStray attaches a unit to the master that already runs on the spare.
func TestAttachedUnitIsAStray(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitFormed()
		n3 := c.nodes["n3"]
		n3.set(func() {
			n3.active["old.service"] = n3.now()
			n3.addMember("master-1", "old.service")
		})
		n3.changed <- struct{}{}
		time.Sleep(4 * resync.BusyInterval)
		if n3.isActive("old.service") {
			t.Errorf("the unit runs on: %s", n3.serviceLog())
		}
	})
}

// TestDiagnosisNamesKindAndNode leaves a unit running on the spare. The master learns the kind by gossip, and both publish it.
func TestDiagnosisNamesKindAndNode(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitFormed()
		if got := c.nodes["n1"].agent.Status().Diagnosis; got == nil {
			t.Error("the diagnosis is nil, so JSON would lack it")
		}
		c.nodes["n3"].runStray("lead.service")
		for _, id := range []levels.NodeID{"n1", "n3"} {
			status := c.nodes[id].waitStatus("the stray unit", reportsStray)
			if got := status.Diagnosis; len(got) != 1 || got[0].Kind != levels.ProblemStrayUnits || got[0].Severity != levels.SeverityError || got[0].Node != "n3" {
				t.Errorf("diagnosis of %s: %+v", id, got)
			}
			if n3 := status.Nodes[2]; n3.TroubleKind != levels.ProblemStrayUnits || n3.Problem.Kind != levels.ProblemStrayUnits {
				t.Errorf("n3 as %s sees it: %+v", id, n3)
			}
		}
	}, func(c *cluster) { c.nodes["n3"].config.Mastership.Stray = "report" })
}
