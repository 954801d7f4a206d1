//go:build integration

package node_test

import (
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/harness"
)

// TestPowerCutDuringLevelIsRepaired checks that the boot after a power cut starts at level 0 and completes,
// and that the history of the boot before is kept.
func TestPowerCutDuringLevelIsRepaired(t *testing.T) {
	t.Parallel()
	harness.RunOnEachSuite(t, func(t *testing.T, n *harness.Node) {
		n.InstallMember("a1", "cssc-init-1.target")
		n.InstallMemberWith("a2", "cssc-init-2.target", "ExecStartPre=/bin/sh -c 'until test -e /etc/go; do sleep 0.1; done'")
		n.PowerOn(t)
		n.Await("Level", "2")
		n.PowerCut(t)
		n.ClearServiceLog()
		n.WriteFile(t, "/etc/go", "")
		n.BootUp()
		n.RequireOrder(harness.Group("a1 start"), harness.Group("a2 starting"), harness.Group("a2 start"))
		if problems, err := n.Property("Problems"); err != nil || problems != "0" {
			t.Errorf("property Problems after the power cut: got %q (%v), want none", problems, err)
		}
		if history := n.Run(t, "cssc", "history"); !strings.Contains(history, "init") {
			t.Errorf("cssc history: got\n%s\nwant the init run", history)
		}
	})
}

// TestLostTargetIsReportedAndNotRestarted stops a level's target by systemctl. The agent reports it and does
// not start it again.
func TestLostTargetIsReportedAndNotRestarted(t *testing.T) {
	t.Parallel()
	harness.RunOnEachSuite(t, func(t *testing.T, n *harness.Node) {
		n.InstallMember("a1", "cssc-init-1.target")
		n.BootUp()
		n.Run(t, "systemctl", "stop", "cssc-init-1.target")
		n.Await("LostTargets", `1 "init-1`)
		n.Run(t, "systemctl", "daemon-reload")
		n.Await("LostTargets", `1 "init-1`)
		if n.Active("cssc-init-1.target") {
			t.Error("the agent started the target that the operator stopped")
		}
	})
}

// TestSyncStartsMembersThatWereEnabledLater checks that a unit enabled for a reached level starts without a
// reboot.
func TestSyncStartsMembersThatWereEnabledLater(t *testing.T) {
	t.Parallel()
	harness.RunOnEachSuite(t, func(t *testing.T, n *harness.Node) {
		n.InstallMember("a1", "cssc-init-1.target")
		n.BootUp()
		n.InstallMember("later", "cssc-init-3.target")
		n.Run(t, "cssc", "sync")
		n.WaitServiceLog("later start")
		if got := harness.Count(n.ServiceLog(), "a1 starting"); got != 1 {
			t.Errorf("a1 was started %d times, want 1", got)
		}
	})
}
