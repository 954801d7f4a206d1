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
// nodes switches them off in order, and a service of the master that takes three leases to stop ends by
// itself. The times of the reboots come from the journals, whose clock all nodes share; the units record their own stops.
func TestEveryNodeInOrder(t *testing.T) {
	t.Parallel()
	f := harness.NewStoppedCluster(t, lab.ClusterConfig{Size: 3}, 2*time.Second)
	for _, node := range f.Members() {
		installStopRecorder(t, node, "slow", "cssc-master-0.target", 6*time.Second)
		installStopRecorder(t, node, "standby", "cssc-vice-last.target", 0)
		installStopRecorder(t, node, "top", "cssc-init-last.target", 0)
		installStopRecorder(t, node, "base", "cssc-init-0.target", 300*time.Millisecond) // a node that began too early would overtake it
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
	want := fmt.Sprintf("%[2]s top,%[2]s base,%[3]s standby,%[3]s top,%[3]s base,%[1]s slow,%[1]s top,%[1]s base,",
		after.Master.Name, first.Name, after.Vice.Name)
	stops, err := os.ReadFile(filepath.Join(f.Shared(), "stops"))
	if got := strings.ReplaceAll(string(stops), " success\n", ","); err != nil || !strings.HasSuffix(got, want) {
		t.Errorf("the units have stopped as %q (%v), want %q in the end", got, err, want)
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

// installStopRecorder adds a unit that appends its node, its name and its result to the shared file "stops" when it has stopped.
func installStopRecorder(t *testing.T, node *lab.Node, name, target string, takes time.Duration) {
	t.Helper()
	harness.NodeOf(t, node).InstallUnit(name+".service", fmt.Sprintf("[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/bin/true\n"+
		"ExecStop=/bin/sleep %g\nExecStopPost=/bin/sh -c 'echo %%H %%N $SERVICE_RESULT >>/lab/stops'\n[Install]\nWantedBy=%s\n", takes.Seconds(), target))
}
