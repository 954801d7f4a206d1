package agent

import (
	"context"
	"errors"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/internal/explain/diagnose"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

const requireStopped = "[mastership]\nrequire_stopped = true\n"

// withHolder runs a test on a formed cluster with require_stopped.
func withHolder(t *testing.T, scenario func(c *cluster, n1 *testEnv)) {
	t.Helper()
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		c.waitHolder("n1")
		scenario(c, c.nodes["n1"])
	}, func(c *cluster) {
		for _, w := range c.nodes {
			w.write(tableOf(requireStopped, "n1", "n2", "n3"))
		}
	})
}

// waitHolder waits until n3 shows the holder, or none, and a ready master.
func (c *cluster) waitHolder(want levels.NodeID) {
	c.t.Helper()
	c.nodes["n3"].waitStatus("the holder "+string(want), func(s *levels.Status) bool {
		return s.IsServing() && (want == "" && s.Holder == nil || s.Holder != nil && want != "" && s.Holder.Node == want)
	})
}

// requireWait checks that n2 is elected and starts nothing, and that n2 and n3 say why.
func (c *cluster) requireWait(own, others string) {
	c.t.Helper()
	for node, want := range map[levels.NodeID]string{"n2": own, "n3": others} {
		s := c.nodes[node].waitStatus(want, func(s *levels.Status) bool {
			return slices.ContainsFunc(s.Diagnosis, func(p levels.Problem) bool { return strings.Contains(p.Text, want) })
		})
		if s.Master != "n2" || s.MasterReady || s.Headless || s.Outage == "" || diagnose.IsHealthy(s) {
			c.t.Errorf("%s shows master %q, ready %v, headless %v", node, s.Master, s.MasterReady, s.Headless)
		}
	}
	c.requireSingleMaster(5 * testLease)
	if nodes := c.servingNodes(); slices.Contains(nodes, "n2") || slices.Contains(nodes, "n3") {
		c.t.Fatalf("the master's unit runs on %v without a proof", nodes)
	}
}

func (c *cluster) confirmOff(on, fenced levels.NodeID) error {
	return c.nodes[on].agent.Failover(context.Background(), levels.FailoverRequest{Fenced: fenced, By: "test"})
}

// isolateBusyMaster makes n1 lose its lease with a unit that does not stop.
func (c *cluster) isolateBusyMaster(n1 *testEnv) {
	n1.set(func() { n1.busy["lead.service"] = true })
	c.network.isolate("n1")
	c.requireWait("n1 does not answer; only if n1 is off, run: cssc failover --fenced n1", "only if n1 is off: cssc failover --fenced n1")
}

func TestNewMasterWaitsForAHungStop(t *testing.T) {
	withHolder(t, func(c *cluster, n1 *testEnv) {
		c.isolateBusyMaster(n1)
		c.network.heal()
		c.requireWait("n1 answers that they may still run", "n2 waits for the stop of the services on n1; details")
		if err := c.confirmOff("n3", "n1"); !errors.Is(err, levels.ErrRefused) || !strings.Contains(err.Error(), "not off") {
			t.Errorf("failover from a node that answers: %v", err)
		}
		c.killAgent("n1") // only the entry tells the next agent that it has served
		n1.lease = &fakeLease{}
		if err := os.RemoveAll(n1.dir + "/run"); err != nil {
			t.Fatal(err)
		}
		c.lives["n1"] = n1.startAgent()
		c.requireSingleMaster(5 * testLease)
		n1.set(func() { clear(n1.busy) })
		c.requireSingleMaster(2 * testLease)
		c.waitHolder("n2")
		c.waitNoDiagnosis()
	})
}

// TestHolderAnswersThroughAWitness leaves only n3 between the holder and the new master, which then has no vice.
func TestHolderAnswersThroughAWitness(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		n1 := c.nodes["n1"]
		c.waitHolder("n1")
		c.isolateBusyMaster(n1)
		c.network.heal()
		c.network.cutLink("n1", "n2")
		c.network.cutLink("n2", "n1")
		c.requireWait("n1 answers that they may still run", "n2 waits for the stop of the services on n1; details")
		if err := c.confirmOff("n3", "n1"); !errors.Is(err, levels.ErrRefused) || !strings.Contains(err.Error(), "not off") {
			t.Errorf("failover from a node that answers the witness: %v", err)
		}
		c.requireSingleMaster(2 * testLease)
		n1.set(func() { clear(n1.busy) })
		c.waitHolder("n2")
	}, func(c *cluster) {
		for _, w := range c.nodes {
			w.write(tableOf(requireStopped, "n1", "n2", "n3") + "eligible = false\n")
		}
	})
}

// TestHolderOutlastsAWaitingMaster lets n2 wait, restart its agent, and be locked. n3 must then wait for n1, too.
func TestHolderOutlastsAWaitingMaster(t *testing.T) {
	withHolder(t, func(c *cluster, n1 *testEnv) {
		c.isolateBusyMaster(n1)
		c.killAgent("n2")
		c.lives["n2"] = c.nodes["n2"].startAgent()
		c.requireWait("cssc failover --fenced n1", "cssc failover --fenced n1")
		c.request("n2", machine.OperationRequested{Kind: levels.OperationDisqualify, Force: true})
		c.nodes["n3"].waitStatus("n3 waits", func(s *levels.Status) bool { return slices.Equal(s.Holder.WaitsFor, []levels.NodeID{"n1"}) })
		c.requireSingleMaster(5 * testLease)
		if err := c.confirmOff("n3", "n2"); !errors.Is(err, levels.ErrRefused) || !strings.Contains(err.Error(), "--fenced n1") {
			t.Errorf("failover from another node: %v", err)
		}
		n1.set(func() { clear(n1.busy); clear(n1.active) })
		if err := c.confirmOff("n2", "n1"); err != nil {
			t.Fatal(err)
		}
		c.waitHolder("n3")
	})
}

func TestHolderThatLosesItsPower(t *testing.T) {
	for name, then := range map[string]func(*cluster, *testEnv){
		"reboots": func(c *cluster, n1 *testEnv) { c.lives["n1"] = n1.startAgent() },
		"is reinstalled": func(c *cluster, n1 *testEnv) {
			if err := os.RemoveAll(n1.dir + "/var"); err != nil {
				c.t.Fatal(err)
			}
			c.lives["n1"] = n1.startAgent()
			c.requireWait("n1 was replaced or reinstalled", "only if the former n1 is off or was reinstalled")
			if err := c.confirmOff("n1", "n1"); err != nil {
				c.t.Error(err)
			}
		},
		"is removed, and the setting too": func(c *cluster, _ *testEnv) {
			c.mustApply("n2", tableOf("", "n2", "n3"))
			c.requireWait("n1 is no longer in the configuration", "cssc failover --fenced n1")
			if err := c.confirmOff("n3", "n1"); err != nil {
				c.t.Error(err)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			withHolder(t, func(c *cluster, n1 *testEnv) {
				c.machines().cut("n1")
				c.requireWait("n1 does not answer", "cssc failover --fenced n1")
				then(c, n1)
				c.nodes["n3"].waitStatus("n2 serves", func(s *levels.Status) bool { return s.Master == "n2" && s.IsServing() })
			})
		})
	}
}

// TestSettingChangesInARunningCluster also checks that a switchover needs no wait, and that no stale entry remains.
func TestSettingChangesInARunningCluster(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		c.mustApply("n3", tableOf(requireStopped, "n1", "n2", "n3"))
		c.waitHolder("n1")
		if s := c.waitRole("n1", levels.RoleMaster); s.Term != 1 || diagnose.SurvivesMasterLoss(s) {
			t.Errorf("term %d, or an automatic failover is promised without a device", s.Term)
		}
		begin := time.Now()
		c.requestOfMaster(machine.OperationRequested{Kind: levels.OperationSwitchover})
		if c.waitRole("n2", levels.RoleMaster); time.Since(begin) > holderAskInterval {
			t.Errorf("the switchover took %v", time.Since(begin))
		}
		c.waitHolder("n2")
		c.mustApply("n3", tableOf("", "n1", "n2", "n3"))
		c.waitHolder("")
		c.machines().cut("n2")
		c.nodes["n3"].waitStatus("another master", func(s *levels.Status) bool { return s.Master != "n2" && s.IsServing() })
	}, withFiles)
}

// TestSingleNodeHasNoHolder checks that a cluster of one, which may be unable to write, does not wait for an entry.
func TestSingleNodeHasNoHolder(t *testing.T) {
	runTest(t, func(w *testEnv) {
		w.config.Mastership.RequireStopped = true
		defer w.startAgent().end()
		if s := w.waitUp(); s.Role != levels.RoleMaster || s.Holder != nil {
			t.Errorf("role %v, holder %+v", s.Role, s.Holder)
		}
	})
}

func requireStoppedEverywhere(c *cluster) {
	for _, w := range c.nodes {
		w.config.Mastership.RequireStopped = true
	}
}

// TestNewMasterWaitsForTheWatchdogOfTheHolder gives the driver of n1 a longer timeout than the configuration asks for.
func TestNewMasterWaitsForTheWatchdogOfTheHolder(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		c.waitHolder("n1")
		if s := c.nodes["n3"].agent.Status(); !diagnose.SurvivesMasterLoss(s) {
			t.Errorf("no automatic failover is promised with the holder %+v", s.Holder)
		}
		c.machines().cut("n1")
		c.nodes["n3"].waitStatus("the election", func(s *levels.Status) bool { return s.Master == "n2" })
		elected := time.Now()
		c.requireWait("the wait for its watchdog takes 30s", "n2 waits for the stop")
		c.waitRole("n2", levels.RoleMaster)
		if took, want := time.Since(elected), 30300*time.Millisecond; (took - want).Abs() > 50*time.Millisecond {
			t.Errorf("n2 has started %v after its election, want %v", took, want)
		}
	}, requireStoppedEverywhere, withWatchdogs(&fakeWatchdog{extra: 5 * time.Second}, &fakeWatchdog{}, &fakeWatchdog{}))
}

// The time is part of the holder's entry, so a next master of version 0.3 waits as long.
func TestNewMasterWaitsLongerForAWatchdogThatCountsTwice(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		c.waitHolder("n1")
		c.machines().cut("n1")
		c.nodes["n3"].waitStatus("the election", func(s *levels.Status) bool { return s.Master == "n2" })
		c.requireWait("the wait for its watchdog takes 40s", "n2 waits for the stop")
	}, requireStoppedEverywhere, withWatchdogs(&fakeWatchdog{driver: "iTCO_wdt"}, &fakeWatchdog{}, &fakeWatchdog{}))
}

func TestRequireStoppedIsNotInEffectWithAnOldNode(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitFormed()
		c.nodes["n1"].waitStatus("the report", func(s *levels.Status) bool {
			return hasDiagnosis(s, levels.ProblemHolderUnrecorded, "not in effect, so the next master would not wait: upgrade and start n3")
		})
		c.network.mu.Lock()
		clear(c.network.old)
		c.network.mu.Unlock()
		c.waitHolder("n1")
		c.waitNoDiagnosis()
	}, requireStoppedEverywhere, func(c *cluster) { c.network.old = map[election.NodeID]bool{"n3": true} })
}

func TestMasterThatCannotPowerTheHolderOffYieldsToItsVice(t *testing.T) {
	boards := map[levels.NodeID]*scriptedBoard{"n1": {}, "n2": {}, "n3": {}}
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		c.waitHolder("n1")
		boards["n2"].set(levels.FenceOn, errors.New("wrong password"))
		c.machines().cut("n1")
		c.waitHolder("n3")
		if boards["n2"].count(levels.FenceActionOff) == 0 || boards["n3"].count(levels.FenceActionOff) != 1 {
			t.Errorf("n2 has asked its board for %v, and n3 for %v", boards["n2"].calls, boards["n3"].calls)
		}
	}, func(c *cluster) {
		for id, w := range c.nodes {
			boards[id].status, w.fence = levels.FenceOn, boards[id]
			w.write(tableOf(requireStopped+"[[fence]]\nnode = \"n1\"\nagent = \"fence_x\"\n", "n1", "n2", "n3"))
		}
	})
}
