package agent

import (
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/levels"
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
