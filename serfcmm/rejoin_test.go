package serfcmm_test

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm"
)

// leaveAndRejoin lets nodes leave and join again at random times.
func (c *cluster) leaveAndRejoin(random *rand.Rand, names []string) {
	c.t.Helper()
	done := make(chan error, len(names))
	for _, name := range names {
		leaves, joins := time.Duration(random.IntN(200))*time.Millisecond, time.Duration(random.IntN(300))*time.Millisecond
		go func() {
			time.Sleep(leaves)
			err := c.members[name].Leave(c.t.Context())
			time.Sleep(joins)
			if err == nil {
				err = c.members[name].Join(c.t.Context())
			}
			done <- err
		}()
	}
	for range names {
		c.must(<-done)
	}
}

// gossipState returns the gossip state that one node has of another.
func (c *cluster) gossipState(of string, by *serfcmm.Node) levels.GossipState {
	for _, state := range by.GossipStates() {
		if string(state.Node) == of {
			return state
		}
	}

	return levels.GossipState{}
}

// Goal: a node that is lost soon after its return is not reported as left, whatever the others know of its
// earlier leave. A node that leaves is reported as left, whatever state it has published.
// Method: the same network; all nodes only publish the state up.
func TestLostNodeIsNotLeft(t *testing.T) {
	t.Parallel()
	for seed := range uint64(100) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			random := rand.New(rand.NewPCG(seed, 2))
			bubble(t, 3, func(t *testing.T, c *cluster) {
				t.Helper()
				c.startAll()
				for _, m := range c.members {
					m.PublishState(levels.GossipState{State: levels.StateUp})
				}
				c.formed(time.Minute, c.names()...)
				c.network.SetConditions(0, 30*time.Millisecond)
				time.Sleep(time.Minute)
				c.leaveAndRejoin(random, []string{"n1", "n3"})
				for _, name := range []string{"n2", "n3"} {
					by := c.members[name].Node
					c.eventually(time.Minute, name+" has no state of n1 since its return", func() bool { return c.gossipState("n1", by).State == levels.StateUp })
				}
				c.members["n1"].stop()
				for _, name := range []string{"n2", "n3"} {
					by := c.members[name].Node
					c.eventually(time.Minute, name+" still sees n1", func() bool { return !c.gossipState("n1", by).Alive })
					if state := c.gossipState("n1", by); state.Left {
						t.Errorf("n1 is lost, and %s knows of it: %+v; want it not left", name, state)
					}
				}
				c.must(c.members["n3"].Leave(t.Context()))
				if state := c.gossipState("n3", c.members["n2"].Node); state.Alive || !state.Left || state.State != levels.StateLeaving {
					t.Errorf("n3 has left, and n2 knows of it: %+v; want it left", state)
				}
			})
		})
	}
}

// Goal: a node that stays down is reported as left, also if its leave meets one of the joins that a new session repeats.
// Method: it leaves at each millisecond before the first repetition.
func TestLeaveDuringRepeatedJoin(t *testing.T) {
	t.Parallel()
	for delay := time.Second; delay < 1060*time.Millisecond; delay += time.Millisecond {
		t.Run(delay.String(), func(t *testing.T) {
			t.Parallel()
			bubble(t, 3, func(t *testing.T, c *cluster) {
				t.Helper()
				c.network.SetConditions(0, 20*time.Millisecond)
				c.startAll()
				time.Sleep(delay)
				c.members["n3"].PublishState(levels.GossipState{State: levels.StateDown, Term: 1})
				c.must(c.members["n3"].Leave(t.Context()))
				for _, name := range []string{"n1", "n2"} {
					if state := c.gossipState("n3", c.members[name].Node); state.Alive || !state.Left || state.State != levels.StateDown {
						t.Errorf("%s knows n3 as %v, alive %t, left %t; want it down and left", name, state.State, state.Alive, state.Left)
					}
				}
			})
		})
	}
}
