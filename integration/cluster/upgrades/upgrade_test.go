//go:build integration

package upgrades_test

import (
	"fmt"
	"testing"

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

// TestUpgradeFromLastRelease also checks that the way back needs no preparation, which would take the prefix from the address.
func TestUpgradeFromLastRelease(t *testing.T) {
	t.Parallel()
	upgradeAndReturn(t, lab.LastRelease, "cssc-agent downgrade 0.6 2>&1 | grep 'needs no preparation'")
}

// upgradeAndReturn upgrades the nodes in random order with a power cut in between, and then downgrades them after the command prepare,
// as the manual says. The way back changes no role, each service keeps its process, and the master its address.
func upgradeAndReturn(t *testing.T, release, prepare string) {
	t.Helper()
	onUpgradeCluster(t, release, 3, func(t *testing.T, u *upgradeCluster) {
		upgradeWithPowerCut(t, u)
		before, recorders := u.WaitStable(), u.RecorderProcesses()
		changes := fixture.MonitorAddress(harness.NodeOf(t, before.Master), harness.SharedAddress)
		for _, node := range u.MasterFirst(before) {
			u.Fault("%s is downgraded", node.Name)
			harness.Shell(t, node, prepare)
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
