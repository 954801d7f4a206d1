//go:build integration

package upgrades_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/history"
	"github.com/cssc-ha/cssc/integration/internal/fixture"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// restartedUnit is a unit of the master's targets.
const restartedUnit = "restarted.service"

// upgradeCluster is a cluster on which the released version and this one are installed in turn. It runs the
// example of a service pair.
type upgradeCluster struct {
	*harness.Cluster

	pair              *fixture.PairCluster
	released, current string // install trees
}

// newUpgradeCluster boots a cluster of a released version.
func newUpgradeCluster(t *testing.T, release string, size int) *upgradeCluster {
	t.Helper()
	released, err := lab.CommitTree(release)
	if err != nil {
		t.Fatal(err)
	}
	current, err := lab.InstallTree()
	if err != nil {
		t.Fatal(err)
	}
	settings := lab.ClusterConfig{Size: size, DBusDaemon: true}
	if release != lab.FirstRelease {
		settings.More = "[[address]]\nip = \"" + harness.SharedAddress + "/24\"\n"
	}
	f := harness.NewStoppedCluster(t, settings, harness.CalmLease)
	u := &upgradeCluster{f, &fixture.PairCluster{Cluster: f.Cluster, T: t}, released, current}
	service, err := lab.CommitProgram(release, "./"+fixture.PairFolder) // a service that was written against the release must keep working
	if err != nil {
		t.Fatal(err)
	}
	u.pair.Install(service)
	for _, node := range f.Members() {
		node.InstallFrom(t, released)
		harness.NodeOf(t, node).InstallUnit(restartedUnit, "[Unit]\nStartLimitIntervalSec=0\n[Service]\nExecStart=/bin/sleep infinity\n[Install]\nWantedBy=cssc-master-0.target\n")
	}
	f.Boot(t)
	if release != lab.FirstRelease {
		return u
	}
	lab.Eventually(t, harness.SettleLimit, "the first node of the table without the master's role as the vice", func() error {
		roles, err := f.ReadRoles(f.Members())
		final := f.Members()[0]
		if final == roles.Master {
			final = f.Members()[1]
		}
		if err == nil && roles.Vice != final {
			err = fmt.Errorf("%s is the vice, which the released version replaces by %s", roles.Vice.Name, final.Name)
		}

		return err
	})

	return u
}

// onUpgradeCluster runs a test on a new cluster of the release for each trial.
func onUpgradeCluster(t *testing.T, release string, size int, scenario func(t *testing.T, u *upgradeCluster)) {
	t.Helper()
	for trial := range harness.Trials() {
		t.Run(fmt.Sprint(trial+1), func(t *testing.T) { scenario(t, newUpgradeCluster(t, release, size)) })
	}
}

// shuffled returns the members in a random order.
func (u *upgradeCluster) shuffled() []*lab.Node {
	order := u.Members()
	u.Random.Shuffle(len(order), func(i, j int) { order[i], order[j] = order[j], order[i] })

	return order
}

// change installs the tree as a package does: it replaces the files and restarts the services, the guard
// first. On the master, a service of its targets can be restarted at any time.
func (u *upgradeCluster) change(node *lab.Node, tree string) {
	u.T.Helper()
	n := harness.NodeOf(u.T, node)
	isMaster := n.Active(restartedUnit)
	node.InstallFrom(u.T, tree)
	for _, command := range [][]string{{"daemon-reload"}, {"try-restart", harness.GuardUnit}, {"restart", harness.AgentUnit}, {"daemon-reload"}} {
		node.Run(u.T, append([]string{"systemctl"}, command...)...)
		if !isMaster {
			continue
		}
		if node.Run(u.T, "systemctl", "restart", restartedUnit); !n.Active(restartedUnit) {
			u.T.Errorf("%s on the master %s does not start after systemctl %v", restartedUnit, node.Name, command)
		}
	}
}

// recordFormat returns the format of the node's saved vote.
func recordFormat(t *testing.T, node *lab.Node) string {
	t.Helper()
	_, format, _ := strings.Cut(node.ReadFile(t, "/var/lib/cssc/vote.json"), `"format":`)
	format, _, _ = strings.Cut(format, ",")

	return format
}

// requireReadableBy checks that a release could start on every node.
func requireReadableBy(c *harness.Cluster, release string) {
	c.T.Helper()
	want := map[string]string{lab.FirstRelease: "1", lab.SecondRelease: "2"}[release]
	for _, node := range c.Members() {
		if format := recordFormat(c.T, node); format != want {
			c.T.Errorf("%s: vote.json has format %s, want %s", node.Name, format, want)
		}
	}
}

// requireApplyRefused applies a changed file on an upgraded node. The refusal names the old nodes.
func requireApplyRefused(c *harness.Cluster, node *lab.Node, old ...*lab.Node) {
	c.T.Helper()
	node.WriteFile(c.T, "/var/tmp/next.toml", node.ReadFile(c.T, "/etc/cssc/cssc.toml")+"\n[limits]\nhistory_runs = 71\n")
	output, code, err := node.Exec("cssc", "apply", "--yes", "/var/tmp/next.toml")
	if err != nil || code == 0 || slices.ContainsFunc(old, func(n *lab.Node) bool { return !strings.Contains(output, n.Name) }) {
		c.T.Errorf("apply on %s: status %d (%v), want it refused for %s:\n%s", node.Name, code, err, harness.Names(old), output)
	}
}

// requireLocked checks that the node reports itself as locked.
func requireLocked(t *testing.T, node *lab.Node) {
	t.Helper()
	if qualified, err := harness.NodeOf(t, node).Property("Qualified"); err != nil || qualified != "false" {
		t.Errorf("%s: Qualified is %q (%v), want it still locked", node.Name, qualified, err)
	}
}

// requireRefused installs the released version after the last upgrade. Its agent does not start and reports
// why. Without its state file it starts, and the others reject its messages.
func (u *upgradeCluster) requireRefused(node *lab.Node) {
	t := u.T
	t.Helper()
	u.Fault("%s is downgraded after the last upgrade", node.Name)
	before := u.WaitStable()
	node.InstallFrom(t, u.released)
	output, code, err := node.Exec("systemctl", "restart", harness.AgentUnit)
	if err != nil || code == 0 {
		t.Errorf("the released version on a state of this one: status %d (%v), want that it does not start", code, err)
	}
	if journal := node.Journal(t, "-b", "-u", harness.AgentUnit, "-n", "20", "-o", "cat"); !strings.Contains(journal, "vote.json") || !strings.Contains(journal, "newer") {
		t.Errorf("the released version on a state of this one: %s\nthe journal says\n%s\nwant the file and that it is newer", output, journal)
	}
	u.WaitRoles(u.Without(node)...)
	node.Run(t, "rm", "/var/lib/cssc/vote.json")
	node.Run(t, "systemctl", "reset-failed", harness.AgentUnit)
	begin := float64(time.Now().UnixMilli()) / 1000
	node.Run(t, "systemctl", "start", harness.AgentUnit)
	lab.Eventually(t, harness.SettleLimit, "a master that reports release 1", func() error {
		if line := harness.Latest(u.JournalLines(before.Master, "the node runs release 1")); line.At < begin {
			return fmt.Errorf("the last was %q at %.3f", line.Text, line.At)
		}

		return nil
	})
	u.Fault("%s is upgraded again", node.Name)
	u.change(node, u.current)
	u.RequireSameMaster(before)
	u.WaitSameState()
}

// TestUpgradeFromRelease upgrades the nodes of a cluster of the released version one after the other in
// random order, with one downgrade in between. No role changes, each service keeps its process, and the last
// upgrade creates the record of the voters and the cluster state.
func TestUpgradeFromRelease(t *testing.T) {
	t.Parallel()
	onUpgradeCluster(t, lab.FirstRelease, 3, func(t *testing.T, u *upgradeCluster) {
		before, recorders := u.WaitStable(), u.RecorderProcesses()
		u.pair.WaitEntries("boot")
		order := u.shuffled()
		t.Logf("master %s, vice %s; upgraded are %s", before.Master.Name, before.Vice.Name, harness.Names(order))
		for i, node := range order {
			if i == 2 {
				requireReadableBy(u.Cluster, lab.FirstRelease)
				u.Fault("%s is downgraded", order[1].Name)
				u.change(order[1], u.released)
				u.RequireUnchanged(before, recorders)
				u.change(order[1], u.current)
			}
			u.Fault("%s is upgraded", node.Name)
			u.change(node, u.current)
			u.RequireUnchanged(before, recorders)
		}
		u.WaitSameState()
		u.RequireUnchanged(before, recorders)
		u.pair.WaitEntries("the last upgrade")
		for _, node := range u.Without(before.Master) {
			if node.Run(t, "systemctl", "start", restartedUnit); harness.NodeOf(t, node).Active(restartedUnit) {
				t.Errorf("%s starts on %s, which is not master", restartedUnit, node.Name)
			}
		}
		u.requireRefused(u.Spares(before)[0])
	})
}

// TestUpgradeFromSecondRelease upgrades the nodes in random order, and downgrades them as the manual says. No role changes, each
// service keeps its process, the master keeps its address, and the spare its lock. After the upgrade, a restart of its unit moves
// the address to the holder.
func TestUpgradeFromSecondRelease(t *testing.T) {
	t.Parallel()
	u := newUpgradeCluster(t, lab.SecondRelease, 3)
	before, recorders := u.WaitStable(), u.RecorderProcesses()
	master, spare, order := harness.NodeOf(t, before.Master), u.Spares(before)[0], u.shuffled()
	changes := fixture.MonitorAddress(master, harness.SharedAddress)
	for i, node := range order {
		if i == 2 {
			spare.Run(t, "cssc", "lock", "--yes")
			requireApplyRefused(u.Cluster, order[0], node)
			requireReadableBy(u.Cluster, lab.SecondRelease)
		}
		u.Fault("%s is upgraded", node.Name)
		u.change(node, u.current)
		u.RequireUnchanged(before, recorders)
	}
	u.WaitSameState()
	u.pair.WaitEntries("all nodes are upgraded")
	changes.RequireKept("when all nodes were upgraded")
	requireLocked(t, spare)
	fixture.RequireUnitOwnsAddress(master, harness.SharedAddress)
	master.Run(t, "truncate", "--size=0", fixture.MonitorFile)
	for _, node := range u.MasterFirst(before) {
		u.Fault("%s is downgraded", node.Name)
		node.Run(t, "cssc-agent", "downgrade")
		u.change(node, u.released)
		u.RequireUnchanged(before, recorders)
	}
	u.pair.WaitEntries("all nodes are downgraded")
	changes.RequireKept("when all nodes were downgraded")
	requireLocked(t, spare)
}

// TestUpgradeFromLastRelease upgrades the nodes in random order with a power cut in between, and then downgrades them as the manual
// says. The way back changes no role, each service keeps its process, and the master its address.
func TestUpgradeFromLastRelease(t *testing.T) {
	t.Parallel()
	onUpgradeCluster(t, lab.FourthRelease, 3, func(t *testing.T, u *upgradeCluster) {
		upgradeWithPowerCut(t, u)
		before, recorders := u.WaitStable(), u.RecorderProcesses()
		changes := fixture.MonitorAddress(harness.NodeOf(t, before.Master), harness.SharedAddress)
		for _, node := range u.MasterFirst(before) {
			u.Fault("%s is downgraded", node.Name)
			node.Run(t, "cssc-agent", "downgrade", "0.4")
			u.change(node, u.released)
			u.RequireUnchanged(before, recorders)
		}
		u.pair.WaitEntries("all nodes are downgraded")
		changes.RequireKept("when all nodes were downgraded")
	})
}

// upgradeWithPowerCut cuts the master's power after one or two nodes are upgraded. Both versions together elect one master.
func upgradeWithPowerCut(t *testing.T, u *upgradeCluster) {
	t.Helper()
	order := u.shuffled()
	before, cutAfter := u.WaitStable(), u.Random.IntN(2)
	for i, node := range order {
		u.Fault("%s is upgraded", node.Name)
		u.change(node, u.current)
		u.RequireSameMaster(before)
		if i != cutAfter {
			continue
		}
		before = u.WaitStable()
		u.Fault("power cut of the master %s", before.Master.Name)
		before.Master.PowerCut(t)
		after := u.WaitRoles(u.Without(before.Master)...)
		if after.Master == before.Master || after.Term <= before.Term {
			t.Errorf("%s leads in term %d, want another master than %s of term %d", after.Master.Name, after.Term, before.Master.Name, before.Term)
		}
		u.Boot(t, before.Master)
		u.WriteRecord(history.Heal, "-", "")
		u.RequireSameMaster(after)
		before = after
	}
	u.WaitSameState()
	u.RequireSameMaster(before)
	u.pair.WaitEntries("the last upgrade")
}
