//go:build integration && trials

package upgrades_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/fixture"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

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

// TestTrialUpgradeFromFirstRelease upgrades the nodes of a cluster of 0.1 one after the other in
// random order, with one downgrade in between. No role changes, each service keeps its process, and the last
// upgrade creates the record of the voters and the cluster state.
func TestTrialUpgradeFromFirstRelease(t *testing.T) {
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

// TestTrialUpgradeFromSecondRelease upgrades the nodes in random order, and downgrades them as the manual says. No role changes, each
// service keeps its process, the master keeps its address, and the spare its lock. After the upgrade, a restart of its unit moves
// the address to the holder.
func TestTrialUpgradeFromSecondRelease(t *testing.T) {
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
	t.Log("a preparation that fails does not make the agent drop its state")
	u.Expect(spare, 1, "unshare --mount sh -ec 'mount --bind -o ro /run/systemd/system /run/systemd/system; cssc-agent downgrade'", "read-only")
	spare.Run(t, "test", "!", "-e", "/run/cssc/downgrade")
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

func TestTrialUpgradeFromFourthRelease(t *testing.T) {
	t.Parallel()
	upgradeAndReturn(t, lab.FourthRelease, "cssc-agent downgrade 0.4")
}

func TestTrialUpgradeFromFifthRelease(t *testing.T) {
	t.Parallel()
	upgradeAndReturn(t, lab.FifthRelease, "cssc-agent downgrade 0.5")
}
