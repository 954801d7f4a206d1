package agent

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// leaseHolders returns the nodes whose CheckLease reports a lease.
func (c *cluster) leaseHolders() []levels.NodeID {
	var nodes []levels.NodeID
	for id, life := range c.lives {
		if status := life.agent.Status(); status != nil {
			if _, held := life.agent.CheckLease(status.Term); held {
				nodes = append(nodes, id)
			}
		}
	}
	slices.Sort(nodes)

	return nodes
}

// requireSingleLease lets time pass and fails if two nodes report a lease. It returns the time until the node has it.
func (c *cluster) requireSingleLease(next levels.NodeID, span time.Duration) time.Duration {
	c.t.Helper()
	begin, took := time.Now(), time.Duration(-1)
	for ; time.Since(begin) < span; time.Sleep(time.Millisecond) {
		nodes := c.leaseHolders()
		if len(nodes) > 1 {
			c.t.Fatalf("%v may act as master at once, %v after the begin", nodes, time.Since(begin))
		}
		if took < 0 && slices.Equal(nodes, []levels.NodeID{next}) {
			took = time.Since(begin)
		}
	}
	if took < 0 {
		c.t.Fatalf("%s got no mandate within %v; %v has it", next, span, c.leaseHolders())
	}

	return took
}

// TestCheckLeaseMatchesLease checks a thousand times a second that at most one node reports a lease: while the master
// is isolated, hands over, is killed, and while its event loop hangs.
func TestCheckLeaseMatchesLease(t *testing.T) {
	stories := map[string]func(c *cluster){
		"isolated": func(c *cluster) { c.network.isolate("n1") },
		"killed":   func(c *cluster) { c.killAgent("n1") },
		"handed over": func(c *cluster) {
			go func() {
				_, _, _ = c.lives["n1"].agent.Operation(c.t.Context(), machine.OperationRequested{Kind: levels.OperationSwitchover})
			}()
		},
		"hung": func(c *cluster) {
			hang := make(chan struct{})
			c.nodes["n1"].set(func() { c.nodes["n1"].hang = hang })
			c.lives["n1"].agent.WaitPublished(shortContext(c.t)) // makes the loop hang in Publish
			time.AfterFunc(3*testLease, func() {
				c.nodes["n1"].set(func() { c.nodes["n1"].hang = nil })
				close(hang)
			})
		},
	}
	for name, scenario := range stories {
		t.Run(name, func(t *testing.T) {
			runClusterTest(t, func(c *cluster) {
				c.waitFormed()
				if remains, held := c.lives["n1"].agent.CheckLease(1); !held || remains <= 0 || remains > testLease {
					t.Errorf("the master's mandate is %v for %v, want one of at most the lease", held, remains)
				}
				if _, held := c.lives["n1"].agent.CheckLease(2); held {
					t.Error("the master of term 1 has a mandate of term 2")
				}
				scenario(c)
				c.requireSingleLease("n2", 5*testLease)
			})
		})
	}
}

// TestLeaseOfSingleNodeIsEndless checks that the lease in a cluster of one has no end.
func TestLeaseOfSingleNodeIsEndless(t *testing.T) {
	runTest(t, func(w *testEnv) {
		r := w.startAgent()
		defer r.end()
		status := w.waitUp()
		if remains, held := r.agent.CheckLease(status.Term); !held || remains != election.Endless {
			t.Errorf("mandate %v for %v, want one without an end", held, remains)
		}
	})
}

// TestHeartbeatFollowsEventLoop checks that Heartbeat fails while the event loop hangs in Publish.
func TestHeartbeatFollowsEventLoop(t *testing.T) {
	runTest(t, func(w *testEnv) {
		r := w.startAgent()
		defer r.end()
		w.waitUp()
		ask := func() error {
			ctx, cancel := context.WithTimeout(w.t.Context(), time.Second)
			defer cancel()

			return r.agent.Heartbeat(ctx)
		}
		if err := ask(); err != nil {
			t.Errorf("pulse of a loop that turns: %v", err)
		}
		hang := make(chan struct{})
		w.set(func() { w.hang = hang })
		r.agent.WaitPublished(shortContext(w.t)) // makes the loop hang in Publish
		if err := ask(); err == nil {
			t.Error("a loop that hangs has a pulse")
		}
		w.set(func() { w.hang = nil })
		close(hang)
		if err := ask(); err != nil {
			t.Errorf("pulse of a loop that turns again: %v", err)
		}
	})
}

// listeners records the calls of the agent to its endpoints.
type listeners struct {
	told    []string
	problem string
}

func (l *listeners) Listen(address string) { l.told = append(l.told, address) }
func (l *listeners) Problem() string       { return l.problem }

// TestEndpointsFollowTheConfiguration checks that a reload changes the address of the endpoints, and that their problem
// is reported.
func TestEndpointsFollowTheConfiguration(t *testing.T) {
	runTest(t, func(w *testEnv) {
		seen := &listeners{problem: "in use"}
		w.endpoints = seen
		w.config.Endpoints.Listen = "127.0.0.1:7947"
		r := w.startAgent()
		defer r.end()
		if status := w.waitUp(); !slices.Contains(status.Problems, "in use") {
			t.Errorf("problems %q, want that of the endpoints", status.Problems)
		}
		w.set(func() { w.config.Endpoints.Listen, w.config.Digest, w.digest, seen.problem = "", "d2", "d2", "" })
		if err := r.agent.Reload(w.t.Context()); err != nil {
			t.Fatal(err)
		}
		w.waitStatus("problem solved", func(s *levels.Status) bool { return len(s.Problems) == 0 })
		if got := fmt.Sprintf("%q", seen.told); got != `["127.0.0.1:7947" ""]` {
			t.Errorf("told %s, want the first address and none", got)
		}
	})
}
