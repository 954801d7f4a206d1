package agent

import (
	"testing"
	"time"

	"github.com/cssc-ha/cssc/levels"
)

// TestRenewalsGoOnWhileAnotherGroupWorks keeps the turn from all nodes for ten leases, while requests wait for their batches.
func TestRenewalsGoOnWhileAnotherGroupWorks(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitFormed()
		for _, w := range c.nodes {
			w.agent.loop.Family.Turn <- struct{}{}
		}
		master := c.nodes["n1"].agent
		for end := time.Now().Add(10 * testLease); time.Now().Before(end); {
			begin := time.Now()
			if err := master.SubscribeCancellation(c.t.Context(), ":1.7"); err != nil {
				c.t.Fatal(err)
			}
			if took := time.Since(begin); took == 0 || took > 2*turnTimeout {
				c.t.Fatalf("a request took %v, want it to wait for the turn, but not beyond %v", took, 2*turnTimeout)
			}
			if _, isHeld := master.CheckLease(1); !isHeld {
				c.t.Fatal("the master has lost its lease")
			}
		}
		for _, w := range c.nodes {
			<-w.agent.loop.Family.Turn
		}
		c.requireSingleMaster(testLease)
		if term := c.waitRole("n1", levels.RoleMaster).Term; term != 1 {
			c.t.Errorf("term %d, want 1", term)
		}
	})
}
