package agent

import (
	"errors"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// soon is less than the time for which a new master delays permits.
const soon = 500 * time.Millisecond

// requireQuickRequest starts an operation and fails if that takes longer than soon.
func (c *cluster) requireQuickRequest(asker, node levels.NodeID, kind levels.OperationKind) {
	c.t.Helper()
	began := time.Now()
	id, err := c.requestOn(asker, node, machine.OperationRequested{Kind: kind})
	if took := time.Since(began); err != nil || took > soon {
		c.t.Errorf("%v asked on %s: %v after %v, want it begun within %v", kind, asker, err, took, soon)
	}
	c.ends(asker, id, levels.ResultDone)
}

// TestOperationsWaitForNewMaster checks that an idle cluster grants permits at once after a restart of the master's
// agent and after a switchover.
func TestOperationsWaitForNewMaster(t *testing.T) {
	restarts := map[string]func(c *cluster){
		"killed":    func(c *cluster) { c.killAgent("n1") },
		"restarted": func(c *cluster) { c.lives["n1"].end() },
	}
	for name, stop := range restarts {
		t.Run(name, func(t *testing.T) {
			runClusterTest(t, func(c *cluster) {
				c.waitPermits()
				stop(c)
				time.Sleep(300 * time.Millisecond)
				c.lives["n1"] = c.nodes["n1"].startAgent()
				c.waitRole("n1", levels.RoleMaster)
				c.requireQuickRequest("n1", "", levels.OperationSwitchover)
				c.requireQuickRequest("n1", "", levels.OperationDisqualify)
				c.requireQuickRequest("n3", "n1", levels.OperationQualify)
			}, delayGossip)
		})
	}
}

// TestNewMasterGrantsNoSecondPermit checks that a master whose agent was killed still knows an operation in progress on
// another node.
func TestNewMasterGrantsNoSecondPermit(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		c.nodes["n3"].register(":1.5", &component{name: "data", takes: time.Minute}, "disqualify:0")
		c.request("n3", machine.OperationRequested{Kind: levels.OperationDisqualify})
		c.killAgent("n1")
		time.Sleep(300 * time.Millisecond)
		c.lives["n1"] = c.nodes["n1"].startAgent()
		c.waitRole("n1", levels.RoleMaster)
		if _, err := c.requestOn("n1", "", machine.OperationRequested{Kind: levels.OperationSwitchover}); !errors.Is(err, levels.ErrOperationInProgress) {
			t.Errorf("the switchover: %v, want it refused for the lock", err)
		}
	})
}
