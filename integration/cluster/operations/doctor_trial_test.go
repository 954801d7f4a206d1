//go:build integration && trials

package operations_test

import (
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestTrialDoctorWatchAndReportOnRealNodes runs doctor, report and watch on a cluster. A healthy cluster has no
// failed and no skipped check. Then faults are planted on a node of each suite, and a bundle is written; a
// switchover is watched; faults of the cluster follow: drift, an incomplete key rotation, a stopped guard, a
// lost node, a stopped agent.
func TestTrialDoctorWatchAndReportOnRealNodes(t *testing.T) {
	t.Parallel()
	f := harness.NewStoppedCluster(t, lab.ClusterConfig{Size: 3}, 2*time.Second)
	for _, node := range f.Members() {
		harness.NodeOf(t, node).InstallUnit("web.service", "[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/bin/true\n[Install]\nWantedBy=cssc-init-3.target\n")
	}
	f.Boot(t)
	all := f.WaitStable()
	for _, node := range f.Members()[:2] { // one of each suite
		requireHealthy(f, node)
		plantOnHost(f, node)
		requireHealthy(f, node)
		checkReport(f, node)
	}
	checkUnprivileged(f, all.Master)
	checkScreens(f)
	all = f.WaitStable()
	first, second, third := all.Master, all.Vice, f.Spares(all)[0]
	plantInCluster(f, first, second, third)
	f.Fault("power cut of the spare")
	third.PowerCut(t)
	waitDoctorResults(f, first, "a lost node", "nodes fail "+third.Name+" is down or unreachable",
		"quorum warn if "+first.Name+", the master, is lost: no quorum, 1 of 3", "quorum warn if "+second.Name+" is lost: no quorum, 1 of 3")
	f.Fault("agent of the vice stopped")
	second.Run(t, "systemctl", "stop", "cssc-agent.service")
	waitDoctorResults(f, second, "an agent that is down", "agent fail no answer from the agent: cssc-agent is not running", "quorum skip ", "configuration pass ", "logind pass ")
	second.Run(t, "systemctl", "start", "cssc-agent.service")
	third.Boot(t)
	f.WaitRoles()
	requireHealthy(f, first)
	requireHealthy(f, second)
}
