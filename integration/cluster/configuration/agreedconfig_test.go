//go:build integration

package configuration_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/fixture"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

const (
	// exitRefused is the status with which cssc promises that nothing has changed.
	exitRefused  = 4
	staleRefusal = "the plan was made for"
)

// TestConfigurationIsAgreed
//
// Goal: the commands report what the files of the nodes show, no edit is lost, and a repair needs neither a master nor every node.
// Method: one cluster of three goes through refusals, a rollback, edits by hand, a resource that fails on every node, and a change
// of all ports while a node is off.
func TestConfigurationIsAgreed(t *testing.T) {
	t.Parallel()
	c := harness.NewStoppedCluster(t, lab.ClusterConfig{Size: 3}, 2*time.Second)
	for _, node := range c.Members() {
		node.WriteScript(t, "/usr/lib/ocf/resource.d/cssc/Odd", fixture.OddAgent)
	}
	c.Boot(t)
	c.WaitStable()
	refuseAndRollBack(c)
	editByHand(c)
	repairWithoutMaster(c)
	changePortsWithoutOne(c)
}

// withRuns returns the cluster's text with a setting that identifies it.
func withRuns(c *harness.Cluster, runs int) string {
	return fmt.Sprintf("%s[limits]\nhistory_runs = %d\n", c.Text(), runs)
}

// requireFiles fails unless every node has the text now.
func requireFiles(c *harness.Cluster, text string) {
	c.T.Helper()
	for _, node := range c.Members() {
		if got := node.ReadFile(c.T, harness.ConfigPath); got != text {
			c.T.Errorf("%s has the file\n%s\nwant\n%s", node.Name, got, text)
		}
	}
}

func refuseAndRollBack(c *harness.Cluster) {
	n1, n2, n3 := c.Members()[0], c.Members()[1], c.Members()[2]
	harness.AwaitSuccess(c.T, n2, "cssc config show | cmp - "+harness.ConfigPath)
	const inAgent = "nsenter -m -t $(pidof cssc-agent) " // the agent has its own mounts
	harness.Shell(c.T, n3, inAgent+"mount --bind /etc/cssc /etc/cssc; "+inAgent+"mount -o remount,bind,ro /etc/cssc")
	c.ExpectApply(n1, exitRefused, withRuns(c, 71), "", `n3.*read-only`)
	requireFiles(c, c.Text())
	harness.Shell(c.T, n3, inAgent+"umount /etc/cssc")

	c.ExpectApply(n2, 0, withRuns(c, 72), "--base 1 --reason 'more runs'", `^configuration 2: active on n1 n2 n3; voters: n1 n2 n3$`)
	requireFiles(c, withRuns(c, 72))
	c.ExpectApply(n3, exitRefused, withRuns(c, 73), "--base 1", staleRefusal)
	c.Expect(n3, 0, "cssc config history", `^2\t.*\tmore runs\t.*history_runs.*72`, `^1\t`)
	c.Expect(n1, 0, "cssc config rollback", `^configuration 3: active on n1 n2 n3;`)
	requireFiles(c, c.Text())
}

func editByHand(c *harness.Cluster) {
	n1, n2 := c.Members()[0], c.Members()[1]
	for _, node := range c.Members() {
		node.WriteFile(c.T, harness.ConfigPath, withRuns(c, 74))
		node.Run(c.T, "cssc", "reload")
		if node == n1 {
			c.Expect(n1, 0, "cssc config show 2>&1 >/dev/null", `^warning: this text is not active on this node`)
		}
	}
	harness.AwaitSuccess(c.T, n2, "cssc config show | cmp - "+harness.ConfigPath)

	n2.WriteFile(c.T, harness.ConfigPath, withRuns(c, 75))
	c.ExpectApply(n1, 0, withRuns(c, 76), "", `^warning: .*n2`, `^configuration 5: active on n1 n2 n3;`)
	requireFiles(c, withRuns(c, 76))
	c.WaitStatusText(n2, strings.TrimSpace(n2.Run(c.T, "grep", "-rl", "history_runs = 75", "/etc/cssc")))
}

// repairWithoutMaster makes every promote fail, and takes the change back while the node of the commands is locked.
func repairWithoutMaster(c *harness.Cluster) {
	before := c.WaitStable()
	locked := c.Spares(before)[0]
	locked.Run(c.T, "cssc", "lock", locked.Name)
	for _, node := range c.Members() {
		node.WriteFile(c.T, "/etc/odd/start", "exit 1\n")
	}
	c.Fault("a resource that cannot start is applied")
	resource := "[[resource]]\nname = \"odd\"\nagent = \"ocf:cssc:Odd\"\nparameters = { place = \"/run/odd\" }\n" +
		"[[component]]\nname = \"cssc-resource@odd.service\"\non_failure = \"abort\"\n" // else a master keeps its other unit
	c.ExpectApply(locked, 6, withRuns(c, 76)+resource, "", `^`+before.Master.Name+`: failed: .*odd`)
	_, _, _ = before.Master.Exec("cssc", "switchover", "--yes", "--no-wait") // the failed member may have ended the role already
	harness.AwaitSuccess(c.T, before.Vice, "cssc history | grep 'promote.*failed'")
	harness.AwaitSuccess(c.T, locked, "cssc status | grep '^cluster .* master=- '")
	c.Expect(locked, 0, "cssc unlock "+locked.Name)
	harness.AwaitSuccess(c.T, locked, "cssc history | grep 'promote.*failed'")
	c.Expect(locked, 0, "cssc config rollback", `^configuration 7: active on n1 n2 n3;`)
	requireFiles(c, withRuns(c, 76))
	for _, node := range c.Members() {
		harness.AwaitSuccess(c.T, node, "cssc unlock "+node.Name+" 2>&1 | grep -E 'is unlocked|is not locked'") // ends a back-off
	}
}

func changePortsWithoutOne(c *harness.Cluster) {
	before := c.WaitStable()
	off := c.Spares(before)[0]
	c.Fault("all ports change while %s is off", off.Name)
	off.PowerCut(c.T)
	waitSilent(c, before.Master, off)
	text := regexp.MustCompile(`(?m)^(address = ".*)"$`).ReplaceAllString(withRuns(c, 77), `$1:7950"`)
	c.ExpectApply(before.Master, 0, text, "", `^`+off.Name+`: away`)
	c.Boot(c.T, off)
	const hasCaughtUp = "is a member of the cluster|has no newer configuration" // the others also reach it at its old port
	c.Expect(off, 0, "said=$(cssc join "+before.Master.Address+":7950 2>&1) || echo \"$said\" | grep -E '"+hasCaughtUp+"'")
	harness.AwaitSuccess(c.T, off, "grep 'history_runs = 77' "+harness.ConfigPath)
	c.WaitVotes(c.WaitStable().Master)
	requireFiles(c, text)
}
