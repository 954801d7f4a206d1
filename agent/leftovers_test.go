package agent

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// alarm reports whether the status says that n1 still runs the master's unit.
func alarm(s *levels.Status) bool {
	return strings.Contains(strings.Join(s.Problems, "; "), "n1 still runs lead.service")
}

// TestUnstoppedUnitKeepsTheNodeServing isolates a master whose unit does not stop. The node must neither release its
// lease record nor take part in elections, and every node must report it, until the unit has stopped.
func TestUnstoppedUnitKeepsTheNodeServing(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitFormed()
		n1 := c.nodes["n1"]
		n1.set(func() { n1.busy["lead.service"] = true })
		cut := time.Now()
		c.network.isolate("n1")
		n1.waitStatus("the alarm on n1", alarm)
		c.waitRole("n2", levels.RoleMaster)
		if took := time.Since(cut); took < testLease*8/10 {
			t.Errorf("n2 is master after %v, before the end of the lease", took)
		}
		record := n1.lease.(*fakeLease)
		time.Sleep(10 * testLease)
		if !record.record.Held {
			t.Error("the lease record was released, so that the guard does nothing")
		}
		c.network.heal()
		for _, id := range []levels.NodeID{"n2", "n3"} {
			c.nodes[id].waitStatus("the alarm on "+string(id), alarm)
		}
		c.killAgent("n1") // the next one must ask systemd
		c.lives["n1"] = n1.startAgent()
		n1.waitStatus("the alarm after a restart", alarm)
		if status := n1.agent.Status(); status.Role.Leads() || !record.record.Held {
			t.Errorf("after a restart: role %v, record %+v", status.Role, record.record)
		}
		hasState := func(state levels.ServiceState) func(*levels.Status) bool {
			return func(s *levels.Status) bool {
				return slices.ContainsFunc(s.Services, func(v levels.ServiceView) bool { return v.Unit == "lead.service" && v.State == state })
			}
		}
		n1.waitStatus("the failed stop", hasState(levels.ServiceFailed))
		n1.set(func() { delete(n1.busy, "lead.service") })
		c.waitRole("n1", levels.RoleSpare)
		n1.waitStatus("the stopped unit", hasState(levels.ServiceStopped))
		for id, w := range c.nodes {
			w.waitStatus("no alarm on "+string(id), func(s *levels.Status) bool { return !alarm(s) })
		}
		if record.record.Held {
			t.Error("the lease record is still held")
		}
	})
}

// TestHandoverNeedsAStoppedUnit demands a switchover from a master that continues after failures. While its unit runs, it must
// keep the role.
func TestHandoverNeedsAStoppedUnit(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitFormed()
		time.Sleep(time.Second)
		n1 := c.nodes["n1"]
		n1.set(func() { n1.busy["lead.service"] = true })
		id, _, err := n1.agent.Operation(c.t.Context(), machine.OperationRequested{Kind: levels.OperationSwitchover, By: "test"})
		if err != nil {
			t.Fatal(err)
		}
		status := n1.waitStatus("the end of the switchover", func(s *levels.Status) bool {
			return slices.ContainsFunc(s.Operations, func(o levels.OperationView) bool { return o.ID == id && o.Result == levels.ResultFailed })
		})
		if text := status.Operations[len(status.Operations)-1].Error; !strings.Contains(text, "lead.service still runs") {
			t.Errorf("the switchover failed for %q", text)
		}
		c.requireSingleMaster(5 * testLease)
		if status := c.waitRole("n1", levels.RoleMaster); status.Term != 1 {
			t.Errorf("term %d, want 1", status.Term)
		}
	}, func(c *cluster) {
		for _, w := range c.nodes {
			w.config.Levels.Sequences[levels.Demote].OnFailure = levels.PolicyContinue
		}
	})
}

// TestUnusableRunState starts the agent of a master on every kind of missing, damaged and foreign state in /run/cssc. There must
// be no second master, and soon one that serves.
func TestUnusableRunState(t *testing.T) {
	remove := func(t *testing.T, w *testEnv) {
		t.Helper()
		if err := os.RemoveAll(filepath.Join(w.dir, "run")); err != nil {
			t.Fatal(err)
		}
	}
	for name, spoil := range map[string]func(*testing.T, *testEnv){
		"all is missing":                      func(t *testing.T, w *testEnv) { t.Helper(); remove(t, w); w.lease = &fakeLease{} },
		"the lease record is missing":         func(_ *testing.T, w *testEnv) { w.lease = &fakeLease{} },
		"the boot state is missing":           remove,
		"the lease record is of another boot": func(_ *testing.T, w *testEnv) { w.lease.(*fakeLease).record.Boot++ },
		"all is of another boot":              func(_ *testing.T, w *testEnv) { w.boots++ },
		"the votes are missing, too": func(t *testing.T, w *testEnv) {
			t.Helper()
			remove(t, w)
			w.lease = &fakeLease{}
			if err := os.RemoveAll(filepath.Join(w.dir, "var")); err != nil {
				t.Fatal(err)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			runClusterTest(t, func(c *cluster) {
				c.waitFormed()
				c.killAgent("n1")
				spoil(t, c.nodes["n1"])
				c.lives["n1"] = c.nodes["n1"].startAgent()
				c.requireSingleMaster(10 * testLease)
				if nodes := c.servingNodes(); len(nodes) != 1 {
					t.Errorf("the master's unit runs on %v; n1: %+v", nodes, c.nodes["n1"].agent.Status())
				}
			})
		})
	}
}

// TestMasterWaitsForSystemdInAShutdown lets systemd stop a master's node without asking the agent first. The mastership
// must last until systemd has stopped the unit, even if the agent is told to stop earlier, and then go to the vice at once.
func TestMasterWaitsForSystemdInAShutdown(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitFormed()
		time.Sleep(time.Second)
		n1 := c.nodes["n1"]
		n1.set(func() { n1.stopping, n1.busy["lead.service"] = true, true })
		if _, _, err := n1.agent.Operation(c.t.Context(), machine.OperationRequested{Kind: levels.OperationShutdown, Mode: levels.ModeReboot, By: "test"}); err != nil {
			t.Fatal(err)
		}
		n1.waitStatus("the end of the sequences", func(s *levels.Status) bool { return s.State == levels.StateLeaving })
		c.lives["n1"].stop()
		c.requireSingleMaster(5 * testLease)
		if master := c.nodes["n2"].agent.Status().Master; master != "n1" {
			t.Errorf("master %q while the unit of n1 runs, want n1", master)
		}
		begin := time.Now()
		n1.set(func() { delete(n1.busy, "lead.service") })
		c.waitRole("n2", levels.RoleMaster)
		if took := time.Since(begin); took > testLease {
			t.Errorf("n2 is master %v after the end of the unit", took)
		}
	})
}
