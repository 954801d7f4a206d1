package serfcmm_test

import (
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/keyring"
)

// TestNodesWithOtherKeysLearnTheirClusters gives n3 its own key. Each node must know the membership of all others, by gossip
// or by beacon. Beacons end with their sender, and the problem of the keys ends as soon as n3 has the right one.
func TestNodesWithOtherKeysLearnTheirClusters(t *testing.T) {
	t.Parallel()
	bubble(t, 3, func(t *testing.T, c *cluster) {
		t.Helper()
		ring := filepath.Join(c.folder, "n3.keys")
		c.must(keyring.Ring{keyring.NewKey()}.Save(ring))
		c.startAll()
		own := []levels.Membership{
			{Cluster: 0xffffffff, IsEligible: true, IsMaster: true},
			{Cluster: 0xffffffff, HasServices: true, IsReplaced: true},
			{Cluster: 7, IsMaster: true},
		}
		for i, membership := range own {
			c.members[nodeName(i)].PublishState(levels.GossipState{State: levels.StateUp, Membership: membership})
		}
		for i := range own {
			for j, want := range own {
				want.HasOtherKey = (i == 2) != (j == 2)
				c.eventually(10*time.Second, nodeName(i)+" to know the cluster of "+nodeName(j), func() bool {
					state := c.members[nodeName(i)].GossipStates()[j]

					return state.Membership == want && state.Alive != want.HasOtherKey
				})
			}
		}
		time.Sleep(10 * time.Minute)
		n1 := c.members["n1"]
		if got := n1.GossipStates()[2].Membership; got.Cluster != 7 {
			t.Errorf("after ten minutes: got %+v, want the cluster 7", got)
		}

		c.members["n3"].stop()
		c.eventually(6*time.Second, "the beacon to expire", func() bool { return n1.GossipStates()[2].Membership.Cluster == 0 })

		c.must(keyring.Ring{c.key}.Save(ring))
		c.start("n3")
		c.eventually(5*time.Second, "the problem of the keys to end", func() bool {
			return !slices.ContainsFunc(c.names(), func(name string) bool { return len(c.members[name].Problems()) > 0 })
		})
	})
}
