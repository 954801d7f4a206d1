//go:build integration && trials

package integration_test

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/lab"
)

// TestTrialSourcePackagePassesLintian takes minutes, because the source package contains all modules.
func TestTrialSourcePackagePassesLintian(t *testing.T) {
	t.Parallel()
	source := t.TempDir()
	run(t, filepath.Join(top, "contrib/packages/deb.sh"), lab.NewerVersion, source, "source")
	lintian(t, filepath.Join(source, "*.dsc"))
}

// TestTrialUpgradeByApt upgrades the packages of each release node by node, and goes back where that is possible.
func TestTrialUpgradeByApt(t *testing.T) {
	for _, release := range []string{lab.FirstRelease, lab.SecondRelease} {
		t.Run(release, func(t *testing.T) {
			f := newStoppedCluster(t, lab.ClusterConfig{Size: 3, Packages: release, DBusDaemon: true}, 4*time.Second)
			f.Boot(t)
			before := f.upgradeByApt(release)
			recorders, spare := f.recorderProcesses(), f.spares(before)[0]
			output, code, err := before.master.Exec(before.master.CopyPackages(t, release, "cssc", "cssc-agent")...)
			state := before.master.Run(t, "dpkg-query", "-W", "-f", "${db:Status-Status} ${Version}\n", "cssc", "cssc-agent")
			if err != nil || code == 0 || !strings.Contains(output, "restart in a loop") || strings.Count(state, "installed "+lab.NewerVersion) != 2 {
				t.Fatalf("downgrade after the last upgrade: status %d (%v), want it refused:\n%s\n%s", code, err, output, state)
			}
			t.Log(output)
			f.requireUnchanged(before, recorders)
			if release == lab.FirstRelease {
				return
			}
			for _, node := range f.masterFirst(before) {
				f.fault("%s is downgraded", node.Name)
				node.Run(t, "cssc-agent", "downgrade")
				node.InstallPackages(t, release, "cssc", "cssc-agent")
				(&testNode{node, t}).waitVersion(lab.PackageVersion(release))
				f.requireUnchanged(before, recorders)
			}
			requireLocked(t, spare)
			f.fault("switchover")
			before.master.Run(t, "cssc", "switchover", "--yes")
			f.waitTakeover(before, f.Members())
		})
	}
}

// upgradeByApt upgrades all nodes, and operates the cluster in between. At the end the spare is locked.
func (t *testCluster) upgradeByApt(release string) clusterRoles {
	nodes := t.Members()
	files := map[*lab.Node]string{}
	for _, node := range nodes {
		files[node] = node.ReadFile(t.t, "/etc/cssc/cssc.toml")
	}
	roles := t.waitStable()
	for i, node := range nodes {
		if i > 0 {
			roles = t.operateMixed(nodes[0], nodes[i:])
			t.requireReadableBy(release)
		}
		recorders, history := t.recorderProcesses(), readState(t.t, node, "history")
		if i == 2 {
			t.fault("%s is downgraded and upgraded", nodes[0].Name)
			nodes[0].InstallPackages(t.t, release, "cssc", "cssc-agent")
			t.requireUnchanged(roles, recorders)
			nodes[0].InstallPackages(t.t, lab.NewerVersion, "cssc", "cssc-agent")
			t.spares(roles)[0].Run(t.t, "cssc", "lock", "--yes")
		}
		t.fault("%s is upgraded", node.Name)
		node.InstallPackages(t.t, lab.NewerVersion, "cssc", "cssc-agent")
		(&testNode{node, t.t}).waitVersion(lab.NewerVersion)
		t.requireUnchanged(roles, recorders)
		if history == "" || !strings.HasPrefix(readState(t.t, node, "history"), history) {
			t.t.Errorf("%s has lost its history", node.Name)
		}
	}
	t.waitSameState()
	requireLocked(t.t, t.spares(roles)[0])
	for _, node := range nodes {
		if got := node.ReadFile(t.t, "/etc/cssc/cssc.toml"); got != files[node] {
			t.t.Errorf("%s has the configuration\n%s", node.Name, got)
		}
	}

	return roles
}

// operateMixed runs the commands that must work while old nodes remain.
func (t *testCluster) operateMixed(upgraded *lab.Node, old []*lab.Node) clusterRoles {
	t.requireApplyRefused(upgraded, old...)
	for _, node := range []*lab.Node{upgraded, old[0]} {
		for _, command := range []string{"reload", "lock --yes", "unlock", "shutdown --noboot --yes", "start"} {
			t.fault("cssc %s on %s", command, node.Name)
			sh(t.t, node, "cssc "+command)
		}
		t.waitStable()
	}
	before := t.waitStable()
	t.fault("switchover")
	before.master.Run(t.t, "cssc", "switchover", "--yes")
	t.waitTakeover(before, t.Members())

	return t.waitStable()
}
