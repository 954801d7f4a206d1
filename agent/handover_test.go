package agent

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// TestChangedRoleStartsAfterTheStop gives the master's service to the vice, while the master's stop of it fails.
func TestChangedRoleStartsAfterTheStop(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		c.applyWeb(webService)
		master, vice := c.nodes["n1"], c.nodes["n2"]
		master.set(func() { master.log, master.stuck = nil, true })
		c.applyAs("n2", tableOf("", "n1", "n2", "n3")+webService+"role = \"vice\"\n", levels.ApplyRequest{})
		vice.waitStatus("n2 names the node for which it waits", func(s *levels.Status) bool {
			return strings.Contains(strings.Join(s.Problems, "\n"), webUnit+" starts here when n1 has")
		})
		if events := c.webEvents(); events != "" {
			c.t.Fatalf("got %q while n1 runs the service", events)
		}
		master.set(func() { delete(master.active, webUnit) })
		time.Sleep(5 * time.Second)
		if events, problems := c.webEvents(), vice.agent.Status().Problems; events != "n2:start" || strings.Contains(strings.Join(problems, ""), "starts here") {
			c.t.Errorf("got %q and the problems %q, want the start on n2", events, problems)
		}
	}, withWeb)
}

// TestChangedRoleWaitsForNoDeadNode loses the spare before its service goes to the vice.
func TestChangedRoleWaitsForNoDeadNode(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		c.applyWeb(webService + "role = \"spare\"\n")
		c.killAgent("n3")
		time.Sleep(10 * testLease)
		c.applyAs("n2", tableOf("", "n1", "n2", "n3")+webService+"role = \"vice\"\n", levels.ApplyRequest{})
		time.Sleep(5 * time.Second)
		if events := c.webEvents(); !strings.Contains(events, "n2:start") {
			c.t.Errorf("got %q, want the start on n2", events)
		}
	}, withWeb)
}

// TestChangedRoleWaitsForAHalfHeardNode gives the spare's service to the master. During the spare's stop, the master ceases to hear it.
func TestChangedRoleWaitsForAHalfHeardNode(t *testing.T) {
	tests := map[string]struct {
		tables   string
		isOutage bool
	}{
		"required": {isOutage: true},
		"optional": {tables: "[[component]]\nname = \"web.service\"\non_failure = \"continue\"\n"},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			runClusterTest(t, func(c *cluster) {
				c.waitPermits()
				c.applyWeb(webService + "role = \"spare\"\n" + test.tables)
				spare := c.nodes["n3"]
				spare.set(func() { spare.stuck = true })
				defer spare.set(func() { spare.stuck = false })
				c.applyAs("n1", tableOf("", "n1", "n2", "n3")+webService+test.tables, levels.ApplyRequest{})
				c.network.keepGossip("n3")
				c.network.cutLink("n3", "n1")
				status := c.nodes["n1"].waitStatus("n1 names the node for which it waits", func(s *levels.Status) bool {
					return strings.Contains(strings.Join(s.Problems, "\n"), webUnit+" starts here when n3 has")
				})
				if events := c.webEvents(); strings.Contains(events, "n1:start") {
					c.t.Errorf("got %q although n3 has not answered", events)
				}
				if isOutage := status.Outage != ""; isOutage != test.isOutage {
					c.t.Errorf("got the outage %q", status.Outage)
				}
			}, withWeb)
		})
	}
}

// keepGossip makes the others see the node's present gossip state from now on, as if a third node confirmed that it is alive.
func (n *network) keepGossip(id levels.NodeID) {
	n.mu.Lock()
	defer n.mu.Unlock()
	state := n.gossipStates[id]
	state.Alive = true
	n.stuck = map[levels.NodeID]levels.GossipState{id: state}
}

// TestNewMasterWaitsForTheStop gives the spare's service to the master, and changes the master during the spare's stop.
func TestNewMasterWaitsForTheStop(t *testing.T) {
	switchOver := func(c *cluster) { c.requestOfMaster(machine.OperationRequested{Kind: levels.OperationSwitchover}) }
	for name, changeMaster := range map[string]func(*cluster){
		"switchover":  switchOver,
		"lost master": func(c *cluster) { c.network.isolate("n1") },
		"restarted agent": func(c *cluster) {
			c.killAgent("n2")
			c.lives["n2"] = c.nodes["n2"].startAgent()
			time.Sleep(2 * testLease)
			c.network.isolate("n1")
		},
		"restarted agent of the spare": func(c *cluster) {
			c.killAgent("n3")
			c.lives["n3"] = c.nodes["n3"].startAgent()
			time.Sleep(2 * testLease)
			switchOver(c)
		},
		"restarted agent of a spare with another problem": func(c *cluster) {
			c.killAgent("n3")
			c.lives["n3"] = c.nodes["n3"].startAgent()
			c.nodes["n3"].stopGuard(true)
			time.Sleep(2 * testLease)
			switchOver(c)
		},
		"stopped service": func(c *cluster) {
			c.applyAs("n1", tableOf("", "n1", "n2", "n3")+webService+"stopped = true\n", levels.ApplyRequest{})
			time.Sleep(2 * time.Second)
			c.applyAs("n1", tableOf("", "n1", "n2", "n3")+webService, levels.ApplyRequest{})
			time.Sleep(2 * time.Second)
			switchOver(c)
		},
	} {
		t.Run(name, func(t *testing.T) {
			runClusterTest(t, func(c *cluster) {
				c.waitPermits()
				c.applyWeb(webService + "role = \"spare\"\n")
				spare := c.nodes["n3"]
				spare.set(func() { spare.log, spare.stuck = nil, true })
				c.applyAs("n1", tableOf("", "n1", "n2", "n3")+webService, levels.ApplyRequest{})
				time.Sleep(2 * time.Second)
				changeMaster(c)
				time.Sleep(10 * testLease)
				if events, why := c.webEvents(), c.nodes["n2"].agent.Status().Why; events != "" || !strings.Contains(why, "n3 stop "+webUnit) {
					c.t.Errorf("got %q and the reason %q while n3 runs the service", events, why)
				}
				spare.set(func() {
					spare.stuck = false
					delete(spare.active, webUnit)
				})
				c.waitRole("n2", levels.RoleMaster)
				if events := c.webEvents(); !strings.Contains(events, "n2:start") {
					c.t.Errorf("got %q, want the start on n2", events)
				}
			}, withWeb)
		})
	}
}

// TestStopAfterARestartIsNoDrift restarts the agent of the spare, which has the same file as the others, and still stops a service.
func TestStopAfterARestartIsNoDrift(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		c.applyWeb(webService + "role = \"spare\"\n")
		spare := c.nodes["n3"]
		spare.set(func() { spare.stuck = true })
		defer spare.set(func() { spare.stuck = false })
		c.applyAs("n1", tableOf("", "n1", "n2", "n3"), levels.ApplyRequest{})
		time.Sleep(2 * time.Second)
		c.killAgent("n3")
		c.lives["n3"] = spare.startAgent()
		time.Sleep(2 * testLease)
		if node := c.nodes["n1"].agent.Status().Nodes[2]; !node.InStep || node.Problem.Kind != levels.ProblemUnitsOutdated {
			c.t.Errorf("got in step %v and the problem %q, want only the outdated units", node.InStep, node.Problem.Text)
		}
	}, withWeb)
}

// TestNewMasterWaitsForNoIdleNode loses the master while gossip says that the spare lacks a new service, which it does not run.
func TestNewMasterWaitsForNoIdleNode(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		c.network.keepGossip("n3")
		c.applyWeb(webService)
		c.network.isolate("n1")
		time.Sleep(4 * testLease)
		if events := c.webEvents(); !strings.Contains(events, "n2:start") {
			c.t.Errorf("got %q, want the start on n2", events)
		}
	}, withWeb)
}

// TestNewMasterWaitsForNoSecondCopy switches over while the spare has a file, edited by hand, that runs the master's service there too.
func TestNewMasterWaitsForNoSecondCopy(t *testing.T) {
	for name, tables := range map[string]string{"spare": webService + webService + "role = \"spare\"\n", "all": webService + "role = \"all\"\n"} {
		t.Run(name, func(t *testing.T) {
			runClusterTest(t, func(c *cluster) {
				c.waitPermits()
				c.applyWeb(webService)
				c.editAndReload("n3", tableOf("", "n1", "n2", "n3")+tables)
				c.startWeb("n3")
				time.Sleep(testLease)
				c.requestOfMaster(machine.OperationRequested{Kind: levels.OperationSwitchover})
				time.Sleep(4 * testLease)
				if events := c.webEvents(); !strings.Contains(events, "n2:start") {
					c.t.Errorf("got %q, want the start on n2", events)
				}
			}, withWeb)
		})
	}
}

// TestUndoneMoveStartsNothing takes a service away from the master, which still waits for its stop on the spare.
func TestUndoneMoveStartsNothing(t *testing.T) {
	const onSpare = webService + "role = \"spare\"\n"
	for name, tables := range map[string]string{"moved back": onSpare, "removed": ""} {
		t.Run(name, func(t *testing.T) {
			runClusterTest(t, func(c *cluster) {
				c.waitPermits()
				c.applyWeb(onSpare)
				spare := c.nodes["n3"]
				spare.set(func() { spare.stuck = true })
				defer spare.set(func() { spare.stuck = false })
				c.applyAs("n1", tableOf("", "n1", "n2", "n3")+webService, levels.ApplyRequest{})
				time.Sleep(3 * time.Second)
				master := c.nodes["n1"]
				master.set(func() { master.memberTime = time.Second }) // the next question is due before it has read its new members
				c.applyAs("n1", tableOf("", "n1", "n2", "n3")+tables, levels.ApplyRequest{})
				time.Sleep(5 * time.Second)
				if events := c.webEvents(); strings.Contains(events, "n1:start") {
					c.t.Errorf("got %q, want no start on n1", events)
				}
			}, withWeb, func(c *cluster) { c.nodes["n1"].addMember("master-last", "other.service") })
		})
	}
}

// TestChangeShowsItsStop takes a service away from the spare twice. The second time, its stop hangs.
func TestChangeShowsItsStop(t *testing.T) {
	for name, tables := range map[string]string{"moved": webService, "removed": ""} {
		t.Run(name, func(t *testing.T) {
			runClusterTest(t, func(c *cluster) {
				c.waitPermits()
				c.applyWeb(webService + "role = \"spare\"\n")
				spare := c.nodes["n3"]
				isShown := func(s *levels.Status) bool {
					return slices.ContainsFunc(s.Services, func(v levels.ServiceView) bool {
						return v.Unit == webUnit && v.State == levels.ServiceStopping
					})
				}
				c.applyWeb(tables)
				if isShown(spare.agent.Status()) {
					c.t.Error("the service is shown as stopping after its stop")
				}
				c.applyWeb(webService + "role = \"spare\"\n")
				spare.set(func() { spare.stuck = true })
				defer spare.set(func() { spare.stuck = false })
				c.applyAs("n1", tableOf("", "n1", "n2", "n3")+tables, levels.ApplyRequest{})
				spare.waitStatus("the service is stopping", isShown)
			}, withWeb)
		})
	}
}
