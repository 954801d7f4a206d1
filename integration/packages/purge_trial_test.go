//go:build integration && trials

package packages_test

import (
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestTrialPurgeOnAllNodesAtOnce removes the package as a playbook does. The cluster runs one shutdown at a time.
func TestTrialPurgeOnAllNodesAtOnce(t *testing.T) {
	c := harness.NewStoppedCluster(t, lab.ClusterConfig{Size: 3, Packages: lab.NewerVersion}, 4*time.Second)
	c.Boot(t)
	c.WaitStable()
	c.Fault("the package is removed from all nodes")
	var removals sync.WaitGroup
	for _, node := range c.Members() {
		removals.Go(func() {
			if output, code, err := node.Exec(node.Apt("purge", "cssc-agent")...); err != nil || code != 0 {
				t.Errorf("%s: status %d (%v):\n%s", node.Name, code, err, output)
			}
		})
	}
	removals.Wait()
}

// TestTrialRemovalLeavesEachServiceInOnePlace removes the package where no agent can hand a role over.
func TestTrialRemovalLeavesEachServiceInOnePlace(t *testing.T) {
	const unit = `stand\x2dby.service`
	c := harness.NewStoppedCluster(t, lab.ClusterConfig{Size: 3, Packages: lab.NewerVersion}, 4*time.Second)
	for _, node := range c.Members() {
		node.WriteFile(t, "/etc/systemd/system/"+unit, "[Service]\nExecStart=/bin/sleep infinity\n[Install]\nRequiredBy=cssc-vice-1.target\n")
		if err := lab.Enable(node, unit); err != nil {
			t.Fatal(err)
		}
	}
	c.Boot(t)
	roles := c.WaitStable()
	master, vice := roles.Master, roles.Vice
	requireRefusalInPause(t, master)
	master.Run(t, "cssc", "resume", "--yes")

	c.Fault("the package is removed from a vice without an agent")
	vice.Run(t, "systemctl", "stop", harness.AgentUnit)
	vice.Run(t, "systemctl", "is-active", unit)
	vice.Run(t, vice.Apt("remove", "cssc-agent")...)
	if harness.NodeOf(t, vice).Active(unit) {
		t.Errorf("%s still runs on the former vice", unit)
	}
	harness.Shell(t, vice, "test ! -e /run/cssc/role/vice && test ! -e /run/cssc/role.env")
	master.Run(t, master.Apt("remove", "cssc-agent")...)
}

// TestTrialRemovalFromAPausedClusterOfOne
//
// Goal: a pause refuses the removal only where it prevents a handover.
// Method: the package is removed from the only node of a paused cluster.
func TestTrialRemovalFromAPausedClusterOfOne(t *testing.T) {
	c := harness.NewStoppedCluster(t, lab.ClusterConfig{Size: 1, Packages: lab.NewerVersion}, 4*time.Second)
	c.Boot(t)
	master := c.WaitStable().Master
	master.Run(t, "cssc", "pause")
	master.Run(t, master.Apt("remove", "cssc-agent")...)
	harness.Shell(t, master, "! systemctl is-active cssc-master.target")
}

// TestTrialRemovalFromAPausedSoleVoter
//
// Goal: a master with the only vote is not taken for a cluster of one.
// Method: the other node of a pair has shut down, and so given up its vote.
func TestTrialRemovalFromAPausedSoleVoter(t *testing.T) {
	c := harness.NewStoppedCluster(t, lab.ClusterConfig{Size: 2, Packages: lab.NewerVersion}, 4*time.Second)
	c.Boot(t)
	roles := c.WaitStable()
	roles.Vice.Run(t, "cssc", "shutdown", "--noboot", "--yes")
	harness.AwaitOutput(t, roles.Master, "voters=1 ", "cssc", "status")
	requireRefusalInPause(t, roles.Master)
}

func requireRefusalInPause(t *testing.T, master *lab.Node) {
	t.Helper()
	master.Run(t, "cssc", "pause")
	if output, code, _ := master.Exec(master.Apt("remove", "cssc-agent")...); code == 0 || !strings.Contains(output, "cssc resume") {
		t.Fatalf("removal on a paused master: status %d, want a refusal:\n%s", code, output)
	}
	master.Run(t, "systemctl", "is-active", "cssc-master.target")
}
