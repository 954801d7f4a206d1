//go:build integration && trials

package packages_test

import (
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestTrialUpgradeRenewsTheDRBDAdapter checks that an installation gives the unit a new process without stopping it, which would take a
// standby's disk down. A container has no DRBD, so a script stands in for the program; TestTrialDRBDUpgrade has the real one.
func TestTrialUpgradeRenewsTheDRBDAdapter(t *testing.T) {
	t.Parallel()
	const unit = "cssc-drbd@data.service"
	harness.RunWithoutCSSC(t, lab.NodeConfig{}, func(t *testing.T, n *harness.Node) {
		n.WriteFile(t, "/usr/local/bin/adapter", "trap 'touch /run/stopped; exit' TERM; touch /run/adapter-$$; sleep infinity & wait\n")
		n.WriteFile(t, "/etc/systemd/system/"+unit+".d/test.conf", "[Service]\nType=exec\nExecStart=\nExecStart=/bin/sh /usr/local/bin/adapter\n")
		n.Boot(t)
		n.InstallPackages(t, lab.NewerVersion, "cssc", "cssc-agent")
		apt := n.CopyPackages(t, lab.NewerVersion, "cssc-drbd")
		install := []string{"dpkg", "--force-depends", "-i", apt[len(apt)-1]} // the node lacks drbd-utils
		n.Run(t, install...)
		n.Run(t, "systemctl", "start", unit)
		const count = "ls /run | grep -c ^adapter-"
		harness.AwaitOutput(t, n.Node, "1", "sh", "-c", count)
		n.Run(t, install...)
		harness.AwaitOutput(t, n.Node, "2", "sh", "-c", count)
		n.Run(t, "test", "!", "-e", "/run/stopped")
	})
}
