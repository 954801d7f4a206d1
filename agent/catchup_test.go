package agent

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/register"
	"github.com/cssc-ha/cssc/agent/store"
	"github.com/cssc-ha/cssc/internal/port"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// withPort gives all nodes of a file a port.
func withPort(text string, number int) string {
	for _, node := range []string{"n1", "n2", "n3"} {
		text = strings.Replace(text, fmt.Sprintf("address = %q", node), fmt.Sprintf("address = \"%s:%d\"", node, number), 1)
	}

	return text
}

// TestPortsChangeWhileANodeIsOff changes all ports twice. The master loads slowly and keeps its service, and n3 returns by itself.
func TestPortsChangeWhileANodeIsOff(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		h, n1 := c.machines(), c.nodes["n1"]
		h.cut("n3")
		time.Sleep(10 * testLease)
		n1.set(func() { n1.reloadTime = 2 * testLease })
		before := n1.serviceLog()
		for _, port := range []int{7001, 7002} {
			result := c.applyAs("n2", withPort(fileWithRuns(71), port), levels.ApplyRequest{})
			if states, _ := c.rolledOut("n2", result.Generation); states != "n1:active n2:active n3:away" {
				t.Errorf("rollout: %s", states)
			}
			time.Sleep(time.Minute)
		}
		if after := n1.serviceLog(); after != before {
			t.Errorf("the units of the master saw %q after %q, want nothing new", after, before)
		}
		h.boot("n3")
		c.waitRole("n3", levels.RoleSpare)
		time.Sleep(10 * testLease)
		requests := func() int {
			c.network.mu.Lock()
			defer c.network.mu.Unlock()

			return c.network.outside + len(c.network.seen)
		}
		count := requests()
		if time.Sleep(5 * time.Minute); requests() != count {
			t.Errorf("%d requests in an idle cluster, want none", requests()-count)
		}
	}, withFiles, withTables)
}

// withMoved gives one node of a file another port.
func withMoved(text string, node levels.NodeID) string {
	return strings.Replace(text, fmt.Sprintf("address = %q", node), fmt.Sprintf("address = \"%s:7001\"", node), 1)
}

func hasMoved(c *config.Config) bool {
	return slices.ContainsFunc(c.Nodes, func(node config.Node) bool { return strings.HasSuffix(node.Address, ":7001") })
}

// losingPeers loses the responses to its requests of one method while isLosing is set.
type losingPeers struct {
	*fakePeers

	method   string
	isLosing atomic.Bool
	lost     atomic.Int32
}

func (p *losingPeers) Call(ctx context.Context, node levels.NodeID, data []byte) ([]byte, error) {
	if !p.isLosing.Load() || !strings.Contains(string(data), `"ask":"`+p.method+`"`) {
		return p.fakePeers.Call(ctx, node, data)
	}
	p.lost.Add(1)
	<-ctx.Done()

	return nil, fmt.Errorf("ask %s: no answer: %w", node, context.Cause(ctx))
}

// on makes p the connection of a node.
func (p *losingPeers) on(node election.NodeID) func(*cluster) {
	return func(c *cluster) {
		c.network.wrap = func(peers *fakePeers) port.Peers {
			if peers.self != node {
				return peers
			}
			p.fakePeers = peers

			return p
		}
	}
}

// TestNodeThatMissesAMoveCatchesUp keeps the cluster state from n3 until the others have loaded another address. Datagrams then pass in
// one direction only: n3 hears the master that has moved, and the master hears n3 at its old address.
func TestNodeThatMissesAMoveCatchesUp(t *testing.T) {
	for _, moved := range []levels.NodeID{"n1", "n3"} {
		t.Run(string(moved), func(t *testing.T) {
			n3 := losingPeers{method: "state-copy"}
			runClusterTest(t, func(c *cluster) {
				c.waitPermits()
				n3.isLosing.Store(true)
				result := c.applyAs("n1", withMoved(tableOf("", "n1", "n2", "n3"), moved), levels.ApplyRequest{})
				c.holds("n1", "the new address", hasMoved)
				n3.isLosing.Store(false)
				begin := time.Now()
				c.holds("n3", "the new address", hasMoved)
				if took := time.Since(begin); took > testLease {
					t.Errorf("n3 has caught up after %v, want a lease at most", took)
				}
				c.nodes["n3"].waitStatus("the state of the master", func(s *levels.Status) bool {
					return s.Master == "n1" && s.Term == 1 && s.Generation == result.Generation && len(s.Problems) == 0
				})
			}, withFiles, withTables, n3.on("n3"))
		})
	}
}

// TestEditedNodeFollowsAMasterThatMoves has a node that cannot ask the master, at its old address, whether it has loaded the same edit.
// The question is lost after the commit has arrived, or the commit is lost as well.
func TestEditedNodeFollowsAMasterThatMoves(t *testing.T) {
	for _, lost := range []string{"rollout", "state-copy"} {
		t.Run(lost, func(t *testing.T) {
			n3 := losingPeers{method: lost}
			runClusterTest(t, func(c *cluster) {
				c.waitPermits()
				c.editAndReload("n3", fileWithRuns(71))
				n3.isLosing.Store(true)
				c.mustApply("n1", withMoved(tableOf("", "n1", "n2", "n3"), "n1"))
				c.holds("n1", "the new address", hasMoved)
				n3.isLosing.Store(false)
				c.holds("n3", "the new address", hasMoved)
			}, withFiles, withTables, n3.on("n3"))
		})
	}
}

// TestLostCopyDelaysNoLaterState moves the master while the vice still waits for a response with an earlier cluster state. That is what
// happens to a vice that has just moved itself, if the response goes to its old address.
func TestLostCopyDelaysNoLaterState(t *testing.T) {
	n2 := losingPeers{method: "state-copy"}
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		n2.isLosing.Store(true)
		c.mustApply("n1", fileWithRuns(71))
		c.nodes["n2"].waitStatus("a lost response", func(*levels.Status) bool { return n2.lost.Load() > 0 })
		n2.isLosing.Store(false)
		before, begin := c.nodes["n2"].serviceLog(), time.Now()
		c.mustApply("n1", withMoved(fileWithRuns(71), "n1"))
		c.holds("n2", "the new address", hasMoved)
		if took := time.Since(begin); took > testLease/2 {
			t.Errorf("n2 has the address after %v, want half a lease at most", took)
		}
		c.requireSingleMaster(5 * testLease)
		if after := c.nodes["n2"].serviceLog(); after != before {
			t.Errorf("the units of the vice saw %q after %q, want nothing new", after, before)
		}
	}, withFiles, withTables, n2.on("n2"))
}

// TestMemberJoinsAgain has a node whose old address the others cannot reach.
func TestMemberJoinsAgain(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		h, n3, voters := c.machines(), c.nodes["n3"], c.recordOf("n1").Voters
		h.cut("n3")
		time.Sleep(10 * testLease)
		c.mustApply("n1", withPort(fileWithRuns(71), 7001))
		time.Sleep(10 * testLease)
		c.network.isolate("n3")
		n3.set(func() { n3.streams = true })
		h.boot("n3")
		time.Sleep(time.Minute)
		c.requireRuns(71, 71, 200)
		if _, err := n3.agent.Join(c.t.Context(), levels.JoinRequest{Address: "n2:7001", By: "test"}); err != nil {
			t.Fatal(err)
		}
		c.network.heal()
		c.waitRole("n3", levels.RoleSpare)
		if time.Sleep(10 * testLease); !slices.Equal(c.recordOf("n1").Voters, voters) {
			t.Errorf("the voters are %v, want %v", c.recordOf("n1").Voters, voters)
		}
	}, withFiles, withTables)
}

// withOldNode lets n3 send the messages of version 0.2.
func withOldNode(c *cluster) { c.network.old = map[election.NodeID]bool{"n3": true} }

// TestApplyBeforeTheFirstState is refused with the name of the old node, unless it removes that node. Generations continue above the stored ones.
func TestApplyBeforeTheFirstState(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		if _, err := c.apply("n2", fileWithRuns(71)); !errors.Is(err, register.ErrOldNodes) || !strings.Contains(err.Error(), "n3") {
			t.Errorf("apply with an old node: %v", err)
		}
		c.machines().cut("n3")
		time.Sleep(10 * testLease)
		result := c.applyAs("n2", tableOf("", "n1", "n2"), levels.ApplyRequest{Base: new(uint64(0))})
		if states, _ := c.rolledOut("n2", result.Generation); states != "n1:active n2:active" || result.Generation <= 3001 {
			t.Errorf("rollout of generation %d: %s", result.Generation, states)
		}
		c.nodes["n1"].waitStatus("two voters", func(*levels.Status) bool { return len(c.recordOf("n1").Voters) == 2 })
		c.nodes["n1"].waitStatus("no removed node", func(*levels.Status) bool {
			state, err := c.nodes["n1"].agent.loop.Register.Read(c.t.Context())

			return err == nil && len(state.Removed) == 0
		})
	}, withFiles, withOldNode, func(c *cluster) {
		for id := range c.nodes {
			c.nodes[id].write(fileWithRuns(70))
			disk := c.nodes[id].newStore()
			if err := errors.Join(disk.SaveApplied(store.AppliedState{Generation: 3001}), disk.Close()); err != nil {
				t.Fatal(err)
			}
		}
	})
}
