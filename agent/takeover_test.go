package agent

import (
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/agent/internal/problems"
	"github.com/cssc-ha/cssc/agent/internal/resync"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// TestMasterAsksBeforeItIsDemoted checks that a master keeps its role, and names the reason, if the other node reports
// that it could not run the master's services.
func TestMasterAsksBeforeItIsDemoted(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitFormed()
		n2, n3 := c.nodes["n2"], c.nodes["n3"]
		request := func(operation machine.OperationRequested) string {
			operation.DryRun = true
			_, _, err := c.nodes["n1"].agent.Operation(c.t.Context(), operation)

			return problems.Text(err)
		}
		toN2 := machine.OperationRequested{Kind: levels.OperationSwitchover, To: "n2"}
		lead := levels.RoleTarget(levels.RoleMaster, 0)
		for _, step := range []struct {
			what   string
			change func()
			want   string
		}{
			{"nothing is wrong", func() {}, ""},
			{
				"no unit file", func() { n2.unstartable["lead.service"] = "it has no unit file" },
				"n2 cannot take over: lead.service cannot be started there: it has no unit file",
			},
			{
				"no member", func() { clear(n2.unstartable); n2.members[lead] = nil },
				"n2 cannot take over: lead.service is at no level there; run there: cssc attach lead.service --role master --level 0",
			},
			{"no answer", func() { c.network.lose = 1 }, "n2 cannot take over: it has not answered whether"},
			{"repaired", func() { n2.members[lead] = []string{"lead.service"} }, ""},
		} {
			n2.set(func() {
				c.network.mu.Lock()
				defer c.network.mu.Unlock()
				step.change()
			})
			if got := request(toN2); !strings.Contains(got, step.want) || (got == "") != (step.want == "") {
				t.Errorf("%s: got %q, want %q", step.what, got, step.want)
			}
		}

		// If the vice can take over, the master does not wait for a node that it cannot reach.
		c.network.isolate("n3")
		begin := time.Now()
		if got := request(machine.OperationRequested{Kind: levels.OperationSwitchover}); got != "" || time.Since(begin) > time.Second {
			t.Errorf("switchover to the vice without n3: %q after %v", got, time.Since(begin))
		}
		c.network.heal()

		// Without a target, the next node takes over; a lock is refused only if there is none.
		lock := machine.OperationRequested{Kind: levels.OperationDisqualify}
		n2.set(func() { n2.unstartable["lead.service"] = "gone" })
		if got := request(lock); got != "" {
			t.Errorf("lock although n3 can take over: %s", got)
		}
		n3.set(func() { n3.unstartable["lead.service"] = "gone" })
		if got := request(lock); !strings.Contains(got, "no other node can take over (n2: lead.service cannot be started there: gone; n3: ") {
			t.Errorf("lock without a successor: %q", got)
		}
		reboot := machine.OperationRequested{Kind: levels.OperationRollingReboot}
		if got, want := request(reboot), "no other node can take over (n2: lead.service cannot be started there: gone; n3: "; !strings.Contains(got, want) {
			t.Errorf("rolling reboot without a successor: got %q, want %q", got, want)
		}
		for _, forced := range []machine.OperationRequested{lock, reboot} {
			forced.Force = true
			if got := request(forced); got != "" {
				t.Errorf("forced %v: %s", forced.Kind, got)
			}
		}

		// A unit that no node can start is no reason.
		c.nodes["n1"].set(func() { c.nodes["n1"].unstartable["lead.service"] = "gone" })
		if got := request(toN2); got != "" {
			t.Errorf("a unit that is missing here, too: %s", got)
		}
	})
}

// TestAllNodesNameAMissingAttachedUnit removes the file of an attached unit on the vice. That bars no forced switchover.
func TestAllNodesNameAMissingAttachedUnit(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitFormed()
		n1, n2 := c.nodes["n1"], c.nodes["n2"]
		n2.set(func() { n2.unstartable["lead.service"] = "lead.service cannot be started there: gone" })
		time.Sleep(resync.IdleInterval)
		c.requireDiskProblem("n2", levels.ProblemUnitUnstartable, "lead.service")
		forced := machine.OperationRequested{Kind: levels.OperationSwitchover, To: "n2", Force: true, DryRun: true}
		if _, _, err := n1.agent.Operation(c.t.Context(), forced); err != nil {
			t.Errorf("forced switchover: %v", err)
		}
		n2.set(func() { clear(n2.unstartable) })
		time.Sleep(resync.IdleInterval)
		c.waitNoDiagnosis()
	})
}

// TestSwitchoverToNodeWithFailedPromoteIsRefused checks that a failed promote counts until an operator retries it.
func TestSwitchoverToNodeWithFailedPromoteIsRefused(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitFormed()
		c.nodes["n2"].set(func() { c.nodes["n2"].failing["lead.service"] = 1 })
		c.request("n1", machine.OperationRequested{Kind: levels.OperationSwitchover, To: "n2"})
		c.waitEnded("n1")
		c.nodes["n2"].waitStatus("the back-off is over", func(s *levels.Status) bool { return s.FailedPromote != nil && s.Barred == nil })
		c.waitRole("n2", levels.RoleSpare)
		master := c.nodes["n2"].waitStatus("a master", func(s *levels.Status) bool { return s.MasterReady }).Master
		again := machine.OperationRequested{Kind: levels.OperationSwitchover, To: "n2"}
		_, _, err := c.nodes[master].agent.Operation(c.t.Context(), again)
		if want := "the last promote to master failed there: "; err == nil || !strings.Contains(err.Error(), want) ||
			!strings.HasSuffix(err.Error(), "fix the cause, then run there: cssc sequence retry promote") {
			t.Errorf("got %v, want %q and the command", err, want)
		}
		if err := c.nodes["n2"].agent.Retry(c.t.Context(), levels.Promote); err != nil {
			t.Error(err)
		}
		c.nodes["n2"].waitStatus("the failure is forgotten", func(s *levels.Status) bool { return s.FailedPromote == nil })
		c.request(master, again)
		c.waitRole("n2", levels.RoleMaster)
	})
}

// TestRollingRebootKeepsMasterWithoutSuccessor checks that the switchover at the end of a rolling reboot asks the other
// nodes again: what came in the way meanwhile ends the operation, and the master keeps its role.
func TestRollingRebootKeepsMasterWithoutSuccessor(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		m := c.machines()
		if _, err := c.requestOn("n1", "", machine.OperationRequested{Kind: levels.OperationRollingReboot}); err != nil {
			t.Fatal(err)
		}
		for _, id := range []levels.NodeID{"n2", "n3"} {
			c.nodes[id].set(func() { c.nodes[id].unstartable["lead.service"] = "it is masked" })
		}
		m.run("it is over", func() bool { return c.rolling().Result == levels.ResultFailed })
		if got, want := c.rolling().Error, "lead.service cannot be started there: it is masked"; !strings.Contains(got, want) {
			t.Errorf("it ended with %q, want %q", got, want)
		}
		if status := c.nodes["n1"].agent.Status(); status.Role != levels.RoleMaster || status.Term != 1 || len(m.down) != 2 {
			t.Errorf("n1 is %v in term %d after reboots of %v, want it master in term 1 after those of the others", status.Role, status.Term, m.down)
		}
		if log := c.nodes["n1"].serviceLog(); strings.Contains(log, "stop lead.service") {
			t.Errorf("the master's service was stopped: %s", log)
		}
	})
}

// TestObstaclesReachTheRequester asks on a spare for a switchover. The obstacle passes from the vice through the master.
func TestObstaclesReachTheRequester(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitFormed()
		n2 := c.nodes["n2"]
		n2.set(func() { n2.members[levels.RoleTarget(levels.RoleMaster, 0)] = nil })
		request := machine.OperationRequested{Kind: levels.OperationSwitchover, To: "n2", DryRun: true}
		_, _, err := c.nodes["n3"].agent.OperationOn(c.t.Context(), "", request)
		got := levels.ObstaclesOf(err)
		if len(got) != 1 || got[0].Kind != levels.ProblemUnitDetached || got[0].Node != "n2" || got[0].Unit != "lead.service" ||
			strings.Join(got[0].Commands, "; ") != "cssc attach lead.service --role master --level 0" {
			t.Errorf("obstacles %+v of %v", got, err)
		}
	})
}
