package agent

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

func TestPlanKeepsTheMajority(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitFormed()
		time.Sleep(2 * time.Second)
		c.killAgent("n3")
		time.Sleep(10 * testLease)
		master, request := c.nodes["n1"].agent, levels.ApplyRequest{File: []byte(tableOf("", "n1", "n3")), DryRun: true}
		_, err := master.ApplyConfiguration(c.t.Context(), request)
		if !errors.Is(err, levels.ErrRefused) || !strings.Contains(err.Error(), "no majority, because n3 cannot be reached") {
			t.Errorf("removal of n2 while n3 is off: %v, want a refusal", err)
		}
		request.Force = true
		plan, err := master.PlanConfiguration(c.t.Context(), request)
		if err != nil || !slices.Equal(plan.Nodes(levels.ConfigStepStop), []levels.NodeID{"n2"}) {
			t.Errorf("with force: %+v, %v; want a plan that stops n2", plan, err)
		}
		request.File = []byte(tableOf("", "n1", "n3", "n2") + "vote = false\n")
		plan, err = master.PlanConfiguration(c.t.Context(), request)
		if err != nil || !strings.Contains(strings.Join(plan.Lines(), "\n"), levels.PlanWarning+"the reachable voters will be no majority") {
			t.Errorf("n2 loses its vote with force: %+v, %v; want a warning", plan, err)
		}
		request.Force = false
		_, err = master.PlanConfiguration(c.t.Context(), request)
		requireRefusal(t, "n2 loses its vote", err, "n2 must keep voting")
		c.nodes["n2"].write(tableOf("[limits]\nhistory_runs = 5\n", "n1", "n2", "n3"))
		plan, err = master.PlanConfiguration(c.t.Context(), levels.ApplyRequest{File: []byte(tableOf("", "n1", "n2"))})
		if err != nil || !slices.Equal(plan.Nodes(levels.ConfigStepReplaceEdit), []levels.NodeID{"n2"}) {
			t.Errorf("removal of n3: %+v, %v; want a plan that replaces the edit of n2", plan, err)
		}
		c.lives["n3"] = c.nodes["n3"].startAgent()
	}, withFiles)
}

// TestSilentNodeIsRemovedWithItsPermit removes a node that has fallen silent during its shutdown, as soon as the status shows that.
func TestSilentNodeIsRemovedWithItsPermit(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		c.nodes["n3"].register(":1.5", &component{name: "data", takes: 5 * testLease}, "shut:0")
		c.request("n3", machine.OperationRequested{Kind: levels.OperationShutdown, Mode: levels.ModeNoboot})
		c.killAgent("n3")
		for c.clientStatus("n1").Nodes[2].Alive {
			time.Sleep(testLease / 20)
		}
		begin := time.Now()
		if c.mustApply("n1", tableOf("", "n1", "n2")); time.Since(begin) >= testLease {
			t.Errorf("the apply has waited %v for the permit of the node that it removes", time.Since(begin))
		}
		c.lives["n3"] = c.nodes["n3"].startAgent()
	}, withFiles)
}
