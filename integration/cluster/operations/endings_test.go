//go:build integration

package operations_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/history"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// slowStop delays the node's stop in the last level of its shut, until off is called.
func slowStop(c *harness.Cluster, node *lab.Node, while time.Duration) (off func()) {
	c.T.Helper()
	file := filepath.Join(c.Shared(), "slow-"+node.Name)
	if err := os.WriteFile(file, fmt.Appendf(nil, "%.1f\n", while.Seconds()), 0o600); err != nil {
		c.T.Fatal(err)
	}

	return func() { _ = os.Remove(file) }
}

// installSlowStop installs the service that slowStop delays on every node.
func installSlowStop(c *harness.Cluster) {
	c.T.Helper()
	for _, node := range c.Members() {
		harness.NodeOf(c.T, node).InstallUnit("slow.service", "[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/bin/true\n"+
			"ExecStop=/bin/sh -c 'sleep $(cat /lab/slow-%H 2>/dev/null || echo 0)'\n[Install]\nWantedBy=cssc-init-0.target\n")
	}
}

func waitState(c *harness.Cluster, node *lab.Node, state string) {
	c.T.Helper()
	lab.Eventually(c.T, harness.SettleLimit, node.Name+" to be "+state, func() error {
		view, err := node.View(c.T.Context())
		if err == nil && view.State != state {
			err = fmt.Errorf("it is %s, %s %s", view.State, view.Sequence, view.Phase)
		}

		return err
	})
}

// waitOperationEnd waits until the newest operation of the kind in a node's list has ended, and returns its result and
// reason.
func waitOperationEnd(c *harness.Cluster, node *lab.Node, kind string) (result, problem string) {
	c.T.Helper()
	lab.Eventually(c.T, harness.SettleLimit, fmt.Sprintf("%s on %s to end", kind, node.Name), func() error {
		text, code, err := node.Exec("cssc", "operations", "--json")
		if err != nil || code != 0 {
			return fmt.Errorf("status %d: %w: %s", code, err, text)
		}
		var operations []struct{ Kind, Result, Error, Step string }
		if err := json.Unmarshal([]byte(text), &operations); err != nil {
			return err
		}
		result = ""
		for _, operation := range operations {
			if operation.Kind == kind {
				result, problem = operation.Result, operation.Error
			}
		}
		if result == "" || result == "running" {
			return errors.New("not yet: " + text)
		}

		return nil
	})

	return result, problem
}

// requireFailure requires that an operation has failed with a matching reason.
func requireFailure(c *harness.Cluster, node *lab.Node, kind, pattern string) {
	c.T.Helper()
	result, problem := waitOperationEnd(c, node, kind)
	if result != "failed" || !regexp.MustCompile(pattern).MatchString(problem) {
		c.T.Errorf("%s on %s: %s, %q; want it failed, and %s", kind, node.Name, result, problem, pattern)
	}
}

// rejoin returns standalone nodes to the cluster.
func rejoin(c *harness.Cluster, nodes ...*lab.Node) {
	c.T.Helper()
	for _, node := range nodes {
		waitState(c, node, "down")
	}
	for _, node := range nodes {
		c.RequireSuccess(node, "cssc", "start", "--no-wait")
	}
}

func allNoboot(c *harness.Cluster) {
	c.T.Helper()
	s := c.WaitStable()
	c.Fault("shutdown of all, and all stay up without the cluster")
	c.RequireCommand(s.Master, 0, "", "shutdown", "--all", "--noboot", "--yes")
	rejoin(c, c.Members()...)
	if result, problem := waitOperationEnd(c, s.Master, "cluster-shutdown"); result != "done" {
		c.T.Errorf("the shutdown of all: %s, %s", result, problem)
	}
	c.WaitRoles()
	c.WriteRecord(history.Heal, "-", "")
}

func allReboot(c *harness.Cluster) {
	c.T.Helper()
	s := c.WaitStable()
	c.Fault("reboot of all at once")
	s.Vice.Run(c.T, "cssc", "shutdown", "--all", "--reboot", "--yes", "--no-wait")
	for _, node := range c.Members() {
		if exit := node.WaitExit(c.T); exit != lab.Rebooted {
			c.T.Errorf("%s %v, want it rebooted", node.Name, exit)
		}
		node.PowerOn(c.T)
	}
	c.WaitRoles()
	c.WriteRecord(history.Heal, "-", "")
	c.RequireOneInit()
}

func allByForce(c *harness.Cluster) {
	c.T.Helper()
	s := c.WaitStable()
	lost := c.Spares(s)[0]
	c.Fault("shutdown of all by force, past a node that is lost")
	defer slowStop(c, lost, 30*time.Second)()
	s.Master.Run(c.T, "cssc", "shutdown", "--all", "--noboot", "--force", "--yes", "--no-wait")
	waitState(c, lost, "shutting-down")
	lost.PowerCut(c.T)
	waitState(c, s.Vice, "down")
	waitState(c, s.Master, "down")
	if result, _ := waitOperationEnd(c, s.Master, "cluster-shutdown"); result != "done" {
		c.T.Errorf("the shutdown of all by force: %s", result)
	}
	rejoin(c, s.Vice, s.Master)
	c.Boot(c.T, lost)
	c.WaitRoles()
	c.WriteRecord(history.Heal, "-", "")
}

func coordinatorDiesInShutdown(c *harness.Cluster) {
	c.T.Helper()
	s := c.WaitStable()
	spare := c.Spares(s)[0]
	c.Fault("power cut of the coordinator in the middle of a shutdown of all")
	defer slowStop(c, spare, 4*time.Second)()
	typed := s.Vice.Background(c.T, "cssc", "shutdown", "--all", "--noboot", "--yes")
	waitState(c, spare, "shutting-down")
	s.Master.PowerCut(c.T)
	output, code := typed.Wait(c.T)
	if code == 0 || !strings.Contains(output, s.Master.Name) {
		c.T.Errorf("the shutdown of all ended with %d:\n%s\nwant it failed, for %s", code, output, s.Master.Name)
	}
	rejoin(c, spare) // the vice alone has no majority
	c.WaitRoles(s.Vice, spare)
	c.Boot(c.T, s.Master)
	c.WaitRoles()
	c.WriteRecord(history.Heal, "-", "")
	requireFailure(c, s.Master, "cluster-shutdown", "was rebooted before the end.*"+s.Vice.Name)
	requireFailure(c, s.Vice, "cluster-shutdown", s.Master.Name)
}

func coordinatorDiesInRolling(c *harness.Cluster) {
	c.T.Helper()
	s := c.WaitStable()
	spare := c.Spares(s)[0]
	c.Fault("power cut of the coordinator in the middle of a rolling reboot")
	typed := s.Vice.Background(c.T, "cssc", "reboot", "--rolling", "--yes")
	if exit := spare.WaitExit(c.T); exit != lab.Rebooted {
		c.T.Errorf("%s %v, want it rebooted", spare.Name, exit)
	}
	s.Master.PowerCut(c.T)
	c.Boot(c.T, spare) // the shutdown has switched it off
	output, code := typed.Wait(c.T)
	if code == 0 || !strings.Contains(output, s.Master.Name) {
		c.T.Errorf("the rolling reboot ended with %d:\n%s\nwant it failed, for %s", code, output, s.Master.Name)
	}
	c.WaitRoles(s.Vice, spare)
	c.Boot(c.T, s.Master)
	c.WaitRoles()
	c.WriteRecord(history.Heal, "-", "")
	requireFailure(c, s.Master, "rolling-reboot", "was rebooted before the end.*"+s.Vice.Name)
	requireFailure(c, s.Vice, "rolling-reboot", s.Master.Name)
}

// TestMasterAndViceEndWithEachMode shuts down the vice and then the master of five nodes, with each mode. The
// vice leaves when another one exists, the master when another one is ready. The services of their roles stop
// first. Both nodes end in the requested mode and return without a change of master.
func TestMasterAndViceEndWithEachMode(t *testing.T) {
	t.Parallel()
	f := harness.NewStoppedCluster(t, lab.ClusterConfig{Size: 5}, harness.CalmLease)
	f.Boot(t)
	for _, ending := range []struct {
		mode string
		exit lab.Exit
	}{
		{"reboot", lab.Rebooted}, {"poweroff", lab.PoweredOff}, {"halt", lab.PoweredOff}, {"standalone", lab.Rebooted}, {"noboot", lab.ExitUnknown},
	} {
		endViceThenMaster(f, ending.mode, ending.exit)
	}
}

// endViceThenMaster shuts down the vice and then the master, and boots both again.
func endViceThenMaster(c *harness.Cluster, mode string, want lab.Exit) {
	c.T.Helper()
	before := c.WaitStable()
	c.Fault("%s of the vice and of the master", mode)
	gone := []*lab.Node{before.Vice, before.Master}
	for i, node := range gone {
		others := c.Without(gone[:i+1]...)
		c.RequireSuccess(others[0], "cssc", "shutdown", node.Name, "--"+mode, "--yes")
		if !slices.ContainsFunc(others, func(other *lab.Node) bool { // the successor knows it first
			view, err := other.View(c.T.Context())

			return err == nil && view.Master != "" && view.Master != node.Name && view.Vice != node.Name
		}) {
			c.T.Errorf("%s of %s is done, and no node says that others have its role", mode, node.Name)
		}
		if want == lab.ExitUnknown {
			waitState(c, node, "down")
		} else if exit := node.WaitExit(c.T); exit != want {
			c.T.Errorf("%s of %s: it %v, want it %v", mode, node.Name, exit, want)
		}
	}
	after := c.WaitRoles(c.Without(gone...)...)
	switch mode {
	case "noboot":
		rejoin(c, gone...)
	case "standalone":
		c.Boot(c.T, gone...)
		for _, node := range gone {
			if _, code, err := node.Exec("systemctl", "is-active", "--quiet", "cssc-agent.service"); err != nil || code == 0 {
				c.T.Errorf("%s of %s: its agent runs in the next boot (%v)", mode, node.Name, err)
			}
			node.Run(c.T, "systemctl", "--no-block", "reboot")
			if exit := node.WaitExit(c.T); exit != lab.Rebooted {
				c.T.Errorf("reboot of %s: it %v", node.Name, exit)
			}
		}
		c.Boot(c.T, gone...)
	default:
		c.Boot(c.T, gone...)
	}
	if all := c.WaitRoles(); all.Master != after.Master || all.Term != after.Term {
		c.T.Errorf("the return after %s: %s leads in term %d, want %s in term %d still", mode, all.Master.Name, all.Term, after.Master.Name, after.Term)
	}
	c.WriteRecord(history.Heal, "-", "")
}
