//go:build integration && trials

package operations_test

import (
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestTrialEveryEndingOfAllNodes shuts the whole cluster down with each mode except poweroff, and waits for the
// complete cluster after each. A forced shutdown passes a lost node. Then the coordinator loses its power
// during a shutdown of all nodes, and during a rolling reboot: the others continue as a cluster, and both the
// command and the coordinator report the failure with its reason.
func TestTrialEveryEndingOfAllNodes(t *testing.T) {
	t.Parallel()
	f := harness.NewStoppedCluster(t, lab.ClusterConfig{Size: 3}, harness.CalmLease)
	installSlowStop(f)
	f.Boot(t)
	allNoboot(f)
	allReboot(f)
	allByForce(f)
	coordinatorDiesInShutdown(f)
	coordinatorDiesInRolling(f)

	s := f.WaitStable()
	f.Fault("halt of all")
	s.Vice.Run(t, "cssc", "shutdown", "--all", "--halt", "--yes", "--no-wait")
	for _, node := range f.Members() {
		if exit := node.WaitExit(t); exit != lab.PoweredOff {
			t.Errorf("%s %v, want it halted", node.Name, exit)
		}
	}
}
