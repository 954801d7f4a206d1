package agent

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// failMember ends the unit of the master on a node for good.
func (c *cluster) failMember(id levels.NodeID) {
	node := c.nodes[id]
	node.set(func() {
		delete(node.active, "lead.service")
		node.ended["lead.service"] = "killed by signal 9"
	})
	node.changed <- struct{}{}
}

// TestFailedMemberMovesTheRole ends the unit of the master on one node after the other. The second node finds that the fault has
// followed the role, and restarts the unit. Later the role moves again, until a node has reached its limit and says until when.
func TestFailedMemberMovesTheRole(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitFormed()
		c.failMember("n1")
		c.waitRole("n2", levels.RoleMaster)
		time.Sleep(5 * time.Second)
		last, before := c.nodes["n2"], c.waitRole("n2", levels.RoleMaster)
		c.failMember("n2")
		time.Sleep(2 * time.Second)
		last.set(func() {
			if starts, term := last.starts["lead.service"], last.agent.Status().Term; starts != 2 || term != before.Term {
				t.Errorf("got %d starts on n2 in term %d, want 2 in term %d", starts, term, before.Term)
			}
		})

		time.Sleep(time.Minute)
		c.failMember("n2")
		c.waitRole("n3", levels.RoleMaster) // n1 is the vice, but the unit has failed there
		time.Sleep(time.Minute)
		c.failMember("n3")
		next := c.nodes["n1"]
		c.waitRole("n1", levels.RoleMaster)
		time.Sleep(time.Minute)
		next.set(func() { next.failing["lead.service"] = 1000 })
		c.failMember("n1")
		next.waitStatus("the damping", func(s *levels.Status) bool {
			return slices.ContainsFunc(s.Problems, func(text string) bool { return strings.Contains(text, "keeps the master role until ") })
		})
		next.waitStatus("the end of the damping", func(s *levels.Status) bool { return s.Role != levels.RoleMaster })
		c.requireSingleMaster(time.Minute)
	}, func(c *cluster) {
		for _, w := range c.nodes {
			w.config.Levels.Recovery = machine.RecoveryConfig{MoveLimit: 1, MoveWindow: 4 * time.Minute}
		}
	})
}

// TestSwitchoverToALessFitNodeNeedsForce checks that the fault of a standby is known on the master, and that neither the recovery
// nor the failback undoes a forced switchover.
func TestSwitchoverToALessFitNodeNeedsForce(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitFormed()
		c.nodes["n2"].register(":1.1", &component{name: "log"}, "init:1")
		if err := c.nodes["n2"].agent.ReportHealth(c.t.Context(), machine.ComponentHealth{Client: ":1.1", Component: "log", Reason: "full"}); err != nil {
			t.Fatal(err)
		}
		c.waitRole("n3", levels.RoleVice)
		request := machine.OperationRequested{Kind: levels.OperationSwitchover, To: "n2", By: "uid 0"}
		_, _, err := c.nodes["n1"].agent.Operation(c.t.Context(), request)
		if err == nil || !strings.Contains(err.Error(), "less healthy than the master: component log is unhealthy: full") {
			t.Fatalf("got %v, want a refusal that names the fault", err)
		}
		request.Force = true
		c.request("n1", request)
		forced := c.waitRole("n2", levels.RoleMaster)
		time.Sleep(time.Minute)
		if now := c.nodes["n2"].agent.Status(); now.Term != forced.Term {
			t.Fatalf("the role has moved to %s", now.Master)
		} else if d := now.Decisions; len(d) != 2 || d[0].Rule != "switched over" || d[1].Rule != "forced" || !strings.Contains(d[1].Why, "an operator") {
			t.Errorf("got the decisions %+v, want that an operator has forced the role", now.Decisions)
		}
		if !c.journalHas("n2", "n2 does not fail over to n1 although component log is unhealthy; rule ") {
			t.Error("the journal lacks the decision")
		}
		if err := c.nodes["n1"].agent.Retry(c.t.Context(), levels.Promote); err != nil {
			t.Fatal(err)
		}
		c.waitRole("n1", levels.RoleMaster)
	}, func(c *cluster) {
		for _, w := range c.nodes {
			w.config.Levels.Recovery.Failback = 10 * time.Second
		}
	})
}

// TestUnwellComponentMovesTheRole lets a component report that it is unhealthy, which is a problem until it is healthy
// again. The report must survive a restart of the agent, and the vice must take over from the master.
func TestUnwellComponentMovesTheRole(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitFormed()
		node := c.nodes["n1"]
		node.register(":1.1", &component{name: "log"}, "init:1")
		report := func(health machine.ComponentHealth) {
			if err := node.agent.ReportHealth(c.t.Context(), health); err != nil {
				c.t.Fatal(err)
			}
		}
		report(machine.ComponentHealth{Client: ":1.1", Component: "log", Reason: "disk full"})
		c.waitRole("n2", levels.RoleMaster)
		const problem = "component log reported a failure: disk full"
		node.waitStatus("the problem of the log", func(s *levels.Status) bool { return slices.Contains(s.Problems, problem) })
		c.nodes["n2"].waitStatus("the problem of n1 on n2", func(s *levels.Status) bool { return s.Nodes[0].Trouble == "failed: log: disk full" })
		c.killAgent("n1")
		c.lives["n1"] = node.startAgent()
		node.waitStatus("the problem after a restart", func(s *levels.Status) bool { return slices.Contains(s.Problems, problem) })
		report(machine.ComponentHealth{Client: ":1.1", Component: "log", OK: true})
		node.waitStatus("the end of the problem", func(s *levels.Status) bool { return !slices.Contains(s.Problems, problem) })
		if !c.journalHas("n1", "component reported a failure") {
			t.Error("the journal of n1 does not name the component")
		}
	})
}
