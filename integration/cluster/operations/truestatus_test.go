//go:build integration

package operations_test

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

const statusLease = 2 * time.Second

// statusCluster is a cluster of three whose master has a service and an address.
type statusCluster struct {
	*lab.Cluster

	t                   *testing.T
	master, vice, spare *lab.Node
}

func newStatusCluster(t *testing.T) *statusCluster {
	t.Helper()
	more := "[endpoints]\nlisten = \"127.0.0.1:7947\"\n[[address]]\nip = \"" + harness.SharedAddress + "/24\"\n"
	c := &statusCluster{t: t, Cluster: lab.NewCluster(t, lab.ClusterConfig{
		Size: 3, Mastership: fmt.Sprintf("lease = %q\n", statusLease), More: more,
	})}
	for _, node := range c.Members() {
		node.Copy(t, lab.BuildProgram(t, "./integration/cmd/probe"), "/usr/bin/probe")
		harness.NodeOf(t, node).InstallUnit("web.service", "[Service]\nType=exec\nExecStart=/bin/sleep infinity\n[Install]\nWantedBy=cssc-master-2.target\n")
	}
	c.Boot(t)
	c.master = harness.WaitMaster(t, c.Cluster)
	view, err := c.master.View(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	c.vice = c.Member(t, view.Vice)
	c.spare = slices.DeleteFunc(c.Members(), func(n *lab.Node) bool { return n == c.master || n == c.vice })[0]

	return c
}

// awaitLines waits until "cssc status --check" on the node has the exit status, and a line for each pattern.
func (c *statusCluster) awaitLines(node *lab.Node, status int, patterns ...string) {
	c.t.Helper()
	lab.Eventually(c.t, harness.SettleLimit, fmt.Sprintf("status %d and %q on %s", status, patterns, node.Name), func() error {
		output, code, err := node.Exec("cssc", "status", "--check")
		isMissing := func(pattern string) bool { return !regexp.MustCompile("(?m)^" + pattern).MatchString(output) }
		if err == nil && (code != status || slices.ContainsFunc(patterns, isMissing)) {
			err = fmt.Errorf("status %d:\n%s", code, output)
		}

		return err
	})
}

// awaitService waits until every node shows the state of a service of the master, and checks that the endpoints agree.
func (c *statusCluster) awaitService(name, state string) {
	c.t.Helper()
	status, ready, code := 6, "no", "503"
	if state == "running" {
		status, ready, code = 0, "yes", "200"
	}
	for _, node := range c.Members() {
		c.awaitLines(node, status, "cluster lab master="+c.master.Name+" master_ready="+ready,
			"service "+name+" node="+c.master.Name+" .* state="+state)
		for path, want := range map[string]string{
			"/ready": code, "/node": "200", map[*lab.Node]string{c.master: "/master", c.vice: "/vice", c.spare: "/ready"}[node]: code,
		} {
			if got := node.Run(c.t, "/usr/bin/probe", "get", "http://127.0.0.1:7947"+path); !strings.HasPrefix(got, want) {
				c.t.Errorf("%s of %s while %s is %s: got %q, want %s", path, node.Name, name, state, got, want)
			}
		}
	}
}

// requireSilentInTime cuts the power of a node. Gossip would take three leases to notice; the limit leaves one for a busy machine.
func (c *statusCluster) requireSilentInTime(lost *lab.Node, others ...*lab.Node) {
	c.t.Helper()
	lost.PowerCut(c.t)
	since := time.Now()
	for _, node := range others {
		lab.Eventually(c.t, 2*statusLease-time.Since(since), node.Name+" to miss "+lost.Name, func() error {
			all, err := node.NodeInfos(c.t.Context())
			if err == nil && slices.ContainsFunc(all, func(info lab.NodeInfo) bool { return info.Name == lost.Name && info.Alive }) {
				err = fmt.Errorf("got %+v", all)
			}

			return err
		})
		c.t.Logf("%s misses %s after %v", node.Name, lost.Name, time.Since(since))
	}
	for _, node := range others {
		c.awaitLines(node, 6, "node "+lost.Name+" self=no role=unknown state=silent .* alive=no")
	}
}

// TestStatusIsTrue stops a service and an address of the master by hand. Then the spare gets no large packets, so
// that it has no gossip, and the master and another node lose power. Every node must show what is the case.
func TestStatusIsTrue(t *testing.T) {
	t.Parallel()
	c := newStatusCluster(t)
	c.awaitService("web.service", "running")
	for _, step := range []struct{ service, command string }{
		{"web.service", "systemctl stop web.service"},
		{harness.SharedAddress + "/24", "systemctl stop cssc-address@" + harness.SharedAddress + ".service"},
	} {
		c.master.Run(t, "sh", "-c", step.command)
		c.awaitService(step.service, "stopped")
		c.master.Run(t, "cssc", "sync")
		c.awaitService(step.service, "running")
	}

	c.DropLargePackets(t, c.spare, 1000)
	c.spare.Run(t, "systemctl", "restart", harness.AgentUnit)
	lab.Eventually(t, harness.SettleLimit, "the spare to know the others by the renewals alone", func() error {
		nodes := c.spare.Run(t, "cssc", "nodes")
		for node, role := range map[*lab.Node]string{c.master: "master", c.vice: "vice"} {
			if !regexp.MustCompile("(?m)^" + node.Name + "\t" + role + "\tup\t.*\tyes\tnow\t").MatchString(nodes) {
				return fmt.Errorf("got\n%s", nodes)
			}
		}
		t.Logf("without large packets:\n%s", nodes)

		return nil
	})
	c.Heal(t)

	c.requireSilentInTime(c.spare, c.vice, c.master)
	c.awaitLines(c.vice, 6, `attention "the cluster would not survive the loss of the master `)
	c.requireSilentInTime(c.master, c.vice)
}
