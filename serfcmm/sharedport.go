package serfcmm

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"net/netip"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/cssc-ha/cssc/internal/base/async"
)

// groupMark, a length byte and the name precede each packet and stream of a group. Those of the default group have no such label.
const groupMark = 0xCB

// SharedPort lets the nodes of several groups in one process use the same sockets. The zero value is ready for use.
type SharedPort struct {
	mu      sync.Mutex
	sockets map[netip.AddrPort]*sharedSockets
}

// sharedSockets stay open while they have a user.
type sharedSockets struct {
	*sockets

	// start calls serve once.
	start func()
	// mu is held during the delivery of a packet, so that none follows the Shutdown of its user.
	mu    sync.RWMutex
	users map[string]*portUser
}

// portUser is the Transport of one group.
type portUser struct {
	*sharedSockets

	port  *SharedPort
	label []byte
	// receive is nil before Start.
	receive func([]byte, netip.AddrPort)
	// accepted is unbuffered and never closed.
	accepted chan net.Conn
	ended    chan struct{}
}

// listenAs returns a listenFunc that calls open only for the first user of an address.
func (p *SharedPort) listenAs(group string, open listenFunc) listenFunc {
	return func(ctx context.Context, address netip.AddrPort) (Transport, error) {
		p.mu.Lock()
		defer p.mu.Unlock()
		if p.sockets == nil {
			p.sockets = map[netip.AddrPort]*sharedSockets{}
		}
		if p.sockets[address] == nil {
			opened, err := open(ctx, address)
			if err != nil {
				return nil, err
			}
			shared := &sharedSockets{sockets: opened.(*sockets), users: map[string]*portUser{}}
			shared.start = sync.OnceFunc(shared.serve)
			p.sockets[address] = shared
		}
		u := &portUser{sharedSockets: p.sockets[address], port: p, accepted: make(chan net.Conn), ended: make(chan struct{})}
		if group != "" {
			u.label = append([]byte{groupMark, byte(len(group))}, group...)
			_ = u.udp.SetWriteBuffer(receiveBuffer) // the packets of many groups for a dead node must leave room for the others
		}
		u.mu.Lock()
		defer u.mu.Unlock()
		if u.users[string(u.label)] != nil {
			return nil, syscall.EADDRINUSE
		}
		u.users[string(u.label)] = u

		return u, nil
	}
}

func (s *sharedSockets) serve() {
	s.Start(s.routePacket)
	s.readers.Go(func() { receiveUntil(s.stop, s.streams, func(conn net.Conn) { go s.routeStream(conn) }) })
}

// labelSize returns the size of the label as far as the first bytes show it.
func labelSize(head []byte) int {
	switch {
	case len(head) == 0 || head[0] != groupMark:
		return 0
	case len(head) == 1:
		return 2
	default:
		return 2 + int(head[1])
	}
}

func (s *sharedSockets) routePacket(packet []byte, from netip.AddrPort) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if size := labelSize(packet); size < len(packet) {
		if u := s.users[string(packet[:size])]; u != nil && u.receive != nil {
			u.receive(packet[size:], from)
		}
	}
}

// routeStream gives a stream without any data to the default group, which counts it as a test of the port.
func (s *sharedSockets) routeStream(conn net.Conn) {
	var head bytes.Buffer
	err := conn.SetReadDeadline(time.Now().Add(streamTimeout))
	for size := 1; err == nil && head.Len() < size; size = labelSize(head.Bytes()) {
		_, err = io.CopyN(&head, conn, int64(size-head.Len()))
	}
	s.mu.RLock()
	u := s.users[string(head.Next(labelSize(head.Bytes())))]
	s.mu.RUnlock()
	isUsable := u != nil && (err == nil || errors.Is(err, io.EOF))
	if !isUsable || !async.Send[net.Conn](u.ended, u.accepted, routedConn{conn, io.MultiReader(&head, conn)}) {
		_ = conn.Close()
	}
}

// routedConn is a stream without its label.
type routedConn struct {
	net.Conn

	reader io.Reader
}

// Read begins with a first byte that was no label.
func (c routedConn) Read(into []byte) (int, error) { return c.reader.Read(into) }

// Start begins to receive.
func (u *portUser) Start(receive func([]byte, netip.AddrPort)) {
	u.mu.Lock()
	u.receive = receive
	u.mu.Unlock()
	u.start()
}

// WriteTo sends one packet.
func (u *portUser) WriteTo(packet []byte, to string) (time.Time, error) {
	if u.label != nil {
		packet = slices.Concat(u.label, packet)
	}

	return u.sockets.WriteTo(packet, to)
}

// WriteToAddress sends one packet.
func (u *portUser) WriteToAddress(packet []byte, to memberlist.Address) (time.Time, error) {
	return u.WriteTo(packet, to.Addr)
}

// DialTimeout opens a stream.
func (u *portUser) DialTimeout(to string, timeout time.Duration) (net.Conn, error) {
	conn, err := u.sockets.DialTimeout(to, timeout)
	if err != nil || u.label == nil {
		return conn, err
	}
	if _, err := conn.Write(u.label); err != nil {
		return nil, errors.Join(err, conn.Close())
	}

	return conn, nil
}

// DialAddressTimeout opens a stream.
func (u *portUser) DialAddressTimeout(to memberlist.Address, timeout time.Duration) (net.Conn, error) {
	return u.DialTimeout(to.Addr, timeout)
}

// StreamCh returns the accepted streams.
func (u *portUser) StreamCh() <-chan net.Conn { return u.accepted }

// Shutdown closes the sockets if this is their last user.
func (u *portUser) Shutdown() error {
	u.port.mu.Lock()
	defer u.port.mu.Unlock()
	if u.users[string(u.label)] != u {
		return nil
	}
	u.mu.Lock()
	delete(u.users, string(u.label))
	u.mu.Unlock()
	close(u.ended)
	if len(u.users) > 0 {
		return nil
	}
	delete(u.port.sockets, u.address)

	return u.sockets.Shutdown()
}
