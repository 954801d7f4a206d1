package agent

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// has gives a node a node table and a matching hash.
func (c *cluster) has(id levels.NodeID, names ...levels.NodeID) {
	w := c.nodes[id]
	w.set(func() {
		w.config.Nodes, w.config.Hash = nil, "h"
		for _, name := range names {
			w.config.Nodes = append(w.config.Nodes, config.Node{Name: name, Address: string(name) + ":7946", Eligible: true, Vote: true})
			w.config.Hash += string(name)
		}
	})
}

// reload reloads the configuration of a node.
func (c *cluster) reload(id levels.NodeID, names ...levels.NodeID) {
	c.t.Helper()
	c.has(id, names...)
	if err := c.nodes[id].agent.Reload(c.t.Context()); err != nil {
		c.t.Fatal(err)
	}
}

// TestTwoVotersBecomeThree adds a voter. Only the master has the new node table when it is isolated, and there must be
// no second master.
func TestTwoVotersBecomeThree(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitRole("n1", levels.RoleMaster)
		c.waitRole("n2", levels.RoleVice)
		c.reload("n1", "n1", "n2", "n3")
		time.Sleep(time.Second)
		c.reload("n2", "n1", "n2", "n3")
		c.waitRole("n3", levels.RoleSpare)
		c.requireSingleMaster(10 * time.Minute)
		c.network.isolate("n1")
		c.requireSingleMaster(time.Minute)
	}, func(c *cluster) {
		c.has("n1", "n1", "n2")
		c.has("n2", "n1", "n2")
		c.has("n3", "n1", "n2", "n3")
	})
}

// TestThreeVotersBecomeTwo removes a voter. Only the master has the new node table when its link fails, and there must
// be no second master.
func TestThreeVotersBecomeTwo(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitFormed()
		c.reload("n1", "n1", "n2")
		time.Sleep(time.Second)
		c.network.isolate("n1")
		c.requireSingleMaster(time.Minute)
	})
}

// TestMissingConfigurationFoundsNoCluster starts a vice without its configuration files. It must not become the master
// of a cluster of one.
func TestMissingConfigurationFoundsNoCluster(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitFormed()
		c.lives["n2"].end()
		c.has("n2")
		c.lives["n2"] = c.nodes["n2"].startAgent()
		c.requireSingleMaster(time.Minute)
	})
}

// TestNewNodesWaitForTheListedMaster checks that new nodes elect no master while a listed node is silent, because that
// one may be master.
func TestNewNodesWaitForTheListedMaster(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitRole("n1", levels.RoleMaster)
		c.requireSingleMaster(2 * time.Minute)
	}, func(c *cluster) { c.has("n1") })
}

// TestThirdVoterAllowsTakeover checks that the vice takes over after two voters have become three.
func TestThirdVoterAllowsTakeover(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitRole("n1", levels.RoleMaster)
		c.waitRole("n2", levels.RoleVice)
		for _, id := range []levels.NodeID{"n1", "n2"} {
			c.lives[id].end()
			c.has(id, "n1", "n2", "n3")
			time.Sleep(200 * time.Millisecond)
			c.lives[id] = c.nodes[id].startAgent()
			time.Sleep(2 * time.Second)
		}
		c.waitFormed()
		c.requireSingleMaster(10 * time.Minute)
		c.killAgent("n1")
		c.nodes["n1"].set(func() { clear(c.nodes["n1"].active) })
		time.Sleep(5 * time.Minute)
		if nodes := c.servingNodes(); len(nodes) != 1 {
			t.Errorf("the master's unit runs on %v five minutes after the master's death; n2 says: %s", nodes, c.nodes["n2"].agent.Status().Why)
		}
		c.lives["n1"] = c.nodes["n1"].startAgent()
	}, func(c *cluster) {
		c.has("n1", "n1", "n2")
		c.has("n2", "n1", "n2")
		c.has("n3", "n1", "n2", "n3")
	})
}

// TestOneOfTwoVotersFoundsNoCluster gives one of two voters a node table with itself only. It must not become master.
func TestOneOfTwoVotersFoundsNoCluster(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitRole("n1", levels.RoleMaster)
		c.lives["n2"].end()
		c.has("n2", "n2")
		c.lives["n2"] = c.nodes["n2"].startAgent()
		c.requireSingleMaster(time.Minute)
		c.reload("n2", "n2")
		c.requireSingleMaster(time.Minute)
	}, func(c *cluster) {
		c.has("n1", "n1", "n2")
		c.has("n2", "n1", "n2")
	})
}

// TestMasterWithoutRunStateStopsItsMembers kills the master's agent and empties /run/cssc. The next agent must stop the
// master's units before it sends any message.
func TestMasterWithoutRunStateStopsItsMembers(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitFormed()
		c.killAgent("n1")
		c.nodes["n1"].lease = &fakeLease{}
		if err := os.RemoveAll(filepath.Join(c.nodes["n1"].dir, "run")); err != nil {
			t.Fatal(err)
		}
		c.lives["n1"] = c.nodes["n1"].startAgent()
		c.requireSingleMaster(time.Minute)
	})
}

// TestMasterWithoutLeaseRecord checks that the saved machine suffices to recognize a master.
func TestMasterWithoutLeaseRecord(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitFormed()
		c.killAgent("n1")
		c.nodes["n1"].lease = &fakeLease{}
		c.lives["n1"] = c.nodes["n1"].startAgent()
		c.requireSingleMaster(time.Minute)
	})
}

// TestMasterWithoutSnapshot checks that the lease record suffices to recognize a master.
func TestMasterWithoutSnapshot(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitFormed()
		c.killAgent("n1")
		if err := os.RemoveAll(filepath.Join(c.nodes["n1"].dir, "run")); err != nil {
			t.Fatal(err)
		}
		c.lives["n1"] = c.nodes["n1"].startAgent()
		c.requireSingleMaster(time.Minute)
	})
}

// TestShorterTableRemovesNoVoter removes n3 from the master's node table. Its vote must still count, also after a
// restart.
func TestShorterTableRemovesNoVoter(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitFormed()
		c.reload("n1", "n1", "n2")
		c.lives["n1"].end()
		c.lives["n1"] = c.nodes["n1"].startAgent()
		c.waitRole("n1", levels.RoleMaster)
		c.killAgent("n2")
		c.requireSingleMaster(10 * testLease)
		if nodes := c.servingNodes(); !slices.Equal(nodes, []levels.NodeID{"n1"}) {
			t.Errorf("the master's unit runs on %v, want n1", nodes)
		}
		c.lives["n2"] = c.nodes["n2"].startAgent()
	})
}

// TestNodesThatRanAloneBecomeOneCluster gives one node table to nodes that each ran alone. Their problem must name the
// commands that make them one cluster.
func TestNodesThatRanAloneBecomeOneCluster(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		for _, id := range []levels.NodeID{"n1", "n2"} {
			c.waitRole(id, levels.RoleMaster)
			c.lives[id].end()
			c.has(id, "n1", "n2", "n3")
			c.lives[id] = c.nodes[id].startAgent()
		}
		for id, other := range map[levels.NodeID]levels.NodeID{"n1": "n2", "n2": "n1"} {
			c.nodes[id].waitStatus("the other cluster to be seen by "+string(id), func(s *levels.Status) bool {
				return slices.ContainsFunc(s.Nodes, func(node levels.NodeView) bool { return node.Node == other && node.OtherCluster })
			})
		}
		c.request("n2", machine.OperationRequested{Kind: levels.OperationShutdown, Mode: levels.ModeNoboot})
		c.nodes["n2"].waitStatus("n2 to have left", func(s *levels.Status) bool { return s.State == levels.StateDown })
		if err := c.nodes["n2"].agent.ForgetCluster(c.t.Context(), "test"); err != nil {
			t.Fatal(err)
		}
		c.request("n2", machine.OperationRequested{Kind: levels.OperationStart})
		c.waitRole("n1", levels.RoleMaster)
		c.waitRole("n2", levels.RoleSpare)
		c.requireSingleMaster(time.Minute)
		if s := c.nodes["n1"].agent.Status(); len(s.Problems) > 0 {
			t.Errorf("n1 has the problems %q", s.Problems)
		}
	}, func(c *cluster) {
		c.has("n1")
		c.has("n2")
	})
}
