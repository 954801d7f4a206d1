//go:build integration

package node_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestBootReachesEveryLevelInOrder mixes callbacks and members. Those of one level start together, and the
// next level starts when all of them have finished.
func TestBootReachesEveryLevelInOrder(t *testing.T) {
	t.Parallel()
	harness.RunOnEachSuite(t, func(t *testing.T, n *harness.Node) {
		n.InstallCallback("naming", "init:1", "init:3=until:/run/a3", "init:last")
		n.InstallMember("a1", "cssc-init-1.target")
		n.InstallMember("b1", "cssc-init-1.target")
		n.InstallMemberWith("a3", "cssc-init-3.target", "ExecStartPost=/usr/bin/touch /run/a3")
		n.InstallMember("a4", "cssc-init-4.target")
		n.InstallMember("z", "cssc-init-last.target")
		n.InstallMember("m2", "cssc-master-2.target")
		n.InstallMember("ready", "cssc-ready.target")
		n.BootUp()
		n.Await("Role", "master")
		n.Await("Ready", "true")
		n.WaitServiceLog("ready start")
		n.RequireOrder(
			harness.Group("naming registered"),
			harness.Group("naming end init:1", "a1 start", "b1 start"),
			harness.Group("naming begin init:3", "a3 starting", "naming end init:3", "a3 start"),
			harness.Group("a4 starting"), harness.Group("a4 start"),
			harness.Group("naming begin init:last", "naming end init:last", "z starting", "z start"),
		)
		n.RequireOrder(harness.Group("a1 start", "b1 start"), harness.Group("m2 starting"), harness.Group("m2 start"), harness.Group("a3 starting"))
		n.RequireOrder(harness.Group("z start"), harness.Group("ready start"))
		for _, target := range []string{"cssc-init-4.target", "cssc-init-last.target", "cssc-ready.target", "cssc-master.target"} {
			lab.Eventually(t, harness.UpLimit, target+" to be active after init", func() error { // one without members starts later
				if !n.Active(target) {
					return errors.New("it is not")
				}

				return nil
			})
		}
		if lines := n.ServiceLog(); !strings.Contains(strings.Join(lines, "\n"), "role=master state=initializing") {
			t.Errorf("invocations do not tell role and state:\n%s", strings.Join(lines, "\n"))
		}
	})
}

// TestEmptyNodeComesUpAsMasterWithoutConfiguration boots a node that has only an enabled agent.
func TestEmptyNodeComesUpAsMasterWithoutConfiguration(t *testing.T) {
	t.Parallel()
	harness.RunOnEachSuite(t, func(t *testing.T, n *harness.Node) {
		n.BootUp()
		n.Await("Role", "master")
		n.Await("MasterIsReady", "true")
		status := n.Run(t, "cssc", "status")
		for _, want := range []string{"n1", "master", "up"} {
			if !strings.Contains(status, want) {
				t.Errorf("cssc status: got\n%s\nwant a part %q", status, want)
			}
		}
		if failed := n.Run(t, "systemctl", "list-units", "--failed", "--no-legend"); failed != "" {
			t.Errorf("failed units:\n%s", failed)
		}
	})
}

// TestNodeBootsWithInvalidConfiguration checks that an invalid file does not block the boot, and that the
// agent reports the position of the mistake.
func TestNodeBootsWithInvalidConfiguration(t *testing.T) {
	t.Parallel()
	harness.RunOnEachSuite(t, func(t *testing.T, n *harness.Node) {
		n.WriteConfig("[sequence.init]\nlevels = \"many\"\n")
		n.InstallMember("a", "cssc-init-1.target")
		n.Boot(t)
		if targets := n.Run(t, "systemctl", "show", "-P", "LoadState", "cssc-init-5.target", "cssc-shut-last.target"); strings.Contains(targets, "not-found") {
			t.Errorf("level targets are missing: %q", targets)
		}
		output, code, err := n.Exec("cssc", "verify")
		if err != nil || code == 0 || !strings.Contains(output, "cssc.toml:2:") {
			t.Errorf("cssc verify: got status %d (%v):\n%s\nwant a failure that names cssc.toml:2", code, err, output)
		}
		if journal := n.Journal(t, "-u", "cssc-agent", "-o", "cat"); !strings.Contains(journal, "cssc.toml:2:") {
			t.Errorf("the agent's journal does not name the mistake:\n%s", journal)
		}
	})
}
