package agent

import (
	"testing"
	"time"

	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

func (c *cluster) mustApply(id levels.NodeID, text string) {
	c.t.Helper()
	if _, err := c.apply(id, text); err != nil {
		c.t.Fatal(err)
	}
}

func (h *hardware) boot(ids ...levels.NodeID) {
	for _, id := range ids {
		delete(h.off, id)
		h.lives[id] = h.nodes[id].startAgent()
	}
}

// powerOff shuts a node down in order.
func (h *hardware) powerOff(id levels.NodeID) {
	h.t.Helper()
	h.request(id, machine.OperationRequested{Kind: levels.OperationShutdown, Mode: levels.ModePoweroff})
	h.run(string(id)+" is off", func() bool { return h.off[id] })
	time.Sleep(10 * testLease)
}

// TestShorterLeaseKeepsOneMaster isolates the master after the lease was shortened. The master counts on the longer
// promises, so the voters must keep them.
func TestShorterLeaseKeepsOneMaster(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		c.mustApply("n1", tableOf("[mastership]\nprofile = \"wide\"\n", "n1", "n2", "n3"))
		time.Sleep(10 * time.Second)
		c.mustApply("n1", tableOf("", "n1", "n2", "n3"))
		time.Sleep(time.Second)
		c.network.isolate("n1")
		c.requireSingleMaster(20 * time.Second)
	}, withFiles)
}

// TestFencedLastVoterWaitsAfterBoot boots a fenced master whose link comes up late. The others had left in order before
// it failed, so its record has no other voter.
func TestFencedLastVoterWaitsAfterBoot(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		h := c.machines()
		h.powerOff("n3")
		h.powerOff("n2")
		h.cut("n1")
		h.boot("n2", "n3")
		time.Sleep(10 * testLease)
		if len(c.servingNodes()) == 0 {
			if err := c.nodes["n2"].agent.Failover(c.t.Context(), levels.FailoverRequest{Fenced: "n1", By: "test"}); err != nil {
				c.t.Fatal(err)
			}
		}
		h.run("a master", func() bool { return len(c.servingNodes()) == 1 })
		c.network.isolate("n1")
		h.boot("n1")
		c.requireSingleMaster(5 * time.Second)
	})
}
