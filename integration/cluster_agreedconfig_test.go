//go:build integration

package integration_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/lab"
)

const (
	configPath = "/etc/cssc/cssc.toml"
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
	c := newStoppedCluster(t, lab.ClusterConfig{Size: 3}, 2*time.Second)
	for _, node := range c.Members() {
		node.WriteScript(t, "/usr/lib/ocf/resource.d/cssc/Odd", oddAgent)
	}
	c.Boot(t)
	c.waitStable()
	c.refuseAndRollBack()
	c.editByHand()
	c.repairWithoutMaster()
	c.changePortsWithoutOne()
}

// withRuns returns the cluster's text with a setting that identifies it.
func (t *testCluster) withRuns(runs int) string {
	return fmt.Sprintf("%s[limits]\nhistory_runs = %d\n", t.Text(), runs)
}

// expect runs a shell command, and fails unless it has that exit status and its output matches all patterns.
func (t *testCluster) expect(node *lab.Node, status int, line string, patterns ...string) {
	t.t.Helper()
	output, code, err := node.Exec("sh", "-c", line)
	t.print("%s# %s\n%s", node.Name, line, output)
	if err != nil || code != status {
		t.t.Errorf("%s on %s: status %d, %v; want %d:\n%s", line, node.Name, code, err, status, output)
	}
	for _, pattern := range patterns {
		if !regexp.MustCompile("(?m)" + pattern).MatchString(output) {
			t.t.Errorf("%s on %s: want %q in\n%s", line, node.Name, pattern, output)
		}
	}
}

// expectApply is expect for an apply of the text.
func (t *testCluster) expectApply(node *lab.Node, status int, text, flags string, patterns ...string) {
	t.t.Helper()
	node.WriteFile(t.t, "/etc/cluster.toml", text)
	t.expect(node, status, "cssc apply /etc/cluster.toml "+flags, patterns...)
}

// requireFiles fails unless every node has the text now.
func (t *testCluster) requireFiles(text string) {
	t.t.Helper()
	for _, node := range t.Members() {
		if got := node.ReadFile(t.t, configPath); got != text {
			t.t.Errorf("%s has the file\n%s\nwant\n%s", node.Name, got, text)
		}
	}
}

func (t *testCluster) refuseAndRollBack() {
	n1, n2, n3 := t.Members()[0], t.Members()[1], t.Members()[2]
	awaitSuccess(t.t, n2, "cssc config show | cmp - "+configPath)
	const inAgent = "nsenter -m -t $(pidof cssc-agent) " // the agent has its own mounts
	sh(t.t, n3, inAgent+"mount --bind /etc/cssc /etc/cssc; "+inAgent+"mount -o remount,bind,ro /etc/cssc")
	t.expectApply(n1, exitRefused, t.withRuns(71), "", `n3.*read-only`)
	t.requireFiles(t.Text())
	sh(t.t, n3, inAgent+"umount /etc/cssc")

	t.expectApply(n2, 0, t.withRuns(72), "--base 1 --reason 'more runs'", `^configuration 2: active on n1 n2 n3; voters: n1 n2 n3$`)
	t.requireFiles(t.withRuns(72))
	t.expectApply(n3, exitRefused, t.withRuns(73), "--base 1", staleRefusal)
	t.expect(n3, 0, "cssc config history", `^2\t.*\tmore runs\t.*history_runs.*72`, `^1\t`)
	t.expect(n1, 0, "cssc config rollback", `^configuration 3: active on n1 n2 n3;`)
	t.requireFiles(t.Text())
}

func (t *testCluster) editByHand() {
	n1, n2 := t.Members()[0], t.Members()[1]
	for _, node := range t.Members() {
		node.WriteFile(t.t, configPath, t.withRuns(74))
		node.Run(t.t, "cssc", "reload")
		if node == n1 {
			t.expect(n1, 0, "cssc config show 2>&1 >/dev/null", `^warning: this text is not active on this node`)
		}
	}
	awaitSuccess(t.t, n2, "cssc config show | cmp - "+configPath)

	n2.WriteFile(t.t, configPath, t.withRuns(75))
	t.expectApply(n1, 0, t.withRuns(76), "", `^warning: .*n2`, `^configuration 5: active on n1 n2 n3;`)
	t.requireFiles(t.withRuns(76))
	t.waitStatusText(n2, strings.TrimSpace(n2.Run(t.t, "grep", "-rl", "history_runs = 75", "/etc/cssc")))
}

// repairWithoutMaster makes every promote fail, and takes the change back while the node of the commands is locked.
func (t *testCluster) repairWithoutMaster() {
	before := t.waitStable()
	locked := t.spares(before)[0]
	locked.Run(t.t, "cssc", "lock", locked.Name)
	for _, node := range t.Members() {
		node.WriteFile(t.t, "/etc/odd/start", "exit 1\n")
	}
	t.fault("a resource that cannot start is applied")
	resource := "[[resource]]\nname = \"odd\"\nagent = \"ocf:cssc:Odd\"\nparameters = { place = \"/run/odd\" }\n"
	t.expectApply(locked, 6, t.withRuns(76)+resource, "", `^`+before.master.Name+`: failed: .*odd`)
	_, _, _ = before.master.Exec("cssc", "switchover", "--yes", "--no-wait") // the failed member may have ended the role already
	awaitSuccess(t.t, before.vice, "cssc history | grep 'promote.*failed'")
	awaitSuccess(t.t, locked, "cssc status | grep '^cluster .* master=- '")
	t.expect(locked, 0, "cssc unlock "+locked.Name)
	awaitSuccess(t.t, locked, "cssc history | grep 'promote.*failed'")
	t.expect(locked, 0, "cssc config rollback", `^configuration 7: active on n1 n2 n3;`)
	t.requireFiles(t.withRuns(76))
	for _, node := range t.Members() {
		awaitSuccess(t.t, node, "cssc unlock "+node.Name+" 2>&1 | grep -E 'is unlocked|is not locked'") // ends a back-off
	}
}

func (t *testCluster) changePortsWithoutOne() {
	before := t.waitStable()
	off := t.spares(before)[0]
	t.fault("all ports change while %s is off", off.Name)
	off.PowerCut(t.t)
	t.waitSilent(before.master, off)
	text := regexp.MustCompile(`(?m)^(address = ".*)"$`).ReplaceAllString(t.withRuns(77), `$1:7950"`)
	t.expectApply(before.master, 0, text, "", `^`+off.Name+`: away`)
	t.Boot(t.t, off)
	const hasCaughtUp = "is a member of the cluster|has no newer configuration" // the others also reach it at its old port
	t.expect(off, 0, "said=$(cssc join "+before.master.Address+":7950 2>&1) || echo \"$said\" | grep -E '"+hasCaughtUp+"'")
	awaitSuccess(t.t, off, "grep 'history_runs = 77' "+configPath)
	t.waitVotes(t.waitStable().master)
	t.requireFiles(text)
}
