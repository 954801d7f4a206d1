//go:build integration

package services_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

const (
	webUnit = "web.service"
	// While this file exists, a oneshot service of the master fails on every node.
	mailFailure = "/lab/no-mail"
)

// webCluster is two nodes that serve their names at the address of the master, and a witness that is their client.
type webCluster struct {
	*lab.Cluster

	t              *testing.T
	n1, n2, client *lab.Node
}

// newWebCluster boots a cluster whose service belongs to the target. Its stop command hangs with the service.
func newWebCluster(t *testing.T, target, mastership string, prepare ...func(*lab.Node)) *webCluster {
	t.Helper()
	more := "[[address]]\nip = \"" + harness.SharedAddress + "/24\"\n[[check]]\nname = \"web\"\nunit = \"" + webUnit + "\"\n" +
		"http = \"http://127.0.0.1:8080/\"\ninterval = \"500ms\"\ntimeout = \"1s\"\n"
	c := lab.NewCluster(t, lab.ClusterConfig{Size: 3, Witnesses: []string{"n3"}, Mastership: mastership, More: more})
	w := &webCluster{Cluster: c, t: t, n1: c.Member(t, "n1"), n2: c.Member(t, "n2"), client: c.Member(t, "n3")}
	for _, node := range c.Members() {
		node.Copy(t, lab.BuildProgram(t, "./integration/cmd/probe"), "/usr/bin/probe")
	}
	for _, node := range []*lab.Node{w.n1, w.n2} {
		n := harness.NodeOf(t, node)
		n.InstallUnit(webUnit, "[Service]\nType=notify\nExecStart=/usr/bin/probe web :8080 /run/none\n"+
			"ExecStop=/bin/sh -c 'while grep -qs stopped /proc/$MAINPID/status; do sleep 1; done'\n[Install]\nWantedBy="+target+"\n")
		n.InstallUnit("mail.service", "[Service]\nType=oneshot\nExecStart=/usr/bin/test ! -e "+mailFailure+"\n[Install]\nWantedBy=cssc-master.target\n")
		for _, step := range prepare {
			step(node)
		}
	}
	c.Boot(t)
	w.awaitServed(w.n1)
	w.awaitFit()

	return w
}

// awaitServed waits until one of the nodes answers the client.
func (w *webCluster) awaitServed(nodes ...*lab.Node) {
	w.t.Helper()
	began := time.Now()
	lab.Eventually(w.t, harness.SettleLimit, "an answer from "+harness.Names(nodes), func() error {
		output, _, err := w.client.Exec("timeout", "0.5", "/usr/bin/probe", "get", "http://"+harness.SharedAddress+":8080/")
		if !slices.ContainsFunc(nodes, func(node *lab.Node) bool { return slices.Equal(strings.Fields(output), []string{"200", node.Name}) }) {
			return errors.Join(err, fmt.Errorf("got %q", output))
		}

		return nil
	})
	w.t.Logf("%s answered after %v", harness.Names(nodes), time.Since(began).Round(time.Millisecond))
}

// awaitFit waits until both nodes are fit, and no check lacks a verdict. Just after a start, the service's check is still idle.
func (w *webCluster) awaitFit() {
	w.t.Helper()
	harness.AwaitSuccess(w.t, w.n1, "cssc status | grep '^check web .* state=passing'")
	for _, node := range []*lab.Node{w.n1, w.n2} {
		harness.NodeOf(w.t, node).AwaitCheck(0, "")
		lab.Eventually(w.t, harness.SettleLimit, "the verdicts of "+node.Name, func() error {
			if output := node.Run(w.t, "cssc", "status", "--json"); strings.Contains(strings.ReplaceAll(output, " ", ""), `"state":"unknown"`) {
				return fmt.Errorf("got %s", output)
			}

			return nil
		})
	}
}

// signal sends a signal to the service, and waits until another process has replaced it or none is left.
func (w *webCluster) signal(node *lab.Node, signal string) {
	w.t.Helper()
	before := harness.MainPIDs(w.t, node, webUnit)
	node.Run(w.t, "kill", "-"+signal, before)
	lab.Eventually(w.t, harness.SettleLimit, "the end of the service on "+node.Name, func() error {
		if harness.MainPIDs(w.t, node, webUnit) == before {
			return fmt.Errorf("process %s still exists", before)
		}

		return nil
	})
	if log := node.Run(w.t, "journalctl", "-b", "-u", webUnit); strings.Contains(log, "timed out") {
		w.t.Errorf("systemd's time limit has ended the hang on %s, and not the agent:\n%s", node.Name, log)
	}
}

// TestServiceReturnsWithoutAnOperator lets the service hang on the master, and then on the other node, which must restart it in
// place. After a crash there, either node may serve. At last another unit fails to start on both nodes for a while,
// which must not end the service.
func TestServiceReturnsWithoutAnOperator(t *testing.T) {
	t.Parallel()
	w := newWebCluster(t, "cssc-master-1.target", "")
	w.signal(w.n1, "STOP")
	w.awaitServed(w.n2)
	w.awaitFit()
	w.signal(w.n2, "STOP")
	w.awaitServed(w.n2)
	w.awaitFit()
	w.signal(w.n2, "KILL")
	w.awaitServed(w.n1, w.n2)
	w.awaitFit()

	w.n1.Run(t, "touch", mailFailure)
	w.n2.Run(t, "cssc", "switchover", "--yes", "--no-wait")
	for _, node := range []*lab.Node{w.n1, w.n2} {
		awaitJournal(harness.NodeOf(t, node), "participant failed")
	}
	w.awaitServed(w.n1, w.n2)
	w.n1.Run(t, "rm", mailFailure)
	lab.Eventually(t, harness.SettleLimit, "a master that has sent its mail", func() error {
		if output := w.client.Run(t, "cssc", "status", "--json"); !strings.Contains(strings.ReplaceAll(output, " ", ""), `"master_ready":true`) {
			return fmt.Errorf("got %s", output)
		}

		return nil
	})
	w.awaitServed(w.n1, w.n2)
}

// TestAddressFollowsAHealthyProxy runs the service on both nodes. When it crashes on the master, the address must move, the
// service must be restarted there, and the address must return. One that hangs is replaced too. With the limit of moves reached, another
// node still takes over from a lost master.
func TestAddressFollowsAHealthyProxy(t *testing.T) {
	t.Parallel()
	w := newWebCluster(t, "cssc-ready.target", "failback = \"3s\"\nflap_limit = 2\n")
	standby := harness.MainPIDs(t, w.n2, webUnit)
	w.signal(w.n1, "KILL")
	w.awaitServed(w.n2)
	w.awaitServed(w.n1)
	if now := harness.MainPIDs(t, w.n2, webUnit); now != standby {
		t.Errorf("the service on n2 is process %s, want %s still", now, standby)
	}

	w.awaitFit()
	w.signal(w.n1, "STOP")
	w.awaitServed(w.n2)
	w.awaitFit()
	w.n2.PowerCut(t)
	w.awaitServed(w.n1)
}
