//go:build !race

package serfcmm_test

import (
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"
)

// gossipPackets counts the sent packets that are no election messages, by source and destination.
type gossipPackets struct {
	mutex sync.Mutex
	count map[[2]string]int
}

func (c *cluster) countGossip() *gossipPackets {
	g := &gossipPackets{count: map[[2]string]int{}}
	c.network.Sniff(func(from, to string, packet []byte) {
		if packet[0] < 0x80 { // memberlist's version of the encryption
			g.mutex.Lock()
			defer g.mutex.Unlock()
			from, _, _ = strings.Cut(from, ":")
			to, _, _ = strings.Cut(to, ":")
			g.count[[2]string{from, to}]++
		}
	})

	return g
}

// take returns the numbers since the last call.
func (g *gossipPackets) take() map[[2]string]int {
	g.mutex.Lock()
	defer g.mutex.Unlock()
	count := g.count
	g.count = map[[2]string]int{}

	return count
}

// Goal: nodes at rest seldom ping, and a lost node is noticed as soon as with two pings a second, 3 s on average.
// Method: the packets of a minute; then nodes crash, every second time the master.
func TestLostNodesAreNoticedWithFewPings(t *testing.T) {
	t.Parallel()
	bubble(t, 3, func(t *testing.T, c *cluster) {
		t.Helper()
		e := newElectionCluster(c)
		e.bootAll(e.names())
		e.eventually(time.Minute, "no first master", e.settled)
		time.Sleep(time.Minute)
		packets := c.countGossip()
		time.Sleep(time.Minute)
		total := 0
		for _, count := range packets.take() {
			total += count
		}
		t.Logf("%d packets of gossip a minute and node", total/3)
		if total/3 > 40 {
			t.Errorf("%d packets of gossip a minute and node at rest, want at most 40", total/3)
		}
		const trials = 100
		var sum, longest time.Duration
		random := rand.New(rand.NewPCG(1, 0))
		for trial := range trials {
			time.Sleep(upTo(random, 10*time.Second))
			lost := 0
			for i, name := range c.names() {
				if e.masterIs(name) {
					lost = (i + trial%2) % 3
				}
			}
			began := time.Now()
			e.crash(nodeName(lost))
			for i := range 3 {
				for i != lost && c.members[nodeName(i)].GossipStates()[lost].Alive {
					time.Sleep(10 * time.Millisecond)
				}
			}
			took := time.Since(began)
			sum, longest = sum+took, max(longest, took)
			e.boot(nodeName(lost))
			c.formed(time.Minute, c.names()...)
			time.Sleep(20 * time.Second)
		}
		t.Logf("a lost node is noticed after %v, at most %v", sum/trials, longest)
		if sum/trials > 3150*time.Millisecond || longest > 8*time.Second {
			t.Errorf("a lost node is noticed after %v, at most %v, want 2.9 s on average", sum/trials, longest)
		}
		for _, voter := range e.voters {
			voter.stop()
		}
	})
}

// Goal: what is suspected or refuted is sent at once. Otherwise a node that was cut for a second could not refute in time
// that it is lost. Method: n3 is cut 60 times for a second; the packets between the others are counted.
func TestSuspicionIsSentAtOnce(t *testing.T) {
	t.Parallel()
	bubble(t, 4, func(t *testing.T, c *cluster) {
		t.Helper()
		c.startFormed()
		const cuts = 60
		others, sent := []string{host(0), host(1), host(3)}, 0
		random := rand.New(rand.NewPCG(1, 0))
		for range cuts {
			time.Sleep(time.Minute + upTo(random, time.Second))
			packets := c.countGossip()
			c.network.Partition([]string{host(2)}, others, true)
			time.Sleep(time.Second)
			c.network.Partition([]string{host(2)}, others, false)
			time.Sleep(time.Second)
			count := packets.take()
			sent += count[[2]string{host(0), host(1)}] + count[[2]string{host(1), host(0)}]
		}
		t.Logf("%d packets between n1 and n2 in the two seconds of a cut", sent/cuts)
		if sent/cuts < 8 {
			t.Errorf("%d packets between n1 and n2 in the two seconds of a cut, want at least 8", sent/cuts)
		}
	})
}
