package agent

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// delayGossip delays gossip as much as on real nodes.
func delayGossip(c *cluster) { c.network.late = 1500 * time.Millisecond }

// request starts an operation on a node.
func (c *cluster) request(id levels.NodeID, request machine.OperationRequested) {
	c.t.Helper()
	request.By = "test"
	if _, _, err := c.nodes[id].agent.Operation(c.t.Context(), request); err != nil {
		c.t.Fatal(err)
	}
}

// operation returns the newest operation of a node.
func operation(s *levels.Status) levels.OperationView {
	if len(s.Operations) == 0 {
		return levels.OperationView{}
	}

	return s.Operations[len(s.Operations)-1]
}

// waitEnded waits for the end of the newest operation of a node.
func (c *cluster) waitEnded(id levels.NodeID) levels.OperationView {
	c.t.Helper()

	return operation(c.nodes[id].waitStatus("the end of the operation on "+string(id), func(s *levels.Status) bool {
		return operation(s).Result != levels.ResultRunning
	}))
}

// TestSwitchoverEndsWhenTheNewMasterIsReady checks that a switchover lasts until a slow promote of the new master is
// done.
func TestSwitchoverEndsWhenTheNewMasterIsReady(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitFormed()
		c.nodes["n2"].register(":1.5", &component{name: "web", takes: time.Minute}, "promote:1")
		begin := time.Now()
		c.request("n1", machine.OperationRequested{Kind: levels.OperationSwitchover})
		status := c.waitRole("n1", levels.RoleVice)
		if op := operation(status); op.Result != levels.ResultRunning || !strings.HasPrefix(op.Step, "waiting for n2 to finish promote") {
			t.Errorf("n1 is vice and the operation is %v at %q, want it to wait for n2", op.Result, op.Step)
		}
		c.nodes["n1"].waitStatus("the level of n2", func(s *levels.Status) bool { return strings.HasSuffix(operation(s).Step, "promote, now at level 1") })
		if op := c.waitEnded("n1"); op.Result != levels.ResultDone || time.Since(begin) < time.Minute {
			t.Errorf("the switchover is %v (%s) after %v, want it done after a minute", op.Result, op.Error, time.Since(begin))
		}
		if s := c.waitRole("n2", levels.RoleMaster); !s.MasterReady {
			t.Error("the switchover is done and n2 is not ready")
		}
	}, delayGossip)
}

// TestSwitchoverToNamedNode checks a switchover to a spare, and that one to a locked or unknown node is refused with
// all reasons.
func TestSwitchoverToNamedNode(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitFormed()
		c.request("n1", machine.OperationRequested{Kind: levels.OperationSwitchover, To: "n3"})
		if op := c.waitEnded("n1"); op.Result != levels.ResultDone {
			t.Errorf("the switchover is %v: %s", op.Result, op.Error)
		}
		c.waitRole("n3", levels.RoleMaster)
		c.waitRole("n1", levels.RoleSpare)
		c.waitRole("n2", levels.RoleVice) // it stays
		c.request("n2", machine.OperationRequested{Kind: levels.OperationDisqualify})
		c.waitRole("n2", levels.RoleOffline)
		time.Sleep(2 * c.network.late) // until gossip has reported it
		for to, want := range map[levels.NodeID]string{
			"n2": "n2 cannot take over: it is locked; run: cssc unlock n2",
			"n9": "n9 is not in the node table", "n3": "n3 is already master",
		} {
			for _, dry := range []bool{true, false} {
				_, _, err := c.nodes["n3"].agent.Operation(c.t.Context(), machine.OperationRequested{Kind: levels.OperationSwitchover, To: to, By: "test", DryRun: dry})
				if !errors.Is(err, levels.ErrRefused) || !strings.Contains(err.Error(), want) {
					t.Errorf("to %s, dry %v: %v, want it refused: %s", to, dry, err, want)
				}
			}
		}
		_, _, err := c.nodes["n1"].agent.Operation(c.t.Context(), machine.OperationRequested{Kind: levels.OperationSwitchover, By: "test"})
		if !errors.Is(err, levels.ErrRefused) || !strings.Contains(err.Error(), "run the command on the master n3") {
			t.Errorf("on the vice: %v", err)
		}
	}, delayGossip)
}

// TestSwitchoverWithFailedPromote checks that another node becomes master if the promote of the target fails. The
// target must take no role for a while, also after a restart of its agent.
func TestSwitchoverWithFailedPromote(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitFormed()
		c.nodes["n2"].set(func() { c.nodes["n2"].failing["lead.service"] = 1 })
		c.request("n1", machine.OperationRequested{Kind: levels.OperationSwitchover, To: "n2"})
		op := c.waitEnded("n1")
		if op.Result != levels.ResultFailed || !strings.Contains(op.Error, "n2 took over in term 2 but lost the role before it was ready") {
			t.Errorf("the switchover is %v: %s", op.Result, op.Error)
		}
		c.nodes["n1"].waitStatus("a master", func(s *levels.Status) bool { return s.MasterReady })
		barred := c.nodes["n2"].waitStatus("n2 is barred", func(s *levels.Status) bool { return s.Role == levels.RoleSpare && s.Barred != nil })
		if !strings.Contains(strings.Join(barred.Problems, "; "), "promote to master failed once: lead.service failed: exit status 1") {
			t.Errorf("problems %q", barred.Problems)
		}
		c.killAgent("n2")
		c.lives["n2"] = c.nodes["n2"].startAgent()
		c.nodes["n2"].waitStatus("n2 is barred still", func(s *levels.Status) bool { return s.Barred != nil && s.Role == levels.RoleSpare })
		c.nodes["n1"].waitStatus("n1 says why", func(s *levels.Status) bool {
			return strings.HasPrefix(s.Nodes[1].Why, "promote failed, no role until ")
		})
		c.nodes["n2"].waitStatus("the bar has run out", func(s *levels.Status) bool { return s.Barred == nil })
		c.waitRole("n2", levels.RoleSpare)
	}, delayGossip)
}

// TestOperationsEndDespiteFailingCallbacks has the callbacks that package simulation lacks. Each fails once, on every node.
func TestOperationsEndDespiteFailingCallbacks(t *testing.T) {
	for _, kind := range []levels.OperationKind{levels.OperationSwitchover, levels.OperationDisqualify, levels.OperationShutdown} {
		runClusterTest(t, func(c *cluster) {
			c.waitFormed()
			for _, w := range c.nodes {
				w.register(":1.5", &component{name: "web", takes: 3 * time.Second, fails: 1}, "promote:0", "demote:0", "disqualify:0", "shut:0")
			}
			request := machine.OperationRequested{Kind: kind}
			if kind == levels.OperationShutdown {
				request.Mode = levels.ModeNoboot
			}
			c.request("n1", request)
			c.requireSingleMaster(30 * time.Second)
			c.waitEnded("n1")
			c.nodes["n3"].waitStatus("a master after "+kind.String(), func(s *levels.Status) bool { return s.MasterReady })
		}, delayGossip)
	}
}

// TestNoCandidateCanPromote checks that a cluster in which every promote fails explains that on every node, pauses the
// attempts, and recovers when the cause is gone.
func TestNoCandidateCanPromote(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitFormed()
		for _, id := range []levels.NodeID{"n2", "n3"} {
			c.nodes[id].set(func() { c.nodes[id].failing["lead.service"] = 1000 })
		}
		c.killAgent("n1")
		c.nodes["n1"].set(func() { clear(c.nodes["n1"].active) })
		for _, id := range []levels.NodeID{"n2", "n3"} {
			s := c.nodes[id].waitStatus("the fourth failure", func(s *levels.Status) bool { return s.Barred != nil && s.Barred.Failures >= 4 })
			if !strings.Contains(strings.Join(s.Problems, "; "), "cssc sequence retry promote") {
				t.Errorf("%s has the problems %q", id, s.Problems)
			}
		}
		starts := func() (n int) {
			for _, id := range []levels.NodeID{"n2", "n3"} {
				c.nodes[id].set(func() { n += c.nodes[id].starts["lead.service"] })
			}

			return n
		}
		before := starts()
		time.Sleep(time.Minute)
		if tries := starts() - before; tries < 8 || tries > 14 {
			t.Errorf("tried %d times in a minute, want every 10 s on each of two nodes", tries)
		}
		c.nodes["n3"].set(func() { clear(c.nodes["n3"].failing) })
		repaired := time.Now()
		c.nodes["n3"].waitStatus("n3 serves", func(s *levels.Status) bool { return s.Role == levels.RoleMaster && s.MasterReady })
		if took := time.Since(repaired); took > 12*time.Second {
			t.Errorf("served %v after the repair", took)
		}
		c.waitRole("n2", levels.RoleVice)
	}, delayGossip)
}

// TestShutdownWaitsForASuccessor checks that a shutdown of the master waits for the new one, and a shutdown of the vice
// for another vice.
func TestShutdownWaitsForASuccessor(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitFormed()
		time.Sleep(2 * c.network.late) // a vice knows the others only by gossip
		c.nodes["n2"].register(":1.5", &component{name: "web", takes: 20 * time.Second}, "demote:0")
		c.nodes["n3"].register(":1.5", &component{name: "web", takes: 20 * time.Second}, "promote:0")
		c.request("n2", machine.OperationRequested{Kind: levels.OperationShutdown, Mode: levels.ModeNoboot})
		begin := time.Now()
		c.nodes["n3"].waitStatus("n3 is vice", func(s *levels.Status) bool { return s.Role == levels.RoleVice })
		if took := time.Since(begin); took < 20*time.Second {
			t.Errorf("n3 was vice after %v, while n2 was", took)
		}
		waiting := c.nodes["n2"].waitStatus("n2 waits", func(s *levels.Status) bool { return strings.Contains(operation(s).Step, "n3 to finish promote") })
		if waiting.Role != levels.RoleSpare {
			t.Errorf("n2 waits as %v", waiting.Role)
		}
		c.nodes["n2"].waitStatus("n2 is down", func(s *levels.Status) bool { return s.State == levels.StateDown })
		if took := time.Since(begin); took < 40*time.Second {
			t.Errorf("n2 was down after %v, before n3 was ready", took)
		}
		c.waitRole("n3", levels.RoleVice)
		time.Sleep(2 * c.network.late) // until the permit has ended
		c.request("n1", machine.OperationRequested{Kind: levels.OperationShutdown, Mode: levels.ModeNoboot})
		c.nodes["n1"].waitStatus("n1 waits", func(s *levels.Status) bool { return strings.Contains(operation(s).Step, "n3 to finish promote") })
		if nodes := c.servingNodes(); len(nodes) != 0 && !slices.Equal(nodes, []levels.NodeID{"n3"}) {
			t.Errorf("the master's unit runs on %v", nodes)
		}
		c.nodes["n1"].waitStatus("n1 is down", func(s *levels.Status) bool { return s.State == levels.StateDown })
		if s := c.waitRole("n3", levels.RoleMaster); !s.MasterReady {
			t.Error("n1 is down and n3 is not ready")
		}
	}, delayGossip)
}

// TestNodeWithAHeldRunTakesNoRole checks that a node gets no role while a held run would delay its promote.
func TestNodeWithAHeldRunTakesNoRole(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitFormed()
		time.Sleep(2 * c.network.late)
		web := &component{name: "web"}
		c.nodes["n2"].register(":1.5", web, "qualify:0")
		c.request("n2", machine.OperationRequested{Kind: levels.OperationDisqualify})
		c.waitRole("n2", levels.RoleOffline)
		c.waitRole("n3", levels.RoleVice)
		c.nodes["n2"].set(func() { web.fails = 1 })
		c.request("n2", machine.OperationRequested{Kind: levels.OperationQualify})
		c.nodes["n2"].waitStatus("n2 is held", func(s *levels.Status) bool { return s.Run != nil && s.Run.Phase == levels.PhaseHeld })
		c.nodes["n1"].waitStatus("n1 sees it", func(s *levels.Status) bool { return s.Nodes[1].Why == "held: web failed: not today" })
		c.requireSingleMaster(5 * testLease)
		c.waitRole("n3", levels.RoleVice)
		if err := c.nodes["n2"].agent.Retry(c.t.Context(), levels.Qualify); err != nil {
			t.Fatal(err)
		}
		c.waitRole("n2", levels.RoleSpare)
		c.request("n3", machine.OperationRequested{Kind: levels.OperationDisqualify})
		c.waitRole("n2", levels.RoleVice)
	}, delayGossip)
}

// TestHeldMasterHoldsOtherNodes checks that nodes that wait for the master's init show why it is held.
func TestHeldMasterHoldsOtherNodes(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.nodes["n3"].waitStatus("n3 waits for the reason", func(s *levels.Status) bool {
			return s.Run != nil && s.Run.Reason == "the master n1 has not reached init level 1: held: naming.service failed: exit status 1"
		})
		c.nodes["n1"].set(func() { clear(c.nodes["n1"].failing) })
		if err := c.nodes["n1"].agent.Retry(c.t.Context(), levels.Init); err != nil {
			t.Fatal(err)
		}
		c.waitRole("n3", levels.RoleSpare)
	}, delayGossip, func(c *cluster) {
		c.nodes["n1"].addMember("init-1", "naming.service")
		c.nodes["n1"].failing["naming.service"] = 1000
	})
}

// TestLastNodeShowsWhoVotes shuts down two nodes of three. The last one must show that the second has no vote any more,
// from which "cssc explain" derives the order of the next start.
func TestLastNodeShowsWhoVotes(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitFormed()
		for _, node := range []levels.NodeID{"n1", "n2"} {
			c.request(node, machine.OperationRequested{Kind: levels.OperationShutdown, Mode: levels.ModeNoboot, By: "test"})
			c.waitEnded(node)
		}
		c.nodes["n3"].waitStatus("n2 has no vote", func(s *levels.Status) bool {
			return s.Role == levels.RoleMaster && s.Nodes[0].Vote && s.Nodes[1].VotePending && s.Nodes[1].State.HasLeft() && s.Nodes[1].Heard != 0 && s.Nodes[2].Vote
		})
	})
}
