//go:build !race

package serfcmm_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/levels"
)

// Simulations with many nodes or hours of virtual time have the constraint !race. Under the race detector they take ten times as
// long, and the other tests run the same code.

// Goal: all nodes stay members for a long time, also on a bad network.
// Method: 5 nodes for 20 minutes without loss and 20 minutes with 10 % loss. Only during the loss may a node be
// missing for a moment.
func TestMembershipHoldsForHours(t *testing.T) {
	t.Parallel()
	bubble(t, 5, func(t *testing.T, c *cluster) {
		t.Helper()
		c.startFormed()
		want := strings.Join(c.names(), " ")
		for minute := range 40 {
			if minute == 20 {
				c.network.SetConditions(0.1, 5*time.Millisecond)
			}
			time.Sleep(time.Minute)
			for name, m := range c.members {
				if got := alive(m.Node); got != want && minute < 20 {
					t.Errorf("minute %d: %s sees %s, want %s", minute, name, got, want)
				}
			}
		}
		c.network.SetConditions(0, time.Millisecond)
		c.formed(time.Minute, c.names()...)
	})
}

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

// Goal: nodes that leave and rejoin at about the same time are soon alive on every node.
// Method: two or three of three nodes leave and join at random times, on a network with delays.
func TestNodesRejoiningTogetherAreAlive(t *testing.T) {
	t.Parallel()
	const soon = 20 * time.Second
	for seed := range uint64(150) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			random := rand.New(rand.NewPCG(seed, 1))
			bubble(t, 3, func(t *testing.T, c *cluster) {
				t.Helper()
				c.startAll()
				c.formed(time.Minute, c.names()...)
				c.network.SetConditions(0, 30*time.Millisecond)
				time.Sleep(time.Minute)
				c.leaveAndRejoin(random, []string{"n1", "n3", "n2"}[:2+random.IntN(2)])
				c.formed(soon, c.names()...)
			})
		})
	}
}

// Goal: there are never two masters, and there is a master within three leases after the end of every fault.
// Method: real Serf with random faults of up to 40 s for an hour. The masters are counted after every step.
func TestOneMasterOverRealSerf(t *testing.T) {
	t.Parallel()
	for size, length := range map[int]time.Duration{3: time.Hour, 5: 20 * time.Minute, 7: 10 * time.Minute} {
		t.Run(fmt.Sprintf("%d nodes", size), func(t *testing.T) {
			t.Parallel()
			bubble(t, size, func(t *testing.T, c *cluster) {
				t.Helper()
				e := newElectionCluster(c)
				for _, name := range e.names() {
					e.boot(name)
				}
				e.eventually(time.Minute, "no first master", e.settled)
				random := rand.New(rand.NewPCG(uint64(size), 1))
				faults := 0
				for time.Since(e.begin) < length {
					what, mend := e.injectFault(random)
					time.Sleep(time.Duration(random.IntN(40_000)) * time.Millisecond)
					mend()
					faults++
					e.eventually(3*testLease, "no master after "+what+"\n"+e.show(), e.settled)
					time.Sleep(time.Duration(random.IntN(5_000)) * time.Millisecond)
				}
				for _, v := range e.voters {
					v.stop()
				}
				t.Logf("%d faults, %d elections, %d steps", faults, e.elections, e.steps)
				if e.elections < 3 || e.acting < e.steps/2 {
					t.Errorf("%d elections, a master at %d of %d steps: too quiet to mean anything", e.elections, e.acting, e.steps)
				}
			})
		})
	}
}
