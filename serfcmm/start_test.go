package serfcmm_test

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm"
	"github.com/cssc-ha/cssc/serfcmm/keyring"
)

// Goal: invalid options are rejected, and the error names the entry. Method: one mistake at a time.
func TestInvalidOptionsAreRejected(t *testing.T) {
	t.Parallel()
	good := func() serfcmm.Options {
		return serfcmm.Options{
			Self: "n1", Peers: []serfcmm.Peer{{"n1", "192.0.2.1"}, {"n2", "192.0.2.2:7000"}, {"n3", "[2001:db8::3]:7000"}, {"n4", "2001:db8::4"}},
			Origin: serfcmm.OriginOf("x"), KeyringFile: "ring", Log: slog.New(slog.DiscardHandler),
		}
	}
	if _, err := serfcmm.New(good()); err != nil {
		t.Fatalf("New(good) = %v", err)
	}
	cases := map[string]struct {
		spoil func(*serfcmm.Options)
		want  error
		text  string
	}{
		"no key":           {func(o *serfcmm.Options) { o.KeyringFile = "" }, serfcmm.ErrNoKey, ""},
		"self is missing":  {func(o *serfcmm.Options) { o.Self = "n9" }, serfcmm.ErrNodeTable, "this node, n9, is missing"},
		"a name twice":     {func(o *serfcmm.Options) { o.Peers[1].Name = "n1" }, serfcmm.ErrNodeTable, "two nodes have the name n1"},
		"an address twice": {func(o *serfcmm.Options) { o.Peers[1].Address = "192.0.2.1:7946" }, serfcmm.ErrNodeTable, "n1 and n2 have the same address 192.0.2.1:7946"},
		"the same in v6":   {func(o *serfcmm.Options) { o.Peers[3].Address = "[2001:DB8:0::3]:7000" }, serfcmm.ErrNodeTable, "n3 and n4"},
		"no name":          {func(o *serfcmm.Options) { o.Peers[1].Name = "" }, serfcmm.ErrNodeTable, "name"},
		"a long name":      {func(o *serfcmm.Options) { o.Peers[1].Name = levels.NodeID(strings.Repeat("n", 129)) }, serfcmm.ErrNodeTable, "name"},
		"no address":       {func(o *serfcmm.Options) { o.Peers[1].Address = "" }, serfcmm.ErrNodeTable, "node n2: address"},
		"port 0":           {func(o *serfcmm.Options) { o.Peers[1].Address = "h:0" }, serfcmm.ErrNodeTable, "node n2: address"},
		"port 70000":       {func(o *serfcmm.Options) { o.Peers[1].Address = "h:70000" }, serfcmm.ErrNodeTable, "node n2: address"},
		"a path":           {func(o *serfcmm.Options) { o.Peers[1].Address = "h/x" }, serfcmm.ErrNodeTable, "node n2: address"},
		"link-local":       {func(o *serfcmm.Options) { o.Peers[1].Address = "fe80::2%eth0" }, serfcmm.ErrNodeTable, "link-local"},
		"no origin":        {func(o *serfcmm.Options) { o.Origin = [8]byte{} }, nil, "origin"},
		"no log":           {func(o *serfcmm.Options) { o.Log = nil }, nil, "logger"},
	}
	for name, c := range cases {
		options := good()
		c.spoil(&options)
		_, err := serfcmm.New(options)
		if err == nil || c.want != nil && !errors.Is(err, c.want) || !strings.Contains(err.Error(), c.text) {
			t.Errorf("%s: New = %v, want %v with %q", name, err, c.want, c.text)
		}
	}
}

// Goal: a node reports what keeps it off the network, tries again, and then works.
// Method: an address in use and a keyring that others may read; both are fixed after a minute.
func TestNodeWaitsForNetwork(t *testing.T) {
	t.Parallel()
	bubble(t, 2, func(t *testing.T, c *cluster) {
		t.Helper()
		taken, err := c.network.Listen(t.Context(), netip.MustParseAddrPort(host(0)+":7946"))
		c.must(err)
		options := c.options("n2")
		c.must(os.Chmod(options.KeyringFile, 0o644))
		c.startAll()
		c.wantProblem("n1", "cannot listen on 192.0.2.1:7946: address already in use; check that this machine is n1")
		c.wantProblem("n2", "others may read or change it (mode 0644); chmod 0600")
		if _, err := c.members["n1"].ListKeys(t.Context()); !errors.Is(err, serfcmm.ErrAway) {
			t.Errorf("ListKeys = %v, want ErrAway", err)
		}
		c.must(c.members["n1"].Leave(t.Context()))
		c.must(c.members["n1"].Join(t.Context()))
		time.Sleep(time.Minute)
		c.must(taken.Shutdown())
		c.must(os.Chmod(options.KeyringFile, 0o600))
		c.formed(time.Minute, "n1", "n2")
		if !c.reaches("n1", "n2") || len(c.members["n1"].Problems()) > 0 {
			t.Errorf("after all: %s", c.describe())
		}
	})
}

// Goal: a cluster works without encryption if configured so, and does not mix with an encrypted one.
// Method: three nodes without keys and a fourth with one.
func TestInsecureClusters(t *testing.T) {
	t.Parallel()
	bubble(t, 4, func(t *testing.T, c *cluster) {
		t.Helper()
		for _, name := range c.names()[:3] {
			c.start(name, func(o *serfcmm.Options) { o.KeyringFile, o.Insecure = "", true })
		}
		c.formed(10*time.Second, "n1", "n2", "n3")
		if !c.reaches("n1", "n3") {
			t.Error("n1 does not reach n3")
		}
		c.start("n4")
		c.wantProblem("n4", "and this node have different keys")
		if c.reaches("n4", "n1") || c.reaches("n1", "n4") {
			t.Error("a node with a key mixes with those without")
		}
		if _, err := c.members["n1"].ListKeys(t.Context()); !errors.Is(err, keyring.ErrKeyring) {
			t.Errorf("list without encryption = %v", err)
		}
	})
}

// Goal: a failed name service disconnects no node, and a restart uses the last known addresses.
// Method: names that resolve, then fail, then have another address.
func TestHostNamesAreLookedUp(t *testing.T) {
	t.Parallel()
	bubble(t, 3, func(t *testing.T, c *cluster) {
		t.Helper()
		known := map[string]string{"one.example": host(0), "two.example": host(1), "three.example": host(2)}
		away := false
		resolve := func(_ context.Context, name string) ([]netip.Addr, error) {
			if away || known[name] == "" {
				return nil, errors.New("no such host")
			}

			return []netip.Addr{netip.MustParseAddr(known[name])}, nil
		}
		c.peers = []serfcmm.Peer{{"n1", "one.example"}, {"n2", "two.example:7946"}, {"n3", "three.example"}}
		named := func(name string) func(*serfcmm.Options) {
			return func(o *serfcmm.Options) {
				o.Resolve, o.StateFile = resolve, filepath.Join(c.folder, name+".peers")
			}
		}
		for _, name := range c.names() {
			c.start(name, named(name))
		}
		c.formed(20*time.Second, c.names()...)
		away = true
		time.Sleep(2 * time.Minute)
		c.formed(time.Second, c.names()...)
		c.wantProblem("n1", "cannot resolve address two.example of node n2; its last address 192.0.2.2:7946 is used")
		for _, name := range c.names() {
			c.members[name].stop()
		}
		for _, name := range c.names() {
			c.start(name, named(name))
		}
		c.formed(20*time.Second, c.names()...)
		c.members["n3"].stop()
		away, known["three.example"] = false, host(5)
		c.must(os.WriteFile(filepath.Join(c.folder, "n3.peers"), []byte("damaged"), 0o600))
		c.start("n3", named("n3"))
		time.Sleep(3 * time.Minute)
		c.formed(time.Minute, c.names()...)
		if !c.reaches("n1", "n3") || len(c.members["n1"].Problems()) > 0 {
			t.Errorf("after the move: %s", c.describe())
		}
	})
}

// Goal: nodes that are listed by host name find each other, whatever their /etc/hosts and name service say.
// Method: as Debian installs it, the own name is 127.0.1.1. Names also have a link-local address, and the others resolve
// 20 s after the start.
func TestHostNamesOfANewMachine(t *testing.T) {
	t.Parallel()
	bubble(t, 3, func(t *testing.T, c *cluster) {
		t.Helper()
		c.peers = []serfcmm.Peer{{"n1", host(0)}, {"n2", "n2"}, {"n3", "n3"}}
		begin := time.Now()
		for i, name := range c.names() {
			c.start(name, func(o *serfcmm.Options) {
				o.Resolve = func(_ context.Context, of string) ([]netip.Addr, error) {
					number := int(of[1] - '1')
					switch {
					case of == name:
						return []netip.Addr{netip.MustParseAddr("127.0.1.1")}, nil
					case time.Since(begin) < 20*time.Second:
						return nil, errors.New("no such host")
					default:
						return []netip.Addr{netip.MustParseAddr("fe80::1%eth0"), netip.MustParseAddr(host(number))}, nil
					}
				}
				o.Source = func(context.Context, netip.AddrPort) (netip.Addr, error) { return netip.ParseAddr(host(i)) }
			})
		}
		c.formed(45*time.Second, c.names()...)
		time.Sleep(2 * time.Minute) // until the problems of the start have expired
		if problems := c.members["n1"].Problems(); len(problems) > 0 {
			t.Errorf("problems of n1: %q, want none", problems)
		}
	})
}

// Goal: an address of /etc/hosts that cannot be right is named on the node that has it.
// Method: another node's name is a loopback address, or has only a link-local one.
func TestWrongAddressesOfHostNames(t *testing.T) {
	t.Parallel()
	bubble(t, 4, func(t *testing.T, c *cluster) {
		t.Helper()
		c.peers[2].Address, c.peers[3].Address = "n3", "n4"
		c.start("n1", func(o *serfcmm.Options) {
			o.Resolve = func(_ context.Context, of string) ([]netip.Addr, error) {
				return []netip.Addr{netip.MustParseAddr(map[string]string{"n3": "127.0.0.1", "n4": "fe80::4%eth0"}[of])}, nil
			}
		})
		c.wantProblem("n1", "address n3 of node n3 is 127.0.0.1 here, which is this machine")
		c.wantProblem("n1", "address n4 of node n4 has only the link-local address fe80::4%eth0")
		c.start("n2", func(o *serfcmm.Options) {
			o.Peers = []serfcmm.Peer{{"n2", "n2"}, {"n1", "n1"}}
			o.Resolve = func(_ context.Context, host string) ([]netip.Addr, error) {
				if host == "n2" {
					return []netip.Addr{netip.MustParseAddr("127.0.1.1")}, nil
				}

				return nil, errors.New("no such host")
			}
		})
		c.wantProblem("n2", "address n2 of this node is 127.0.1.1, which other machines cannot reach")
	})
}

// newsWhileStarting is a network on which the node publishes another state while Serf starts.
type newsWhileStarting struct {
	serfcmm.Transport

	once func()
}

func (n newsWhileStarting) FinalAdvertiseAddr(ip string, port int) (net.IP, int, error) {
	n.once()

	return n.Transport.FinalAdvertiseAddr(ip, port)
}

// Goal: a state that is published while gossip starts is sent, even if no other follows.
// Method: it is published when Serf reads its address.
func TestStatePublishedDuringStartIsSent(t *testing.T) {
	t.Parallel()
	bubble(t, 2, func(t *testing.T, c *cluster) {
		t.Helper()
		node := make(chan *member, 1)
		node <- c.start("n1", func(o *serfcmm.Options) {
			o.Listen = func(ctx context.Context, address netip.AddrPort) (serfcmm.Transport, error) {
				transport, err := c.network.Listen(ctx, address)

				return newsWhileStarting{transport, sync.OnceFunc(func() { (<-node).PublishState(levels.GossipState{State: levels.StateUp, Qualified: true}) })}, err
			}
		})
		c.start("n2")
		c.formed(20*time.Second, "n1", "n2")
		time.Sleep(time.Minute)
		if state := c.members["n2"].GossipStates()[0]; state.State != levels.StateUp || !state.Qualified {
			t.Errorf("n2 has received %+v, want n1 up and qualified", state)
		}
	})
}
