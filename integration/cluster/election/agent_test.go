//go:build integration

package election_test

import (
	"errors"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/history"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestFailedAgentLosesRole removes the agent's program and kills the agent. The guard ends the master's
// services at the end of the lease, and the vice takes over. With the program restored, the node rejoins.
func TestFailedAgentLosesRole(t *testing.T) {
	t.Parallel()
	f := harness.NewCluster(t, 3, 2*time.Second)
	for range harness.Trials() {
		before := f.WaitStable()
		old := before.Master
		f.Fault("agent of the master killed for good")
		old.Run(t, "mv", harness.AgentFile, harness.AgentFile+".away")
		old.Signal(t, harness.AgentUnit, "KILL")
		f.WaitViceTakeover(before, f.Without(old))
		if harness.NodeOf(t, old).Active(history.Lead + ".service") {
			t.Errorf("the recorder on %s is still active without its agent", old.Name)
		}
		old.Run(t, "mv", harness.AgentFile+".away", harness.AgentFile)
		f.WriteRecord(history.Heal, "-", "")
		f.WaitRoles()
	}
}

// TestStoppedAgentOfTheMaster stops the agent by SIGSTOP. A stop for part of the lease changes nothing,
// though from half of it the master may begin to cease. After a longer one the guard has ended the master's
// services in time, another node is master, and the resumed agent notices that before it acts.
func TestStoppedAgentOfTheMaster(t *testing.T) {
	t.Parallel()
	f := harness.NewCluster(t, 3, 2*time.Second)
	for range harness.Trials() {
		for _, leases := range stopsInLeases() {
			before, recorders := f.WaitStable(), f.RecorderProcesses()
			f.Fault("agent of the master stopped for %v leases", leases)
			before.Master.Signal(t, harness.AgentUnit, "STOP")
			f.SleepLeases(leases)
			before.Master.Signal(t, harness.AgentUnit, "CONT")
			f.WriteRecord(history.Heal, "-", "")
			changedIfLong(f, leases, before, recorders)
		}
	}
}

// stopsInLeases returns how long processes are stopped, in leases.
func stopsInLeases() []float64 { return []float64{0.25, 0.5, 1, 2, 3} }

// changedIfLong checks the cluster after the master was stopped: a short stop keeps the term, a long one
// changes it. In between, the time since the last renewal decides.
func changedIfLong(c *harness.Cluster, leases float64, before harness.Roles, recorders []string) {
	c.T.Helper()
	switch after := c.WaitRoles(); {
	case leases < 0.5:
		c.RequireUnchanged(before, recorders)
	case leases >= 1 && after.Term <= before.Term:
		c.T.Errorf("stopped for %v leases: %s leads in term %d, before it %s in term %d; want a higher term",
			leases, after.Master.Name, after.Term, before.Master.Name, before.Term)
	}
}

// TestGuardRestartChangesNothing kills the guard. The agent continues, and the restarted guard ends the
// services when the agent dies permanently.
func TestGuardRestartChangesNothing(t *testing.T) {
	t.Parallel()
	f := harness.NewCluster(t, 3, 2*time.Second)
	before, recorders := f.WaitStable(), f.RecorderProcesses()
	f.Fault("guard of the master killed")
	before.Master.Signal(t, harness.GuardUnit, "KILL")
	lab.Eventually(t, harness.SettleLimit, "the guard to be back", func() error {
		if !harness.NodeOf(t, before.Master).Active(harness.GuardUnit) {
			return errors.New("it is not active")
		}

		return nil
	})
	f.RequireUnchanged(before, recorders)
	f.Fault("then its agent stopped")
	before.Master.Signal(t, harness.AgentUnit, "STOP")
	f.WaitViceTakeover(before, f.Without(before.Master))
	before.Master.Signal(t, harness.AgentUnit, "CONT")
	f.WaitRoles()
}
