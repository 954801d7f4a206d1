package agent

import (
	"testing"
	"time"

	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// TestRestartedMasterStaysReady reads the renewals that a stopped node would get. If one said that the master is not ready, the
// endpoints of all other nodes would answer 503 for a moment.
func TestRestartedMasterStaysReady(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitFormed()
		c.nodes["n2"].waitStatus("serving", (*levels.Status).IsServing)
		c.lives["n3"].end()
		c.lives["n1"].end()
		c.lives["n1"] = c.nodes["n1"].startAgent()
		time.Sleep(testLease)
		renewals := 0
		for box := c.network.boxes["n3"]; len(box) > 0; {
			if message := <-box; message.Kind == election.KindRenew {
				if renewals++; !message.Progress.Ready {
					t.Errorf("renewal %d has %+v", renewals, message.Progress)
				}
			}
		}
		if c.lives["n3"] = c.nodes["n3"].startAgent(); renewals == 0 {
			t.Error("no renewal")
		}
	})
}
