package serfcmm

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/maphash"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/levels"
)

// MaxNetworks is the number of addresses that a node can have.
const MaxNetworks = 4

var errNoSocket = errors.New("no socket is open on this network")

// listenFunc opens the sockets at an address.
type listenFunc func(ctx context.Context, address netip.AddrPort) (Transport, error)

// networks is one Transport over all networks of this node. Its users know each node by its first address only. It sends a
// datagram on every network that both nodes are on, and passes on the copy that arrives first.
//
// One goroutine at a time calls update, Start and Shutdown. The other methods are safe for concurrent use.
type networks struct {
	self    levels.NodeID
	address netip.AddrPort
	// listenMissing binds an address that the machine does not have.
	listen, listenMissing listenFunc
	routes                atomic.Pointer[routes]
	// streams is unbuffered and never closed.
	streams chan net.Conn
	stop    chan struct{} // closed by Shutdown
	once    sync.Once
	seed    maphash.Seed
	// deliver is nil before Start.
	deliver func(packet []byte, from netip.AddrPort)
	// mutex makes the links deliver one packet after the other, and protects the state of all peerPaths.
	mutex sync.Mutex
}

// link is this node's sockets on one network.
type link struct {
	Transport

	address netip.AddrPort
	// wasMissing reports that the machine lacked the address when the sockets were bound.
	wasMissing bool
	stop       chan struct{} // closed by close
	forwarder  sync.WaitGroup
}

// routes says how this node reaches the others, for one version of the node table. It is immutable after publication.
type routes struct {
	table *table
	// links has an entry for each network, and failures the reason why one with an address is nil.
	links    [MaxNetworks]*link
	failures [MaxNetworks]error
	// peers has the nodes that share several networks with this one, by their first address.
	peers map[string]*peerPaths
	// sources has all addresses of those nodes.
	sources map[netip.AddrPort]source
}

type source struct {
	peer    *peerPaths
	network int
}

// openNetworks binds the addresses of this node. It fails unless the machine has one of them, so that a machine with the
// configuration of another one stays off the network.
func (n *Node) openNetworks(ctx context.Context, t *table) (*networks, error) {
	w := &networks{
		self: n.options.Self, address: t.addresses[n.options.Self], listen: n.options.Listen, listenMissing: n.listenMissing,
		streams: make(chan net.Conn), stop: make(chan struct{}), seed: maphash.MakeSeed(),
	}
	w.routes.Store(&routes{})
	r := w.update(ctx, t)
	if slices.ContainsFunc(r.links[:], func(l *link) bool { return l != nil && !l.wasMissing }) {
		return w, nil
	}
	_ = w.Shutdown() // the sockets have not been used

	return nil, cmp.Or(r.failures[0], errors.New("this machine has none of the node's addresses"))
}

// update makes the sockets and the routes follow the node table, and tries again to open the sockets that have failed. Sockets
// whose address stays are kept.
func (w *networks) update(ctx context.Context, t *table) *routes {
	before := w.routes.Load()
	if before.table == t && errors.Join(before.failures[:]...) == nil {
		return before
	}
	next := &routes{table: t}
	own := t.allAddresses(w.self)
	own[0] = w.address // a new first address needs a new session
	for _, l := range before.links {
		if l == nil {
			continue
		}
		if network := slices.Index(own[:], l.address); network >= 0 {
			next.links[network] = l
		} else {
			_ = l.close() // its address is no longer used
		}
	}
	hasSeveral := slices.ContainsFunc(own[1:], netip.AddrPort.IsValid)
	for network, address := range own {
		if address.IsValid() && next.links[network] == nil {
			next.links[network], next.failures[network] = w.openLink(ctx, address, hasSeveral)
		}
	}
	if hasSeveral {
		next.addPeers(w.self, own, before)
	}
	w.routes.Store(next)

	return next
}

// addPeers adds the nodes that share several networks with this one. Those with the same addresses as before keep their state.
func (r *routes) addPeers(self levels.NodeID, own [MaxNetworks]netip.AddrPort, before *routes) {
	r.peers = map[string]*peerPaths{}
	r.sources = map[netip.AddrPort]source{}
	for _, entry := range r.table.peers {
		shared := r.table.allAddresses(entry.Name)
		for network := range shared {
			if !own[network].IsValid() {
				shared[network] = netip.AddrPort{}
			}
		}
		if entry.Name == self || !shared[0].IsValid() || !slices.ContainsFunc(shared[1:], netip.AddrPort.IsValid) {
			continue
		}
		peer := before.peers[shared[0].String()]
		if peer == nil || peer.name != entry.Name || peer.addresses != shared {
			peer = newPeerPaths(entry.Name, shared)
		}
		r.peers[peer.texts[0]] = peer
		for _, network := range peer.networks {
			r.sources[shared[network]] = source{peer, network}
		}
	}
}

func (w *networks) openLink(ctx context.Context, address netip.AddrPort, mayBeMissing bool) (*link, error) {
	l := &link{address: address, stop: make(chan struct{})}
	var err error
	l.Transport, err = w.listen(ctx, address)
	if l.wasMissing = mayBeMissing && errors.Is(err, syscall.EADDRNOTAVAIL); l.wasMissing {
		l.Transport, err = w.listenMissing(ctx, address)
	}
	if err != nil {
		return nil, err
	}
	if w.deliver != nil {
		w.startLink(l)
	}

	return l, nil
}

func (l *link) close() error {
	close(l.stop)
	err := l.Shutdown()
	l.forwarder.Wait()

	return err
}

// Start begins to receive on all networks.
func (w *networks) Start(receive func([]byte, netip.AddrPort)) {
	w.deliver = receive
	for _, l := range w.routes.Load().links {
		if l != nil {
			w.startLink(l)
		}
	}
}

func (w *networks) startLink(l *link) {
	isFirst := l.address == w.address
	l.forwarder.Go(func() { w.forwardStreams(l, isFirst) })
	l.Start(func(packet []byte, from netip.AddrPort) { w.receive(packet, from, isFirst) })
}

// receive passes on the first copy of a packet, with the sender's first address. Only the first network is open to other sources:
// a node that this one's table does not list on a further network also sends its packets on the first.
func (w *networks) receive(packet []byte, from netip.AddrPort, isFirst bool) {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	switch sender, known := w.routes.Load().sources[from]; {
	case !known && isFirst:
		w.deliver(packet, from)
	case known && sender.peer.receive(sender.network, maphash.Bytes(w.seed, packet), time.Now()):
		w.deliver(packet, sender.peer.addresses[0])
	}
}

func (w *networks) forwardStreams(l *link, isFirst bool) {
	for {
		var conn net.Conn
		select {
		case conn = <-l.StreamCh():
		case <-l.stop:
			return
		}
		if !isFirst {
			conn = w.routes.Load().withFirstAddress(conn)
		}
		if !async.Send(l.stop, w.streams, conn) {
			_ = conn.Close()

			return
		}
	}
}

// withFirstAddress makes a stream from a listed node report that node's first address.
func (r *routes) withFirstAddress(conn net.Conn) net.Conn {
	remote, _ := netip.ParseAddrPort(conn.RemoteAddr().String())
	for address, sender := range r.sources {
		if address.Addr() == remote.Addr() {
			return &renamedConn{Conn: conn, remote: net.TCPAddrFromAddrPort(sender.peer.addresses[0])}
		}
	}

	return conn
}

type renamedConn struct {
	net.Conn

	remote net.Addr
}

// RemoteAddr returns the first address of the other node.
func (c *renamedConn) RemoteAddr() net.Addr { return c.remote }

// StreamCh returns the accepted streams of all networks.
func (w *networks) StreamCh() <-chan net.Conn { return w.streams }

// FinalAdvertiseAddr returns this node's first address.
func (w *networks) FinalAdvertiseAddr(ip string, port int) (net.IP, int, error) {
	if first := w.routes.Load().links[0]; first != nil {
		return first.FinalAdvertiseAddr(ip, port)
	}

	return w.address.Addr().AsSlice(), int(w.address.Port()), nil
}

// WriteTo sends one packet on every network. It fails only if all fail.
func (w *networks) WriteTo(packet []byte, to string) (time.Time, error) {
	return w.WriteToAddress(packet, memberlist.Address{Addr: to})
}

// WriteToAddress is WriteTo with the receiver's name.
func (w *networks) WriteToAddress(packet []byte, to memberlist.Address) (time.Time, error) {
	r := w.routes.Load()
	peer := r.peers[to.Addr]
	if peer == nil {
		return r.links[0].write(packet, to)
	}
	var failure error
	isSent := false
	for _, network := range peer.networks {
		_, err := r.links[network].write(packet, peer.at(network))
		isSent = isSent || err == nil
		failure = cmp.Or(failure, err)
	}
	if !isSent {
		return time.Time{}, fmt.Errorf("send on all networks: %w", failure)
	}

	return time.Now(), nil
}

// write sends one packet. The link may be nil.
func (l *link) write(packet []byte, to memberlist.Address) (time.Time, error) {
	if l == nil {
		return time.Time{}, errNoSocket
	}

	return l.WriteToAddress(packet, to)
}

// Shutdown closes the sockets of all networks.
func (w *networks) Shutdown() (err error) {
	w.once.Do(func() {
		close(w.stop)
		for _, l := range w.routes.Load().links {
			if l != nil {
				err = errors.Join(err, l.close())
			}
		}
	})

	return err
}
