//go:build integration

package roles_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/integration/history"
	"github.com/cssc-ha/cssc/integration/internal/fixture"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// runStep runs a function and returns the records of the services until the cluster is idle with these roles.
func runStep(c *harness.Cluster, what string, do func(), roles map[*lab.Node]string) []string {
	c.T.Helper()
	before := len(levels(c))
	c.Fault("%s", what)
	do()
	fixture.WaitNodeRoles(c, roles)
	c.WriteRecord(history.Heal, "-", "")

	return levels(c)[before:]
}

// requireOrder checks that the records have all lines, each of the first group before each of the second.
func requireOrder(c *harness.Cluster, lines, first, then []string) {
	c.T.Helper()
	for _, one := range first {
		for _, other := range then {
			at, after := harness.Find(lines, one, 0), harness.Find(lines, other, 0)
			if at < 0 || after < 0 || at > after {
				c.T.Errorf("got %q at %d and %q at %d, want the first before the second; all:\n%s", one, at, other, after, strings.Join(lines, "\n"))
			}
		}
	}
}

// on adds the node's name as a prefix.
func on(node *lab.Node, words ...string) []string {
	lines := make([]string, len(words))
	for i, word := range words {
		lines[i] = node.Name + " " + word
	}

	return lines
}

// pidOfBoth returns the process of the service that the vice and the master share.
func pidOfBoth(t *testing.T, node *lab.Node) string {
	t.Helper()

	return harness.MainPIDs(t, node, "both.service")
}

// operation requests an operation on a node, with an optional target, waits for its end and returns the
// result.
func operation(c *harness.Cluster, node *lab.Node, kind, to string) (result, problem string) {
	c.T.Helper()
	call := busctl("RequestOperation", "ssta{sv}", kind, "", "0")
	if to == "" {
		call = append(call, "0")
	} else {
		call = append(call, "1", "to", "s", to)
	}

	return awaitOperation(c, node, kind, call)
}

// awaitOperation runs a command that prints the path of an operation, and returns the result of that operation.
func awaitOperation(c *harness.Cluster, node *lab.Node, kind string, call []string) (result, problem string) {
	c.T.Helper()
	path := ""
	// Gossip delivers the state of other nodes up to a second late.
	lab.Eventually(c.T, harness.SettleLimit, kind+" on "+node.Name+" to begin", func() error {
		output, code, err := node.Exec(call...)
		path = strings.Trim(strings.TrimPrefix(strings.TrimSpace(output), "o "), `"`)
		if err == nil && code != 0 && strings.Contains(output, "wait until it is up") {
			return errors.New(output)
		}
		if err != nil || code != 0 {
			c.T.Fatalf("%s on %s: %v: %s", kind, node.Name, err, output)
		}

		return nil
	})
	get := func(property string) (string, error) {
		text, _, err := node.Exec("busctl", "get-property", "org.cssc.Agent1", path, "org.cssc.Agent1.Operation", property)

		return strings.Trim(strings.TrimPrefix(strings.TrimSpace(text), "s "), `"`), err
	}
	lab.Eventually(c.T, harness.SettleLimit, kind+" on "+node.Name+" to end", func() error {
		var err error
		if result, err = get("Result"); err == nil && result == "running" {
			err = fmt.Errorf("it runs")
		}

		return err
	})
	problem, _ = get("Error")

	return result, problem
}

// requireShorthand calls a method such as Lock, and waits until its operation is done. busctl has disconnected by then.
func requireShorthand(c *harness.Cluster, node *lab.Node, method, argument string) {
	c.T.Helper()
	if result, problem := awaitOperation(c, node, method, busctl(method, "s", argument)); result != "done" {
		c.T.Errorf("%s %q on %s: %s, %s", method, argument, node.Name, result, problem)
	}
}

// TestRoleTargets goes through every change of role on one cluster. After each, exactly the targets of the
// new roles are active. The members of the old role stop before those of the new role start, also across
// nodes. Members of both roles keep their process, and the server's state moves with the master. Every node
// receives each change.
func TestRoleTargets(t *testing.T) {
	t.Parallel()
	f := fixture.NewRoleCluster(t)
	installEnvironmentReaders(f)
	f.Boot(t)
	a, b, c := fixture.ThreeRoles(f)
	requireShorthandRefusals(f, c)
	listen(f, f.Members()...)
	c.Background(t, "cssc", "run-callback", "--component", "follower", "--master-change", "--", "/bin/sh", "-c", "echo $CSSC_FLAGS $CSSC_MASTER >>/lab/masters")

	runStep(f, "lock of the spare", func() { c.Run(t, "cssc", "lock", "--yes") }, map[*lab.Node]string{a: "master", b: "vice", c: "offline"})
	requireStateOfNewObservers(f, c.Name, "offline")
	runStep(f, "unlock of the spare", func() { c.Run(t, "cssc", "unlock") }, map[*lab.Node]string{a: "master", b: "vice", c: "spare"})
	requireLockEvents(f, c)

	pids := []string{pidOfBoth(t, a), pidOfBoth(t, b)}
	lines := runStep(f, "switchover to the vice", func() { requireShorthand(f, a, "Switchover", "") }, map[*lab.Node]string{a: "vice", b: "master", c: "spare"})
	requireOrder(f, lines, on(a, "down m1", "down m2", "down ml", "down pm", "down counter"), append(on(a, "up v1", "up pv"), on(b, "begin promote:0", "up m1", "up m2", "up ml", "up counter")...))
	requireEnvironment(f, b, a, b, c)
	requireOrder(f, lines, on(b, "down v1", "down pv"), on(b, "begin promote:0", "up m1", "up pm"))
	requireOrder(f, lines, on(a, "end demote:0"), on(a, "down m2", "begin demote:last", "down counter"))
	requireOrder(f, lines, on(a, "begin demote:last"), on(a, "down counter"))
	requireOrder(f, lines, on(b, "end promote:last"), on(b, "up pm"))
	if now := []string{pidOfBoth(t, a), pidOfBoth(t, b)}; !slices.Equal(now, pids) || slices.Contains(pids, "0") {
		t.Errorf("processes of both.service on %s and %s: got %q, want %q still", a.Name, b.Name, now, pids)
	}

	lines = runStep(f, "switchover to the spare", func() { requireShorthand(f, a, "Switchover", c.Name) }, map[*lab.Node]string{a: "vice", b: "spare", c: "master"})
	requireOrder(f, lines, on(b, "down m1", "down counter", "down pm"), append(on(b, "up ps"), on(c, "begin promote:0", "up m1", "up counter")...))
	requireOrder(f, lines, on(c, "down ps"), on(c, "up m1"))
	lab.Eventually(t, harness.SettleLimit, "both.service to stop on "+b.Name+", which is neither", func() error {
		if pid := pidOfBoth(t, b); pid != "0" {
			return fmt.Errorf("it is process %s", pid)
		}

		return nil
	})
	requireEnvironment(f, c, a, b, c)
	runStep(f, "lock of the vice", func() { requireShorthand(f, a, "Lock", "") }, map[*lab.Node]string{a: "offline", b: "vice", c: "master"})
	requireEnvironment(f, c, a, b, c)
	lines = runStep(f, "unlock of the former vice", func() { requireShorthand(f, b, "Unlock", a.Name) }, map[*lab.Node]string{a: "spare", b: "vice", c: "master"})
	if harness.Find(lines, b.Name+" down v1", 0) >= 0 {
		t.Errorf("%s stopped the services of the vice, which must stay:\n%s", b.Name, strings.Join(lines, "\n"))
	}
	lines = runStep(f, "lock of the master", func() { c.Run(t, "cssc", "lock", "--yes") }, map[*lab.Node]string{a: "vice", b: "master", c: "offline"})
	requireOrder(f, lines, on(c, "down m1", "down counter"), append(on(c, "up po"), on(b, "up m1", "up counter")...))
	requireNoGaps(f)
	runStep(f, "unlock of it", func() { c.Run(t, "cssc", "unlock") }, map[*lab.Node]string{a: "vice", b: "master", c: "spare"})
	runStep(f, "noboot shutdown of the spare", func() { requireShorthand(f, c, "Shutdown", "noboot") }, map[*lab.Node]string{a: "vice", b: "master", c: "down"})
	f.WaitStatusText(c, a.Name+" self=no role=unknown state=unknown", "unknown, because this node has left the cluster")
	runStep(f, "start of it", func() { c.Run(t, "cssc", "start") }, map[*lab.Node]string{a: "vice", b: "master", c: "spare"})
	requireAbsenceEvents(f, c, "NodeLeft", a, b)
	for _, listener := range f.Members() { // a shutdown and a return count as well
		requireQualifiedPairs(f, listener)
	}
	checkPowerCutEvents(f, b, a, c)
	requireEnvironment(f, a, a, c)
	lab.Eventually(t, harness.SettleLimit, c.Name+" to hear of each new master", func() error {
		if got := f.ReadShared("/lab/masters"); got != strings.Join([]string{"0 " + a.Name, "0 " + b.Name, "0 " + c.Name, "0 " + b.Name, "2 " + a.Name, ""}, "\n") {
			return fmt.Errorf("the callbacks were\n%s", got)
		}

		return nil
	})
}

// requireNoGaps checks that the servers together used each number once.
func requireNoGaps(c *harness.Cluster) {
	c.T.Helper()
	text := c.ReadShared("/lab/served")
	nodes, number := map[string]bool{}, 0
	for line := range strings.Lines(text) {
		number++
		got, node, _ := strings.Cut(strings.TrimSpace(line), " ")
		nodes[node] = true
		if got != fmt.Sprint(number) {
			c.T.Fatalf("%s served %s, want %d; all:\n%s", node, got, number, text)
		}
	}
	if c.T.Logf("%d numbers served by %d nodes", number, len(nodes)); len(nodes) != 3 {
		c.T.Errorf("%d nodes have served, want 3", len(nodes))
	}
}
