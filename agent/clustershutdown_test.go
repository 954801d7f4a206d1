package agent

import (
	"slices"
	"testing"

	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// withShipper gives each node a client of the master. second.service is the replica of the vice.
func withShipper(c *cluster) {
	for _, w := range c.nodes {
		w.addMember("init-last", "shipper.service")
	}
}

// shutDownReplicas creates an in-sync set, and begins a shutdown of all nodes.
func (c *cluster) shutDownReplicas() *hardware {
	c.addInSync("n2", "n3")
	if _, err := c.requestOn("n1", "", machine.OperationRequested{Kind: levels.OperationClusterShutdown, Mode: levels.ModePoweroff}); err != nil {
		c.t.Fatal(err)
	}

	return c.machines()
}

// requireClientsFirst runs a shutdown of all nodes to its end. The clients on the standbys must stop before the master's service, and
// the replica after it.
func (c *cluster) requireClientsFirst() {
	c.waitPermits()
	c.nodes["n1"].register(":1.5", &component{name: "data", takes: 5 * testLease}, "demote:0")
	m := c.shutDownReplicas()
	m.run("all are off", func() bool {
		master := c.nodes["n1"].agent.Status()
		for _, id := range []levels.NodeID{"n2", "n3"} {
			if master.State != levels.StateUp && c.nodes[id].isActive("shipper.service") {
				c.t.Fatalf("the master stops before its client on %s", id)
			}
		}
		if len(m.servingNodes()) > 0 && !c.nodes["n2"].isActive("second.service") {
			c.t.Fatal("the replica has stopped before the master's service")
		}

		return len(m.down) == 3
	})
	if m.down[0] != "n3 poweroff" || c.nodes["n2"].starts["lead.service"]+c.nodes["n3"].starts["lead.service"] > 0 {
		c.t.Errorf("down in the order %v, want the spare first and no promotion", m.down)
	}
}

func TestClusterShutdownStopsClientsThenServicesThenReplicas(t *testing.T) {
	runClusterTest(t, func(c *cluster) { c.requireClientsFirst() }, withFiles, withShipper)
}

// stopServicesOfMaster begins a shutdown of all nodes, and returns while the master waits for a slow spare.
func (c *cluster) stopServicesOfMaster() *hardware {
	c.waitPermits()
	c.nodes["n3"].register(":1.5", &component{name: "db", takes: 5 * testLease}, "shut:0")
	m := c.shutDownReplicas()
	m.run("the spare stops", func() bool { return c.nodes["n3"].agent.Status().Role == levels.RoleOffline })
	if nodes := m.servingNodes(); len(nodes) > 0 {
		c.t.Fatalf("the master's unit still runs on %v", nodes)
	}

	return m
}

func TestClusterShutdownContinuesAfterARestartOfAnAgent(t *testing.T) {
	for _, id := range []levels.NodeID{"n1", "n2"} {
		runClusterTest(t, func(c *cluster) {
			m := c.stopServicesOfMaster()
			c.killAgent(id)
			c.lives[id] = c.nodes[id].startAgent()
			m.run("all are off", func() bool {
				if nodes := m.servingNodes(); len(nodes) > 0 || c.nodes["n2"].isActive("shipper.service") {
					t.Fatalf("after a restart on %s, the vice's client runs again, or the master's unit on %v", id, nodes)
				}

				return len(m.down) == 3
			})
		}, withFiles, withShipper)
	}
}

func TestMasterAndClientsServeAgainAfterAFailedClusterShutdown(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		m := c.stopServicesOfMaster()
		m.cut("n3")
		m.run("the master serves again", func() bool { return slices.Equal(m.servingNodes(), []levels.NodeID{"n1"}) })
		c.waitRole("n2", levels.RoleVice)
		if vice := c.nodes["n2"]; !vice.isActive("shipper.service") || vice.starts["second.service"] != 1 {
			t.Errorf("the units of n2 saw %s, want the client started again and the replica untouched", vice.serviceLog())
		}
	}, withFiles, withShipper)
}

func TestViceTakesOverFromAMasterThatIsLostInAClusterShutdown(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		c.nodes["n1"].register(":1.5", &component{name: "data", takes: 5 * testLease}, "demote:0")
		m := c.shutDownReplicas()
		m.run("the master stops", func() bool { return c.nodes["n1"].agent.Status().State == levels.StateShuttingDown })
		m.cut("n1")
		m.run("another node serves, with all clients", func() bool {
			return len(m.servingNodes()) == 1 && c.nodes["n2"].isActive("shipper.service") && c.nodes["n3"].isActive("shipper.service")
		})
	}, withFiles, withShipper)
}
