//go:build integration

package timing_test

import (
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/fixture"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestUpgradeOfAClusterChangesNothing upgrades node by node, the master first, and downgrades the master.
// Roles, term and service processes stay.
func TestUpgradeOfAClusterChangesNothing(t *testing.T) {
	var builds sync.WaitGroup // this test runs alone, and one build uses one CPU
	for _, version := range []string{lab.OlderVersion, lab.NewerVersion} {
		builds.Go(func() { _, _ = lab.Packages(lab.Deb, version) }) // InstallPackages reports the error
	}
	builds.Wait()
	f := harness.NewStoppedCluster(t, lab.ClusterConfig{Size: 3, Packages: lab.OlderVersion}, 4*time.Second)
	f.Boot(t)
	before := f.WaitStable()
	recorderProcesses := f.RecorderProcesses()
	for _, node := range slices.Concat([]*lab.Node{before.Master, before.Vice}, f.Spares(before)) {
		guard := node.Run(t, "systemctl", "show", "-P", "InvocationID", harness.GuardUnit)
		f.Fault("%s is upgraded", node.Name)
		node.InstallPackages(t, lab.NewerVersion, "cssc", "cssc-agent")
		fixture.WaitVersion(harness.NodeOf(t, node), lab.NewerVersion)
		f.RequireUnchanged(before, recorderProcesses)
		if now := node.Run(t, "systemctl", "show", "-P", "InvocationID", harness.GuardUnit); now == guard || !harness.NodeOf(t, node).Active(harness.GuardUnit) {
			t.Errorf("the guard of %s is not a new one", node.Name)
		}
	}
	f.Fault("the master is downgraded")
	before.Master.InstallPackages(t, lab.OlderVersion, "cssc", "cssc-agent")
	fixture.WaitVersion(harness.NodeOf(t, before.Master), lab.OlderVersion)
	f.RequireUnchanged(before, recorderProcesses)
	f.RequireNoProblems()
	f.WaitSameState()
	t.Logf("what the agent of the master says:\n%s", before.Master.Journal(t, "-u", harness.AgentUnit, "-o", "short-precise"))

	f.Fault("the package is removed from the master")
	before.Master.Run(t, before.Master.Apt("purge", "cssc-agent")...)
	f.WaitViceTakeover(before, f.Without(before.Master))
}
