package agent

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/lease"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// fakeLease is the lease record, which outlives the agent.
type fakeLease struct {
	record lease.Record
	some   bool
}

func (f *fakeLease) Last() (lease.Record, error) {
	if !f.some {
		return lease.Record{}, lease.ErrNone
	}

	return f.record, nil
}

func (f *fakeLease) Write(record lease.Record) { f.record, f.some = record, true }

// cluster is a cluster of three nodes.
type cluster struct {
	t       *testing.T
	network *network
	nodes   map[levels.NodeID]*testEnv
	lives   map[levels.NodeID]*agentProcess
}

const testLease = 2 * time.Second

// runClusterTest runs a test on three nodes. Each has one unit for the master and one for the vice. The before
// functions run ahead of the start.
func runClusterTest(t *testing.T, scenario func(c *cluster), before ...func(c *cluster)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		c := &cluster{
			t: t, network: newNetwork(),
			nodes: map[levels.NodeID]*testEnv{}, lives: map[levels.NodeID]*agentProcess{},
		}
		for _, id := range []levels.NodeID{"n1", "n2", "n3"} {
			c.nodes[id] = c.newNode(id)
			c.network.boxes[election.NodeID(id)] = make(chan election.Message, 1024)
		}
		for _, prepare := range before {
			prepare(c)
		}
		for _, id := range []levels.NodeID{"n1", "n2", "n3"} {
			c.lives[id] = c.nodes[id].startAgent()
		}
		defer c.end()
		scenario(c)
	})
}

// end stops all nodes, also after a failure.
func (c *cluster) end() {
	for id, life := range c.lives {
		life.stop()
		if err := <-life.result; err != nil {
			c.t.Errorf("%s: Run = %v, want nil after a planned stop", id, err)
		}
		c.nodes[id].close()
	}
}

func (c *cluster) newNode(id levels.NodeID) *testEnv {
	w := newWorld(c.t)
	w.network, w.lease = c.network, &fakeLease{}
	w.config.Levels.Node, w.config.Local.Node = id, id
	derived := election.Config{Lease: testLease}.DefaultTimes()
	w.config.Mastership = config.Mastership{
		Lease: testLease, ClockErrorPermille: 10, RenewEvery: derived.RenewEvery, CeaseAfter: derived.CeaseAfter,
		KillMargin: derived.KillMargin, Stagger: derived.Stagger, RestartGrace: 10 * time.Second,
		FormationTimeout: time.Minute, TwoNode: "hold", FlapWindow: time.Minute, SelfFence: "off", Stray: "stop",
	}
	w.config.Security.RemoteOperations = []levels.OperationKind{
		levels.OperationDisqualify, levels.OperationQualify, levels.OperationShutdown, levels.OperationSwitchover, levels.OperationStart,
		levels.OperationClusterShutdown, levels.OperationRollingReboot,
	}
	for _, name := range []levels.NodeID{"n1", "n2", "n3"} {
		w.config.Nodes = append(w.config.Nodes, config.Node{Name: name, Address: string(name) + ":7946", Eligible: true, Vote: true})
	}
	w.addMember("master-0", "lead.service")
	w.addMember("vice-0", "second.service")

	return w
}

// waitRole waits until the node has the role and no run is in progress.
func (c *cluster) waitRole(id levels.NodeID, role levels.Role) *levels.Status {
	c.t.Helper()

	return c.nodes[id].waitStatus(fmt.Sprintf("%s is %s", id, role), func(s *levels.Status) bool {
		return s.Role == role && s.State == levels.StateUp && s.Run == nil
	})
}

// waitFormed waits for the first master and its vice.
func (c *cluster) waitFormed() {
	c.t.Helper()
	c.waitRole("n1", levels.RoleMaster)
	c.waitRole("n2", levels.RoleVice)
	c.waitRole("n3", levels.RoleSpare)
}

// killAgent kills the agent of a node. Its units keep running.
func (c *cluster) killAgent(id levels.NodeID) {
	w := c.nodes[id]
	w.set(func() { w.dying = true })
	if err := <-c.lives[id].result; err != nil { // closed without a value
		c.t.Errorf("%s: Run = %v, want it killed", id, err)
	}
	c.lives[id].stop()
	w.set(func() { w.dying = false })
	c.network.mu.Lock()
	c.network.boxes[election.NodeID(id)] = nil
	c.network.mu.Unlock()
}

// servingNodes returns the nodes on which the master's unit runs.
func (c *cluster) servingNodes() []levels.NodeID {
	var nodes []levels.NodeID
	for id, w := range c.nodes {
		w.set(func() {
			if _, up := w.active["lead.service"]; up {
				nodes = append(nodes, id)
			}
		})
	}
	slices.Sort(nodes)

	return nodes
}

// requireSingleMaster lets time pass and fails if two nodes run the master's unit.
func (c *cluster) requireSingleMaster(span time.Duration) {
	c.t.Helper()
	for end := time.Now().Add(span); time.Now().Before(end); time.Sleep(5 * time.Millisecond) {
		if nodes := c.servingNodes(); len(nodes) > 1 {
			c.t.Fatalf("the master's unit runs on %v at once", nodes)
		}
	}
}

// TestViceTakesOverAfterPowerCut checks the time of a takeover, and that systemd gets the new roles.
func TestViceTakesOverAfterPowerCut(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitFormed()
		if nodes := c.servingNodes(); !slices.Equal(nodes, []levels.NodeID{"n1"}) {
			t.Errorf("the master's unit runs on %v, want n1", nodes)
		}
		c.killAgent("n1")
		c.nodes["n1"].set(func() { clear(c.nodes["n1"].active) })
		cut := time.Now()
		status := c.waitRole("n2", levels.RoleMaster)
		if took := time.Since(cut); took > testLease*11/10 || status.Term != 2 {
			t.Errorf("term %d after %v, want term 2 within a lease and a little", status.Term, took)
		}
		c.waitRole("n3", levels.RoleVice)
		c.lives["n1"] = c.nodes["n1"].startAgent()
		c.waitRole("n1", levels.RoleSpare)
		c.waitRole("n3", levels.RoleVice) // it stays
	})
}

// TestAgentBackWithinTheLeaseChangesNothing kills the agents of the master, the vice and the spare, and starts each
// again within the lease.
func TestAgentBackWithinTheLeaseChangesNothing(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitFormed()
		for _, id := range []levels.NodeID{"n1", "n2", "n3"} {
			before := c.nodes[id].serviceLog()
			c.killAgent(id)
			time.Sleep(300 * time.Millisecond)
			c.lives[id] = c.nodes[id].startAgent()
			c.requireSingleMaster(10 * testLease)
			c.waitFormed()
			if after := c.nodes[id].serviceLog(); after != before {
				t.Errorf("%s: its units saw %q after %q, want nothing new", id, after, before)
			}
			if term := c.waitRole("n1", levels.RoleMaster).Term; term != 1 {
				t.Errorf("term %d after the restart of %s, want 1", term, id)
			}
		}
	})
}

// TestPlannedRestartKeepsTheRole checks that the master keeps its role while its agent is stopped for four leases.
func TestPlannedRestartKeepsTheRole(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitFormed()
		before := c.nodes["n1"].serviceLog()
		c.lives["n1"].end()
		c.requireSingleMaster(4 * testLease)
		c.lives["n1"] = c.nodes["n1"].startAgent()
		c.requireSingleMaster(10 * testLease)
		c.waitFormed()
		if after := c.nodes["n1"].serviceLog(); after != before || c.waitRole("n1", levels.RoleMaster).Term != 1 {
			t.Errorf("its units saw %q after %q, want nothing new and term 1", after, before)
		}
	})
}

// TestIsolatedMasterStopsInTime checks that an isolated master has stopped before the vice starts, and that it later
// returns without a role.
func TestIsolatedMasterStopsInTime(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitFormed()
		c.network.isolate("n1")
		c.requireSingleMaster(2 * testLease)
		if nodes := c.servingNodes(); !slices.Equal(nodes, []levels.NodeID{"n2"}) {
			t.Fatalf("the master's unit runs on %v, want n2", nodes)
		}
		if status := c.nodes["n1"].agent.Status(); status.Quorate || !status.Headless {
			t.Errorf("the isolated node says quorate %v, headless %v", status.Quorate, status.Headless)
		}
		c.network.heal()
		c.requireSingleMaster(2 * testLease)
		c.waitRole("n2", levels.RoleMaster)
		c.waitRole("n1", levels.RoleSpare)
	})
}

// TestLockHandsOver checks that a locked master hands over without waiting for the end of its lease.
func TestLockHandsOver(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitFormed()
		time.Sleep(time.Second) // until the new master grants permits
		begin := time.Now()
		if _, _, err := c.nodes["n1"].agent.Operation(c.t.Context(), machine.OperationRequested{Kind: levels.OperationDisqualify, By: "test"}); err != nil {
			t.Fatal(err)
		}
		c.waitRole("n2", levels.RoleMaster)
		if took := time.Since(begin); took > testLease/4 {
			t.Errorf("the hand-over took %v", took)
		}
		c.waitRole("n1", levels.RoleOffline)
		c.waitRole("n3", levels.RoleVice)
	})
}

// TestFailedPromoteGoesToTheNextNode checks that the next node becomes master if the master's unit does not start.
func TestFailedPromoteGoesToTheNextNode(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitFormed()
		c.nodes["n2"].set(func() { c.nodes["n2"].failing["lead.service"] = 1000 })
		c.killAgent("n1")
		c.nodes["n1"].set(func() { clear(c.nodes["n1"].active) })
		c.waitRole("n3", levels.RoleMaster)
		c.requireSingleMaster(5 * testLease)
		if nodes := c.servingNodes(); !slices.Equal(nodes, []levels.NodeID{"n3"}) {
			t.Errorf("the master's unit runs on %v, want n3", nodes)
		}
	})
}

// TestStalledLoopLosesTheRoleFirst stops the event loop of the master for two leases. It must then kill the master's
// units and follow the new master.
func TestStalledLoopLosesTheRoleFirst(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitFormed()
		w := c.nodes["n1"]
		hang := make(chan struct{})
		w.set(func() { w.hang = hang })
		w.agent.WaitPublished(shortContext(c.t)) // makes the loop hang in Publish
		if _, err := w.agent.Register(shortContext(c.t), levels.Registration{Component: "x", Client: ":1.9", Position: at("init:3")}); err == nil {
			t.Log("registered before the loop hung")
		}
		c.waitRole("n2", levels.RoleMaster)
		starts := 0
		w.set(func() { starts, w.hang = w.starts["lead.service"], nil })
		close(hang)
		c.waitRole("n1", levels.RoleSpare)
		w.set(func() {
			if _, up := w.active["lead.service"]; up || w.starts["lead.service"] != starts {
				t.Errorf("after the stall the master's unit is up: %v, started %d times more", up, w.starts["lead.service"]-starts)
			}
		})
		if status := c.waitRole("n2", levels.RoleMaster); status.Term != 2 {
			t.Errorf("term %d, want 2", status.Term)
		}
	})
}

// shortContext returns a context for calls to an event loop that hangs.
func shortContext(t *testing.T) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	t.Cleanup(cancel)

	return ctx
}

// TestDamagedVoteStatePreventsVoting checks that a voter with a damaged vote state does not vote until a master adds it
// again.
func TestDamagedVoteStatePreventsVoting(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitFormed()
		c.lives["n3"].end()
		w := c.nodes["n3"]
		if err := os.WriteFile(w.dir+"/var/vote.json", []byte("rubbish"), 0o600); err != nil {
			t.Fatal(err)
		}
		c.network.isolate("n1")
		c.lives["n3"] = w.startAgent()
		c.requireSingleMaster(10 * testLease)
		if nodes := c.servingNodes(); len(nodes) != 0 {
			t.Errorf("%v is master with the vote of a node that has forgotten its votes", nodes)
		}
		status := w.waitStatus("it says so", func(s *levels.Status) bool { return strings.Contains(strings.Join(s.Problems, "; "), "vote.json") })
		if status.Election != "forming" {
			t.Errorf("election %s, want forming", status.Election)
		}
		c.network.heal()
		w.waitStatus("a master", func(s *levels.Status) bool { return s.Master != "" })
		c.requireSingleMaster(3 * testLease)
	})
}

// TestFullDiskPreventsVoting checks that voters that cannot save their votes elect no master.
func TestFullDiskPreventsVoting(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitFormed()
		for _, id := range []levels.NodeID{"n2", "n3"} {
			c.nodes[id].set(func() { c.nodes[id].fail.durable = true })
		}
		c.killAgent("n1")
		c.nodes["n1"].set(func() { clear(c.nodes["n1"].active) })
		c.requireSingleMaster(5 * testLease)
		if nodes := c.servingNodes(); len(nodes) != 0 {
			t.Errorf("%v is master, and no vote can have been written", nodes)
		}
		status := c.nodes["n2"].agent.Status()
		if !strings.Contains(strings.Join(status.Problems, "; "), "/var/lib/cssc writable") {
			t.Errorf("problems %q, want what to do", status.Problems)
		}
		for _, id := range []levels.NodeID{"n2", "n3"} {
			c.nodes[id].set(func() { c.nodes[id].fail.durable = false })
		}
		c.nodes["n2"].waitStatus("a master", func(s *levels.Status) bool { return s.Master != "" })
	})
}
