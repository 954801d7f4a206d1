package agent

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/internal/decide/agreed"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

func fileWithRuns(runs int) string {
	return tableOf(fmt.Sprintf("[limits]\nhistory_runs = %d\n", runs), "n1", "n2", "n3")
}

// runsInForce returns history_runs of n1, n2 and n3.
func (c *cluster) runsInForce() []int {
	var runs []int
	for _, id := range []levels.NodeID{"n1", "n2", "n3"} {
		runs = append(runs, c.nodes[id].agent.loop.Config().Limits.HistoryRuns)
	}

	return runs
}

// TestNodesAgreeAfterCrashInDecide ends the master's agent after it has replaced its file. All nodes must end with the new
// file, without another apply.
func TestNodesAgreeAfterCrashInDecide(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		w := c.nodes["n1"]
		w.set(func() { w.dieAfterReplace = true })
		c.mustApply("n3", fileWithRuns(71))
		if err := <-c.lives["n1"].result; err != nil {
			c.t.Errorf("Run = %v, want it killed", err)
		}
		c.lives["n1"].stop()
		w.set(func() { w.dying, w.dieAfterReplace = false, false })
		c.lives["n1"] = w.startAgent()
		time.Sleep(time.Minute)
		if runs := c.runsInForce(); !slices.Equal(runs, []int{71, 71, 71}) {
			c.t.Errorf("history_runs of the nodes: %v; problems: %q", runs, w.agent.Status().Problems)
		}
	}, withFiles)
}

// isolateAtDecision cuts n1 off when it has saved the next configuration, before another node has it.
func (c *cluster) isolateAtDecision() {
	w := c.nodes["n1"]
	before := w.agent.Status().Generation
	w.set(func() {
		w.onSaveVote = func(state *election.State) {
			if saved, err := agreed.Decode(state.Value); err == nil && saved.Configuration.Generation > before {
				w.set(func() { w.onSaveVote = nil })
				c.network.isolate("n1")
			}
		}
	})
}

// TestAcceptedFileSurvivesTheMaster requires that a file is in force without the master once Apply has returned no error.
func TestAcceptedFileSurvivesTheMaster(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		c.mustApply("n1", fileWithRuns(71))
		c.network.isolate("n1")
		c.machines().cut("n1")
		time.Sleep(time.Minute)
		if runs := c.runsInForce()[1:]; !slices.Equal(runs, []int{71, 71}) {
			c.t.Errorf("Apply has succeeded, and history_runs of n2 and n3 is %v, want 71", runs)
		}
	}, withFiles)
}

// TestFailedApplyStaysUndone applies the old file again after an apply has failed with the master. The return of that
// node must not put the failed file in force.
func TestFailedApplyStaysUndone(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		c.mustApply("n1", fileWithRuns(70))
		time.Sleep(5 * time.Second)
		c.isolateAtDecision()
		if _, err := c.apply("n1", fileWithRuns(71)); !errors.Is(err, agreed.ErrUnknownOutcome) {
			c.t.Errorf("Apply on a master that is cut off = %v, want an unknown outcome", err)
		}
		h := c.machines()
		h.cut("n1")
		c.waitRole("n2", levels.RoleMaster)
		time.Sleep(time.Minute)
		c.mustApply("n2", fileWithRuns(70))
		c.network.heal()
		h.boot("n1")
		time.Sleep(time.Minute)
		if runs := c.runsInForce(); !slices.Equal(runs, []int{70, 70, 70}) {
			c.t.Errorf("history_runs of the nodes: %v, want 70, which was applied last", runs)
		}
	}, withFiles)
}

// TestUndoDuringLoad applies the old file again while the nodes still load the new one.
func TestUndoDuringLoad(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		c.mustApply("n1", fileWithRuns(70))
		time.Sleep(5 * time.Second)
		for _, w := range c.nodes {
			w.set(func() { w.reloadTime = time.Second })
		}
		c.mustApply("n1", fileWithRuns(71))
		c.mustApply("n1", fileWithRuns(70))
		time.Sleep(time.Minute)
		if runs := c.runsInForce(); !slices.Equal(runs, []int{70, 70, 70}) {
			c.t.Errorf("history_runs of the nodes: %v, want 70, which was applied last", runs)
		}
	}, withFiles)
}

// TestMasterServesWithNewestFile requires that a node which has missed a file starts no unit of the master with the old
// one, since its voter has the new one.
func TestMasterServesWithNewestFile(t *testing.T) {
	const witness = "eligible = false\n"
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		c.mustApply("n1", fileWithRuns(70)+witness)
		time.Sleep(5 * time.Second)
		h := c.machines()
		h.powerOff("n2")
		c.mustApply("n1", fileWithRuns(71)+witness)
		time.Sleep(time.Minute)
		h.cut("n1")
		c.nodes["n2"].reloadTime = 3 * testLease
		h.boot("n2")
		h.run("n2 serves", func() bool { return len(c.servingNodes()) == 1 })
		if runs := c.runsInForce()[1]; runs != 71 {
			c.t.Errorf("n2 serves with history_runs %d, want 71", runs)
		}
	}, withFiles)
}

// Goal: a master that installs a missed file starts the units that this adds to a lower level first.
func TestMasterKnowsTheUnitsOfTheNewestFile(t *testing.T) {
	const witness = "eligible = false\n"
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		first := c.applyAs("n1", fileWithRuns(70)+witness, levels.ApplyRequest{})
		c.rolledOut("n1", first.Generation)
		h, n2 := c.machines(), c.nodes["n2"]
		h.powerOff("n2")
		c.mustApply("n1", fileWithRuns(71)+witness)
		h.cut("n1")
		n2.set(func() {
			n2.reloadTime, n2.memberTime, n2.log = 3*testLease, time.Second, nil
			n2.generate = func() error {
				n2.members[levels.RoleTarget(levels.RoleMaster, 0)] = []string{"disk.service"}

				return nil
			}
			delete(n2.members, levels.RoleTarget(levels.RoleMaster, 0))
			n2.members[levels.RoleTarget(levels.RoleMaster, levels.Last)] = []string{"lead.service"}
		})
		h.boot("n2")
		h.run("n2 serves", func() bool { return len(c.servingNodes()) == 1 })
		if got, want := n2.serviceLog(), "start disk.service, start lead.service"; got != want {
			c.t.Errorf("the units saw %q, want %q", got, want)
		}
	}, withFiles)
}

// TestMajorityWithNewNodeElects replaces n2 by n4 while n3 is off. Later n3 and n4 are two voters of three.
func TestMajorityWithNewNodeElects(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		h := c.machines()
		h.cut("n3")
		time.Sleep(10 * testLease)
		c.mustApply("n1", tableOf("", "n1", "n2", "n3", "n4"))
		c.nodes["n4"] = c.newNode("n4")
		c.nodes["n4"].write(tableOf("", "n1", "n2", "n3", "n4"))
		h.boot("n4")
		time.Sleep(10 * testLease)
		h.powerOff("n2")
		c.mustApply("n1", tableOf("", "n1", "n3", "n4"))
		time.Sleep(10 * testLease)
		h.cut("n1")
		h.boot("n3")
		time.Sleep(time.Minute)
		if len(c.servingNodes()) != 1 {
			c.t.Errorf("no master; the voters are %v", c.recordOf("n4"))
		}
	}, withFiles, withTables)
}

// withTables lets nodes reach each other only if their node tables agree.
func withTables(c *cluster) { c.network.checksTables = true }

func (c *cluster) recordOf(id levels.NodeID) (record election.Record) {
	_ = c.nodes[id].agent.inLoop(c.t.Context(), func(l *loop) { record = l.Election.Machine.View().Record })

	return record
}

// TestApplyRemovesUnlistedVoterAfterBoot takes a dead node out of the files by hand, boots the others, and applies that
// file, as docs/troubleshooting.md advises.
func TestApplyRemovesUnlistedVoterAfterBoot(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		h := c.machines()
		for id, w := range c.nodes {
			h.cut(id)
			w.write(tableOf("", "n1", "n2"))
		}
		h.boot("n1", "n2")
		time.Sleep(10 * testLease)
		c.nodes["n2"].waitStatus("a problem", showsProblem(levels.ProblemUnlistedVoter))
		c.mustApply("n1", tableOf("", "n1", "n2"))
		time.Sleep(time.Minute)
		if record := c.recordOf("n1"); len(record.Voters) != 2 {
			c.t.Errorf("the voters are %v, want n1 and n2; problems: %q", record, c.nodes["n1"].agent.Status().Problems)
		}
	}, withFiles)
}

// TestLastMajorityElectsAgain shuts the witness and the master down in order while the third node is lost. Both boot again.
func TestLastMajorityElectsAgain(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		c.mustApply("n1", fileWithRuns(70)+"eligible = false\n")
		time.Sleep(5 * time.Second)
		h := c.machines()
		h.cut("n2")
		time.Sleep(10 * testLease)
		h.powerOff("n3")
		c.request("n1", machine.OperationRequested{Kind: levels.OperationShutdown, Mode: levels.ModePoweroff, Force: true})
		h.run("n1 is off", func() bool { return h.off["n1"] })
		h.boot("n1", "n3")
		time.Sleep(time.Minute)
		if len(c.servingNodes()) != 1 {
			c.t.Errorf("no master; the voters are %v", c.recordOf("n1"))
		}
	}, withFiles)
}
