package serfcmm

import (
	"bytes"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cssc-ha/cssc/internal/base/async"
)

const (
	// maxActiveStreams limits the streams that memberlist reads at a time. Each may carry the state of all
	// nodes, which takes milliseconds of CPU time that the election needs, too.
	maxActiveStreams = 4
	// streamSlotTime frees the slot of a slow stream, which waits for its network and not for a CPU.
	streamSlotTime = 250 * time.Millisecond
)

// streamLimiter passes streams to memberlist, a few at a time, in the order of their first byte. So a
// silent stream delays no other.
type streamLimiter struct {
	// streams is unbuffered and never closed.
	streams chan net.Conn
	// slots has one entry for each active stream.
	slots chan struct{}
	stop  <-chan struct{}
	// outside receives the streams of AskAt, dialedBack those that this node has asked for.
	outside, dialedBack func(net.Conn)
	hasAccepted         atomic.Bool
}

func newStreamLimiter(stop <-chan struct{}) *streamLimiter {
	return &streamLimiter{streams: make(chan net.Conn), slots: make(chan struct{}, maxActiveStreams), stop: stop}
}

// run starts a goroutine for each stream. It ends at most streamTimeout after stop. The transport limits
// their number.
func (s *streamLimiter) run(from <-chan net.Conn) {
	receiveUntil(s.stop, from, func(conn net.Conn) {
		s.hasAccepted.Store(true)
		go s.admit(conn)
	})
}

// admit waits for the first byte and for a free slot.
func (s *streamLimiter) admit(conn net.Conn) {
	first := make([]byte, 1)
	err := conn.SetReadDeadline(time.Now().Add(streamTimeout))
	if err == nil {
		_, err = conn.Read(first)
	}
	if err != nil {
		_ = conn.Close()

		return
	}
	if first[0] == outsideMark && s.outside != nil {
		s.outside(conn)

		return
	}
	if first[0] == dialBackMark && s.dialedBack != nil {
		s.dialedBack(conn)

		return
	}
	if !async.Send(s.stop, s.slots, struct{}{}) {
		_ = conn.Close()

		return
	}
	free := sync.OnceFunc(func() { <-s.slots })
	whole := io.MultiReader(bytes.NewReader(first), conn)
	stream := &peekedConn{Conn: conn, reader: whole, free: free, share: time.AfterFunc(streamSlotTime, free)}
	if !async.Send[net.Conn](s.stop, s.streams, stream) {
		_ = stream.Close()
	}
}

// peekedConn is a stream whose first byte was already read. It supports one reader at a time.
type peekedConn struct {
	net.Conn

	reader io.Reader
	free   func()
	share  *time.Timer
}

// Read returns the first byte again, then reads from the connection.
func (c *peekedConn) Read(into []byte) (int, error) { return c.reader.Read(into) }

// Close frees the slot and closes the connection.
func (c *peekedConn) Close() error {
	c.share.Stop()
	c.free()

	return c.Conn.Close()
}
