//go:build integration

package roles_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/cssc-ha/cssc/integration/history"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// recordedEvent is one line of "cssc events --json".
type recordedEvent struct {
	Event  string
	Fields map[string]any
}

// is reports whether the event has the name and the fields; "" matches any value.
func (e recordedEvent) is(name string, fields ...string) bool {
	if e.Event != name {
		return false
	}
	for i := 0; i+1 < len(fields); i += 2 {
		if fields[i+1] != "" && fmt.Sprint(e.Fields[fields[i]]) != fields[i+1] {
			return false
		}
	}

	return true
}

func eventsFile(node *lab.Node) string { return "/lab/events." + node.Name }

// listen records the events of each node in a file, by the node's own cssc events, until the node ends.
func listen(c *harness.Cluster, nodes ...*lab.Node) {
	c.T.Helper()
	for _, node := range nodes {
		node.Background(c.T, "/bin/sh", "-c", "exec cssc events --follow --json --limit 1 >>"+eventsFile(node)+" 2>&1")
		lab.Eventually(c.T, harness.SettleLimit, "a listener on "+node.Name, func() error {
			if len(events(c, node)) == 0 { // past events, written when the command has connected
				return errors.New("it has written nothing")
			}

			return nil
		})
	}
}

// events returns the recorded events of the node. The last line may be incomplete.
func events(c *harness.Cluster, node *lab.Node) []recordedEvent {
	c.T.Helper()
	var all []recordedEvent
	for line := range strings.Lines(c.ReadShared(eventsFile(node))) {
		var one recordedEvent
		if err := json.Unmarshal([]byte(line), &one); err != nil {
			if strings.HasSuffix(line, "\n") {
				c.T.Fatalf("events on %s: %v: %q", node.Name, err, line)
			}

			break
		}
		all = append(all, one)
	}

	return all
}

// waitEventOnce waits until the node has recorded the event, which must occur once.
func waitEventOnce(c *harness.Cluster, node *lab.Node, name string, fields ...string) {
	c.T.Helper()
	lab.Eventually(c.T, harness.SettleLimit, fmt.Sprintf("%s to hear %s %q once", node.Name, name, fields), func() error {
		count := 0
		for _, one := range events(c, node) {
			if one.is(name, fields...) {
				count++
			}
		}
		if count != 1 {
			return fmt.Errorf("it has received the event %d times; all:\n%s", count, c.ReadShared(eventsFile(node)))
		}

		return nil
	})
}

// requireLockEvents checks that every node has recorded the lock and the unlock of the node once.
func requireLockEvents(c *harness.Cluster, node *lab.Node) {
	c.T.Helper()
	for _, listener := range c.Members() {
		waitEventOnce(c, listener, "NodeDisqualified", "node", node.Name)
		waitEventOnce(c, listener, "NodeQualified", "node", node.Name)
		waitEventOnce(c, listener, "RoleChanged", "node", node.Name, "role", "offline", "old_role", "spare")
		waitEventOnce(c, listener, "RoleChanged", "node", node.Name, "role", "spare", "old_role", "offline")
	}
}

// requireQualifiedPairs checks that the node has recorded for each node whether it can hold a role: NodeDisqualified and
// NodeQualified in turn, the latter last.
func requireQualifiedPairs(c *harness.Cluster, listener *lab.Node) {
	c.T.Helper()
	lab.Eventually(c.T, harness.SettleLimit, fmt.Sprintf("%s to hear NodeDisqualified and NodeQualified in turn", listener.Name), func() error {
		disqualified := map[any]bool{}
		for _, one := range events(c, listener) {
			if name := one.Event; name != "NodeDisqualified" && name != "NodeQualified" {
				continue
			}
			node, now := one.Fields["node"], one.Event == "NodeDisqualified"
			if disqualified[node] == now {
				c.T.Fatalf("%s has received %s of %v twice in a row", listener.Name, one.Event, node)
			}
			disqualified[node] = now
		}
		for node, now := range disqualified {
			if now {
				return fmt.Errorf("%v can hold no role", node)
			}
		}

		return nil
	})
}

// requireAbsenceEvents checks that the listeners have recorded once that the node left, by this event, that it
// returned, and that its init completed.
func requireAbsenceEvents(c *harness.Cluster, node *lab.Node, event string, listeners ...*lab.Node) {
	c.T.Helper()
	for _, listener := range listeners {
		waitEventOnce(c, listener, event, "node", node.Name)
		waitEventOnce(c, listener, "NodeJoined", "node", node.Name)
		waitEventOnce(c, listener, "LevelReached", "node", node.Name, "sequence", "init", "level", "last")
	}
}

// requireStateOfNewObservers checks that new observers on every node receive the same state.
func requireStateOfNewObservers(c *harness.Cluster, node, words string) {
	c.T.Helper()
	for _, observer := range c.Members() {
		lab.Eventually(c.T, harness.SettleLimit, fmt.Sprintf("cssc nodes on %s to say that %s is %s", observer.Name, node, words), func() error {
			list := observer.Run(c.T, "cssc", "nodes")
			for line := range strings.Lines(list) {
				if strings.HasPrefix(line, node) && strings.Contains(line, words) {
					return nil
				}
			}

			return fmt.Errorf("it says\n%s", list)
		})
	}
}

// checkPowerCutEvents cuts the master's power. Both other nodes record the failure, the new roles, and the new
// master as ready, but not before the last level of its promote; then the return of the node. Requests in
// between get TryAgain.
func checkPowerCutEvents(c *harness.Cluster, master, vice, spare *lab.Node) {
	c.T.Helper()
	others := []*lab.Node{vice, spare}
	before := c.WaitStable()
	c.Fault("power cut of the master and its events")
	steps := len(levels(c))
	master.PowerCut(c.T)
	tried := askUntilReady(c, others)
	after := c.WaitRoles(others...)
	c.RequireVice(before, after)
	oldRoles := map[*lab.Node]string{vice: "vice", spare: "spare"}
	term := fmt.Sprint(after.Term)
	for _, listener := range others {
		waitEventOnce(c, listener, "NodeFailed", "node", master.Name)
		waitEventOnce(c, listener, "RoleChanged", "node", after.Master.Name, "role", "master", "old_role", oldRoles[after.Master], "term", term)
		if after.Master == vice {
			waitEventOnce(c, listener, "RoleChanged", "node", spare.Name, "role", "vice", "old_role", "spare", "term", term)
		}
		waitEventOnce(c, listener, "MasterReady", "node", after.Master.Name, "term", term)
		if after.Term <= before.Term || tried[listener] == 0 {
			c.T.Errorf("%s: term %d after %d, got TryAgain %d times; want a higher term, and more than once", listener.Name, after.Term, before.Term, tried[listener])
		}
	}
	requireOrder(c, levels(c)[steps:], on(after.Master, "end promote:last"), on(after.Master, "up pm"))
	c.Boot(c.T, master)
	c.WriteRecord(history.Heal, "-", "")
	c.WaitRoles()
	for _, listener := range others {
		waitEventOnce(c, listener, "NodeJoined", "node", master.Name)
	}
}

// askUntilReady requests a ready master from the nodes until each names one of them, and checks that none
// does so before the last level of its promote. It returns the number of TryAgain replies of each node.
func askUntilReady(c *harness.Cluster, nodes []*lab.Node) map[*lab.Node]int {
	c.T.Helper()
	tried, ready, begin := map[*lab.Node]int{}, map[*lab.Node]bool{}, monotonic(c.T)
	lab.Eventually(c.T, harness.SettleLimit, "a new master to be ready on all nodes", func() error {
		for _, node := range nodes {
			named, _, err := node.MasterReady(c.T.Context())
			if err != nil {
				return err
			}
			if named == "" {
				tried[node]++
			}
			at := slices.IndexFunc(nodes, func(n *lab.Node) bool { return n.Name == named })
			if ready[node] = at >= 0; ready[node] && !promoted(c, nodes[at], begin, monotonic(c.T)) {
				c.T.Errorf("%s names %s as the ready master before its promote has ended", node.Name, named)
			}
		}
		if slices.ContainsFunc(nodes, func(n *lab.Node) bool { return !ready[n] }) {
			return fmt.Errorf("ready: %v", ready)
		}

		return nil
	})

	return tried
}

// promoted reports whether a callback at the last level of the node's promote ended between the two times.
func promoted(c *harness.Cluster, node *lab.Node, from, to time.Duration) bool {
	c.T.Helper()

	return slices.ContainsFunc(steps(c), func(s history.Step) bool {
		return s.Node == node.Name && s.Sequence == "promote" && s.Word == history.End && s.Level == history.LastLevel && s.At > from && s.At <= to
	})
}

func monotonic(t lab.TB) time.Duration {
	t.Helper()
	var now unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_MONOTONIC, &now); err != nil {
		t.Fatalf("clock: %v", err)
	}

	return time.Duration(now.Nano())
}
