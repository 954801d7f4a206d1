//go:build integration && trials

package upgrades_test

import (
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/fixture"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestTrialStoredClustersBoot
//
// Goal: a cluster that 0.1 or 0.6 has stored boots with this version, and has its term, its lock and its history.
// Method: the old cluster switches over and locks its spare. The packages are installed while all nodes are off.
func TestTrialStoredClustersBoot(t *testing.T) {
	buildPackages(t, lab.NewerVersion)
	for _, release := range []string{lab.FirstRelease, lab.SixthRelease} {
		t.Run(release, func(t *testing.T) {
			c := harness.NewStoppedCluster(t, lab.ClusterConfig{Size: 3, Packages: release, DBusDaemon: true}, upgradeLease)
			c.Boot(t)
			first := c.WaitStable()
			c.RequireSuccess(first.Master, "cssc", "switchover", "--yes")
			c.WaitTakeover(first, c.Members())
			locked := c.Spares(c.WaitStable())[0]
			c.RequireSuccess(locked, "cssc", "lock", "--yes")
			before := c.WaitStable()
			histories := map[*lab.Node]string{}
			for _, node := range c.Members() {
				histories[node] = harness.ReadState(t, node, "history")
			}

			c.Fault("all nodes are upgraded while they are off")
			c.CutPower(t, c.Members()...)
			for _, node := range c.Members() {
				node.InstallPackages(t, lab.NewerVersion, "cssc", "cssc-agent")
			}
			c.Boot(t)
			after := c.WaitStable()
			c.WaitSameState()
			if after.Term <= before.Term || after.Master == locked || after.Vice == locked {
				t.Errorf("%s leads in term %d with the vice %s, want a term after %d, and no role for %s",
					after.Master.Name, after.Term, after.Vice.Name, before.Term, locked.Name)
			}
			harness.NodeOf(t, locked).Await("Qualified", "false")
			for node, stored := range histories {
				if stored == "" || !strings.HasPrefix(harness.ReadState(t, node, "history"), stored) {
					t.Errorf("%s has lost its history", node.Name)
				}
			}
			c.Expect(first.Master, 0, "cssc history", "demote") // only the old version has demoted

			c.RequireSuccess(locked, "cssc", "unlock")
			c.WaitCheck(0, "")
			c.Fault("power cut of the master")
			after = c.WaitStable()
			after.Master.PowerCut(t)
			c.WaitTakeover(after, c.Without(after.Master))
		})
	}
}

// TestTrialNodeThatIsTooOld
//
// Goal: the packages refuse a node on which 0.6 runs. Beside such a node, the status fails and says to go through 0.7, no switchover
// chooses that node, and an available pair keeps one master. The advice works.
// Method: one node of a pair of 0.6 is upgraded while its agent is stopped. An observer on the network asks who has the address.
func TestTrialNodeThatIsTooOld(t *testing.T) {
	buildPackages(t, lab.NewerVersion, lab.LastRelease)
	pair := lab.NewCluster(t, lab.ClusterConfig{
		Size: 2, Packages: lab.SixthRelease, More: addressText,
		Mastership: "lease = \"" + upgradeLease.String() + "\"\nflap_limit = 0\ntwo_node = \"available\"\n",
	})
	c := &fixture.AddressCluster{Cluster: harness.WithRecorders(t, pair, upgradeLease)}
	c.Boot(t)
	before := c.WaitStable()
	c.WatchAddress(harness.SharedAddress)
	old, upgraded := before.Master, before.Vice
	recorders := c.RecorderProcesses()
	requireInstallationRefused(t, old)
	c.RequireUnchanged(before, recorders)

	c.Fault("%s is upgraded while its agent is stopped", upgraded.Name)
	upgraded.Run(t, "systemctl", "stop", harness.AgentUnit)
	upgraded.InstallPackages(t, lab.NewerVersion, "cssc", "cssc-agent")
	upgraded.Run(t, "systemctl", "start", harness.AgentUnit)
	harness.NodeOf(t, upgraded).AwaitCheck(6, "to 0.7")
	c.SleepLeases(3)
	c.RequireSameMaster(before)

	c.Fault("the old master hands over")
	c.WaitStable()
	c.RequireSuccess(old, "cssc", "switchover", "--yes")
	before = c.WaitTakeover(before, c.Members())
	c.WaitStable()
	harness.NodeOf(t, upgraded).AwaitCheck(6, "to 0.7")
	c.Expect(upgraded, 4, "cssc switchover --yes", `0\.7`)
	c.Expect(upgraded, 4, "cssc switchover --yes --to "+old.Name, `0\.7`)
	c.SleepLeases(3)
	c.RequireSameMaster(before)

	for _, version := range []string{lab.LastRelease, lab.NewerVersion} {
		c.Fault("%s gets version %s", old.Name, version)
		old.InstallPackages(t, version, "cssc", "cssc-agent")
		fixture.WaitVersion(harness.NodeOf(t, old), lab.PackageVersion(version))
		c.RequireSameMaster(before)
	}
	c.WaitCheck(0, "")
	c.RequireSuccess(upgraded, "cssc", "switchover", "--yes")
	c.WaitTakeover(before, c.Members())
	c.CheckAnswers(harness.SharedAddress)
}

// requireInstallationRefused tries the packages of this version on a node whose agent is too old. After the refusal, dpkg runs the
// postinst of the installed package, which restarts that agent.
func requireInstallationRefused(t *testing.T, node *lab.Node) {
	t.Helper()
	const state = "dpkg-query -W -f '${db:Status-Status} ${Package} ${Version}\\n' cssc cssc-agent; dpkg --verify cssc cssc-agent; " +
		"ls -A /etc/cssc /etc/apt/apt.conf.d"
	before := node.Run(t, "sh", "-c", state)
	output, code, err := node.Exec(node.CopyPackages(t, lab.NewerVersion, "cssc", "cssc-agent")...)
	if err != nil || code == 0 || !strings.Contains(output, "Upgrade this node to 0.7 first") {
		t.Fatalf("the installation has the status %d (%v), want it refused:\n%s", code, err, output)
	}
	if after := node.Run(t, "sh", "-c", state); after != before {
		t.Fatalf("the refused installation has changed\n%s\nto\n%s", before, after)
	}
}
