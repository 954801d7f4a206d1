//go:build integration

package node_test

import (
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestShutdownCancelsARunningInit checks that a shutdown stops starting units, notifies the client, voids its
// open invocation, stops active units in order and reboots the node. The next init completes.
func TestShutdownCancelsARunningInit(t *testing.T) {
	t.Parallel()
	harness.RunOnEachSuite(t, func(t *testing.T, n *harness.Node) {
		n.InstallCallback("naming", "init:2=slow:60s", "shut:last")
		n.InstallMember("a1", "cssc-init-1.target")
		n.InstallMemberWith("slow", "cssc-init-2.target", "ExecStartPre=/bin/sh -c 'until test -e /etc/go; do sleep 0.1; done'")
		n.InstallMember("a3", "cssc-init-3.target")
		n.PowerOn(t)
		n.WaitServiceLog("naming begin init:2")
		n.End("cssc", "shutdown", "--yes", "--no-wait")
		if got := n.WaitExit(t); got != lab.Rebooted {
			t.Fatalf("the node %v, want %v; story: %q", got, lab.Rebooted, n.ServiceLog())
		}
		n.RequireOrder(harness.Group("naming begin init:2"), harness.Group("naming canceled init"), harness.Group("a1 stopping"), harness.Group("a1 stop"), harness.Group("naming end shut:last"))
		for _, words := range []string{"naming end init:2", "slow start", "a3 starting"} {
			n.RequireNever(words)
		}
		n.WriteFile(t, "/etc/go", "")
		n.ClearServiceLog()
		n.Boot(t)
		n.WaitServiceLog("naming begin init:2")
		n.WaitServiceLog("slow start")
	})
}

// TestHangingParticipantsDelayShutdownByTheirTimeLimit checks that a callback without an answer and a service
// that ignores SIGTERM delay a shutdown only by their timeouts.
func TestHangingParticipantsDelayShutdownByTheirTimeLimit(t *testing.T) {
	t.Parallel()
	harness.RunOnEachSuite(t, func(t *testing.T, n *harness.Node) {
		n.WriteConfig("[sequence.shut]\ntimeout = \"4s\"\n")
		n.InstallCallback("naming", "shut:0=hang", "shut:last")
		n.InstallMember("a1", "cssc-init-1.target")
		n.InstallUnit("deaf.service", "[Service]\nTimeoutStopSec=300s\nExecStart=/bin/sh -c 'trap \"\" TERM; while :; do sleep 1; done'\n"+
			"[Install]\nWantedBy=cssc-init-4.target\n")
		n.InstallMember("z", "cssc-init-last.target")
		n.BootUp()
		n.ClearServiceLog()
		begin := time.Now()
		n.End("reboot")
		if got := n.WaitExitWithin(t, harness.UpLimit); got != lab.Rebooted {
			t.Fatalf("the node %v, want %v; story: %q", got, lab.Rebooted, n.ServiceLog())
		}
		n.RequireOrder(harness.Group("naming begin shut:0"), harness.Group("z stop"), harness.Group("a1 stopping"), harness.Group("a1 stop"), harness.Group("naming end shut:last"))
		if took := time.Since(begin); took < 8*time.Second {
			t.Errorf("the node ended after %v, want at least the two limits of 4 s", took)
		}
	})
}

// TestLogindWaitsForTheAgent checks the agent's inhibitor and the installed limit of its delay.
func TestLogindWaitsForTheAgent(t *testing.T) {
	t.Parallel()
	harness.RunOnEachSuite(t, func(t *testing.T, n *harness.Node) {
		n.BootUp()
		n.Await("Problems", "0")
		login := []string{"busctl", "get-property", "org.freedesktop.login1", "/org/freedesktop/login1", "org.freedesktop.login1.Manager"}
		if got := n.Run(t, append(login, "InhibitDelayMaxUSec")...); got != "t 3600000000\n" {
			t.Errorf("InhibitDelayMaxUSec: got %q, want one hour", got)
		}
		if got := n.Run(t, append(login, "DelayInhibited")...); got != "s \"shutdown\"\n" {
			t.Errorf("DelayInhibited: got %q, want shutdown", got)
		}
	})
}
