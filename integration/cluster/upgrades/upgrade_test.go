//go:build integration

package upgrades_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/fixture"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

const (
	// restartedUnit is a unit of the master's targets.
	restartedUnit = "restarted.service"
	addressText   = "[[address]]\nip = \"" + harness.SharedAddress + "/24\"\n"
	// upgradeLease outlasts the restart of a killed agent on a busy machine.
	upgradeLease = 4 * time.Second
)

// upgradeCluster is a cluster on which the released version and this one are installed in turn. It runs the
// example of a service pair.
type upgradeCluster struct {
	*harness.Cluster

	pair              *fixture.PairCluster
	released, current string // install trees
}

// newUpgradeCluster boots a cluster of the last release, with all compat files.
func newUpgradeCluster(t *testing.T, size int) *upgradeCluster {
	t.Helper()
	released, err := lab.CommitTree(lab.LastRelease)
	if err != nil {
		t.Fatal(err)
	}
	current, err := lab.InstallTree()
	if err != nil {
		t.Fatal(err)
	}
	// A service that was written against the release must keep working.
	service, err := lab.CommitProgram(lab.LastRelease, "./"+fixture.PairFolder)
	if err != nil {
		t.Fatal(err)
	}
	f := harness.NewStoppedCluster(t, lab.ClusterConfig{Size: size, More: addressText}, upgradeLease)
	u := &upgradeCluster{f, &fixture.PairCluster{Cluster: f.Cluster, T: t}, released, current}
	u.pair.Install(service)
	for _, node := range f.Members() {
		node.InstallFrom(t, released)
		fixture.WriteCompatFiles(t, node)
		harness.NodeOf(t, node).InstallUnit(restartedUnit, "[Unit]\nStartLimitIntervalSec=0\n[Service]\nExecStart=/bin/sleep infinity\n[Install]\nWantedBy=cssc-master-0.target\n")
	}
	f.Boot(t)

	return u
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

// TestUpgradeFromLastRelease
//
// Goal: a healthy cluster with compat files notices neither the upgrade nor the way back. It keeps its roles, its processes, its address,
// its files and their hash, and its status passes. Nodes of both versions elect a master together.
// Method: the nodes change their version in random order, while the clients of the service pair write.
func TestUpgradeFromLastRelease(t *testing.T) {
	t.Parallel()
	u := newUpgradeCluster(t, 3)
	before := u.WaitStable()
	u.WaitCheck(0, "")
	recorders := u.RecorderProcesses()
	summary := fixture.ConfigSummary(t, before.Master)
	changes := fixture.MonitorAddress(harness.NodeOf(t, before.Master), harness.SharedAddress)
	for _, tree := range []string{u.current, u.released} {
		for _, node := range u.shuffled() {
			u.Fault("%s gets %s", node.Name, tree)
			service := harness.MainPIDs(t, node, "tally")
			u.change(node, tree)
			u.RequireUnchanged(before, recorders)
			u.WaitCheck(0, "")
			if got := harness.MainPIDs(t, node, "tally"); got != service {
				t.Errorf("the service of %s has the process %s, want %s", node.Name, got, service)
			}
			if got := fixture.ConfigSummary(t, node); got != summary {
				t.Errorf("%s has the configuration\n%swant\n%s", node.Name, got, summary)
			}
		}
		u.WaitSameState()
		u.pair.WaitEntries("all nodes have " + tree)
	}
	changes.RequireKept("during the upgrade or the way back")

	u.change(before.Vice, u.current)
	u.RequireSameMaster(before)
	u.Fault("power cut of the master %s", before.Master.Name)
	before.Master.PowerCut(t)
	u.WaitTakeover(before, u.Without(before.Master))
	u.pair.WaitEntries("the power cut", u.Without(before.Master)...)
}

// holdScript logs the calls for the master's role, and answers when the test has removed the file that holds the call.
const holdScript = `#!/bin/sh
[ $CSSC_ROLE = master ] || exit 0
echo "$CSSC_NODE begin $CSSC_SEQUENCE" >>/lab/calls
while [ -e /lab/hold-$CSSC_SEQUENCE ]; do sleep 0.05; done
echo "$CSSC_NODE end $CSSC_SEQUENCE" >>/lab/calls
`

// TestKilledAgentOfLastReleaseResumes
//
// Goal: this version resumes from the boot log of an agent of the last release, and repeats no call and no start.
// Method: each agent is killed after the new files are installed: the spare's at rest, and those of the master and the vice during an open
// call of a switchover.
func TestKilledAgentOfLastReleaseResumes(t *testing.T) {
	t.Parallel()
	u := newUpgradeCluster(t, 3)
	before := u.WaitStable()
	u.WaitCheck(0, "")
	// A late promote callback on the master would get a call in the replay, which the last release has not made.
	for node, level := range map[*lab.Node]string{before.Master: "--demote 1", before.Vice: "--promote 1"} {
		node.WriteScript(t, "/usr/bin/hold", holdScript)
		harness.Shell(t, node, "systemd-run --unit hold -p Type=notify cssc run-callback --component hold "+level+" -- /usr/bin/hold")
	}
	recorders := u.RecorderProcesses()
	u.killIntoUpgrade(u.Spares(before)[0])
	u.RequireUnchanged(before, recorders)

	u.TouchShared("/lab/hold-demote")
	u.TouchShared("/lab/hold-promote")
	u.WaitStable()
	u.RequireSuccess(before.Master, "cssc", "switchover", "--yes", "--no-wait", "--to", before.Vice.Name)
	var want string
	for _, step := range []struct {
		node     *lab.Node
		sequence string
	}{{before.Master, "demote"}, {before.Vice, "promote"}} {
		harness.AwaitOutput(t, step.node, "begin "+step.sequence, "cat", "/lab/calls")
		u.killIntoUpgrade(step.node)
		u.RemoveShared("/lab/hold-" + step.sequence)
		want += fmt.Sprintf("%[1]s begin %[2]s\n%[1]s end %[2]s\n", step.node.Name, step.sequence)
	}
	if after := u.WaitStable(); after.Master != before.Vice || u.CountMasterships() != 2 {
		t.Errorf("%s is master after %d masterships, want %s in the second one", after.Master.Name, u.CountMasterships(), before.Vice.Name)
	}
	if got := u.ReadShared("/lab/calls"); got != want {
		t.Errorf("got the calls\n%swant\n%s", got, want)
	}
	u.WaitCheck(0, "")
	u.pair.WaitEntries("the switchover")
}

// killIntoUpgrade installs this version and kills the agent, so that systemd starts the new program. It waits until that answers.
func (u *upgradeCluster) killIntoUpgrade(node *lab.Node) {
	u.T.Helper()
	u.Fault("the agent of %s is killed during its upgrade", node.Name)
	node.InstallFrom(u.T, u.current)
	node.Signal(u.T, harness.AgentUnit, "KILL")
	version := strings.Fields(node.Run(u.T, "cssc-agent", "--version"))[1]
	fixture.WaitVersion(harness.NodeOf(u.T, node), version)
	node.Run(u.T, "systemctl", "daemon-reload")
}
