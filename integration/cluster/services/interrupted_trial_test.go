//go:build integration && trials

package services_test

import (
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/levels"
)

// TestTrialInterruptedServiceIsNoticed covers a service that is down while systemd still works on it.
func TestTrialInterruptedServiceIsNoticed(t *testing.T) {
	t.Parallel()
	harness.RunOnEachSuite(t, func(t *testing.T, n *harness.Node) {
		t.Helper()
		n.WriteConfig("[role.master]\non_member_failure = 'report'\n" +
			"[[check]]\nname = 'up'\nunit = 'web.service'\ncommand = ['pidof', 'sleep']\ninterval = '100ms'\n")
		n.InstallUnit("web.service", "[Service]\nType=exec\nExecStartPre=/bin/sh -c 'while test -e /run/slow; do sleep 0.1; done'\n"+
			"ExecStart=/bin/sleep infinity\nRestart=always\nRestartSec=1h\n[Install]\nWantedBy=cssc-master-1.target\n")
		n.Boot(t)
		harness.AwaitSuccess(t, n.Node, "cssc status --check")

		n.Run(t, "touch", "/run/slow")
		n.Run(t, "systemctl", "restart", "--no-block", "web.service")
		harness.AwaitSuccess(t, n.Node, "cssc status | grep 'web.service is not active'")
		if out, code, _ := n.Exec("cssc", "status", "--check"); code == 0 || !strings.Contains(out, "web.service") {
			t.Errorf("during a slow restart: got status %d and\n%s", code, out)
		}
		n.Run(t, "rm", "/run/slow")
		harness.AwaitSuccess(t, n.Node, "cssc status --check")
		waitCheck(t, n.Node, "up", levels.CheckPassing, "")

		n.Run(t, "systemctl", "kill", "--signal=KILL", "web.service")
		waitCheck(t, n.Node, "up", levels.CheckFailing, "waits for its restart")
	})
}
