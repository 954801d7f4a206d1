//go:build integration && trials

package upgrades_test

import (
	"fmt"
	"testing"

	"github.com/cssc-ha/cssc/integration/history"
	"github.com/cssc-ha/cssc/integration/internal/harness"
)

// TestTrialPowerCutDuringUpgrade cuts the master's power after one or two nodes are upgraded. Both versions together elect one master.
func TestTrialPowerCutDuringUpgrade(t *testing.T) {
	t.Parallel()
	onUpgradeCluster(t, 3, func(t *testing.T, u *upgradeCluster) {
		before, cutAfter := u.WaitStable(), u.Random.IntN(2)
		for i, node := range u.shuffled() {
			u.Fault("%s is upgraded", node.Name)
			u.change(node, u.current)
			u.RequireSameMaster(before)
			if i != cutAfter {
				continue
			}
			before = u.WaitStable()
			u.Fault("power cut of the master %s", before.Master.Name)
			before.Master.PowerCut(t)
			after := u.WaitTakeover(before, u.Without(before.Master))
			u.Boot(t, before.Master)
			u.WriteRecord(history.Heal, "-", "")
			u.RequireSameMaster(after)
			before = after
		}
		u.WaitSameState()
		u.RequireSameMaster(before)
		u.pair.WaitEntries("the last upgrade")
	})
}

// onUpgradeCluster runs a test on a new cluster for each trial.
func onUpgradeCluster(t *testing.T, size int, scenario func(t *testing.T, u *upgradeCluster)) {
	t.Helper()
	for trial := range harness.Trials() {
		t.Run(fmt.Sprint(trial+1), func(t *testing.T) { scenario(t, newUpgradeCluster(t, size)) })
	}
}

// TestTrialUpgradeOfTwoNodes isolates the other one of two nodes before and after the upgrade. The master
// continues alone, and neither node takes over.
func TestTrialUpgradeOfTwoNodes(t *testing.T) {
	t.Parallel()
	onUpgradeCluster(t, 2, func(t *testing.T, u *upgradeCluster) {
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
