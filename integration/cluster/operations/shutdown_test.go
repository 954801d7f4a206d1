//go:build integration

package operations_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/history"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestEveryNodeInOrder requests a rolling reboot on the spare. It reboots the spare, the vice, and the master
// after a switchover, each after the one before is up; the old master reports the end. Then a shutdown of all
// nodes switches them off in order, after a service of the master that takes three leases to stop has ended by
// itself. The times come from the journals, whose clock all nodes share.
func TestEveryNodeInOrder(t *testing.T) {
	t.Parallel()
	f := harness.NewStoppedCluster(t, lab.ClusterConfig{Size: 3}, 2*time.Second)
	for _, node := range f.Members() {
		harness.NodeOf(t, node).InstallUnit("slow.service", "[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/bin/true\nExecStop=/bin/sleep 6\n"+
			"ExecStopPost=/bin/sh -c 'echo %H $SERVICE_RESULT >>/lab/slow'\n[Install]\nWantedBy=cssc-master-0.target\n")
	}
	f.Boot(t)
	before := f.WaitStable()
	spare := f.Spares(before)[0]

	f.Fault("rolling reboot")
	plan := spare.Run(t, "cssc", "reboot", "--rolling", "--dry-run")
	if want := fmt.Sprintf("%s (spare): reboot, and wait until it is up\n%s (vice): ", spare.Name, before.Vice.Name); !strings.HasPrefix(plan, want) {
		t.Errorf("the plan is\n%swant it to begin with\n%s", plan, want)
	}
	spare.Run(t, "cssc", "reboot", "--rolling", "--no-wait", "--reason", "kernel")
	bootUntilDone(f, before.Master)
	after := f.WaitStable()
	f.WriteRecord(history.Heal, "-", "")
	if after.Master == before.Master || after.Term != before.Term+1 {
		t.Errorf("%s leads in term %d, before it %s in term %d; want one switchover", after.Master.Name, after.Term, before.Master.Name, before.Term)
	}
	requireOneByOne(f, spare, before.Vice, before.Master)

	f.Fault("shutdown of all")
	first := f.Spares(after)[0]
	begin := time.Now()
	first.Run(t, "cssc", "shutdown", "--all", "--poweroff", "--no-wait")
	for _, node := range f.Members() {
		if exit := node.WaitExit(t); exit != lab.PoweredOff {
			t.Errorf("%s: it %v, want it powered off", node.Name, exit)
		}
	}
	t.Logf("all off after %v", time.Since(begin))
	requireShutOrder(f, after.Master, first, after.Vice)
	slow, err := os.ReadFile(filepath.Join(f.Shared(), "slow"))
	if want := after.Master.Name + " success"; err != nil || !strings.HasSuffix(strings.TrimSpace(string(slow)), want) {
		t.Errorf("the slow service of the masters ended %q (%v), want %q in the end", slow, err, want)
	}
}

// bootUntilDone boots each node that a rolling reboot ends, until the coordinator reports the end.
func bootUntilDone(c *harness.Cluster, coordinator *lab.Node) {
	c.T.Helper()
	lab.Eventually(c.T, 3*harness.SettleLimit, "the rolling reboot to be done", func() error {
		for _, node := range c.Members() {
			if node.Running() {
				continue
			}
			if exit := node.WaitExit(c.T); exit != lab.Rebooted {
				c.T.Fatalf("%s: it %v, want it rebooted", node.Name, exit)
			}
			node.PowerOn(c.T)
		}
		text, code, err := coordinator.Exec("cssc", "operations", "--json")
		if err != nil {
			return err
		}
		if code != 0 {
			return fmt.Errorf("operations on %s: status %d: %s", coordinator.Name, code, text)
		}
		var operations []struct{ Kind, Result, Error, Step string }
		if err := json.Unmarshal([]byte(text), &operations); err != nil {
			return err
		}
		for _, operation := range operations {
			switch {
			case operation.Kind != "rolling-reboot":
			case operation.Result == "done":
				return nil
			case operation.Result == "failed":
				c.T.Fatalf("the rolling reboot failed: %s", operation.Error)
			default:
				return errors.New(operation.Step)
			}
		}

		return fmt.Errorf("%s shows none: %s", coordinator.Name, text)
	})
}

// requireOneByOne checks that each node ended once, and was up again before the next one ended.
func requireOneByOne(c *harness.Cluster, nodes ...*lab.Node) {
	c.T.Helper()
	last := harness.JournalLine{Node: "nobody"}
	for _, node := range nodes {
		ends, ups := c.JournalLines(node, "node left the cluster"), c.JournalLines(node, "state=up")
		if len(ends) != 1 || len(ups) < 2 {
			c.T.Fatalf("%s ended %d times and was up %d times, want 1 and at least 2", node.Name, len(ends), len(ups))
		}
		up := ups[slices.IndexFunc(ups, func(m harness.JournalLine) bool { return m.At > ends[0].At })]
		c.T.Logf("%s went at %.3f, was up at %.3f", node.Name, ends[0].At, up.At)
		if ends[0].At < last.At {
			c.T.Errorf("%s went at %.3f, before %s was up at %.3f", node.Name, ends[0].At, last.Node, last.At)
		}
		last = up
	}
}

// requireShutOrder checks that the master's demote ended first, that each standby began its shutdown after the one before had
// completed its own, and that the master left last.
func requireShutOrder(c *harness.Cluster, master *lab.Node, standbys ...*lab.Node) {
	c.T.Helper()
	last := harness.Latest(c.JournalLines(master, "sequence=demote"))
	if last.At == 0 {
		c.T.Errorf("the journal of %s shows no demote", master.Name)
	}
	for _, node := range standbys {
		begun := harness.Latest(c.JournalLines(node, "operation started: operation=1 kind=shutdown"))
		ended := harness.Latest(c.JournalLines(node, "sequence=shut")) // it logs its new state only after it has told the master
		c.T.Logf("%s began to stop at %.3f, had stopped at %.3f", node.Name, begun.At, ended.At)
		if begun.At == 0 || ended.At == 0 || begun.At > ended.At || begun.At < last.At {
			c.T.Errorf("%s began to stop at %.3f and had stopped at %.3f; %s had stopped at %.3f", node.Name, begun.At, ended.At, last.Node, last.At)
		}
		last = ended
	}
	if left := harness.Latest(c.JournalLines(master, "state=leaving")); left.At < last.At {
		c.T.Errorf("the master %s had stopped at %.3f, before %s at %.3f", master.Name, left.At, last.Node, last.At)
	}
}
