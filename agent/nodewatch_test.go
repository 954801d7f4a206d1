package agent

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// follow registers a component that answers only in requireCalls.
func (c *cluster) follow(id levels.NodeID, positions ...levels.Position) {
	c.t.Helper()
	w := c.nodes[id]
	w.set(func() { w.components[":1.9"] = &component{hangs: true} })
	for _, position := range positions {
		if _, err := w.agent.Register(c.t.Context(), levels.Registration{Component: "lb", Client: ":1.9", Position: position}); err != nil {
			c.t.Fatal(err)
		}
	}
}

// requireCalls answers the calls of that component for some time, and compares them.
func (c *cluster) requireCalls(id levels.NodeID, span time.Duration, want ...string) {
	c.t.Helper()
	var got []string
	agent := c.nodes[id].agent
	for end := time.Now().Add(span); time.Now().Before(end); time.Sleep(100 * time.Millisecond) {
		agent.WaitPublished(c.t.Context())
		for _, call := range agent.Status().Pending {
			if call.Registration.Component != "lb" {
				continue
			}
			text := fmt.Sprintf("%v to %s", call.Position, call.Info.Master)
			if call.Position.Sequence == levels.NodeChange {
				text = fmt.Sprintf("%s %s", call.Peer.Address, call.Peer.Event)
			}
			got = append(got, text)
			if err := agent.Done(c.t.Context(), machine.CallbackDone{Tag: call.Tag, Client: ":1.9", OK: true}); err != nil {
				c.t.Fatal(err)
			}
		}
	}
	if !slices.Equal(got, want) {
		c.t.Fatalf("%s: got the calls %q, want %q", id, got, want)
	}
}

// TestNodeChangeReportsOnlyLastingChanges kills and restarts each agent, lets a link flap, and then cuts it.
func TestNodeChangeReportsOnlyLastingChanges(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitFormed()
		c.follow("n2", levels.Position{Sequence: levels.NodeChange})
		c.requireCalls("n2", testLease, "n1 joined", "n3 joined")
		for _, id := range []levels.NodeID{"n1", "n2", "n3"} {
			c.killAgent(id)
			time.Sleep(300 * time.Millisecond)
			c.lives[id] = c.nodes[id].startAgent()
			c.waitFormed()
			c.requireCalls("n2", 6*testLease)
		}
		for range 5 {
			c.network.isolate("n3")
			c.requireCalls("n2", testLease)
			c.network.heal()
			c.requireCalls("n2", testLease/2)
		}
		c.network.isolate("n3")
		c.requireCalls("n2", testLease*5/2, "n3 lost")
		c.killAgent("n2")
		c.lives["n2"] = c.nodes["n2"].startAgent()
		c.nodes["n2"].waitUp()
		c.requireCalls("n2", 6*testLease)
		c.network.heal()
		c.requireCalls("n2", testLease, "n3 joined")
	})
}

// TestReconnectFollowsThePromote lets the new master take ten seconds for each of two levels.
func TestReconnectFollowsThePromote(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitFormed()
		c.nodes["n2"].register(":1.1", &component{name: "db", takes: 10 * time.Second}, "promote:1", "promote:2")
		c.follow("n3", levels.Position{Sequence: levels.Reconnect}, levels.Position{Sequence: levels.Reconnect, Level: 1},
			levels.Position{Sequence: levels.Reconnect, Level: levels.Last})
		c.requireCalls("n3", time.Second, "reconnect:0 to n1", "reconnect:1 to n1", "reconnect:last to n1")
		c.network.isolate("n1")
		c.requireCalls("n3", 10*time.Second, "reconnect:0 to n2")
		c.requireCalls("n3", 10*time.Second, "reconnect:1 to n2")
		c.requireCalls("n3", 10*time.Second, "reconnect:last to n2")
	})
}
