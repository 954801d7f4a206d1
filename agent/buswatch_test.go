package agent

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/internal/explain/diagnose"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

const busCure = "systemctl restart dbus"

// setBus takes the bus of a node away, or gives it back. The agent learns of a loss only with loseBus.
func (c *cluster) setBus(id levels.NodeID, exists bool) {
	w := c.nodes[id]
	w.set(func() { w.deafBus = !exists })
}

func (c *cluster) loseBus(id levels.NodeID) {
	c.setBus(id, false)
	c.nodes[id].agent.BusLost()
}

// requireBusReported requires that every node calls for attention with the cure, or that none does.
func (c *cluster) requireBusReported(id levels.NodeID, want bool) {
	c.t.Helper()
	for other := range c.nodes {
		found := diagnose.Attention(c.clientStatus(other))
		hasCure := func(p levels.Problem) bool {
			return p.Kind == levels.ProblemSystemdFailed && p.Node == id && strings.Contains(p.Text, busCure)
		}
		if slices.ContainsFunc(found, hasCure) != want {
			c.t.Errorf("%s shows %+v; want the bus of %s among them: %t", other, found, id, want)
		}
	}
}

func TestViceWithoutABusIsReplaced(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		c.loseBus("n2")
		c.waitRole("n3", levels.RoleVice)
		time.Sleep(testLease)
		c.requireBusReported("n2", true)
		_, _, err := c.nodes["n1"].agent.Operation(c.t.Context(), machine.OperationRequested{Kind: levels.OperationSwitchover, To: "n2"})
		requireRefusal(t, "switchover", err, busCure)
		c.setBus("n2", true)
		time.Sleep(2 * testLease)
		c.requireBusReported("n2", false)
	})
}

func TestElectedNodeWithAHungBusYields(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		c.setBus("n2", false)
		c.killAgent("n1")
		time.Sleep(15 * time.Second)
		if status := c.clientStatus("n3"); status.Master != "n3" || !status.MasterReady {
			t.Errorf("the master is %q, ready: %t; want n3", status.Master, status.MasterReady)
		}
	})
}

func TestMasterWithoutABusKeepsItsRole(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		before := c.clientStatus("n2")
		c.loseBus("n1")
		time.Sleep(5 * time.Minute)
		c.requireBusReported("n1", true)
		if status := c.clientStatus("n2"); status.Term != before.Term || !status.IsServing() {
			t.Errorf("term %d has become %d, outage %q", before.Term, status.Term, status.Outage)
		}
	})
}

func TestRestartOfTheBusMovesNothing(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		c.loseBus("n2")
		time.Sleep(9 * time.Second)
		c.requireBusReported("n2", false)
		c.setBus("n2", true)
		time.Sleep(time.Minute)
		if status := c.clientStatus("n1"); status.Master != "n1" || status.Vice != "n2" {
			t.Errorf("master and vice are %s and %s", status.Master, status.Vice)
		}
	})
}
