package serfcmm_test

import (
	"context"
	"math/rand/v2"
	"net"
	"net/netip"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// Goal: the first machines of a large cluster see each other by gossip within seconds, although most of the table is not
// installed yet.
// Method: three of 250 nodes start and send election messages to each other, as agents do.
func TestFirstNodesOfLargeTableFindEachOther(t *testing.T) {
	t.Parallel()
	bubble(t, 250, func(_ *testing.T, c *cluster) {
		names := []string{"n1", "n2", "n3"}
		for _, name := range names {
			c.start(name)
		}
		round := election.Round(0)
		c.eventually(10*time.Second, "n1, n2 and n3 do not see each other", func() bool {
			round++
			all := true
			for i, from := range names {
				to := names[(i+1)%len(names)]
				c.members[from].Send(election.Message{Kind: election.KindProbe, From: election.NodeID(from), To: election.NodeID(to), Round: round})
				all = all && alive(c.members[from].Node) == "n1 n2 n3"
			}

			return all
		})
	})
}

// slowStreams is a network on which the connection of a stream takes some time.
type slowStreams struct{ serfcmm.Transport }

func (s slowStreams) DialAddressTimeout(to memberlist.Address, timeout time.Duration) (net.Conn, error) {
	time.Sleep(20 * time.Millisecond)

	return s.Transport.DialAddressTimeout(to, timeout)
}

// Goal: nodes that start at almost the same time see each other at once. Until then, the first node cannot become master.
// Method: n3 starts first and finds no other node. Then n1 and n2 start together and join at the same time, often through each other.
func TestNodesThatStartTogetherFindEachOther(t *testing.T) {
	t.Parallel()
	bubble(t, 3, func(t *testing.T, c *cluster) {
		t.Helper()
		slow := func(o *serfcmm.Options) {
			o.Listen = func(ctx context.Context, address netip.AddrPort) (serfcmm.Transport, error) {
				transport, err := c.network.Listen(ctx, address)

				return slowStreams{transport}, err
			}
		}
		for range 20 {
			c.start("n3", slow)
			time.Sleep(60 * time.Millisecond)
			c.start("n1", slow)
			c.start("n2", slow)
			c.formed(300*time.Millisecond, "n1", "n2", "n3")
			for _, m := range c.members {
				m.stop()
			}
		}
	})
}

// Goal: nodes that return at the same time know each other's state within a second.
// Method: n3 is lost. n1 and n2 leave one after the other and return together, 20 times. Their states change as those of an agent.
func TestReturningNodesKnowEachOther(t *testing.T) {
	t.Parallel()
	bubble(t, 3, func(t *testing.T, c *cluster) {
		t.Helper()
		c.startFormed()
		defer c.keepSending()()
		random := rand.New(rand.NewPCG(1, 0))
		for range 20 {
			c.network.Partition([]string{host(2)}, []string{host(0), host(1)}, true)
			time.Sleep(time.Second)
			publish := func(name string, state levels.NodeState) {
				c.members[name].PublishState(levels.GossipState{State: state})
			}
			for _, name := range []string{"n1", "n2"} {
				publish(name, levels.StateLeaving)
				time.Sleep(upTo(random, 20*time.Millisecond))
				c.must(c.members[name].Leave(t.Context()))
				publish(name, levels.StateDown)
			}
			time.Sleep(upTo(random, time.Second))
			for _, name := range []string{"n1", "n2"} {
				random := rand.New(rand.NewPCG(random.Uint64(), 0))
				go func() {
					time.Sleep(upTo(random, 50*time.Millisecond))
					_ = c.members[name].Join(t.Context())
					time.Sleep(upTo(random, 10*time.Millisecond))
					publish(name, levels.StateJoining)
					time.Sleep(upTo(random, 500*time.Millisecond))
					publish(name, levels.StateInitializing)
					time.Sleep(upTo(random, 100*time.Millisecond))
					publish(name, levels.StateUp)
				}()
			}
			c.eventually(time.Second, "n1 and n2 do not know each other's state", func() bool {
				one, two := c.gossipState("n1", c.members["n2"].Node), c.gossipState("n2", c.members["n1"].Node)

				return one.Alive && two.Alive && one.State == levels.StateUp && two.State == levels.StateUp
			})
			c.network.Partition([]string{host(2)}, []string{host(0), host(1)}, false)
			time.Sleep(10 * time.Second)
		}
	})
}

func upTo(random *rand.Rand, limit time.Duration) time.Duration {
	return time.Duration(random.Int64N(int64(limit)))
}

// keepSending lets all nodes send election messages, as agents do, until stop is called.
func (c *cluster) keepSending() (stop func()) {
	stopped := make(chan struct{})
	go func() {
		for {
			for _, from := range c.names() {
				for _, to := range c.names() {
					if from != to {
						c.members[from].Send(election.Message{Kind: election.KindProbe, From: election.NodeID(from), To: election.NodeID(to)})
					}
				}
			}
			select {
			case <-stopped:
				return
			case <-time.After(100 * time.Millisecond):
			}
		}
	}()

	return func() { close(stopped) }
}
