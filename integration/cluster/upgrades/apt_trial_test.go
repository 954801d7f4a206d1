//go:build integration && trials

package upgrades_test

import (
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/fixture"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestTrialUpgradeFromLastReleaseByApt
//
// Goal: the upgrade from the packages of the last release, and the way back, change no role, end no service, keep the address and write no
// compat file. The upgrade leaves neither the hook of apt nor the early unit of the addresses behind, and
// stops no service that requires that unit.
// Method: apt changes one node after the other, the master first. Switchovers show that each mix of versions can hand over.
func TestTrialUpgradeFromLastReleaseByApt(t *testing.T) {
	buildPackages(t, lab.NewerVersion)
	c := harness.NewStoppedCluster(t, lab.ClusterConfig{Size: 3, Packages: lab.LastRelease, More: addressText}, upgradeLease)
	c.Boot(t)
	c.WaitStable()
	for _, node := range c.Members() {
		harness.Shell(t, node, "systemd-run --unit dependent -p Requires=cssc-address-early.service sleep infinity")
	}
	for _, version := range []string{lab.NewerVersion, lab.LastRelease} {
		for _, node := range c.MasterFirst(c.WaitStable()) {
			before, recorders := c.WaitStable(), c.RecorderProcesses()
			address := fixture.MonitorAddress(harness.NodeOf(t, before.Master), harness.SharedAddress)
			c.Fault("%s gets version %s", node.Name, version)
			node.InstallPackages(t, version, "cssc", "cssc-agent")
			fixture.WaitVersion(harness.NodeOf(t, node), lab.PackageVersion(version))
			c.RequireUnchanged(before, recorders)
			address.RequireKept("after " + node.Name + " got version " + version)
			harness.Shell(t, before.Master, "pkill -x ip; rm "+fixture.MonitorFile)
			c.RequireNoProblems()
			c.Expect(node, 1, "ls /etc/cssc | grep compat")
			if version == lab.NewerVersion {
				c.Expect(node, 1, "{ ls /etc/apt/apt.conf.d /usr/libexec; systemctl --state=active; } | grep -e 50cssc -e ^cssc$ -e address-early")
				c.Expect(node, 0, "systemctl is-active dependent")
			} else {
				c.Expect(node, 0, "test -e /etc/apt/apt.conf.d/50cssc")
			}

			c.Fault("switchover")
			before.Master.Run(t, "cssc", "switchover", "--yes")
			c.WaitTakeover(before, c.Members())
		}
		c.WaitSameState()
	}
}

// buildPackages builds packages that the test installs later, when the build would starve the nodes.
func buildPackages(t *testing.T, versions ...string) {
	t.Helper()
	for _, version := range versions {
		if _, err := lab.Packages(lab.Deb, version); err != nil {
			t.Fatal(err)
		}
	}
}
