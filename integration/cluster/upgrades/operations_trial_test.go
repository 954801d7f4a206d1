//go:build integration && trials

package upgrades_test

import (
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestTrialOperationsBesideTheLastRelease
//
// Goal: with one node of each version, a patch day and the command for a UPS work. The rolling reboot makes the old node master.
func TestTrialOperationsBesideTheLastRelease(t *testing.T) {
	t.Parallel()
	u := newUpgradeCluster(t, 2)
	before := u.WaitStable()
	upgraded, old := before.Master, before.Vice
	u.change(upgraded, u.current)
	u.RequireSameMaster(before)
	for _, node := range u.Members() {
		node.WriteFile(t, "/etc/systemd/system/patch.service", "[Service]\nType=oneshot\nExecStart=/bin/true\n")
	}

	powerOff := func() {
		u.Fault("power failure")
		_, _, _ = upgraded.Exec("cssc", "shutdown", "--all", "--poweroff", "--force", "--yes") // the node may end first
		requireExits(u, lab.PoweredOff, old, upgraded)
	}
	u.Fault("rolling reboot")
	harness.AwaitSuccess(t, upgraded, "cssc reboot --rolling --yes --no-wait --run patch")
	for _, node := range []*lab.Node{old, upgraded} {
		requireExits(u, lab.Rebooted, node)
		u.Boot(t, node)
	}
	harness.AwaitSuccess(t, upgraded, "cssc operations | grep 'rolling-reboot.*done\\s*-$'")
	u.WaitStable()
	powerOff()

	u.Boot(t)
	if u.WaitStable().Master != upgraded {
		harness.AwaitSuccess(t, old, "cssc switchover --yes")
	}
	u.WaitStable()
	powerOff()
}

func requireExits(u *upgradeCluster, want lab.Exit, nodes ...*lab.Node) {
	u.T.Helper()
	for _, node := range nodes {
		if exit := node.WaitExitWithin(u.T, harness.SettleLimit); exit != want {
			u.T.Fatalf("%s %v, want: %v", node.Name, exit, want)
		}
	}
}
