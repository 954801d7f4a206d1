//go:build integration

package node_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestFailedMemberHoldsInitUntilRetrySucceeds checks that a failed member stops init at its level, with its
// name and reason, and that "cssc sequence retry" continues after the repair.
func TestFailedMemberHoldsInitUntilRetrySucceeds(t *testing.T) {
	t.Parallel()
	harness.RunOnEachSuite(t, func(t *testing.T, n *harness.Node) {
		n.InstallMember("good", "cssc-init-1.target")
		n.InstallMemberWith("bad", "cssc-init-1.target", "ExecStartPre=/usr/bin/test -e /etc/repaired")
		n.InstallMember("after", "cssc-init-2.target")
		n.Boot(t)
		n.Await("Phase", "held")
		if reason, err := n.Property("Reason"); err != nil || !strings.Contains(reason, "bad.service") {
			t.Errorf("property Reason: got %q (%v), want bad.service in it", reason, err)
		}
		n.WaitServiceLog("good start")
		n.RequireNever("after starting")
		if status, _, err := n.Exec("cssc", "status"); err != nil || !strings.Contains(status, "bad.service") || !strings.Contains(status, "retry") {
			t.Errorf("cssc status while held: got\n%s\n(%v) want bad.service and what to type", status, err)
		}
		if journal := n.Journal(t, "-x", "-u", "cssc-agent"); !strings.Contains(journal, "░░") || !strings.Contains(journal, "cssc sequence retry") {
			t.Errorf("journalctl -x does not explain what to do:\n%s", journal)
		}
		n.WriteFile(t, "/etc/repaired", "")
		n.Run(t, "cssc", "sequence", "retry")
		n.Await("State", "up")
		n.RequireOrder(harness.Group("good start"), harness.Group("bad start"), harness.Group("after start"))
		if got := harness.Count(n.ServiceLog(), "good starting"); got != 1 {
			t.Errorf("the good member was started %d times, want 1", got)
		}
	})
}

// TestSkipContinuesWithoutFailedMember skips the failed member; init completes.
func TestSkipContinuesWithoutFailedMember(t *testing.T) {
	t.Parallel()
	harness.RunOnEachSuite(t, func(t *testing.T, n *harness.Node) {
		n.InstallMemberWith("bad", "cssc-init-1.target", "ExecStartPre=/bin/false")
		n.InstallMember("after", "cssc-init-2.target")
		n.Boot(t)
		n.Await("Phase", "held")
		n.Run(t, "cssc", "sequence", "skip", "init")
		n.Await("State", "up")
		n.WaitServiceLog("after start")
		n.RequireNever("bad starting")
	})
}

// TestRetryRepeatsFailedCallback checks that Done with an error stops init, and that retry invokes the
// callback again with a new tag.
func TestRetryRepeatsFailedCallback(t *testing.T) {
	t.Parallel()
	harness.RunOnEachSuite(t, func(t *testing.T, n *harness.Node) {
		n.InstallCallback("naming", "init:1=fail:1")
		n.InstallMember("after", "cssc-init-2.target")
		n.Boot(t)
		n.Await("Phase", "held")
		if reason, err := n.Property("Reason"); err != nil || !strings.Contains(reason, "naming") {
			t.Errorf("property Reason: got %q (%v), want naming in it", reason, err)
		}
		n.RequireNever("after starting")
		n.Run(t, "cssc", "sequence", "retry")
		n.Await("State", "up")
		if got := harness.Count(n.ServiceLog(), "naming begin init:1"); got != 2 {
			t.Errorf("naming was invoked %d times, want 2", got)
		}
	})
}

// TestHangingParticipantsTimeOut checks that a callback without an answer and a member that is never ready
// fail after their own timeouts, one after the other.
func TestHangingParticipantsTimeOut(t *testing.T) {
	t.Parallel()
	harness.RunOnEachSuite(t, func(t *testing.T, n *harness.Node) {
		n.WriteConfig("[sequence.init.level.1]\ntimeout = \"2s\"\n[sequence.init.level.2]\ntimeout = \"2s\"\n")
		n.InstallCallback("naming", "init:1=hang")
		n.InstallMemberWith("stuck", "cssc-init-2.target", "ExecStartPre=/bin/sleep infinity")
		n.InstallMember("after", "cssc-init-3.target")
		n.Boot(t)
		for _, who := range []string{"naming", "stuck.service"} {
			lab.Eventually(t, harness.UpLimit, "init to be held by "+who, func() error {
				reason, err := n.Property("Reason")
				if err == nil && !strings.Contains(reason, who) {
					err = fmt.Errorf("property Reason: %q", reason)
				}

				return err
			})
			n.Await("Phase", "held")
			n.RequireNever("after starting")
			n.Run(t, "cssc", "sequence", "skip")
		}
		n.Await("State", "up")
		n.WaitServiceLog("after start")
	})
}

// TestClientExitFailsItsCallback ends a process with an open invocation. systemd restarts it, it registers
// again, and its callback is invoked again.
func TestClientExitFailsItsCallback(t *testing.T) {
	t.Parallel()
	harness.RunOnEachSuite(t, func(t *testing.T, n *harness.Node) {
		n.InstallCallbackWith("naming", "Restart=on-failure\nRestartSec=100ms", "init:1=die")
		n.InstallMember("after", "cssc-init-2.target")
		n.Boot(t)
		n.WaitServiceLog("naming begin init:1")
		n.WaitServiceLog("naming end init:1")
		n.Await("State", "up")
		n.RequireOrder(harness.Group("naming end init:1"), harness.Group("after starting"))
		if got := harness.Count(n.ServiceLog(), "naming begin init:1"); got != 2 {
			t.Errorf("naming was invoked %d times, want 2: before and after its death", got)
		}
	})
}

// TestSkippedAndMaskedMembersDoNotHold checks that a unit with an unmet condition is recorded as skipped, and
// that a masked unit does not take part. Both let the level complete.
func TestSkippedAndMaskedMembersDoNotHold(t *testing.T) {
	t.Parallel()
	harness.RunOnEachSuite(t, func(t *testing.T, n *harness.Node) {
		n.InstallUnit("conditional.service", "[Unit]\nConditionPathExists=/nowhere\n[Service]\nType=oneshot\nExecStart=/usr/bin/probe record "+
			harness.StoryFile+" conditional start\n[Install]\nWantedBy=cssc-init-1.target\n")
		n.InstallUnit("masked.service", "[Service]\nType=oneshot\nExecStart=/usr/bin/probe record "+harness.StoryFile+
			" masked start\n[Install]\nWantedBy=cssc-init-1.target\n")
		n.WriteFile(t, "/etc/systemd/system/masked.service", "")
		n.InstallMember("after", "cssc-init-2.target")
		n.BootUp()
		n.WaitServiceLog("after start")
		n.RequireNever("conditional start")
		n.RequireNever("masked start")
		if members := n.Run(t, "cssc", "members"); !strings.Contains(members, "skipped") {
			t.Errorf("cssc members: got\n%s\nwant conditional.service as skipped", members)
		}
	})
}
