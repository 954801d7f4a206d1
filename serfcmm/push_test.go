package serfcmm_test

import (
	"fmt"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/levels"
)

// Goal: nodes at rest send few packets, however many there are. A new state reaches a small cluster at once, and a
// larger one soon.
// Method: the packets of gossip in a minute of virtual time, then ten changes of a state. One of 30 nodes may miss a change:
// in one of some hundred changes, no random choice meets it, and the next exchange repairs that.
func TestGossipAtRest(t *testing.T) {
	t.Parallel()
	for size, limit := range map[int]time.Duration{3: 50 * time.Millisecond, 30: 2 * time.Second} {
		t.Run(fmt.Sprint(size, " nodes"), func(t *testing.T) {
			t.Parallel()
			bubble(t, size, func(t *testing.T, c *cluster) {
				t.Helper()
				c.startFormed()
				time.Sleep(time.Minute) // the repeated joins have ended
				c.wantFewPackets()
				for i := range 10 {
					c.members["n1"].PublishState(levels.GossipState{Problem: fmt.Sprint(i)})
					time.Sleep(limit)
					var late []string
					for name, member := range c.members {
						if member.GossipStates()[0].Problem != fmt.Sprint(i) {
							late = append(late, name)
						}
					}
					if len(late) > size/30 {
						t.Errorf("%v after change %d of n1, these nodes do not know it: %v", limit, i, late)
					}
					time.Sleep(time.Second)
				}
			})
		})
	}
}

// wantFewPackets counts the packets of a minute. Every node sends 1.25 pings a second at most, and answers as many.
func (c *cluster) wantFewPackets() {
	c.t.Helper()
	var packets atomic.Int64
	c.network.Sniff(func(string, string, []byte) { packets.Add(1) })
	time.Sleep(time.Minute)
	if each := float64(packets.Load()) / 60 / float64(len(c.members)); each > 3 {
		c.t.Errorf("at rest each node sends %.1f packets a second, want at most 3", each)
	}
}

// Goal: gossip and renewals at rest allocate little memory, whatever the speed of the machine.
// Method: the allocations of the process in ten minutes of virtual time, with the elections of three nodes. It is not
// parallel, so no other test allocates meanwhile.
func TestAllocationsAtRest(t *testing.T) {
	bubble(t, 3, func(t *testing.T, c *cluster) {
		t.Helper()
		e := newElectionCluster(c)
		for _, name := range e.names() {
			e.boot(name)
		}
		e.eventually(time.Minute, "no first master", e.settled)
		time.Sleep(time.Minute)
		const seconds, limit = 600, 320
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		time.Sleep(seconds * time.Second)
		runtime.ReadMemStats(&after)
		each := (after.Mallocs - before.Mallocs) / seconds / 3
		t.Logf("%d allocations a second and node", each)
		if each > limit {
			t.Errorf("%d allocations a second and node, want at most %d", each, limit)
		}
		for _, voter := range e.voters {
			voter.stop()
		}
	})
}

// Goal: a node that gets another address is there again within a tenth of a second, so that a master keeps its lease.
// Method: the other nodes already reject the old address when the state changes and the address follows.
func TestAddressChangesWithoutAnswers(t *testing.T) {
	t.Parallel()
	bubble(t, 3, func(t *testing.T, c *cluster) {
		t.Helper()
		c.startFormed()
		time.Sleep(time.Minute)
		const next = "192.0.2.77"
		arrived := make(chan time.Time, 1)
		c.network.Sniff(func(from, _ string, _ []byte) {
			if strings.HasPrefix(from, next) {
				select {
				case arrived <- time.Now():
				default:
				}
			}
		})
		c.network.Partition([]string{host(0)}, []string{host(1), host(2)}, true)
		c.members["n1"].PublishState(levels.GossipState{Problem: "moves"})
		time.Sleep(10 * time.Millisecond)
		peers := slices.Clone(c.options("n1").Peers)
		peers[0].Address = next + ":7946"
		begin := time.Now()
		for _, member := range c.members {
			c.must(member.Reconfigure(peers))
		}
		if took := (<-arrived).Sub(begin); took > 100*time.Millisecond {
			t.Errorf("n1 sends from its new address after %v", took)
		}
	})
}

// Goal: in a large cluster, too, nodes at rest send little gossip, and all learn that a node has left, and not that it is lost.
// Method: the packets of a minute with 60 nodes; then two nodes leave.
func TestGossipOfALargeCluster(t *testing.T) {
	t.Parallel()
	const size = 60
	bubble(t, size, func(t *testing.T, c *cluster) {
		t.Helper()
		c.startFormed()
		time.Sleep(time.Minute) // the repeated joins have ended
		c.wantFewPackets()
		for _, name := range []string{"n60", "n50"} {
			c.members[name].PublishState(levels.GossipState{State: levels.StateLeaving})
			time.Sleep(time.Second)
			c.must(c.members[name].Leave(t.Context()))
			time.Sleep(2 * time.Second)
			lost := 0
			for _, by := range c.names() {
				if state := c.gossipState(name, c.members[by].Node); by != "n60" && by != name && (state.Alive || !state.Left) {
					lost++
				}
			}
			if lost > 1 {
				t.Errorf("%s has left, and %d nodes do not know it", name, lost)
			}
		}
	})
}
