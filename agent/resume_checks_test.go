package agent

import (
	"testing"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/levels"
)

// TestVerdictFromAPauseDecidesNothingAfterIt lets the master's check fail in a pause, and resumes on another node.
func TestVerdictFromAPauseDecidesNothingAfterIt(t *testing.T) {
	for name, want := range map[string]struct {
		later  levels.CheckState
		master levels.NodeID
	}{
		"the check rises":    {levels.CheckPassing, "n1"},
		"the check fails on": {levels.CheckFailing, "n2"},
	} {
		checkers := map[levels.NodeID]*fakeChecker{}
		runClusterTest(t, func(c *cluster) {
			c.waitPermits()
			time.Sleep(time.Minute)
			c.pause(time.Hour)
			checker := checkers["n1"]
			checker.set(func() { checker.state = levels.CheckFailing })
			time.Sleep(5 * time.Second)
			c.resume("n3")
			time.Sleep(2 * time.Second)
			if status := c.nodes["n1"].agent.Status(); checkStates(status) != "unknown" || status.IsServing() || status.Master != "n1" {
				t.Errorf("%s, while it may rise: the check is %s, the outage %q", name, checkStates(status), status.Outage)
			}
			checker.set(func() { checker.state = want.later })
			time.Sleep(3 * time.Second)
			if status := c.nodes["n3"].agent.Status(); status.Master != want.master {
				t.Errorf("%s: the master is %s, want %s", name, status.Master, want.master)
			}
		}, func(c *cluster) {
			for node, w := range c.nodes {
				checkers[node] = &fakeChecker{state: levels.CheckPassing}
				c.t.Cleanup(checkers[node].tasks.Wait)
				w.dialChecker = checkers[node].dial
				w.config.Checks = []config.HealthCheck{{
					Name: "page", Kind: config.CheckCommand, Weight: levels.CheckMajor, Interval: time.Second, Timeout: time.Second, Rise: 2,
				}}
			}
		})
	}
}
