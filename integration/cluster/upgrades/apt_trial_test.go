//go:build integration && trials

package upgrades_test

import (
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/fixture"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestTrialUpgradeFromLastReleaseByApt is part of every release check. Only the compat file of 0.6 is written, and no prefix is lost.
func TestTrialUpgradeFromLastReleaseByApt(t *testing.T) {
	c := upgradeAndReturnByApt(t, lab.LastRelease, "allow_unreached_callbacks, callbacks_replicate, ignore_listeners, spare_callback_services")
	for _, node := range c.Members() {
		c.Expect(node, 1, "ls /etc/cssc /run/cssc-address | grep -e compat.toml -e compat-0.4 -e compat-0.5 -e no-prefix")
		c.Expect(node, 0, "grep spare_callback_services /etc/cssc/compat-0.6.toml")
	}
}

func TestTrialUpgradeFromFifthReleaseByApt(t *testing.T) {
	upgradeAndReturnByApt(t, lab.FifthRelease, "hold_shutdowns, ignore_listeners, separate_groups, spare_callback_services")
}

func TestTrialUpgradeFromFourthReleaseByApt(t *testing.T) {
	upgradeAndReturnByApt(t, lab.FourthRelease, "keep_stopped_units, separate_groups, spare_callback_services")
}

// upgradeAndReturnByApt expects, between the two ways, a list of compat keys that ends with keys.
//
// Goal: the upgrade from the packages of a release, and the way back, change no role, end no service and keep the address.
// Method: apt changes one node after the other, the master first. Switchovers show that each mix of versions can hand over.
func upgradeAndReturnByApt(t *testing.T, release, keys string) *harness.Cluster {
	t.Helper()
	config := lab.ClusterConfig{Size: 3, Packages: release, More: "[[address]]\nip = \"" + harness.SharedAddress + "/24\"\n"}
	c := harness.NewStoppedCluster(t, config, 4*time.Second)
	c.Boot(t)
	for _, version := range []string{lab.NewerVersion, release} {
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

			c.Fault("switchover")
			before.Master.Run(t, "cssc", "switchover", "--yes")
			c.WaitTakeover(before, c.Members())
		}
		if version != release {
			requireOldBehaviorAgreed(c, keys)
		}
		c.WaitSameState()
	}

	return c
}

// requireOldBehaviorAgreed waits until each node has installed the agreement on the file of the upgrade, and says that it is in force.
func requireOldBehaviorAgreed(c *harness.Cluster, keys string) {
	for _, node := range c.Members() {
		harness.AwaitSuccess(c.T, node, "test -s /etc/cssc/.compat-agreed && test ! -e /etc/cssc/compat.toml")
		c.Expect(node, 0, "cssc doctor | grep earlier.releases", "verdict=pass .*"+keys+";.*end-compat")
	}
}

// TestTrialUpgradeByApt upgrades the packages of 0.1 and 0.2 node by node, and goes back where that is possible.
func TestTrialUpgradeByApt(t *testing.T) {
	for _, release := range []string{lab.FirstRelease, lab.SecondRelease} {
		t.Run(release, func(t *testing.T) {
			f := harness.NewStoppedCluster(t, lab.ClusterConfig{Size: 3, Packages: release, DBusDaemon: true}, 4*time.Second)
			f.Boot(t)
			before := upgradeByApt(f, release)
			recorders, spare := f.RecorderProcesses(), f.Spares(before)[0]
			output, code, err := before.Master.Exec(before.Master.CopyPackages(t, release, "cssc", "cssc-agent")...)
			state := before.Master.Run(t, "dpkg-query", "-W", "-f", "${db:Status-Status} ${Version}\n", "cssc", "cssc-agent")
			if err != nil || code == 0 || !strings.Contains(output, "restart in a loop") || strings.Count(state, "installed "+lab.NewerVersion) != 2 {
				t.Fatalf("downgrade after the last upgrade: status %d (%v), want it refused:\n%s\n%s", code, err, output, state)
			}
			t.Log(output)
			f.RequireUnchanged(before, recorders)
			if release == lab.FirstRelease {
				return
			}
			for _, node := range f.MasterFirst(before) {
				f.Fault("%s is downgraded", node.Name)
				node.Run(t, "cssc-agent", "downgrade")
				node.InstallPackages(t, release, "cssc", "cssc-agent")
				fixture.WaitVersion(harness.NodeOf(t, node), lab.PackageVersion(release))
				f.RequireUnchanged(before, recorders)
			}
			requireLocked(t, spare)
			f.Fault("switchover")
			before.Master.Run(t, "cssc", "switchover", "--yes")
			f.WaitTakeover(before, f.Members())
		})
	}
}

// upgradeByApt upgrades all nodes, and operates the cluster in between. At the end the spare is locked.
func upgradeByApt(c *harness.Cluster, release string) harness.Roles {
	nodes := c.Members()
	files := map[*lab.Node]string{}
	for _, node := range nodes {
		files[node] = node.ReadFile(c.T, "/etc/cssc/cssc.toml")
	}
	roles := c.WaitStable()
	for i, node := range nodes {
		if i > 0 {
			roles = operateMixed(c, nodes[0], nodes[i:])
			requireReadableBy(c, release)
		}
		recorders, history := c.RecorderProcesses(), harness.ReadState(c.T, node, "history")
		if i == 2 {
			c.Fault("%s is downgraded and upgraded", nodes[0].Name)
			nodes[0].InstallPackages(c.T, release, "cssc", "cssc-agent")
			c.RequireUnchanged(roles, recorders)
			nodes[0].InstallPackages(c.T, lab.NewerVersion, "cssc", "cssc-agent")
			c.Spares(roles)[0].Run(c.T, "cssc", "lock", "--yes")
		}
		c.Fault("%s is upgraded", node.Name)
		node.InstallPackages(c.T, lab.NewerVersion, "cssc", "cssc-agent")
		fixture.WaitVersion(harness.NodeOf(c.T, node), lab.NewerVersion)
		c.RequireUnchanged(roles, recorders)
		if history == "" || !strings.HasPrefix(harness.ReadState(c.T, node, "history"), history) {
			c.T.Errorf("%s has lost its history", node.Name)
		}
	}
	c.WaitSameState()
	requireLocked(c.T, c.Spares(roles)[0])
	for _, node := range nodes {
		if got := node.ReadFile(c.T, "/etc/cssc/cssc.toml"); got != files[node] {
			c.T.Errorf("%s has the configuration\n%s", node.Name, got)
		}
	}

	return roles
}

// operateMixed runs the commands that must work while old nodes remain.
func operateMixed(c *harness.Cluster, upgraded *lab.Node, old []*lab.Node) harness.Roles {
	requireApplyRefused(c, upgraded, old...)
	for _, node := range []*lab.Node{upgraded, old[0]} {
		for _, command := range []string{"reload", "lock --yes", "unlock", "shutdown --noboot --yes", "start"} {
			c.Fault("cssc %s on %s", command, node.Name)
			harness.Shell(c.T, node, "cssc "+command)
		}
		c.WaitStable()
	}
	before := c.WaitStable()
	c.Fault("switchover")
	before.Master.Run(c.T, "cssc", "switchover", "--yes")
	c.WaitTakeover(before, c.Members())

	return c.WaitStable()
}
