//go:build integration && trials

package packages_test

import (
	"path/filepath"
	"strconv"
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/fixture"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestTrialRPMRunsOnNode installs and removes the .rpm. The nodes have no rpm, so the one of this machine changes
// a node's files and runs the scripts in the node.
func TestTrialRPMRunsOnNode(t *testing.T) {
	t.Parallel()
	harness.RunWithoutCSSC(t, lab.NodeConfig{}, func(t *testing.T, n *harness.Node) {
		n.InstallMember("a", "cssc-init-1.target")
		n.Boot(t)
		base := t.TempDir()
		rpm(n, base, "-i", lab.OlderVersion)
		requireNothingStarted(n)
		n.Run(t, "systemctl", "enable", "--now", harness.AgentUnit)
		n.Run(t, "cssc", "status", "--wait")
		fixture.WaitVersion(n, lab.OlderVersion)
		rpm(n, base, "-U", lab.NewerVersion)
		fixture.WaitVersion(n, lab.NewerVersion)
		n.RequireNever("a stopping")
		rpm(n, base, "-e", "")
		n.WaitServiceLog("a stop")
		if got := harness.Count(n.ServiceLog(), "a starting"); got != 1 {
			t.Errorf("the member was started %d times, want once", got)
		}
		if left := n.Run(t, "systemctl", "list-units", "--all", "--plain", "--no-legend", "cssc-*"); left != "" {
			t.Errorf("systemd still knows of\n%s", left)
		}
		if left := n.Run(t, "find", "/usr", "/etc", "-xdev", "-name", "*cssc*", "!", "-path", "/etc/systemd/system/cssc-init-1.target.wants"); left != "" {
			t.Errorf("left behind:\n%s", left)
		}
	})
}

// rpm installs or upgrades the packages of a running node, or erases them if there is no version. base is the
// folder of rpm's database.
func rpm(n *harness.Node, base, action, version string) {
	n.T.Helper()
	pid := strconv.Itoa(n.PID())
	argv := []string{"nsenter", "-t", pid, "-p", "-n", "-i", "-u", "rpm", "--root", "/proc/" + pid + "/root", "--dbpath", base, action, "--nodeps"}
	for _, name := range []string{"cssc-agent", "cssc"} {
		if version == "" {
			argv = append(argv, name)

			continue
		}
		folder, err := lab.Packages(lab.RPM, version)
		if err != nil {
			n.T.Fatal(err)
		}
		files, _ := filepath.Glob(filepath.Join(folder, name+"-"+version+"-*.rpm"))
		argv = append(argv, files...)
	}
	n.T.Logf("rpm %s %s: %s", action, version, harness.RunOnHost(n.T, argv...))
}
