package agent

import (
	"errors"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/agent/internal/journal"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// hardware boots the nodes of a cluster again after a reboot, and keeps them off after a poweroff.
type hardware struct {
	*cluster

	seen map[levels.NodeID]int       // reboots and poweroffs that were performed
	back map[levels.NodeID]time.Time // when it boots
	off  map[levels.NodeID]bool      // stays off
	down []string                    // "n3 reboot", in order
	most int                         // maximum number of nodes that were off at a time
}

func (c *cluster) machines() *hardware {
	return &hardware{
		cluster: c, seen: map[levels.NodeID]int{}, back: map[levels.NodeID]time.Time{}, off: map[levels.NodeID]bool{},
	}
}

const bootTime = 20 * time.Second

// run lets time pass until the condition holds. It fails after an hour.
func (h *hardware) run(what string, holds func() bool) {
	h.t.Helper()
	for limit := time.Now().Add(time.Hour); time.Now().Before(limit); time.Sleep(20 * time.Millisecond) {
		for _, id := range []levels.NodeID{"n1", "n2", "n3"} {
			h.follow(id)
		}
		if nodes := h.servingNodes(); len(nodes) > 1 {
			h.t.Fatalf("the master's unit runs on %v at once", nodes)
		}
		h.most = max(h.most, len(h.off))
		if holds() {
			return
		}
	}
	for id, w := range h.nodes {
		w.set(func() { h.t.Logf("%s: %v\n%s", id, w.agent.Status().Operations, strings.Join(w.journal, "\n")) })
	}
	h.t.Fatalf("never came: %s; down so far: %v", what, h.down)
}

// follow performs the reboots and poweroffs that a node has requested.
func (h *hardware) follow(id levels.NodeID) {
	w := h.nodes[id]
	if h.off[id] {
		if back := h.back[id]; !back.IsZero() && time.Now().After(back) {
			delete(h.off, id)
			h.lives[id] = w.startAgent()
		}

		return
	}
	var ending levels.Mode
	w.set(func() {
		if len(w.endings) > h.seen[id] {
			ending = w.endings[h.seen[id]]
			h.seen[id]++
		}
	})
	if ending == levels.ModeNone {
		return
	}
	h.down = append(h.down, string(id)+" "+ending.String())
	h.cut(id)
	if ending == levels.ModeReboot {
		h.back[id] = time.Now().Add(bootTime)
	} else {
		h.back[id] = time.Time{}
	}
}

// cut cuts the power of a node until the test boots it.
func (h *hardware) cut(id levels.NodeID) {
	w := h.nodes[id]
	h.killAgent(id)
	h.off[id] = true
	w.set(func() {
		clear(w.active)
		w.boots++
		w.inhibited = false
	})
	if err := os.RemoveAll(w.dir + "/run"); err != nil {
		h.t.Fatal(err)
	}
}

// rolling returns the newest rolling reboot in the status of n1.
func (c *cluster) rolling() levels.OperationView {
	status := c.nodes["n1"].agent.Status()
	if status == nil {
		return levels.OperationView{}
	}
	for _, view := range slices.Backward(status.Operations) {
		if view.Kind == levels.OperationRollingReboot {
			return view
		}
	}

	return levels.OperationView{}
}

func (c *cluster) journalHas(node levels.NodeID, part string) bool {
	found := false
	c.nodes[node].set(func() { found = strings.Contains(strings.Join(c.nodes[node].journal, "\n"), part) })

	return found
}

// waitPermits waits until the master grants permits.
func (c *cluster) waitPermits() {
	c.t.Helper()
	c.waitFormed()
	time.Sleep(2 * time.Second)
}

// TestClusterShutdownEndsInOrder checks that spare, vice and master leave in this order, and that the master keeps its
// quorum while its services stop.
func TestClusterShutdownEndsInOrder(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		m := c.machines()
		c.nodes["n1"].register(":1.5", &component{name: "data", takes: 5 * testLease}, "demote:0")
		id, err := c.requestOn("n3", "", machine.OperationRequested{Kind: levels.OperationClusterShutdown, Mode: levels.ModePoweroff, Reason: "move"})
		if err != nil || id < remoteBase {
			t.Fatalf("asked on n3: %d, %v", id, err)
		}
		m.run("all are off", func() bool {
			if c.nodes["n1"].agent.Status().Role == levels.RoleMaster && !c.nodes["n1"].agent.Status().Quorate {
				t.Fatal("the master has lost its majority")
			}
			for _, id := range []levels.NodeID{"n2", "n3"} {
				if state := c.nodes[id].agent.Status().State; !state.HasLeft() && len(m.servingNodes()) == 0 {
					t.Fatalf("%s is %v after the end of the master's service", id, state)
				}
			}

			return len(m.down) == 3
		})
		if m.down[0] != "n3 poweroff" || m.most != 3 {
			t.Errorf("down in the order %v", m.down)
		}
		serviceLog := c.nodes["n1"].serviceLog()
		if !strings.Contains(serviceLog, "call data demote:0, stop lead.service") || c.journalHas("n1", journal.MembersKilled.ID) {
			t.Errorf("the master's services saw %s", serviceLog)
		}
		if !c.journalHas("n2", "stays a voter until n1 has stopped") {
			t.Error("the vice did not stay a voter")
		}
		for _, id := range []levels.NodeID{"n2", "n3"} {
			if starts := c.nodes[id].starts["lead.service"]; starts != 0 {
				t.Errorf("%s was promoted %d times on the way down", id, starts)
			}
		}
	})
}

// TestClusterShutdownWithReboot checks that all nodes return, and that none gets a role before the last one has left.
func TestClusterShutdownWithReboot(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		m := c.machines()
		if _, err := c.requestOn("n1", "", machine.OperationRequested{Kind: levels.OperationClusterShutdown}); err != nil {
			t.Fatal(err)
		}
		m.run("all have gone down", func() bool { return len(m.down) == 3 })
		for id, w := range c.nodes {
			if id != "n1" && w.starts["lead.service"] != 0 {
				t.Errorf("%s was promoted %d times on the way down", id, w.starts["lead.service"])
			}
		}
		m.run("the cluster is back", func() bool { return len(m.off) == 0 && len(m.servingNodes()) == 1 })
		for id, w := range c.nodes {
			if w.boots != 1 {
				t.Errorf("%s booted %d times, want once", id, w.boots)
			}
		}
	})
}

func TestPlanWarnsIfTheNodeCannotLeadAgain(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitRole("n2", levels.RoleVice)
		time.Sleep(2 * time.Second) // until the master grants permits
		h := c.machines()
		lastLine := func(kind levels.OperationKind) string {
			_, plan, err := c.nodes["n1"].agent.Operation(c.t.Context(), machine.OperationRequested{Kind: kind, Mode: levels.ModeReboot, DryRun: true})
			if err != nil {
				c.t.Fatal(err)
			}

			return plan[len(plan)-1]
		}
		if line := lastLine(levels.OperationShutdown); line != "reboot" {
			c.t.Errorf("with the vice, the plan ends with %q", line)
		}
		h.cut("n2")
		c.nodes["n1"].waitStatus("the silence of n2", func(s *levels.Status) bool { return !s.Nodes[1].Alive })
		for _, kind := range []levels.OperationKind{levels.OperationShutdown, levels.OperationClusterShutdown} {
			line := lastLine(kind)
			if !strings.HasPrefix(line, "warning: n1 cannot become master") || !strings.HasSuffix(line, "first on n1: cssc failover --fenced n2") {
				c.t.Errorf("without the vice, the plan of %v ends with %q", kind, line)
			}
		}
		h.boot("n2")
	}, func(c *cluster) {
		for _, w := range c.nodes {
			w.config.Nodes[2].Vote = false
		}
	})
}

// TestRollingReboot checks that the nodes reboot one at a time, the master last and after a switchover. The next boot
// of the coordinator must report the operation as done.
func TestRollingReboot(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		m := c.machines()
		_, plan, err := c.nodes["n1"].agent.OperationOn(c.t.Context(), "", machine.OperationRequested{Kind: levels.OperationRollingReboot, DryRun: true})
		if err != nil || len(plan) != 4 || !strings.HasPrefix(plan[0], "n3 (spare): reboot") {
			t.Fatalf("plan %q, %v", plan, err)
		}
		id, err := c.requestOn("n1", "", machine.OperationRequested{Kind: levels.OperationRollingReboot, Reason: "kernel"})
		if err != nil {
			t.Fatal(err)
		}
		m.run("it is over", func() bool {
			view := c.rolling()

			return len(m.down) == 3 && len(m.off) == 0 && view.Result != levels.ResultRunning
		})
		view := c.rolling()
		if view.Result != levels.ResultDone || view.ID != id || view.Reason != "kernel" {
			t.Errorf("it ended %+v", view)
		}
		if want := []string{"n3 reboot", "n2 reboot", "n1 reboot"}; !slices.Equal(m.down, want) || m.most != 1 {
			t.Errorf("down %v, %d at once; want %v, one at a time", m.down, m.most, want)
		}
		if term := c.nodes["n1"].agent.Status().Term; term != 2 {
			t.Errorf("term %d, want 2: one switchover", term)
		}
		if _, err := c.requestOn("n1", "n3", machine.OperationRequested{Kind: levels.OperationDisqualify}); err != nil {
			t.Errorf("an operation after it: %v", err)
		}
	})
}

// TestRollingRebootSurvivesAgentRestart kills the agent of the coordinator while the spare is off, and while a request
// to it is open.
func TestRollingRebootSurvivesAgentRestart(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		m := c.machines()
		if _, err := c.requestOn("n1", "", machine.OperationRequested{Kind: levels.OperationRollingReboot}); err != nil {
			t.Fatal(err)
		}
		for _, moment := range []int{0, 1} {
			m.run("the moment", func() bool { return len(m.down) >= moment })
			c.killAgent("n1")
			time.Sleep(200 * time.Millisecond)
			c.lives["n1"] = c.nodes["n1"].startAgent()
		}
		m.run("it is over", func() bool {
			view := c.rolling()

			return len(m.down) == 3 && len(m.off) == 0 && view.Result == levels.ResultDone
		})
	})
}

// TestSecondOperationIsRejected checks that every node refuses a second operation and names the first one.
func TestSecondOperationIsRejected(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		c.nodes["n3"].register(":1.5", &component{name: "slow", takes: time.Minute}, "disqualify:1")
		first, err := c.requestOn("n2", "n3", machine.OperationRequested{Kind: levels.OperationDisqualify})
		if err != nil {
			t.Fatal(err)
		}
		time.Sleep(10 * time.Second)
		for _, where := range []levels.NodeID{"n1", "n2"} {
			_, err := c.requestOn(where, where, machine.OperationRequested{Kind: levels.OperationShutdown, Mode: levels.ModeReboot})
			if !errors.Is(err, levels.ErrOperationInProgress) ||
				!strings.Contains(err.Error(), "disqualify of n3 by uid 0 on n2, for 10s, at disqualify level 1") {
				t.Errorf("a shutdown of %s = %v", where, err)
			}
		}
		if _, err := c.requestOn("n1", "", machine.OperationRequested{Kind: levels.OperationRollingReboot}); !errors.Is(err, levels.ErrOperationInProgress) {
			t.Errorf("a rolling reboot = %v", err)
		}
		c.ends("n2", first, levels.ResultDone)
		time.Sleep(time.Second)
		c.requireDoneOn("n2", "n3", machine.OperationRequested{Kind: levels.OperationQualify})
	})
}

// TestPermitSurvivesMasterFailure checks that a new master knows the operation in progress.
func TestPermitSurvivesMasterFailure(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		c.nodes["n3"].register(":1.5", &component{name: "slow", takes: time.Minute}, "disqualify:1")
		if _, err := c.requestOn("n3", "n3", machine.OperationRequested{Kind: levels.OperationDisqualify}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		c.machines().cut("n1")
		c.waitRole("n2", levels.RoleMaster)
		forced := machine.OperationRequested{Kind: levels.OperationSwitchover, Force: true} // else the lack of a successor comes first
		if _, err := c.requestOn("n2", "n2", forced); !errors.Is(err, levels.ErrOperationInProgress) ||
			!strings.Contains(err.Error(), "disqualify of n3") {
			t.Errorf("a switchover under the new master = %v", err)
		}
		c.nodes["n3"].waitStatus("the lock ends", func(s *levels.Status) bool { return s.Role == levels.RoleOffline })
		time.Sleep(time.Second)
		if _, err := c.requestOn("n3", "n3", machine.OperationRequested{Kind: levels.OperationQualify}); err != nil {
			t.Errorf("an unlock after it = %v", err)
		}
	})
}

// TestPermitEndsWithItsOwner cuts the power of the node that has the permit.
func TestPermitEndsWithItsOwner(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		c.nodes["n3"].register(":1.5", &component{name: "slow", takes: time.Minute}, "disqualify:1")
		if _, err := c.requestOn("n1", "n3", machine.OperationRequested{Kind: levels.OperationDisqualify}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		c.machines().cut("n3")
		c.nodes["n1"].waitStatus("n1 misses n3", func(s *levels.Status) bool { return !s.Nodes[2].MayAnswer() })
		time.Sleep(time.Second)
		c.requireDoneOn("n1", "n2", machine.OperationRequested{Kind: levels.OperationDisqualify})
		if !c.journalHas("n1", "the permit of n3 for disqualify has ended: n3 is lost") {
			t.Error("the journal does not say why")
		}
	})
}

// TestOperationsWithoutMaster checks that a planned shutdown and an unlock work without a quorum, and that a lock is
// refused.
func TestOperationsWithoutMaster(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		c.requireDoneOn("n3", "n3", machine.OperationRequested{Kind: levels.OperationDisqualify})
		m := c.machines()
		m.cut("n1")
		m.cut("n2")
		c.nodes["n3"].waitStatus("headless", func(s *levels.Status) bool { return s.Headless })
		begin := time.Now()
		if _, err := c.requestOn("n3", "n3", machine.OperationRequested{Kind: levels.OperationQualify}); err != nil || time.Since(begin) > 6*time.Second {
			t.Errorf("an unlock = %v after %v", err, time.Since(begin))
		}
		c.nodes["n3"].waitStatus("unlocked", func(s *levels.Status) bool { return s.Qualified && s.Run == nil })
		if _, err := c.requestOn("n3", "n3", machine.OperationRequested{Kind: levels.OperationDisqualify}); !errors.Is(err, levels.ErrRefused) ||
			!strings.Contains(err.Error(), "no majority of the voters answers") {
			t.Errorf("a lock = %v", err)
		}
		if _, err := c.requestOn("n3", "n3", machine.OperationRequested{Kind: levels.OperationShutdown, Mode: levels.ModeHalt}); err != nil {
			t.Errorf("a shutdown = %v", err)
		}
		m.run("n3 halts", func() bool { return slices.Contains(m.down, "n3 halt") })
		if !c.journalHas("n3", "it has no permit") {
			t.Error("the journal does not say that it began without a permit")
		}
	})
}

// TestVoteRetentionSurvivesAgentRestart kills the agent of a vice that has shut down and keeps voting.
func TestVoteRetentionSurvivesAgentRestart(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		m := c.machines()
		c.nodes["n1"].register(":1.5", &component{name: "data", takes: 5 * testLease}, "demote:0")
		if _, err := c.requestOn("n1", "", machine.OperationRequested{Kind: levels.OperationClusterShutdown, Mode: levels.ModePoweroff}); err != nil {
			t.Fatal(err)
		}
		m.run("the vice stays", func() bool { return c.journalHas("n2", "stays a voter until n1 has stopped") })
		c.killAgent("n2")
		time.Sleep(200 * time.Millisecond)
		c.lives["n2"] = c.nodes["n2"].startAgent()
		m.run("all are off", func() bool { return len(m.down) == 3 })
		if c.journalHas("n1", journal.MembersKilled.ID) || c.journalHas("n1", "lost=true") {
			t.Error("the master lost its lease, and its members were killed")
		}
	})
}

// TestClusterShutdownWithoutReboot checks that the cluster returns when its nodes are started, also if one is started
// while it keeps voting.
func TestClusterShutdownWithoutReboot(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		c.nodes["n1"].register(":1.5", &component{name: "data", takes: 5 * testLease}, "demote:0")
		id, err := c.requestOn("n1", "", machine.OperationRequested{Kind: levels.OperationClusterShutdown, Mode: levels.ModeNoboot})
		if err != nil {
			t.Fatal(err)
		}
		c.nodes["n2"].waitStatus("the vice is down", func(s *levels.Status) bool { return s.State == levels.StateDown })
		if _, err := c.requestOn("n2", "n2", machine.OperationRequested{Kind: levels.OperationStart}); err != nil {
			t.Fatal(err)
		}
		c.ends("n1", id, levels.ResultDone)
		if state := c.nodes["n1"].agent.Status().State; state != levels.StateDown {
			t.Errorf("n1 is %s, want down", state)
		}
		for _, id := range []levels.NodeID{"n1", "n3"} {
			if _, err := c.requestOn(id, id, machine.OperationRequested{Kind: levels.OperationStart}); err != nil {
				t.Fatal(err)
			}
		}
		for _, id := range []levels.NodeID{"n1", "n2", "n3"} {
			c.nodes[id].waitStatus(string(id)+" is back", func(s *levels.Status) bool { return s.State == levels.StateUp && s.Master != "" && s.Run == nil })
		}
		c.requireSingleMaster(2 * testLease)
		if nodes := c.servingNodes(); len(nodes) != 1 {
			t.Errorf("the master's unit runs on %v, want one", nodes)
		}
	})
}

// TestClusterShutdownIncludesRejoinedNodes checks that a shutdown of all nodes includes one that gossip still reports
// as left.
func TestClusterShutdownIncludesRejoinedNodes(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		c.requireDoneOn("n3", "n3", machine.OperationRequested{Kind: levels.OperationShutdown, Mode: levels.ModeNoboot})
		net := c.nodes["n1"].network
		net.mu.Lock()
		net.stuck = map[levels.NodeID]levels.GossipState{"n3": {Node: "n3", State: levels.StateDown, Left: true}}
		net.mu.Unlock()
		c.nodes["n1"].waitStatus("n3 has left", func(s *levels.Status) bool { return !s.Nodes[2].Alive })
		if _, err := c.requestOn("n3", "n3", machine.OperationRequested{Kind: levels.OperationStart}); err != nil {
			t.Fatal(err)
		}
		c.nodes["n3"].waitStatus("n3 is back", func(s *levels.Status) bool { return s.State == levels.StateUp && s.Run == nil })
		c.nodes["n1"].waitStatus("n1 has heard it", func(s *levels.Status) bool { return s.Nodes[2].Alive })
		c.requireDoneOn("n1", "", machine.OperationRequested{Kind: levels.OperationClusterShutdown, Mode: levels.ModeNoboot})
		for _, id := range []levels.NodeID{"n1", "n2", "n3"} {
			if state := c.nodes[id].agent.Status().State; state != levels.StateDown {
				t.Errorf("%s is %s, want down", id, state)
			}
		}
	})
}
