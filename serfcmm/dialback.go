package serfcmm

import (
	"context"
	"crypto/rand"
	"io"
	"net"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// A firewall may drop the streams to a node and pass its datagrams. The sender of a request or response then asks that node to dial back,
// and uses the stream as if it had opened it.
//
//	datagram, encrypted by memberlist:  dialBackMark  ticket  name of the sender
//	first bytes of the stream:          dialBackMark  ticket
const (
	dialBackMark = 0xCA
	// dialBackInterval precedes the first datagram, and separates the others. It also limits the wait after a refused dial.
	dialBackInterval = 200 * time.Millisecond
	// maxDialBacks limits the streams that this node is opening for others.
	maxDialBacks = maxOutgoingRequests + maxIncomingRequests
	// rpcPrefix precedes the receiver's name in the dial for an RPC message. Gossip needs no dial-back, since both sides dial.
	rpcPrefix = "rpc/"

	// portTimeout limits the dial of ProbePort, and lets the kernel repeat it once.
	portTimeout = 1500 * time.Millisecond
	// minPortPings is the number of pings in a row that tell a closed port from a lossy network.
	minPortPings = 5
)

// ticket assigns a stream to the dial that has asked for it.
type ticket [16]byte

// dialBacks is the state of the dial-backs of one session. It is safe for concurrent use.
type dialBacks struct {
	// waiting maps a ticket to its waitingDial.
	waiting sync.Map
	// needed contains the nodes that have dialed back, and have accepted no stream since.
	needed sync.Map
	// slots has one entry for each stream that this node is opening.
	slots chan struct{}
}

// waitingDial receives a stream until done is closed. The channel is unbuffered, so that each stream has one owner.
type waitingDial struct {
	streams chan net.Conn
	done    chan struct{}
}

func (w waitingDial) offer(conn net.Conn) {
	if !async.Send(w.done, w.streams, conn) {
		_ = conn.Close()
	}
}

// dial returns a stream for memberlist. For an RPC message, that is the first one that either node opens.
func (n *Node) dial(s *session, to memberlist.Address, timeout time.Duration) (net.Conn, error) {
	var isRPC bool
	if to.Name, isRPC = strings.CutPrefix(to.Name, rpcPrefix); !isRPC {
		return s.networks.DialAddressTimeout(to, timeout)
	}
	var id ticket
	_, _ = rand.Read(id[:]) // it never fails
	back := waitingDial{streams: make(chan net.Conn), done: make(chan struct{})}
	direct := waitingDial{streams: make(chan net.Conn), done: back.done}
	failed := make(chan error, 1)
	s.dialBacks.waiting.Store(id, back)
	defer s.dialBacks.waiting.Delete(id)
	defer close(back.done)
	deadline := time.Now().Add(timeout)
	next := time.After(dialBackInterval)
	_, isNeeded := s.dialBacks.needed.Load(to.Name)
	if isNeeded {
		next = time.After(0)
	}
	go func() {
		if conn, err := s.networks.DialAddressTimeout(to, timeout); err != nil {
			failed <- err
		} else {
			s.dialBacks.needed.Delete(to.Name)
			direct.offer(conn)
		}
	}()
	for failure := error(nil); ; next = time.After(dialBackInterval) {
		select {
		case conn := <-direct.streams:
			return conn, nil
		case conn := <-back.streams:
			s.dialBacks.needed.Store(to.Name, true)

			return conn, nil
		case failure = <-failed:
		case <-next:
			if failure != nil && !isNeeded { // the agent probably does not run
				return nil, failure
			}
		}
		if failure != nil && !time.Now().Before(deadline) {
			return nil, failure
		}
		n.requestDialBack(s, levels.NodeID(to.Name), id)
	}
}

func (n *Node) requestDialBack(s *session, node levels.NodeID, id ticket) {
	if address, isKnown := n.table.Load().addresses[node]; isKnown {
		text := append(append([]byte{dialBackMark}, id[:]...), n.options.Self...)
		_ = s.serf.Memberlist().SendBestEffort(memberOf(election.NodeID(node), address), text) // it may be lost anyway
	}
}

// dialBack opens the stream that a datagram asks for, and reads it like an accepted one. It dials only addresses of the node table, and
// does not block.
func (n *Node) dialBack(s *session, datagram []byte) {
	const headSize = 1 + len(ticket{})
	if len(datagram) <= headSize {
		n.counters.malformed.Add(1)

		return
	}
	head := [headSize]byte(datagram)
	name := string(datagram[headSize:])
	address, isKnown := n.table.Load().addressTexts[levels.NodeID(name)]
	if !isKnown {
		n.counters.unlisted.Add(1)

		return
	}
	if !async.Offer(s.dialBacks.slots, struct{}{}) {
		return
	}
	go func() {
		defer func() { <-s.dialBacks.slots }()
		if conn, err := s.transport.DialAddressTimeout(memberlist.Address{Addr: address, Name: name}, streamTimeout); err == nil {
			_, _ = conn.Write(head[:]) // after an error, admit cannot read either
			s.transport.limiter.admit(conn)
		}
	}()
}

// receive passes a stream whose mark was read to the dial that waits for it.
func (d *dialBacks) receive(conn net.Conn) {
	var id ticket
	_, err := io.ReadFull(conn, id[:])
	if waiting, isKnown := d.waiting.Load(id); err == nil && isKnown {
		waiting.(waitingDial).offer(conn)
	} else {
		_ = conn.Close()
	}
}

// ProbePort reports whether the TCP port of a node accepts streams of this one. isKnown is false if the dial fails and datagrams are
// lost too, as for a node that is down. It takes up to three seconds, and works with all releases.
func (n *Node) ProbePort(ctx context.Context, node levels.NodeID) (isOpen, isKnown bool) {
	s := n.session.Load()
	address, isListed := n.table.Load().addresses[node]
	if s == nil || !isListed {
		return false, false
	}
	result := make(chan error, 1)
	go func() {
		conn, err := s.networks.DialAddressTimeout(memberlist.Address{Addr: address.String(), Name: string(node)}, portTimeout)
		if err == nil {
			_ = conn.Close() // nothing was written
		}
		result <- err
	}()
	select {
	case err := <-result:
		if err == nil {
			return true, true
		}
	case <-ctx.Done():
		return false, false
	}
	for range minPortPings {
		if _, err := s.serf.Memberlist().Ping(string(node), net.UDPAddrFromAddrPort(address)); err != nil {
			return false, false
		}
	}

	return false, true
}

// HasAccepted reports whether a stream has arrived at this node's TCP port since the node has opened it.
func (n *Node) HasAccepted() bool {
	s := n.session.Load()

	return s != nil && s.transport.limiter.hasAccepted.Load()
}
