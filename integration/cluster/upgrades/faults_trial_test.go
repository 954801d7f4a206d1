//go:build integration && trials

package upgrades_test

import (
	"testing"

	"github.com/cssc-ha/cssc/integration/lab"
)

// TestTrialPowerCutDuringUpgrade lets nodes that count votes by their node table elect a master together with upgraded ones.
func TestTrialPowerCutDuringUpgrade(t *testing.T) {
	t.Parallel()
	onUpgradeCluster(t, lab.FirstRelease, 3, upgradeWithPowerCut)
}

// TestTrialUpgradeOfTwoNodes isolates the other one of two nodes before and after the upgrade. The master
// continues alone, and neither node takes over.
func TestTrialUpgradeOfTwoNodes(t *testing.T) {
	t.Parallel()
	onUpgradeCluster(t, lab.FirstRelease, 2, func(t *testing.T, u *upgradeCluster) {
		before, recorders := u.WaitStable(), u.RecorderProcesses()
		for i, node := range u.shuffled() {
			u.Fault("%s is upgraded", node.Name)
			u.change(node, u.current)
			u.RequireUnchanged(before, recorders)
			if i == 1 {
				u.WaitSameState()
			}
			u.Fault("link of two nodes cut")
			u.Isolate(t, before.Vice)
			u.SleepLeases(2)
			if view, err := before.Master.View(t.Context()); err != nil || view.Role != "master" {
				t.Errorf("the master of two, alone: got %+v (%v), want it master still", view, err)
			}
			u.HealNetwork()
			u.RequireUnchanged(before, recorders)
		}
	})
}
