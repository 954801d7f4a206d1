package agent

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/agent/internal/resync"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// withBusyMaster runs a test on a cluster whose master n1 cannot stop lead.service. base.service starts at the level below it.
func withBusyMaster(t *testing.T, policy levels.Policy, scenario func(c *cluster, n1 *testEnv)) {
	t.Helper()
	runClusterTest(t, func(c *cluster) {
		c.waitFormed()
		time.Sleep(time.Second) // until the master grants permits
		n1 := c.nodes["n1"]
		n1.set(func() { n1.busy["lead.service"] = true })
		scenario(c, n1)
	}, func(c *cluster) {
		for _, w := range c.nodes {
			w.config.Levels.Sequences[levels.Demote].OnFailure = policy
			w.members[levels.RoleTarget(levels.RoleMaster, 0)] = []string{"base.service"}
			w.addMember("master-1", "lead.service")
		}
	})
}

func (c *cluster) requestOfMaster(request machine.OperationRequested) {
	c.t.Helper()
	request.By = "test"
	if _, _, err := c.nodes["n1"].agent.Operation(c.t.Context(), request); err != nil {
		c.t.Fatal(err)
	}
}

func (c *cluster) crashMaster() {
	n1 := c.nodes["n1"]
	c.killAgent("n1")
	c.lives["n1"] = n1.startAgent()
}

// requireWaitForStop checks that all nodes report the unit of n1, and that another node serves only after it has stopped.
func (c *cluster) requireWaitForStop() {
	c.t.Helper()
	c.requireSingleMaster(time.Minute)
	for id, w := range c.nodes {
		w.waitStatus("the alarm on "+string(id), func(s *levels.Status) bool { return alarm(s) && !s.MasterReady })
	}
	n1 := c.nodes["n1"]
	n1.set(func() { clear(n1.busy) })
	c.requireSingleMaster(3 * testLease)
	if nodes := c.servingNodes(); len(nodes) != 1 {
		c.t.Errorf("after the stop the master's unit runs on %v", nodes)
	}
	c.nodes["n3"].waitStatus("a ready master and no alarm", func(s *levels.Status) bool { return s.MasterReady && !alarm(s) })
}

// TestFailedStopKeepsTheMaster checks that an operation fails with the name of the unit, and that the master serves again.
func TestFailedStopKeepsTheMaster(t *testing.T) {
	for name, request := range map[string]machine.OperationRequested{
		"switchover":        {Kind: levels.OperationSwitchover},
		"forced switchover": {Kind: levels.OperationSwitchover, Force: true},
		"lock":              {Kind: levels.OperationDisqualify},
		"forced lock":       {Kind: levels.OperationDisqualify, Force: true},
		"shutdown":          {Kind: levels.OperationShutdown},
	} {
		for _, policy := range []levels.Policy{levels.PolicyAbort, levels.PolicyContinue} {
			t.Run(name+"/"+policy.String(), func(t *testing.T) {
				withBusyMaster(t, policy, func(c *cluster, _ *testEnv) {
					c.requestOfMaster(request)
					c.requireSingleMaster(time.Minute)
					s := c.waitRole("n1", levels.RoleMaster)
					if last := s.Operations[len(s.Operations)-1]; s.Term != 1 || alarm(s) || !strings.Contains(last.Error, "lead.service") {
						t.Errorf("term %d, problems %q, operation %+v", s.Term, s.Problems, last)
					}
				})
			})
		}
	}
}

// TestFailedStopBlocksOtherNodes covers the cases in which the old master cannot serve either, also with a crash of its agent.
func TestFailedStopBlocksOtherNodes(t *testing.T) {
	for name, fault := range map[string]func(*cluster, *testEnv){
		"promote fails below the unit": func(c *cluster, n1 *testEnv) {
			n1.set(func() { n1.failing["base.service"] = 1000 })
			c.requestOfMaster(machine.OperationRequested{Kind: levels.OperationSwitchover})
		},
		"the agent crashes in that promote": func(c *cluster, n1 *testEnv) {
			n1.register(":1.9", &component{name: "slow", takes: 5 * time.Second, fails: 1000}, "promote:0")
			c.requestOfMaster(machine.OperationRequested{Kind: levels.OperationSwitchover})
			n1.waitStatus("promote", func(s *levels.Status) bool { return s.Run != nil && s.Run.Sequence == levels.Promote })
			c.crashMaster()
		},
		"short cut": func(c *cluster, n1 *testEnv) {
			c.network.isolate("n1")
			n1.waitStatus("the end of the role", func(s *levels.Status) bool { return s.Role != levels.RoleMaster })
			c.network.heal()
		},
		"outage of the whole network": func(c *cluster, _ *testEnv) {
			c.network.isolate("n1")
			c.network.isolate("n2")
			time.Sleep(5 * testLease)
			c.network.heal()
		},
		"forced noboot": func(c *cluster, _ *testEnv) {
			c.requestOfMaster(machine.OperationRequested{Kind: levels.OperationShutdown, Mode: levels.ModeNoboot, Force: true})
		},
		"forced reboot": func(c *cluster, _ *testEnv) {
			c.requestOfMaster(machine.OperationRequested{Kind: levels.OperationShutdown, Force: true})
		},
	} {
		for variant, then := range map[string]func(*cluster){"same agent": func(*cluster) {}, "new agent": (*cluster).crashMaster} {
			t.Run(name+"/"+variant, func(t *testing.T) {
				withBusyMaster(t, levels.PolicyContinue, func(c *cluster, n1 *testEnv) {
					fault(c, n1)
					c.requireSingleMaster(5 * testLease)
					then(c)
					c.requireWaitForStop()
				})
			})
		}
	}
}

// TestRebootWithAFailedStop checks that the node does reboot, and that its lease outlasts the agent by restart_grace.
func TestRebootWithAFailedStop(t *testing.T) {
	withBusyMaster(t, levels.PolicyAbort, func(c *cluster, n1 *testEnv) {
		c.requestOfMaster(machine.OperationRequested{Kind: levels.OperationShutdown, Force: true})
		c.requireSingleMaster(testLease)
		c.lives["n1"].stop()
		c.requireSingleMaster(n1.config.Shutdown.Emergency + n1.config.Mastership.RestartGrace - time.Second)
		if master := c.nodes["n2"].agent.Status().Master; master != "n1" {
			t.Errorf("master %q before the end of restart_grace, want n1", master)
		}
		c.network.isolate("n1") // it is off
		n1.set(func() {
			clear(n1.active)
			if !slices.Equal(n1.endings, []levels.Mode{levels.ModeReboot}) {
				t.Errorf("endings %v, want one reboot", n1.endings)
			}
		})
		c.waitRole("n2", levels.RoleMaster)
	})
}

// TestNewerTermEndsTheRecordedLease lets a master with most of its lease left learn of a successor, as after a pause of its clock.
func TestNewerTermEndsTheRecordedLease(t *testing.T) {
	withBusyMaster(t, levels.PolicyAbort, func(c *cluster, n1 *testEnv) {
		err := n1.agent.inLoop(c.t.Context(), func(l *loop) {
			l.Push(machine.Ticked{})
			_ = l.stepElection(election.Received{Message: election.Message{
				Kind: election.KindPromise, From: "n2", To: "n1", Term: 1,
				Refusal: election.RefusalTerm, MasterTerm: 2, Master: "n2",
			}})
			if r, _ := n1.lease.Last(); !r.Held || max(r.KillAt, r.Until) > int64(n1.leaseClock()) {
				t.Errorf("the record at %d is %+v, want one that is held and has ended", n1.leaseClock(), r)
			}
			if first, _ := l.Queue[0].Event.(machine.RoleChanged); !first.Lost {
				t.Errorf("the first event is %#v, want the loss", l.Queue[0].Event)
			}
		})
		if err != nil {
			c.t.Fatal(err)
		}
	})
}

// TestStallInASwitchover stalls the event loop during demote, for longer than the time limit of a callback that answers at once.
func TestStallInASwitchover(t *testing.T) {
	withBusyMaster(t, levels.PolicyAbort, func(c *cluster, n1 *testEnv) {
		n1.set(func() { clear(n1.busy) })
		n1.register(":1.9", &component{name: "web", takes: time.Second}, "demote:last", "promote:0")
		c.requestOfMaster(machine.OperationRequested{Kind: levels.OperationSwitchover})
		time.Sleep(time.Second / 2)
		_ = n1.agent.loop.Tasks.Enter(c.t.Context(), func() { time.Sleep(5 * time.Minute) })
		c.requireSingleMaster(5 * testLease)
		if s := c.waitRole("n1", levels.RoleSpare); s.FailedPromote != nil || strings.Contains(n1.serviceLog(), "call web promote") {
			t.Errorf("failed promote %+v, services saw %q", s.FailedPromote, n1.serviceLog())
		}
	})
}

// TestFailedStopOfAFormerMember detaches a unit that does not stop. It must also prevent the second switchover.
func TestFailedStopOfAFormerMember(t *testing.T) {
	withBusyMaster(t, levels.PolicyAbort, func(c *cluster, n1 *testEnv) {
		n1.set(func() { delete(n1.members, levels.RoleTarget(levels.RoleMaster, 1)) })
		time.Sleep(resync.IdleInterval + time.Second)
		for range 2 {
			c.requestOfMaster(machine.OperationRequested{Kind: levels.OperationSwitchover})
			c.requireSingleMaster(5 * testLease)
			c.waitRole("n1", levels.RoleMaster)
		}
	})
}

// TestDeadlinesWaitForTheResumedAgent starts an agent long after it died in a promote. Its service must not be blamed.
func TestDeadlinesWaitForTheResumedAgent(t *testing.T) {
	withBusyMaster(t, levels.PolicyAbort, func(c *cluster, n1 *testEnv) {
		n1.register(":1.9", &component{name: "web", takes: 10 * time.Second}, "promote:0")
		c.requestOfMaster(machine.OperationRequested{Kind: levels.OperationSwitchover})
		n1.waitStatus("promote", func(s *levels.Status) bool { return s.Run != nil && s.Run.Sequence == levels.Promote })
		c.killAgent("n1")
		n1.set(func() { clear(n1.active); n1.memberTime = time.Second })
		time.Sleep(5 * time.Minute)
		c.lives["n1"] = n1.startAgent()
		if s := c.waitRole("n1", levels.RoleSpare); s.FailedPromote != nil {
			t.Errorf("failed promote: %+v", s.FailedPromote)
		}
	})
}

// TestFailedStopOfAnEarlierTerm heals a cut after the takeover, while the old master still demotes. No third node may start.
func TestFailedStopOfAnEarlierTerm(t *testing.T) {
	withBusyMaster(t, levels.PolicyAbort, func(c *cluster, n1 *testEnv) {
		n1.register(":1.9", &component{name: "slow", takes: 25 * time.Second}, "demote:0")
		c.network.isolate("n1")
		c.waitRole("n2", levels.RoleMaster)
		c.network.heal()
		time.Sleep(5 * testLease)
		for id, w := range c.nodes {
			if !alarm(w.agent.Status()) {
				t.Errorf("%s reports %q", id, w.agent.Status().Problems)
			}
		}
		n2 := c.nodes["n2"].agent
		_, _, err := n2.Operation(c.t.Context(), machine.OperationRequested{Kind: levels.OperationSwitchover, To: "n3", By: "test"})
		if err == nil || !strings.Contains(err.Error(), "n1 still runs lead.service") {
			t.Errorf("switchover: %v, want it refused", err)
		}
		if _, _, err := n2.Operation(c.t.Context(), machine.OperationRequested{Kind: levels.OperationDisqualify, Force: true}); err != nil {
			c.t.Fatal(err)
		}
		c.waitRole("n2", levels.RoleOffline)
		c.requireWaitForStop()
	})
}

// TestKillByTheGuardIsNoMemberFailure starts an agent after the guard has killed the units of its mastership.
func TestKillByTheGuardIsNoMemberFailure(t *testing.T) {
	withBusyMaster(t, levels.PolicyAbort, func(c *cluster, n1 *testEnv) {
		c.killAgent("n1")
		n1.set(func() { clear(n1.active); n1.ended = map[string]string{"lead.service": "killed by signal 9"} })
		c.waitRole("n2", levels.RoleMaster)
		c.lives["n1"] = n1.startAgent()
		c.waitRole("n1", levels.RoleSpare)
		n1.set(func() {
			for _, notice := range n1.notices {
				if failure, ok := notice.(machine.ReportFailed); ok {
					t.Errorf("reported: %+v", failure)
				}
			}
		})
	})
}

// TestLateStopClearsTheProblemOfTheKill lets the kill at the end of a lease time out.
func TestLateStopClearsTheProblemOfTheKill(t *testing.T) {
	withBusyMaster(t, levels.PolicyAbort, func(c *cluster, n1 *testEnv) {
		hasProblem := func(s *levels.Status) bool {
			return strings.Contains(strings.Join(s.Problems, "; "), "kill the members")
		}
		n1.set(func() { n1.stuck = true })
		c.network.isolate("n1")
		n1.waitStatus("the problem", hasProblem)
		n1.set(func() { n1.stuck = false; clear(n1.busy) })
		n1.waitStatus("its end", func(s *levels.Status) bool { return !hasProblem(s) })
	})
}

// TestRestartInAPlannedDemoteKeepsTheLease restarts the agent in a switchover that outlasts restart_grace. A lost lease would
// kill the services that are stopping, and reboot the node with self_fence.
func TestRestartInAPlannedDemoteKeepsTheLease(t *testing.T) {
	for name, restart := range map[string]func(*cluster){
		"crash": (*cluster).crashMaster,
		"planned": func(c *cluster) {
			c.lives["n1"].end()
			c.lives["n1"] = c.nodes["n1"].startAgent()
		},
	} {
		for _, isBusy := range []bool{false, true} {
			t.Run(fmt.Sprint(name, "/busy=", isBusy), func(t *testing.T) {
				withBusyMaster(t, levels.PolicyAbort, func(c *cluster, n1 *testEnv) {
					n1.set(func() { n1.busy["lead.service"] = isBusy })
					n1.register(":1.9", &component{name: "slow", takes: 30 * time.Second}, "demote:0")
					c.requestOfMaster(machine.OperationRequested{Kind: levels.OperationSwitchover})
					c.requireSingleMaster(time.Second)
					restart(c)
					c.requireSingleMaster(2 * n1.config.Mastership.RestartGrace)
					if _, held := n1.agent.CheckLease(1); !held || !slices.Equal(c.servingNodes(), []levels.NodeID{"n1"}) {
						t.Errorf("during demote: lease held %v, the master's unit runs on %v", held, c.servingNodes())
					}
					c.requireSingleMaster(time.Minute)
					want := map[bool]levels.NodeID{false: "n2", true: "n1"}[isBusy]
					if s := c.waitRole(want, levels.RoleMaster); !s.MasterReady || alarm(s) {
						t.Errorf("%s: ready %v, problems %q", want, s.MasterReady, s.Problems)
					}
				})
			})
		}
	}
}
