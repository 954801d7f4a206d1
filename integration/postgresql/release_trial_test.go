//go:build integration && trials

package postgresql_test

import (
	"testing"

	"github.com/cssc-ha/cssc/integration/database"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestTrialReleaseUpgradesAWholeCluster
//
// Goal: the packages of "make dist" upgrade a pair of the last release with groups, a witness and PostgreSQL, and the way back works too.
// Method: clients write while the commands of the page are typed on each machine. Each version then has to survive a power cut.
func TestTrialReleaseUpgradesAWholeCluster(t *testing.T) {
	if _, err := lab.Packages(lab.Deb, lab.DistVersion); err != nil { // the build would starve the nodes
		t.Fatal(err)
	}
	d := database.New(t, database.Config{Suite: lab.Trixie, UsesPackages: true, Release: lab.LastRelease, HasWitness: true, Group: "db"})
	harness.Shell(t, d.Servers[0], "cssc address add --yes 192.0.2.101/24")
	for _, way := range []struct{ version, folder, before string }{
		{lab.DistVersion, "new", ":"}, {lab.LastRelease, "old", pageLine(t, "docs/upgrade.md", "sudo cssc-agent downgrade")},
	} {
		master, vice := d.Settle("before the " + way.folder + " packages")
		const roles = "cat /run/cssc/role.env /run/cssc/groups/db/role.env | grep -e ROLE= -e TERM="
		before, witness := master.Run(t, "sh", "-c", roles), d.Nodes()[2]
		for _, node := range []*lab.Node{master, witness, vice} {
			copyPackages(t, node, way.version, way.folder)
			node.WriteFile(t, "/etc/apt/apt.conf.d/unattended", "APT::Get::Assume-Yes true; APT::Install-Recommends false;\n")
			commands := pageLine(t, "docs/upgrade.md", "./"+way.folder+"/")
			if node != witness {
				commands = way.before + "\n" + commands
			}
			typeUnderLoad(t, d, master, node, commands)
		}
		if after := master.Run(t, "sh", "-c", roles); after != before {
			t.Errorf("the %s packages have changed the roles from\n%s\nto\n%s", way.folder, before, after)
		}
		requireInstalled(t, master, lab.PackageVersion(way.version))
		requireInstalled(t, vice, lab.PackageVersion(way.version))
		harness.AwaitOutput(t, witness, lab.PackageVersion(way.version), "sh", "-c", "/proc/$(pidof cssc-witness)/exe --version")
		vice.Run(t, "systemctl", "restart", database.Unit)
		d.Settle("after the restart of the standby")
		cutPowerOfMaster(t, d, master, vice)
		harness.AwaitOutput(t, vice, "192.0.2.101/", "ip", "address")
	}
}
