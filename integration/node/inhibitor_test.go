//go:build integration

package node_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestPackageRunIsNotInterrupted requests a reboot while a package manager works. It is refused and no service stops.
// Afterwards it works.
func TestPackageRunIsNotInterrupted(t *testing.T) {
	t.Parallel()
	harness.RunOnEachSuite(t, func(t *testing.T, n *harness.Node) {
		n.InstallMember("db", "cssc-init-1.target")
		n.BootUp()
		n.Run(t, "systemd-run", "--quiet", "--unit=apt", "systemd-inhibit", "--mode=block", "--what=shutdown", "--who=apt-get",
			"--why=installs packages", "sleep", "infinity")
		lab.Eventually(t, harness.UpLimit, n.Suite+": the inhibitor", func() error {
			if list := n.Run(t, "systemd-inhibit", "--list"); !strings.Contains(list, "apt-get") {
				return errors.New(list)
			}

			return nil
		})
		output, code, err := n.Exec("cssc", "shutdown", "--reboot", "--yes")
		if err != nil || code == 0 || !strings.Contains(output, "forbidden now by apt-get") {
			t.Errorf("cssc shutdown beside a package manager: got %d, %v:\n%s\nwant a refusal that names it", code, err, output)
		}
		n.RequireNever("db stopping")
		n.Run(t, "systemctl", "stop", "apt.service")
		n.End("cssc", "shutdown", "--reboot", "--yes")
		if exit := n.WaitExit(t); exit != lab.Rebooted {
			t.Errorf("the node ended as %v, want a reboot", exit)
		}
	})
}
