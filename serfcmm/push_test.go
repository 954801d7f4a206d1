package serfcmm_test

import (
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/levels"
)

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
