//go:build integration

package election_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestSingleNodeIsMaster kills the agent of a cluster of one, which changes nothing, and cuts its power,
// after which the node is master in a higher term.
func TestSingleNodeIsMaster(t *testing.T) {
	t.Parallel()
	f := harness.NewCluster(t, 1, 2*time.Second)
	before, recorders := f.WaitStable(), f.RecorderProcesses()
	f.Fault("the only agent is killed")
	before.Master.Signal(t, "cssc-agent.service", "KILL")
	f.RequireUnchanged(before, recorders)
	f.Fault("power cut of the only node")
	before.Master.PowerCut(t)
	f.Boot(t, before.Master)
	if after := f.WaitRoles(); after.Term <= before.Term {
		t.Errorf("term after the power cut: got %d, want more than %d", after.Term, before.Term)
	}
}

// TestNodesFormOneCluster boots nodes of both suites at the same time. They form one cluster with one master,
// one vice and otherwise spares, and cssc status shows that on every node. Each node starts init once, in its
// final role, also when all boot again.
func TestNodesFormOneCluster(t *testing.T) {
	t.Parallel()
	for _, size := range []int{3, 5} {
		t.Run(fmt.Sprintf("%d nodes", size), func(t *testing.T) {
			f := harness.NewStoppedCluster(t, lab.ClusterConfig{Size: size}, 2*time.Second)
			for _, node := range f.Members() {
				harness.NodeOf(t, node).InstallUnit("first.service", "[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/bin/sleep 0.3\n"+
					"[Install]\nWantedBy=cssc-init-0.target\n")
			}
			f.Boot(t)
			s := f.WaitRoles()
			for _, node := range f.Members() {
				status, nodes := node.Run(t, "cssc", "status"), node.Run(t, "cssc", "nodes")
				for _, other := range f.Members() {
					if !strings.Contains(nodes, other.Name) {
						t.Errorf("cssc nodes on %s: got\n%s\nwant %s in it", node.Name, nodes, other.Name)
					}
				}
				if !strings.Contains(status, s.Master.Name) || !strings.Contains(status, "master") {
					t.Errorf("cssc status on %s: got\n%s\nwant the master %s in it", node.Name, status, s.Master.Name)
				}
			}
			f.RequireNoProblems()
			f.RequireOneInit()
			for range harness.Trials() {
				f.Fault("all are switched off, and on together")
				f.CutPower(t, f.Members()...)
				f.Boot(t)
				f.WaitRoles()
				f.RequireOneInit()
			}
		})
	}
}

// TestUnlistedNodesAreRejectedAndReported starts a node with another key, one with the key that only its own
// table lists, and a second node with a listed name. The cluster continues, none of them gets a role, and an
// agent reports each.
func TestUnlistedNodesAreRejectedAndReported(t *testing.T) {
	t.Parallel()
	f := harness.NewStoppedCluster(t, lab.ClusterConfig{Size: 3}, 2*time.Second)
	wrongKey, unlisted, double := f.AddUnlistedNode(t, "s1"), f.AddUnlistedNode(t, "s2"), f.AddUnlistedNode(t, "s3")
	entry := func(n *lab.Node) string {
		return fmt.Sprintf("\n[[node]]\nname = %q\naddress = %q\n", n.Name, n.Address)
	}
	f.ConfigureAs(t, wrongKey, lab.NewKey(t), entry(wrongKey))
	f.ConfigureAs(t, unlisted, f.Key(), entry(unlisted))
	f.ConfigureAs(t, double, f.Key(), "[local]\nnode = \"n2\"\n")
	double.WriteFile(t, "/etc/cssc/cssc.toml", strings.ReplaceAll(double.ReadFile(t, "/etc/cssc/cssc.toml"), `"192.0.2.2"`, fmt.Sprintf("%q", double.Address)))
	for _, extra := range []*lab.Node{wrongKey, unlisted, double} {
		f.InstallRecorders(extra)
	}
	f.Boot(t)
	before, recorders := f.WaitStable(), f.RecorderProcesses()

	f.Fault("an unlisted node with a wrong key")
	f.Boot(t, wrongKey)
	f.WaitProblem(wrongKey, "and this node have different keys")
	f.RequireUnchanged(before, recorders)

	f.Fault("an unlisted node with the right key")
	f.Boot(t, unlisted)
	f.WaitProblem(unlisted, "is not in the node table")
	f.RequireUnchanged(before, recorders)

	f.Fault("a second node of the same name")
	f.Boot(t, double)
	f.WaitProblem(double, "two machines use the node name n2", "n2 is taken")
	f.RequireUnchanged(before, recorders)
	for _, extra := range []*lab.Node{wrongKey, unlisted, double} {
		if view, err := extra.View(t.Context()); err == nil && (view.Role == "master" || view.Role == "vice") {
			t.Errorf("the unlisted node %s: got role %s, want none", extra.Name, view.Role)
		}
	}
}
