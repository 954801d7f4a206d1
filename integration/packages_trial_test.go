//go:build integration && trials

package integration_test

import (
	"os"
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

// releasePackages builds the Debian packages of a released commit, once on a machine, and returns their folder.
func releasePackages(t *testing.T, commit, version string) string {
	t.Helper()
	folder := filepath.Join(lab.CacheFolder(), "deb-"+commit)
	if _, err := os.Stat(folder); err != nil {
		run(t, "sh", "-ec", `git -c safe.directory='*' -C "$1" archive "$2" | tar -C "$3" -x
			"$3/contrib/packages/deb.sh" "$4" "$5.making"; mv "$5.making" "$5"`, "-", top, commit, t.TempDir(), version, folder)
	}

	return folder
}

// aptInstall copies the packages of a folder into the node, and returns the command that installs them.
func aptInstall(t *testing.T, node *lab.Node, folder string) []string {
	t.Helper()
	argv := node.Apt("install", "--allow-downgrades")
	for _, name := range []string{"cssc", "cssc-agent"} {
		files, _ := filepath.Glob(filepath.Join(folder, name+"_*.deb"))
		if len(files) != 1 {
			t.Fatalf("%s has %v, want one package %s", folder, files, name)
		}
		argv = append(argv, "/var/tmp/"+filepath.Base(files[0]))
		node.Copy(t, files[0], argv[len(argv)-1])
	}

	return argv
}

// TestTrialUpgradeByApt upgrades the packages of each release node by node, and goes back where that is possible.
func TestTrialUpgradeByApt(t *testing.T) {
	for release, version := range map[string]string{lab.FirstRelease: "0.1.0", lab.SecondRelease: "0.2.0"} {
		t.Run(release, func(t *testing.T) {
			released := releasePackages(t, release, version)
			f := newStoppedCluster(t, lab.ClusterConfig{Size: 3, Packages: lab.NewerVersion, DBusDaemon: true}, 4*time.Second)
			for _, node := range f.Members() {
				run(t, append([]string{"chroot", node.Root()}, aptInstall(t, node, released)...)...)
			}
			f.Boot(t)
			before := f.upgradeByApt(release, released)
			recorders, spare := f.recorderProcesses(), f.spares(before)[0]
			output, code, err := before.master.Exec(aptInstall(t, before.master, released)...)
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
				node.Run(t, aptInstall(t, node, released)...)
				(&testNode{node, t}).waitVersion(version)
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
func (t *testCluster) upgradeByApt(release, released string) clusterRoles {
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
			nodes[0].Run(t.t, aptInstall(t.t, nodes[0], released)...)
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
