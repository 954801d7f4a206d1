package serfcmm_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/cssc-ha/cssc/serfcmm"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// hostOn returns the address of a node on the first network, or on the second one, which has IPv6.
func hostOn(network, i int) string {
	return []string{host(i), fmt.Sprintf("2001:db8:2::%d", i+1)}[network]
}

// addSecondNetwork puts the first nodes of the table on the second network.
func (c *cluster) addSecondNetwork(nodes int) {
	c.peers = slices.Clone(c.peers)
	for i := range nodes {
		c.peers[i].Address = host(i) + "," + hostOn(1, i)
	}
}

func (c *cluster) reconfigureAll() {
	for _, m := range c.members {
		c.must(m.Reconfigure(c.peers))
	}
}

// setPaths cuts or heals directions such as "12", which is from n1 to n2.
func (c *cluster) setPaths(network int, directions string, change func(from, to string)) {
	for direction := range strings.FieldsSeq(directions) {
		change(hostOn(network, int(direction[0]-'1')), hostOn(network, int(direction[1]-'1')))
	}
}

// silentPaths returns the directions of setPaths that a node knows to be silent on a network.
func silentPaths(node *serfcmm.Node, network int) string {
	var directions []string
	for to, state := range node.GossipStates() {
		for _, path := range state.SilentPaths.Paths() {
			if path.Network == network && state.Alive {
				directions = append(directions, fmt.Sprintf("%d%d", path.From+1, to+1))
			}
		}
	}
	slices.Sort(directions)

	return strings.Join(directions, " ")
}

// awaitSilent waits until every node knows exactly these silent directions on a network, and none on the other.
func (c *cluster) awaitSilent(within time.Duration, network int, directions string) {
	c.t.Helper()
	c.eventually(within, fmt.Sprintf("not all nodes know %q as silent on network %d", directions, network+1), func() bool {
		return !slices.ContainsFunc(c.names(), func(name string) bool {
			return silentPaths(c.members[name].Node, network) != directions || silentPaths(c.members[name].Node, 1-network) != ""
		})
	})
}

// requireContact checks that a message of one node arrives exactly once, and that its request is answered in time.
func (c *cluster) requireContact(from, to string, within time.Duration) {
	c.t.Helper()
	if !c.reaches(from, to) {
		c.t.Errorf("a message from %s to %s is lost", from, to)
	}
	time.Sleep(10 * time.Millisecond)
	if copies := len(c.members[to].Received()); copies > 0 {
		c.t.Errorf("%s has received %d copies of a message from %s", to, copies, from)
	}
	count, stop := c.answering(to, echoRequest)
	defer stop()
	ctx, cancel := context.WithTimeout(c.t.Context(), within)
	defer cancel()
	if answer, err := c.members[from].Call(ctx, nodeID(int(to[1]-'1')), []byte("?")); err != nil || string(answer) != from+": ?" {
		c.t.Errorf("request from %s to %s: got %q, %v", from, to, answer, err)
	}
	time.Sleep(time.Second)
	if count.Load() != 1 {
		c.t.Errorf("%s has received the request of %s %d times, want once", to, from, count.Load())
	}
}

// Goal: the loss of either network, or of a part of it, loses no message and no request, and all nodes know where it is.
// Method: each fault on each network, with traffic from its first moment. Then it heals.
func TestLosingOneNetworkLosesNothing(t *testing.T) {
	t.Parallel()
	bubble(t, 3, func(t *testing.T, c *cluster) {
		t.Helper()
		c.addSecondNetwork(3)
		c.startFormed()
		for network := range 2 {
			for _, directions := range []string{"12 13 21 23 31 32", "12 13 21 31", "12", "21"} {
				c.setPaths(network, directions, c.network.Cut)
				c.requireContact("n1", "n2", 300*time.Millisecond)
				c.awaitSilent(10*time.Second, network, directions)
				c.requireContact("n2", "n1", 150*time.Millisecond)
				c.formed(0, c.names()...)
				c.setPaths(network, directions, c.network.Heal)
				c.awaitSilent(10*time.Second, network, "")
			}
		}
	})
}

// Goal: a fault between two nodes that seldom exchange gossip is found within seconds.
func TestNetworkBetweenIdleNodesIsWatched(t *testing.T) {
	t.Parallel()
	bubble(t, 9, func(t *testing.T, c *cluster) {
		t.Helper()
		c.addSecondNetwork(9)
		c.startFormed()
		time.Sleep(30 * time.Second) // the joins are over
		c.setPaths(1, "89", c.network.Cut)
		c.eventually(6*time.Second, "n9 reports nothing", func() bool { return silentPaths(c.members["n9"].Node, 1) == "89" })
	})
}

// Goal: a network that works in one direction only delays one stream, and not each.
func TestStreamsKeepToTheNetworkThatConnects(t *testing.T) {
	t.Parallel()
	bubble(t, 2, func(t *testing.T, c *cluster) {
		t.Helper()
		c.addSecondNetwork(2)
		c.startFormed()
		c.setPaths(0, "12", c.network.Cut)
		c.setPaths(1, "21", c.network.Cut) // n1 hears n2 on the first network only
		c.reaches("n2", "n1")
		c.setPaths(1, "21", c.network.Heal)
		_, stop := c.answering("n2", echoRequest)
		defer stop()
		begin := time.Now()
		for range 20 {
			_, err := c.members["n1"].Call(t.Context(), "n2", nil)
			c.must(err)
		}
		if took := time.Since(begin); took > 150*time.Millisecond {
			t.Errorf("20 requests took %v, want one delay of 50 ms on each side at most", took)
		}
	})
}

// Goal: a node that is gone, a lossy network and a node with one network are not reported as silent paths.
func TestOnlyADeadNetworkIsSilent(t *testing.T) {
	t.Parallel()
	bubble(t, 3, func(t *testing.T, c *cluster) {
		t.Helper()
		c.addSecondNetwork(2)
		c.startFormed()
		c.requireContact("n3", "n1", time.Millisecond)
		c.requireContact("n1", "n3", time.Millisecond)
		for range 10 { // a burst is lost, and a pause follows
			c.setPaths(1, "21", c.network.Cut)
			for range 20 {
				c.reaches("n2", "n1")
			}
			time.Sleep(time.Second)
			c.awaitSilent(0, 1, "")
			c.setPaths(1, "21", c.network.Heal)
			c.reaches("n2", "n1")
			time.Sleep(time.Millisecond)
		}
		c.setPaths(1, "21", c.network.Cut)
		c.awaitSilent(10*time.Second, 1, "21")
		c.members["n2"].stop()
		c.eventually(time.Minute, "n1 still reports the stopped n2", func() bool { return silentPaths(c.members["n1"].Node, 1) == "" })
	})
}

// faultyDialer lets a test change each stream that a node opens.
type faultyDialer struct {
	serfcmm.Transport

	change func(conn net.Conn, to string) net.Conn
}

func (f faultyDialer) DialAddressTimeout(to memberlist.Address, timeout time.Duration) (net.Conn, error) {
	conn, err := f.Transport.DialAddressTimeout(to, timeout)
	if err != nil {
		return nil, err
	}

	return f.change(conn, to.Addr), nil
}

// startFaulty starts all nodes with a faultyDialer.
func (c *cluster) startFaulty(change func(conn net.Conn, to string) net.Conn) {
	for _, name := range c.names() {
		c.start(name, func(o *serfcmm.Options) {
			o.Listen = func(ctx context.Context, address netip.AddrPort) (serfcmm.Transport, error) {
				transport, err := c.network.Listen(ctx, address)

				return faultyDialer{transport, change}, err
			}
		})
	}
	c.formed(10*time.Second, c.names()...)
}

// deadConn is a stream whose network has failed after the dial, in one direction or in both.
type deadConn struct {
	net.Conn

	losesData bool
}

func (d deadConn) Write(data []byte) (int, error) {
	if d.losesData {
		return len(data), nil
	}

	return d.Conn.Write(data)
}

func (deadConn) Read([]byte) (int, error) {
	time.Sleep(3 * time.Second)

	return 0, errors.New("timeout")
}

// Goal: a request arrives exactly once, and is answered, if the network of its stream fails after the dial.
// Method: the streams of the network that is heard lose their data, or only the confirmation. The first request of a node is
// rejected once, so that happens to rejections, too.
func TestMessagesOutliveTheirStreams(t *testing.T) {
	t.Parallel()
	for _, losesData := range []bool{true, false} {
		bubble(t, 2, func(t *testing.T, c *cluster) {
			t.Helper()
			var isFaulty atomic.Bool
			c.addSecondNetwork(2)
			c.startFaulty(func(conn net.Conn, to string) net.Conn {
				if isFaulty.Load() && !strings.HasPrefix(to, "[") {
					return deadConn{conn, losesData}
				}

				return conn
			})
			time.Sleep(time.Minute) // the joins are over
			c.network.SetConditions(0, 0)
			c.setPaths(1, "12 21", c.network.Cut)
			c.reaches("n1", "n2")
			c.reaches("n2", "n1")
			c.setPaths(1, "12 21", c.network.Heal)
			isFaulty.Store(true)
			count, stop := c.answering("n2", func(request *serfcmm.Request) []byte {
				time.Sleep(2 * time.Second) // all copies of the rejection arrive first

				return request.Data
			})
			defer stop()
			data := bytes.Repeat([]byte("x"), serfcmm.MaxRequest)
			ctx, cancel := context.WithTimeout(t.Context(), 3500*time.Millisecond) // four streams, and the answer's 2 s
			defer cancel()
			answer, err := c.members["n1"].Call(ctx, "n2", data)
			if time.Sleep(5 * time.Second); err != nil || !bytes.Equal(answer, data) || count.Load() != 1 {
				t.Errorf("losing data: %t: got %d bytes, %v after %d deliveries; want the answer after one", losesData, len(answer), err, count.Load())
			}
		})
	}
}

// Goal: a network is added and removed without a new session, even while the nodes have different tables.
func TestNetworksChangeInARunningCluster(t *testing.T) {
	t.Parallel()
	bubble(t, 2, func(t *testing.T, c *cluster) {
		t.Helper()
		var firstOpened atomic.Int64
		c.start("n2")
		c.start("n1", func(o *serfcmm.Options) {
			o.Listen = func(ctx context.Context, address netip.AddrPort) (serfcmm.Transport, error) {
				if address.Addr().Is4() {
					firstOpened.Add(1)
				}

				return c.network.Listen(ctx, address)
			}
		})
		c.formed(10*time.Second, c.names()...)
		single := c.peers
		c.addSecondNetwork(2)
		c.must(c.members["n1"].Reconfigure(c.peers))
		c.must(c.members["n2"].Reconfigure([]serfcmm.Peer{single[0], c.peers[1]}))
		time.Sleep(time.Millisecond)
		c.requireContact("n1", "n2", 200*time.Millisecond)
		c.requireContact("n2", "n1", 200*time.Millisecond)
		c.reconfigureAll()
		c.awaitSilent(10*time.Second, 1, "")
		time.Sleep(time.Millisecond)
		c.setPaths(0, "12 21", c.network.Cut)
		c.requireContact("n1", "n2", 300*time.Millisecond)
		c.setPaths(0, "12 21", c.network.Heal)
		c.setPaths(1, "12 21", c.network.Cut)
		c.awaitSilent(10*time.Second, 1, "12 21")
		c.peers = single
		c.reconfigureAll()
		c.awaitSilent(10*time.Second, 1, "")
		c.requireContact("n1", "n2", time.Millisecond)
		second, err := c.network.Listen(t.Context(), netip.MustParseAddrPort("["+hostOn(1, 0)+"]:7946"))
		if err != nil || firstOpened.Load() != 1 {
			t.Fatalf("the removed address: %v; the first one was opened %d times, want once", err, firstOpened.Load())
		}
		c.must(second.Shutdown())
	})
}

// Goal: a node joins although the port of its first address is taken, reports that, and uses the port when it is free.
func TestOneTakenPortStopsNoNode(t *testing.T) {
	t.Parallel()
	bubble(t, 2, func(t *testing.T, c *cluster) {
		t.Helper()
		c.addSecondNetwork(2)
		other, err := c.network.Listen(t.Context(), netip.MustParseAddrPort(host(0)+":7946"))
		c.must(err)
		c.startFormed()
		c.wantProblem("n1", "network 1 is not used: address already in use")
		c.requireContact("n1", "n2", 200*time.Millisecond)
		c.members["n1"].Send(election.Message{Kind: election.KindProbe, From: "n1", To: "n2"})
		if time.Sleep(time.Millisecond); c.members["n1"].Stats().Unsent > 0 {
			t.Error("a message that one network has carried counts as unsent")
		}
		c.must(other.Shutdown())
		c.eventually(2*time.Second, "the problem stays", func() bool { return len(c.members["n1"].Problems()) == 0 })
		c.setPaths(1, "12 21", c.network.Cut)
		c.requireContact("n2", "n1", 200*time.Millisecond)
	})
}

// Goal: a request to a stopped agent fails soon as not delivered, although another network gives no answer at all.
func TestRefusedStreamDoesNotWaitForADeadNetwork(t *testing.T) {
	t.Parallel()
	bubble(t, 2, func(t *testing.T, c *cluster) {
		t.Helper()
		c.addSecondNetwork(2)
		silent, err := c.network.Listen(t.Context(), netip.MustParseAddrPort("["+hostOn(1, 1)+"]:7946"))
		c.must(err)
		silent.Start(func([]byte, netip.AddrPort) {})
		c.setPaths(1, "12 21", c.network.Cut)
		n1 := c.start("n1")
		time.Sleep(time.Second)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, err := n1.Call(ctx, "n2", nil); !errors.Is(err, serfcmm.ErrUnreached) {
			t.Errorf("got %v, want ErrUnreached within a second", err)
		}
	})
}

func TestFurtherAddressesAreChecked(t *testing.T) {
	t.Parallel()
	bubble(t, 2, func(t *testing.T, c *cluster) {
		t.Helper()
		for _, more := range []string{"n1.example", "fe80::1", host(1), "203.0.113.1,203.0.113.1", ",,,203.0.113.1"} {
			c.peers[0].Address = host(0) + "," + more
			if _, err := serfcmm.New(c.options("n1")); !errors.Is(err, serfcmm.ErrNodeTable) {
				t.Errorf("%q: got %v, want ErrNodeTable", more, err)
			}
		}
	})
}
