//go:build integration

package timing_test

import (
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/history"
	"github.com/cssc-ha/cssc/integration/internal/harness"
)

// TestAgentRestartWithinLeaseChangesNothing kills and restarts the agent on each role's node, and on all
// nodes at the same time. Master, vice, term and the service processes stay.
func TestAgentRestartWithinLeaseChangesNothing(t *testing.T) {
	// Three agents start on two processors, which takes long.
	f := harness.NewCluster(t, 3, 4*time.Second)
	before, recorders := f.WaitStable(), f.RecorderProcesses()
	for range harness.Trials() {
		for _, node := range f.Members() {
			f.Fault("agent of %s killed", node.Name)
			node.Signal(t, harness.AgentUnit, "KILL")
			f.RequireUnchanged(before, recorders)
		}
		f.Fault("agents of all nodes killed")
		for _, node := range f.Members() {
			node.Signal(t, harness.AgentUnit, "KILL")
		}
		f.RequireUnchanged(before, recorders)
		for _, node := range f.Members() {
			f.Fault("agent of %s restarted", node.Name)
			node.Run(t, "systemctl", "restart", harness.AgentUnit)
			f.RequireUnchanged(before, recorders)
		}
	}
}

// TestPlannedHandoversDoNotWaitForTheLease locks the master, and reboots its node. The vice becomes master as
// soon as the old master's services have stopped, long before the lease ends. The node returns without
// another change.
func TestPlannedHandoversDoNotWaitForTheLease(t *testing.T) {
	f := harness.NewCluster(t, 3, 4*time.Second)
	for range harness.Trials() {
		before := f.WaitStable()
		f.Fault("master locked")
		before.Master.Run(t, "cssc", "lock", "--yes")
		after := f.WaitViceTakeover(before, f.Without(before.Master))
		before.Master.Run(t, "cssc", "unlock")
		f.WriteRecord(history.Heal, "-", "")
		f.RequireSameMaster(after)

		before = f.WaitStable()
		f.Fault("master's node rebooted")
		before.Master.Reboot(t)
		after = f.WaitViceTakeover(before, f.Members()) // it may have returned already and be the vice
		f.WriteRecord(history.Heal, "-", "")
		f.RequireSameMaster(after)
	}
	for _, change := range history.Changes(f.Records()) {
		if change.Gap > f.Lease/2 {
			t.Errorf("%s: %v without a master, want it far below the lease of %v", change.Fault, change.Gap, f.Lease)
		}
	}
}
