package agent

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// pause pauses a formed cluster by a command on n3.
func (c *cluster) pause(length time.Duration) levels.PauseResult {
	c.t.Helper()
	result, err := c.nodes["n3"].agent.Pause(c.t.Context(), levels.PauseRequest{Length: length, Reason: "new switch", By: "alice"})
	if err != nil {
		c.t.Fatal(err)
	}

	return result
}

func (c *cluster) resume(id levels.NodeID) {
	c.t.Helper()
	if wasPaused, err := c.nodes[id].agent.Resume(c.t.Context(), "bob"); !wasPaused || err != nil {
		c.t.Fatalf("Resume = %v, %v", wasPaused, err)
	}
}

// requireUntouched fails unless the units of n1 and n2 run, and no unit of a role was started twice.
func (c *cluster) requireUntouched(when string) {
	c.t.Helper()
	for id, unit := range map[levels.NodeID]string{"n1": "lead.service", "n2": "second.service", "n3": ""} {
		w := c.nodes[id]
		w.set(func() {
			if _, runs := w.active[unit]; runs != (unit != "") || w.starts["lead.service"]+w.starts["second.service"] != min(len(unit), 1) {
				c.t.Errorf("%s: on %s, %q runs: %v; the starts are %v", when, id, unit, runs, w.starts)
			}
		})
	}
}

func requireRefusal(t *testing.T, what string, err error, text string) {
	t.Helper()
	if !errors.Is(err, levels.ErrRefused) || !strings.Contains(err.Error(), text) {
		t.Errorf("%s: got %v, want a refusal with %q", what, err, text)
	}
}

// TestPauseKeepsRolesWithoutLinksAndAgents also requires that no command costs the master its lease meanwhile.
func TestPauseKeepsRolesWithoutLinksAndAgents(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		paused := c.pause(time.Hour)
		for id, w := range c.nodes {
			view := w.waitStatus("the pause", func(s *levels.Status) bool { return s.Pause != nil }).Pause
			if view.By != "alice on n3" || view.Reason != "new switch" || view.Master != "n1" || !view.Until.Equal(paused.Until) {
				t.Errorf("%s shows %+v, the command has returned %+v", id, view, paused)
			}
		}
		c.network.isolate("n1")
		c.network.isolate("n2")
		time.Sleep(30 * time.Second)
		for id := range c.nodes {
			c.killAgent(id)
		}
		time.Sleep(10 * time.Minute)
		for id, w := range c.nodes {
			c.lives[id] = w.startAgent()
		}
		time.Sleep(30 * time.Second)
		_, err := c.nodes["n1"].agent.Resume(c.t.Context(), "bob")
		requireRefusal(t, "resume on the master", err, "no majority")
		_, err = c.nodes["n2"].agent.Resume(c.t.Context(), "bob")
		requireRefusal(t, "resume on the vice", err, "n1 does not answer")
		if view := c.nodes["n1"].agent.Status().Pause; view == nil || !view.Until.Equal(paused.Until) {
			t.Errorf("after a restart of the agent the pause is %+v, want its end at %v", view, paused.Until)
		}
		c.requireUntouched("without links")

		c.network.heal()
		time.Sleep(5 * testLease)
		c.resume("n2")
		time.Sleep(5 * testLease)
		c.requireUntouched("after the resume")
		c.network.isolate("n1")
		c.requireSingleMaster(2 * testLease)
		if nodes := c.servingNodes(); !slices.Equal(nodes, []levels.NodeID{"n2"}) {
			t.Errorf("two leases after a cut, %v serve, want n2", nodes)
		}
	})
}

// TestPauseHoldsBackRecoveryAndOperations lets the pause end by its time.
func TestPauseHoldsBackRecoveryAndOperations(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		c.pause(10 * time.Second)
		c.pause(time.Minute)
		for _, kind := range []levels.OperationKind{levels.OperationSwitchover, levels.OperationDisqualify, levels.OperationRollingReboot} {
			for _, isDryRun := range []bool{true, false} {
				request := machine.OperationRequested{Kind: kind, Force: kind == levels.OperationDisqualify, DryRun: isDryRun, By: "bob"}
				_, _, err := c.nodes["n1"].agent.Operation(c.t.Context(), request)
				requireRefusal(t, kind.String(), err, "cssc resume")
			}
		}
		requireRefusal(t, "forget", c.nodes["n3"].agent.ForgetCluster(c.t.Context(), "bob"), "cssc resume")
		c.failMember("n1")
		time.Sleep(55 * time.Second)
		status := c.nodes["n1"].agent.Status()
		if nodes := c.servingNodes(); len(nodes) > 0 || status.Role != levels.RoleMaster || len(status.Faults) != 1 || len(status.RecoveryPlan) > 0 {
			t.Errorf("%v serve; n1 is %v with the faults %v and the plan %v", nodes, status.Role, status.Faults, status.RecoveryPlan)
		}
		c.waitRole("n2", levels.RoleMaster)
		if state := c.settledState("n3"); state.IsPaused() {
			t.Errorf("the state still has %+v", state.Pause)
		}
	})
}

// TestPauseOutlastsABootOfTheMaster boots the master in order, and then cuts its power for good.
func TestPauseOutlastsABootOfTheMaster(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		paused, h := c.pause(time.Hour), c.machines()
		if _, _, err := c.nodes["n1"].agent.Operation(c.t.Context(), machine.OperationRequested{Kind: levels.OperationShutdown, Mode: levels.ModeReboot}); err != nil {
			t.Fatal(err)
		}
		begin := time.Now()
		h.run("the reboot", func() bool { return len(h.down) > 0 && len(c.servingNodes()) > 0 })
		status := c.waitRole("n1", levels.RoleMaster)
		if took := time.Since(begin); took > bootTime+3*testLease || status.Vice != "n2" || status.Pause.Until.Sub(paused.Until).Abs() > time.Minute {
			t.Errorf("after %v, n1 has the vice %s and the pause %+v, which should end at %v", took, status.Vice, status.Pause, paused.Until)
		}
		c.nodes["n2"].set(func() {
			if starts := c.nodes["n2"].starts; starts["lead.service"] != 0 || starts["second.service"] != 1 {
				t.Errorf("the vice has started %v", starts)
			}
		})

		h.cut("n1")
		clear(h.back)
		time.Sleep(time.Minute)
		if why := c.nodes["n3"].agent.Status().Why; len(c.servingNodes()) > 0 || !strings.Contains(why, "cssc failover --fenced n1") {
			t.Fatalf("%v serve, n3 says %q", c.servingNodes(), why)
		}
		if err := c.nodes["n3"].agent.Failover(c.t.Context(), levels.FailoverRequest{Fenced: "n1"}); err != nil {
			t.Fatal(err)
		}
		h.run("a takeover", func() bool { return len(c.servingNodes()) > 0 })
		h.boot("n1")
		if state := c.settledState("n2"); state.IsPaused() || c.nodes["n1"].waitUp().Pause != nil || len(c.servingNodes()) != 1 {
			t.Errorf("%v serve, and the pause is %+v", c.servingNodes(), state.Pause)
		}
	})
}

// TestPauseEndsWithoutLinks requires that the master stops at the end, and that the others take over soon after.
func TestPauseEndsWithoutLinks(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		c.network.isolate("n2")
		paused := c.pause(time.Minute)
		if !slices.Equal(paused.Missed, []levels.NodeID{"n2"}) {
			t.Errorf("%v have missed the pause, want n2", paused.Missed)
		}
		c.network.heal()
		c.network.isolate("n1")
		c.requireSingleMaster(time.Until(paused.Until) - testLease)
		c.requireUntouched("before the end")
		c.requireSingleMaster(4 * testLease)
		if nodes := c.servingNodes(); len(nodes) != 1 || nodes[0] == "n1" {
			t.Errorf("after the end, %v serve", nodes)
		}
	})
}

// TestPauseOfASingleNode holds back the restart of a unit in a cluster of one.
func TestPauseOfASingleNode(t *testing.T) {
	runTest(t, func(w *testEnv) {
		w.addMember("master-0", "lead.service")
		defer w.startAgent().end()
		w.waitUp()
		if _, err := w.agent.Pause(w.t.Context(), levels.PauseRequest{Length: time.Hour, By: "alice"}); err != nil {
			t.Fatal(err)
		}
		c := &cluster{t: w.t, nodes: map[levels.NodeID]*testEnv{"n1": w}}
		c.failMember("n1")
		if time.Sleep(time.Minute); len(c.servingNodes()) > 0 {
			t.Error("the unit was restarted in the pause")
		}
		c.resume("n1")
		if time.Sleep(time.Second); len(c.servingNodes()) != 1 {
			t.Error("the unit was not restarted after the pause")
		}
		if wasPaused, err := w.agent.Resume(w.t.Context(), "bob"); wasPaused || err != nil {
			t.Errorf("a second Resume = %v, %v", wasPaused, err)
		}
	})
}

// TestPauseRefusesAChangeOfTheNodes still accepts another change of the configuration.
func TestPauseRefusesAChangeOfTheNodes(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		c.pause(time.Hour)
		_, err := c.apply("n2", tableOf("", "n1", "n2", "n3", "n4"))
		requireRefusal(t, "another node", err, "cssc resume")
		if _, err := c.apply("n2", tableOf("[mastership]\nlease = \"1s\"\n", "n1", "n2", "n3")); err != nil {
			t.Fatal(err)
		}
		time.Sleep(5 * testLease)
		c.network.isolate("n1")
		time.Sleep(time.Minute)
		c.requireUntouched("with a shorter lease")
	}, withFiles)
}

func TestPauseWithoutItsMasterRefusesAnApplyAtOnce(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		c.pause(time.Hour)
		h := c.machines()
		h.cut("n1")
		c.nodes["n2"].waitStatus("the silence of n1", func(s *levels.Status) bool { return !s.Nodes[0].Alive })
		begin := time.Now()
		if _, err := c.nodes["n2"].agent.ConfigHistory(c.t.Context()); err != nil { // an edit begins with it
			c.t.Fatal(err)
		}
		_, err := c.apply("n2", tableOf("[limits]\nhistory_runs = 5\n", "n1", "n2", "n3"))
		requireRefusal(c.t, "apply", err, "cssc failover --fenced n1")
		if took := time.Since(begin); took > 3*time.Second {
			c.t.Errorf("the refusal took %v", took)
		}
		h.boot("n1")
	}, withFiles)
}

// TestPauseNamesAnOldNode runs version 0.2 on n2, from the start or after the cluster has got its state.
func TestPauseNamesAnOldNode(t *testing.T) {
	for _, hasState := range []bool{false, true} {
		downgrade := func(c *cluster) {
			c.network.mu.Lock()
			defer c.network.mu.Unlock()
			c.network.old = map[election.NodeID]bool{"n2": true}
		}
		runClusterTest(t, func(c *cluster) {
			if c.waitFormed(); hasState {
				c.waitPermits()
				downgrade(c)
				time.Sleep(testLease)
			}
			_, err := c.nodes["n3"].agent.Pause(c.t.Context(), levels.PauseRequest{Length: time.Hour, By: "alice"})
			requireRefusal(t, "pause", err, "upgrade and start n2 first")
		}, func(c *cluster) {
			if !hasState {
				downgrade(c)
			}
		})
	}
}
