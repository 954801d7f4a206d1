package serfcmm

import (
	"cmp"
	"errors"
	"io"
	"net"
	"syscall"
	"time"

	"github.com/hashicorp/memberlist"
)

const (
	// fallbackDelay is the time after which a stream is dialed on the other networks, too.
	fallbackDelay = 50 * time.Millisecond
	// refusedTimeout limits the wait for the other networks after one has refused the stream. The agent probably does not run.
	refusedTimeout = 500 * time.Millisecond
	// resendDelay is the time after which a message that the receiver has not confirmed is sent on another network.
	resendDelay = 250 * time.Millisecond
)

// dialed is the result of a dial on one network.
type dialed struct {
	conn    net.Conn
	network int
	err     error
}

// DialTimeout opens a stream on the network that was heard last, or else on the first other one that connects.
func (w *networks) DialTimeout(to string, timeout time.Duration) (net.Conn, error) {
	return w.DialAddressTimeout(memberlist.Address{Addr: to}, timeout)
}

// DialAddressTimeout is DialTimeout with the receiver's name.
func (w *networks) DialAddressTimeout(to memberlist.Address, timeout time.Duration) (net.Conn, error) {
	r := w.routes.Load()
	peer := r.peers[to.Addr]
	if peer == nil {
		return r.links[0].dial(to, timeout)
	}
	w.mutex.Lock()
	order := peer.dialOrder(time.Now())
	w.mutex.Unlock()
	winner := r.dial(peer, order, timeout)
	if winner.err != nil {
		return nil, winner.err
	}
	if winner.network != order[0] { // the preferred network may work in one direction only
		w.mutex.Lock()
		peer.detour = winner.network
		peer.detourUntil = time.Now().Add(detourTime)
		w.mutex.Unlock()
	}

	return &bufferedConn{Conn: winner.conn, send: func(message []byte) { w.sendMessage(peer, winner, message) }}, nil
}

// dial opens a stream. The link may be nil.
func (l *link) dial(to memberlist.Address, timeout time.Duration) (net.Conn, error) {
	if l == nil {
		return nil, errNoSocket
	}

	return l.DialAddressTimeout(to, timeout)
}

// dial dials on the first of the networks, and on the others when that fails or after fallbackDelay. It returns the first stream.
func (r *routes) dial(peer *peerPaths, order []int, timeout time.Duration) dialed {
	results := make(chan dialed, len(order))
	open := 0 // it has room for the result of each dial
	deadline := time.Now().Add(timeout)
	start := func(count int) {
		for _, network := range order[:count] {
			go func() {
				conn, err := r.links[network].dial(peer.at(network), max(time.Until(deadline), fallbackDelay))
				results <- dialed{conn, network, err}
			}()
		}
		order = order[count:]
		open += count
	}
	defer func() { go closeLateStreams(results, open) }()
	fallback := time.NewTimer(fallbackDelay)
	defer fallback.Stop()
	var failure error
	var refused <-chan time.Time
	start(1)
	for ; open > 0; start(len(order)) {
		select {
		case result := <-results:
			open--
			if result.err == nil {
				return result
			}
			failure = cmp.Or(failure, result.err)
			if errors.Is(result.err, syscall.ECONNREFUSED) {
				failure = result.err
				refused = time.After(refusedTimeout)
			}
		case <-fallback.C:
		case <-refused:
			return dialed{err: failure}
		}
	}

	return dialed{err: failure}
}

func closeLateStreams(results <-chan dialed, count int) {
	for range count {
		if late := <-results; late.err == nil {
			_ = late.conn.Close()
		}
	}
}

// sendMessage writes a message that has no answer on its stream. The network may fail right after the dial, so the message is sent
// on another one unless the receiver closes the stream in time. Requests and responses have numbers, so a copy is dropped.
// sendMessage returns when the message is written, or after resendDelay.
func (w *networks) sendMessage(peer *peerPaths, first dialed, message []byte) {
	written := make(chan struct{})
	confirmed := make(chan bool, 1)
	go func() { // it ends at the deadline of the stream
		_, err := first.conn.Write(message)
		close(written)
		if err == nil {
			_, err = first.conn.Read(make([]byte, 1))
		}
		confirmed <- errors.Is(err, io.EOF)
		_ = first.conn.Close()
	}()
	go func() {
		select {
		case isConfirmed := <-confirmed:
			if isConfirmed {
				return
			}
		case <-time.After(resendDelay):
		case <-w.stop:
			return
		}
		if second := w.routes.Load().dial(peer, peer.networksExcept(first.network), streamTimeout); second.err == nil {
			_ = second.conn.SetDeadline(time.Now().Add(streamTimeout))
			_, _ = second.conn.Write(message) // if this fails as well, the request reaches its time limit
			_ = second.conn.Close()
		}
	}()
	select {
	case <-written:
	case <-time.After(resendDelay):
	}
}

// bufferedConn collects what is written before the first read. If it is closed without a read, that is a complete message, and
// send takes over the stream. One goroutine at a time may use it.
type bufferedConn struct {
	net.Conn

	send     func(message []byte)
	buffer   []byte
	isDirect bool
}

// Write writes to the buffer before the first read, and to the stream afterwards.
func (c *bufferedConn) Write(data []byte) (int, error) {
	if c.isDirect {
		return c.Conn.Write(data)
	}
	c.buffer = append(c.buffer, data...)

	return len(data), nil
}

// Read writes the buffer, then reads from the stream.
func (c *bufferedConn) Read(into []byte) (int, error) {
	buffer := c.buffer
	c.buffer = nil
	c.isDirect = true
	if len(buffer) > 0 {
		if _, err := c.Conn.Write(buffer); err != nil {
			return 0, err
		}
	}

	return c.Conn.Read(into)
}

// Close sends the buffer, or closes the stream if the buffer is empty.
func (c *bufferedConn) Close() error {
	message := c.buffer
	c.buffer = nil
	c.isDirect = true
	if len(message) == 0 {
		return c.Conn.Close()
	}
	c.send(message)

	return nil
}
