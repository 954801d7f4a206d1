//go:build integration

package integration_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/lab"
)

// TestSingleNodeIsMaster kills the agent of a cluster of one, which changes nothing, and cuts its power,
// after which the node is master in a higher term.
func TestSingleNodeIsMaster(t *testing.T) {
	t.Parallel()
	f := newTestCluster(t, 1, 2*time.Second)
	before, recorders := f.waitStable(), f.recorderProcesses()
	f.fault("the only agent is killed")
	before.master.Signal(t, "cssc-agent.service", "KILL")
	f.requireUnchanged(before, recorders)
	f.fault("power cut of the only node")
	before.master.PowerCut(t)
	f.Boot(t, before.master)
	if after := f.waitRoles(); after.term <= before.term {
		t.Errorf("term after the power cut: got %d, want more than %d", after.term, before.term)
	}
}

// TestNodesFormOneCluster boots nodes of both suites at the same time. They form one cluster with one master,
// one vice and otherwise spares, and cssc status shows that on every node. Each node starts init once, in its
// final role, also when all boot again.
func TestNodesFormOneCluster(t *testing.T) {
	t.Parallel()
	for _, size := range []int{3, 5} {
		t.Run(fmt.Sprintf("%d nodes", size), func(t *testing.T) {
			f := newStoppedCluster(t, lab.ClusterConfig{Size: size}, 2*time.Second)
			for _, node := range f.Members() {
				(&testNode{node, t}).unit("first.service", "[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/bin/sleep 0.3\n"+
					"[Install]\nWantedBy=cssc-init-0.target\n")
			}
			f.Boot(t)
			s := f.waitRoles()
			for _, node := range f.Members() {
				status, nodes := node.Run(t, "cssc", "status"), node.Run(t, "cssc", "nodes")
				for _, other := range f.Members() {
					if !strings.Contains(nodes, other.Name) {
						t.Errorf("cssc nodes on %s: got\n%s\nwant %s in it", node.Name, nodes, other.Name)
					}
				}
				if !strings.Contains(status, s.master.Name) || !strings.Contains(status, "master") {
					t.Errorf("cssc status on %s: got\n%s\nwant the master %s in it", node.Name, status, s.master.Name)
				}
			}
			f.requireNoProblems()
			f.requireOneInit()
			for range trials() {
				f.fault("all are switched off, and on together")
				f.CutPower(t, f.Members()...)
				f.Boot(t)
				f.waitRoles()
				f.requireOneInit()
			}
		})
	}
}

// requireOneInit checks that a node has started init once in this boot, and completed it.
func (t *testCluster) requireOneInit() {
	t.t.Helper()
	for _, node := range t.Members() {
		var runs []string
		for line := range strings.Lines(node.Journal(t.t, "-b", "-u", agentUnit, "-o", "cat")) {
			if strings.HasPrefix(line, "sequence ") && !strings.HasPrefix(line, "sequence waits") && strings.Contains(line, "sequence=init") {
				runs = append(runs, strings.TrimSpace(line))
			}
		}
		if len(runs) != 2 || !strings.Contains(runs[1], "outcome=completed") {
			t.t.Errorf("%s: want one init that is completed, got\n%s", node.Name, strings.Join(runs, "\n"))
		}
	}
}

// requireNoProblems checks that no agent reports a problem.
func (t *testCluster) requireNoProblems() {
	t.t.Helper()
	for _, node := range t.Members() {
		lab.Eventually(t.t, settleLimit, "no problem on "+node.Name, func() error {
			view, err := node.View(t.t.Context())
			if err == nil && len(view.Problems) > 0 {
				err = fmt.Errorf("problems: %q", view.Problems)
			}

			return err
		})
	}
}

// TestUnlistedNodesAreRejectedAndReported starts a node with another key, one with the key that only its own
// table lists, and a second node with a listed name. The cluster continues, none of them gets a role, and an
// agent reports each.
func TestUnlistedNodesAreRejectedAndReported(t *testing.T) {
	t.Parallel()
	f := newStoppedCluster(t, lab.ClusterConfig{Size: 3}, 2*time.Second)
	wrongKey, unlisted, double := f.AddUnlistedNode(t, "s1"), f.AddUnlistedNode(t, "s2"), f.AddUnlistedNode(t, "s3")
	entry := func(n *lab.Node) string {
		return fmt.Sprintf("\n[[node]]\nname = %q\naddress = %q\n", n.Name, n.Address)
	}
	f.ConfigureAs(t, wrongKey, lab.NewKey(t), entry(wrongKey))
	f.ConfigureAs(t, unlisted, f.Key(), entry(unlisted))
	f.ConfigureAs(t, double, f.Key(), "[local]\nnode = \"n2\"\n")
	double.WriteFile(t, "/etc/cssc/cssc.toml", strings.ReplaceAll(double.ReadFile(t, "/etc/cssc/cssc.toml"), `"192.0.2.2"`, fmt.Sprintf("%q", double.Address)))
	for _, extra := range []*lab.Node{wrongKey, unlisted, double} {
		f.installRecorders(extra)
	}
	f.Boot(t)
	before, recorders := f.waitStable(), f.recorderProcesses()

	f.fault("an unlisted node with a wrong key")
	f.Boot(t, wrongKey)
	f.waitProblem(wrongKey, "and this node have different keys")
	f.requireUnchanged(before, recorders)

	f.fault("an unlisted node with the right key")
	f.Boot(t, unlisted)
	f.waitProblem(unlisted, "is not in the node table")
	f.requireUnchanged(before, recorders)

	f.fault("a second node of the same name")
	f.Boot(t, double)
	f.waitProblem(double, "two machines use the node name n2", "n2 is taken")
	f.requireUnchanged(before, recorders)
	for _, extra := range []*lab.Node{wrongKey, unlisted, double} {
		if view, err := extra.View(t.Context()); err == nil && (view.Role == "master" || view.Role == "vice") {
			t.Errorf("the unlisted node %s: got role %s, want none", extra.Name, view.Role)
		}
	}
}

// waitProblem waits until the agent of the unlisted node or of a cluster node has one of the words in its
// problems or its journal.
func (t *testCluster) waitProblem(extra *lab.Node, words ...string) {
	t.t.Helper()
	lab.Eventually(t.t, settleLimit, fmt.Sprintf("one of %q said about %s", words, extra.Name), func() error {
		var said strings.Builder
		for _, node := range append([]*lab.Node{extra}, t.Members()...) {
			if view, err := node.View(t.t.Context()); err == nil {
				said.WriteString(strings.Join(append(view.Problems, view.Reason), "\n"))
			}
			said.WriteString(node.Journal(t.t, "-u", "cssc-agent", "-o", "cat"))
		}
		for _, word := range words {
			if strings.Contains(said.String(), word) {
				return nil
			}
		}

		return fmt.Errorf("only\n%s", said.String())
	})
}
