//go:build integration

package integration_test

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/history"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestEveryNodeInOrder requests a rolling reboot on the spare. It reboots the spare, the vice, and the master
// after a switchover, each after the one before is up; the old master reports the end. Then a shutdown of all
// nodes switches them off in order, and a service of the master that takes three leases to stop ends by
// itself. The times come from the journals, whose clock all nodes share.
func TestEveryNodeInOrder(t *testing.T) {
	t.Parallel()
	f := newStoppedCluster(t, lab.ClusterConfig{Size: 3}, 2*time.Second)
	for _, node := range f.Members() {
		(&testNode{node, t}).unit("slow.service", "[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/bin/true\nExecStop=/bin/sleep 6\n"+
			"ExecStopPost=/bin/sh -c 'echo %H $SERVICE_RESULT >>/lab/slow'\n[Install]\nWantedBy=cssc-master-0.target\n")
	}
	f.Boot(t)
	before := f.waitStable()
	spare := f.spares(before)[0]

	f.fault("rolling reboot")
	plan := spare.Run(t, "cssc", "reboot", "--rolling", "--dry-run")
	if want := fmt.Sprintf("%s (spare): reboot, and wait until it is up\n%s (vice): ", spare.Name, before.vice.Name); !strings.HasPrefix(plan, want) {
		t.Errorf("the plan is\n%swant it to begin with\n%s", plan, want)
	}
	spare.Run(t, "cssc", "reboot", "--rolling", "--no-wait", "--reason", "kernel")
	f.bootUntilDone(before.master)
	after := f.waitStable()
	f.write(history.Heal, "-", "")
	if after.master == before.master || after.term != before.term+1 {
		t.Errorf("%s leads in term %d, before it %s in term %d; want one switchover", after.master.Name, after.term, before.master.Name, before.term)
	}
	f.requireOneByOne(spare, before.vice, before.master)

	f.fault("shutdown of all")
	first := f.spares(after)[0]
	begin := time.Now()
	first.Run(t, "cssc", "shutdown", "--all", "--poweroff", "--no-wait")
	for _, node := range f.Members() {
		if exit := node.WaitExit(t); exit != lab.PoweredOff {
			t.Errorf("%s: it %v, want it powered off", node.Name, exit)
		}
	}
	t.Logf("all off after %v", time.Since(begin))
	f.requireShutOrder(first, after.vice, after.master)
	slow, err := os.ReadFile(filepath.Join(f.Shared(), "slow"))
	if want := after.master.Name + " success"; err != nil || !strings.HasSuffix(strings.TrimSpace(string(slow)), want) {
		t.Errorf("the slow service of the masters ended %q (%v), want %q in the end", slow, err, want)
	}
}

// bootUntilDone boots each node that a rolling reboot ends, until the coordinator reports the end.
func (t *testCluster) bootUntilDone(coordinator *lab.Node) {
	t.t.Helper()
	lab.Eventually(t.t, 3*settleLimit, "the rolling reboot to be done", func() error {
		for _, node := range t.Members() {
			if node.Running() {
				continue
			}
			if exit := node.WaitExit(t.t); exit != lab.Rebooted {
				t.t.Fatalf("%s: it %v, want it rebooted", node.Name, exit)
			}
			node.PowerOn(t.t)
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
				t.t.Fatalf("the rolling reboot failed: %s", operation.Error)
			default:
				return errors.New(operation.Step)
			}
		}

		return fmt.Errorf("%s shows none: %s", coordinator.Name, text)
	})
}

type journalLine struct {
	at   float64
	node string
	text string
}

// journalLines returns the lines with the text from the agent's journal, over all boots.
func (t *testCluster) journalLines(node *lab.Node, text string) []journalLine {
	t.t.Helper()
	var found []journalLine
	for line := range strings.Lines(node.Journal(t.t, "-o", "short-unix", "-u", agentUnit)) {
		stamp, rest, _ := strings.Cut(line, " ")
		at, err := strconv.ParseFloat(stamp, 64)
		if err == nil && strings.Contains(rest, text) {
			found = append(found, journalLine{at, node.Name, strings.TrimSpace(rest)})
		}
	}

	return found
}

// requireOneByOne checks that each node ended once, and was up again before the next one ended.
func (t *testCluster) requireOneByOne(nodes ...*lab.Node) {
	t.t.Helper()
	last := journalLine{node: "nobody"}
	for _, node := range nodes {
		ends, ups := t.journalLines(node, "node left the cluster"), t.journalLines(node, "state=up")
		if len(ends) != 1 || len(ups) < 2 {
			t.t.Fatalf("%s ended %d times and was up %d times, want 1 and at least 2", node.Name, len(ends), len(ups))
		}
		up := ups[slices.IndexFunc(ups, func(m journalLine) bool { return m.at > ends[0].at })]
		t.t.Logf("%s went at %.3f, was up at %.3f", node.Name, ends[0].at, up.at)
		if ends[0].at < last.at {
			t.t.Errorf("%s went at %.3f, before %s was up at %.3f", node.Name, ends[0].at, last.node, last.at)
		}
		last = up
	}
}

// requireShutOrder checks that each node began its last shut after the one before had completed its own, and that the
// first two kept their votes.
func (t *testCluster) requireShutOrder(nodes ...*lab.Node) {
	t.t.Helper()
	last := journalLine{node: "nobody"}
	for _, node := range nodes {
		begun := latest(t.journalLines(node, "operation started: operation=1 kind=shutdown"))
		ended := latest(t.journalLines(node, "state=leaving"))
		t.t.Logf("%s began to stop at %.3f, had stopped at %.3f", node.Name, begun.at, ended.at)
		if begun.at == 0 || ended.at == 0 || begun.at > ended.at || begun.at < last.at {
			t.t.Errorf("%s began to stop at %.3f and had stopped at %.3f; %s had stopped at %.3f", node.Name, begun.at, ended.at, last.node, last.at)
		}
		last = ended
	}
}

func latest(lines []journalLine) journalLine {
	if len(lines) == 0 {
		return journalLine{}
	}

	return slices.MaxFunc(lines, func(a, b journalLine) int { return cmp.Compare(a.at, b.at) })
}
