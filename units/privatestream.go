package units

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"io"
	"sync/atomic"
	"time"

	"github.com/godbus/dbus/v5"

	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/linux/busconn"
)

// nextUsedMessage also drops the signals that a [PrivateConn] does not use, without decoding them. On its private socket PID 1 sends the
// properties of every unit that changes, and the guard would decode them at real-time priority.
func nextUsedMessage(in *bufio.Reader) ([]byte, error) {
	if size := unusedSignalSize(in); size > 0 {
		_, err := in.Discard(size)

		return nil, err
	}

	return nextMessage(in)
}

// unusedSignalSize returns the size of the next message if it is a signal that [PrivateConn.DeliverSignal] ignores, or else 0.
// PID 1 writes in the byte order of the machine.
func unusedSignalSize(in *bufio.Reader) int {
	head, err := in.Peek(busconn.FixedHeader)
	if err != nil || dbus.Type(head[1]) != dbus.TypeSignal {
		return 0
	}
	body := int(binary.NativeEndian.Uint32(head[4:]))
	fields := int(binary.NativeEndian.Uint32(head[12:]))
	head, err = in.Peek(busconn.FixedHeader + (fields+7)&^7)
	if err != nil || bytes.Contains(head, []byte("JobRemoved")) || bytes.Contains(head, []byte("Reloading")) {
		return 0
	}

	return len(head) + body
}

const (
	// signalDelay lets the signals of other units collect, so that a burst of them costs one wake-up.
	signalDelay = 20 * time.Millisecond
	// signalBuffer holds about 50 of them.
	signalBuffer = 64 << 10
	// replyTime is how long after a request nothing is delayed.
	replyTime = time.Second
)

// restingSocket pauses after each read that has emptied it, unless a reply may be on its way. A request ends the pause.
type restingSocket struct {
	io.ReadWriteCloser

	wrote   chan struct{}
	wroteAt atomic.Uint64
	isEmpty bool
}

// Write implements io.Writer.
func (s *restingSocket) Write(data []byte) (int, error) {
	s.wroteAt.Store(uint64(monotonicNow()))
	async.Wake(s.wrote)

	return s.ReadWriteCloser.Write(data)
}

// Read implements io.Reader.
func (s *restingSocket) Read(into []byte) (int, error) {
	if wroteAt := monotonic(s.wroteAt.Load()); s.isEmpty && monotonicNow().since(wroteAt) > replyTime {
		select {
		case <-s.wrote:
		case <-time.After(signalDelay):
		}
	}
	count, err := s.ReadWriteCloser.Read(into)
	s.isEmpty = count < len(into)

	return count, err
}
