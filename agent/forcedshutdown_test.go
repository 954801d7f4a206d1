package agent

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// force types the command of a UPS.
func (c *cluster) force(id levels.NodeID) {
	c.t.Helper()
	request := machine.OperationRequested{Kind: levels.OperationClusterShutdown, Mode: levels.ModePoweroff, Force: true}
	if _, err := c.requestOn(id, "", request); err != nil {
		c.t.Fatalf("on %s: %v", id, err)
	}
}

// requireDown waits for as many endings as are wanted, for at most a minute.
func (h *hardware) requireDown(want ...string) {
	h.t.Helper()
	begin := time.Now()
	h.run("the endings", func() bool { return len(h.down) >= len(want) || time.Since(begin) > time.Minute })
	if got := strings.Join(h.down, ", "); got != strings.Join(want, ", ") {
		h.t.Errorf("got the endings %q, want %q", got, want)
	}
}

func TestForcedShutdownEndsAnIsolatedNode(t *testing.T) {
	for _, id := range []levels.NodeID{"n1", "n2"} {
		runClusterTest(t, func(c *cluster) {
			c.waitPermits()
			c.network.isolate(id)
			c.force(id)
			c.machines().requireDown(string(id) + " poweroff")
		})
	}
}

func TestForcedShutdownNeedsNoMaster(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		m := c.machines()
		m.cut("n1")
		c.force("n3")
		m.run("the others are off", func() bool { return m.off["n2"] && m.off["n3"] })
	})
}

func TestForcedShutdownOutlastsTheMaster(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		c.nodes["n3"].register(":1.5", &component{name: "slow", takes: 5 * testLease}, "shut:0")
		m := c.machines()
		c.force("n1")
		m.run("the spare stops", func() bool { return c.nodes["n3"].agent.Status().Role == levels.RoleOffline })
		m.cut("n1")
		m.run("the others are off", func() bool { return m.off["n2"] && m.off["n3"] })
	})
}

func TestForcedShutdownFromAllNodesKeepsTheOrder(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		c.nodes["n3"].register(":1.5", &component{name: "slow", takes: testLease}, "shut:0")
		for _, id := range []levels.NodeID{"n3", "n1", "n2"} {
			c.force(id)
		}
		m := c.machines()
		m.run("all are off", func() bool {
			if c.nodes["n1"].agent.Status().State != levels.StateUp && !c.nodes["n2"].agent.Status().State.HasLeft() {
				c.t.Fatal("the master stops before the vice")
			}

			return len(m.down) == 3
		})
		if m.down[2] != "n1 poweroff" {
			t.Errorf("down in the order %v, want the master last", m.down)
		}
	})
}

func TestForcedShutdownReplacesARollingReboot(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		c.nodes["n3"].register(":1.5", &component{name: "slow", takes: 5 * testLease}, "shut:0")
		if _, err := c.requestOn("n1", "", machine.OperationRequested{Kind: levels.OperationRollingReboot}); err != nil {
			t.Fatal(err)
		}
		m := c.machines()
		m.run("the spare stops", func() bool { return c.nodes["n3"].agent.Status().State == levels.StateShuttingDown })
		c.force("n2")
		m.run("all are off", func() bool { return len(m.down) == 3 })
		if got := strings.Join(m.down, ", "); strings.Contains(got, "reboot") {
			t.Errorf("got the endings %s", got)
		}
	})
}

func TestForcedShutdownEndsANodeThatIsDown(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		if _, err := c.requestOn("n3", "", machine.OperationRequested{Kind: levels.OperationShutdown, Mode: levels.ModeNoboot}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)
		c.force("n3")
		c.machines().requireDown("n3 poweroff")
	})
}

func TestOnlyAForcedShutdownPassesAForeignInhibitor(t *testing.T) {
	for _, c := range []struct {
		isForced, isDelayed bool
	}{{true, true}, {true, false}, {false, true}} {
		runTest(t, func(w *testEnv) {
			r := w.startAgent()
			w.waitUp()
			if c.isDelayed {
				w.set(func() { w.delayers = []string{"libvirt (process 7): guests"} })
			}
			_, _, err := r.agent.Operation(w.t.Context(), machine.OperationRequested{Kind: levels.OperationShutdown, Force: c.isForced})
			w.waitStatus("the ending", func(*levels.Status) bool { return strings.Contains(w.serviceLog(), "end ") })
			if log := w.serviceLog(); err != nil || strings.Contains(log, "skip logind") != (c.isForced && c.isDelayed) {
				t.Errorf("%+v: got %v and %s", c, err, log)
			}
			r.end()
		})
	}
}

func TestStartOfAllUndoesOnlyAShutdownOfAll(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		result := func(kind levels.OperationKind, node levels.NodeID, request machine.OperationRequested) (view levels.OperationView) {
			request.Kind = kind
			id, err := c.requestOn(node, "", request)
			time.Sleep(time.Minute)
			for _, operation := range c.nodes[node].agent.Status().Operations {
				if operation.ID == id {
					view = operation
				}
			}
			if view.ID == 0 {
				t.Fatal(errors.Join(err, errors.New("no such operation")))
			}

			return view
		}
		noboot, all := machine.OperationRequested{Mode: levels.ModeNoboot}, machine.OperationRequested{IsOfAll: true}
		for range 2 { // the first start must not undo the second shutdown
			result(levels.OperationClusterShutdown, "n1", noboot)
			for id, w := range c.nodes {
				if state := w.agent.Status().State; state != levels.StateDown {
					t.Fatalf("%s is %v", id, state)
				}
			}
			if view := result(levels.OperationStart, "n3", all); view.Result != levels.ResultDone {
				t.Fatalf("got %+v", view)
			}
		}
		result(levels.OperationShutdown, "n3", noboot)
		if view := result(levels.OperationStart, "n1", all); view.Result != levels.ResultFailed || !strings.HasPrefix(view.Error, "no start on n3:") {
			t.Errorf("beside a node that was stopped alone: got %+v", view)
		}
	}, withFiles)
}

// TestOnlyAForcedShutdownKeepsTheSpareOn is for a UPS on the spare, which cuts the power of all nodes when that one halts.
func TestOnlyAForcedShutdownKeepsTheSpareOn(t *testing.T) {
	for _, isForced := range []bool{true, false} {
		runClusterTest(t, func(c *cluster) {
			c.waitPermits()
			c.nodes["n1"].register(":1.5", &component{name: "slow", takes: 10 * testLease}, "demote:0")
			request := machine.OperationRequested{Kind: levels.OperationClusterShutdown, Mode: levels.ModePoweroff, Force: isForced}
			if _, err := c.requestOn("n3", "", request); err != nil {
				t.Fatal(err)
			}
			begin := time.Now()
			m := c.machines()
			m.run("the spare is off", func() bool { return m.off["n3"] })
			if took := time.Since(begin); took >= 10*testLease != isForced {
				t.Errorf("forced %t: the spare is off after %v", isForced, took)
			}
			m.run("all are off", func() bool { return len(m.down) == 3 })
		})
	}
}
