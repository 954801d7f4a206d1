// Package link connects a node to its witness, with TLS 1.3 and pinned keys. [Link] is the side of the node; [Accept] that of the witness.
package link

import (
	"bufio"
	"crypto/tls"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"time"

	"github.com/cssc-ha/cssc/internal/witness"
)

const (
	lengthSize = 4
	// bufferSize holds every frame but a value.
	bufferSize = 1 << 10
)

// Conn carries frames, each after its length. One goroutine may read while another one writes.
type Conn struct {
	tls    *tls.Conn
	reader *bufio.Reader
	buffer []byte
}

func newConn(secured *tls.Conn) *Conn {
	return &Conn{tls: secured, reader: bufio.NewReaderSize(secured, bufferSize), buffer: make([]byte, lengthSize, bufferSize)}
}

// Read returns the next frame, unless that takes longer than the timeout.
func (c *Conn) Read(timeout time.Duration) (witness.Frame, error) {
	_ = c.tls.SetReadDeadline(time.Now().Add(timeout)) // fails only if the read does, too
	head, err := c.reader.Peek(lengthSize)
	if err != nil {
		return witness.Frame{}, err
	}
	length := binary.BigEndian.Uint32(head)
	if length > witness.MaxFrame {
		return witness.Frame{}, fmt.Errorf("%w: %d bytes", witness.ErrMalformed, length)
	}
	var data []byte
	if size := lengthSize + int(length); size > bufferSize {
		data = make([]byte, size)
		_, err = io.ReadFull(c.reader, data)
	} else if data, err = c.reader.Peek(size); err == nil {
		_, err = c.reader.Discard(size)
	}
	if err != nil {
		return witness.Frame{}, err
	}

	return witness.Decode(data[lengthSize:])
}

// Write sends a frame. It blocks while the other side reads nothing, until Close.
func (c *Conn) Write(frame *witness.Frame) error {
	data, err := frame.Append(c.buffer[:lengthSize])
	if err != nil {
		return err
	}
	binary.BigEndian.PutUint32(data, uint32(len(data)-lengthSize))
	_, err = c.tls.Write(data)

	return err
}

// Close ends the connection at once, and with it every Read and Write.
func (c *Conn) Close() { _ = c.tls.NetConn().Close() }

// RemoteAddr returns the address of the other side.
func (c *Conn) RemoteAddr() net.Addr { return c.tls.RemoteAddr() }

// Group returns the group that the node has named in the handshake.
func (c *Conn) Group() string {
	_, group, _ := parseServerName(c.tls.ConnectionState().ServerName)

	return group
}
