//go:build integration

package configuration_test

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
	"github.com/cssc-ha/cssc/integration/manual"
)

// clusterByHand sets up a node of a cluster of three that has the key, as a configuration management tool does.
const clusterByHand = `cat >/etc/cssc/cssc.toml <<'END'
[cluster]
name = "plant-7"
[[node]]
name = "n1"
address = "192.0.2.1"
[[node]]
name = "n2"
address = "192.0.2.2"
[[node]]
name = "n3"
address = "192.0.2.3"
eligible = false
[security]
keyring = "/etc/cssc/keyring"
END
cssc verify
systemctl enable cssc-agent.service
systemctl restart cssc-agent.service`

// TestOneNodeBecomesThree writes the file on each node, while a service of the master runs on the first node. It
// serves on as the same process. Then the nodes are shut down one after the other, and the last one serves on.
func TestOneNodeBecomesThree(t *testing.T) {
	t.Parallel()
	f := harness.NewStoppedCluster(t, lab.ClusterConfig{Size: 3}, 2*time.Second)
	first, others := f.Members()[0], f.Members()[1:]
	for _, node := range f.Members() {
		for _, file := range []string{"etc/cssc/cssc.toml", "etc/cssc/keyring", "etc/systemd/system/multi-user.target.wants/cssc-agent.service"} {
			if err := os.Remove(filepath.Join(node.Root(), file)); err != nil {
				t.Fatal(err)
			}
		}
	}
	f.Boot(t)
	first.Run(t, "systemctl", "enable", "--now", "cssc-agent.service")
	alone := f.WaitRoles(first)
	lives := f.RecorderProcesses()

	f.Fault("one node becomes three")
	first.Run(t, "cssc", "keys", "generate")
	for _, node := range others {
		manual.CopyBetweenNodes(t, f.Lab, first, "/etc/cssc/keyring", node.Name+":/etc/cssc/keyring")
	}
	order := f.Members()
	f.Random.Shuffle(len(order), func(i, j int) { order[i], order[j] = order[j], order[i] })
	t.Logf("the commands are typed on %s", harness.Names(order))
	for _, node := range order {
		harness.Shell(t, node, clusterByHand)
	}
	f.WaitStable()
	keepsServing(f, first, alone.Term, lives[0])
	f.RequireNoProblems()

	for _, node := range others {
		f.Fault("%s is shut down", node.Name)
		node.Run(t, "cssc", "shutdown", "--poweroff", "--yes", "--no-wait")
		if exit := node.WaitExit(t); exit != lab.PoweredOff {
			t.Errorf("%s: it %v, want it powered off", node.Name, exit)
		}
		f.SleepLeases(2)
		keepsServing(f, first, alone.Term, lives[0])
	}
	t.Logf("cssc explain on the last node:\n%s", first.Run(t, "cssc", "explain"))
	first.PowerCut(t)
	if f.Random.IntN(2) == 0 {
		f.Fault("the last node comes back alone")
		f.Boot(t, first)
		f.WaitRoles(first)
		f.Boot(t, others...)
	} else {
		f.Fault("the others come back without the last node")
		starts := f.CountMasterships()
		f.Boot(t, others...)
		f.SleepLeases(3)
		if got := f.CountMasterships(); got != starts {
			t.Errorf("%d masterships began without the last node, want none", got-starts)
		}
		t.Logf("cssc explain without the last node:\n%s", others[0].Run(t, "cssc", "explain"))
		f.Boot(t, first)
	}
	if back := f.WaitRoles(); back.Master != first {
		t.Errorf("%s leads after the return of all, want %s still", back.Master.Name, first.Name)
	}
}

// keepsServing fails unless the node leads in that term, and its first recorder still runs.
func keepsServing(f *harness.Cluster, node *lab.Node, term uint64, life string) {
	f.T.Helper()
	now := f.WaitRoles()
	if now.Master != node || now.Term != term {
		f.T.Errorf("%s leads in term %d, want %s in term %d still", now.Master.Name, now.Term, node.Name, term)
	}
	if last := f.LastMaster(f.Records()); last.Name != life {
		f.T.Errorf("the newest process of a master is %s, want %s still", last.Name, life)
	}
}
