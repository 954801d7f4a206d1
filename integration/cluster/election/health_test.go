//go:build integration

package election_test

import (
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestUnwellComponentMovesTheMaster lets a service of the master report that it cannot do its work. The vice must take
// over, although every unit runs, and the former master is fit again after the service has recovered.
func TestUnwellComponentMovesTheMaster(t *testing.T) {
	t.Parallel()
	f := harness.NewStoppedCluster(t, lab.ClusterConfig{Size: 3}, 2*time.Second)
	for _, node := range f.Members() {
		harness.NodeOf(t, node).InstallCallback("web", "promote:1")
	}
	f.Boot(t)
	before := f.WaitStable()
	sick := harness.NodeOf(t, before.Master)
	f.Fault("a service of the master is not well")
	sick.Run(t, "systemctl", "kill", "-s", "USR1", "web.service")
	harness.NodeOf(t, before.Vice).Await("Role", "master")
	f.RequireVice(before, f.WaitRoles())
	sick.AwaitCheck(6, "component web of web.service reported a failure: asked to fail")

	sick.Run(t, "systemctl", "kill", "-s", "USR2", "web.service")
	sick.WaitServiceLog("web well")
	sick.AwaitCheck(0, "")
}
