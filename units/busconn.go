package units

import (
	"bufio"
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strings"

	"github.com/godbus/dbus/v5"
)

// connectBus opens a connection that ends with ctx and accepts no file descriptors. Every local user may send signals to
// every connection, and godbus never closes their descriptors.
//
// Each match rule of such a connection must name a sender: dbus-broker disconnects it if a matching broadcast has a descriptor.
func connectBus(ctx context.Context, address string, signals dbus.SignalHandler, more ...dbus.ConnOption) (*dbus.Conn, error) {
	socket, err := dialBus(ctx, address)
	if err != nil {
		return nil, err
	}
	stream := &busStream{WriteCloser: socket, in: bufio.NewReader(socket)}
	conn, err := dbus.NewConn(stream, append([]dbus.ConnOption{dbus.WithContext(ctx), dbus.WithSignalHandler(signals)}, more...)...)
	if err != nil {
		return nil, errors.Join(err, socket.Close())
	}
	if err = conn.Auth(nil); err == nil {
		err = conn.Hello()
	}
	if err != nil {
		_ = conn.Close()

		return nil, err
	}

	return conn, nil
}

const (
	// fixedHeader is the size of the part of a message that has its type and lengths.
	fixedHeader = 16
	// maxSignal bounds the signals and calls that are read, in bytes.
	maxSignal = 1 << 20
)

// busStream drops the signals and calls that are too large, or over which godbus would close the connection.
type busStream struct {
	io.WriteCloser

	in *bufio.Reader
	// isFramed is set at the end of the authentication, before godbus starts its reader.
	isFramed bool
	unread   []byte
}

// Write sends a message, or one line of the authentication.
func (b *busStream) Write(data []byte) (int, error) {
	if string(data) == "BEGIN\r\n" {
		b.isFramed = true
	}

	return b.WriteCloser.Write(data)
}

// Read returns the stream without the dropped messages.
func (b *busStream) Read(into []byte) (count int, err error) {
	if !b.isFramed {
		return b.in.Read(into)
	}
	for len(b.unread) == 0 {
		if b.unread, err = b.next(); err != nil {
			return 0, err
		}
	}
	count = copy(into, b.unread)
	b.unread = b.unread[count:]

	return count, nil
}

// next returns the next message, or nil if it is dropped.
func (b *busStream) next() ([]byte, error) {
	head, err := b.in.Peek(fixedHeader)
	if err != nil {
		return nil, err
	}
	var order binary.ByteOrder = binary.LittleEndian
	if head[0] == 'B' {
		order = binary.BigEndian
	}
	size := fixedHeader + (int(order.Uint32(head[12:]))+7)&^7 + int(order.Uint32(head[4:]))
	isReply := dbus.Type(head[1]) == dbus.TypeMethodReply || dbus.Type(head[1]) == dbus.TypeError
	if !isReply && size > maxSignal {
		_, err = b.in.Discard(size)

		return nil, err
	}
	message := make([]byte, size)
	if _, err = io.ReadFull(b.in, message); err != nil || isReply {
		return message, err
	}
	if _, err = dbus.DecodeMessage(bytes.NewReader(message)); err != nil {
		message = nil
	}

	return message, nil
}

// dialBus connects to the first Unix socket in a list of D-Bus addresses that answers.
func dialBus(ctx context.Context, address string) (net.Conn, error) {
	failure := errors.New("want unix:path=… or unix:abstract=…")
	for pair := range strings.FieldsFuncSeq(address, func(c rune) bool { return c == ';' || c == ',' }) {
		key, escaped, _ := strings.Cut(strings.TrimPrefix(pair, "unix:"), "=")
		path, err := dbus.UnescapeBusAddressValue(escaped)
		if err != nil || key != "path" && key != "abstract" {
			continue
		}
		if key == "abstract" {
			path = "@" + path
		}
		socket, err := new(net.Dialer).DialContext(ctx, "unix", path)
		if err == nil {
			return socket, nil
		}
		failure = err
	}

	return nil, failure
}

// callForDescriptor calls a method that returns a file descriptor, on a connection that lasts only for this call. It has no time
// limit, because godbus never closes the descriptor of a reply that nobody awaits. The bus ends the call when the callee ends.
func callForDescriptor(address string, to object, method string, args ...any) (*os.File, error) {
	conn, err := dbus.Connect(address)
	if err != nil {
		return nil, fmt.Errorf("connect to %s: %w", address, err)
	}
	defer func() { _ = conn.Close() }()
	var fd dbus.UnixFD
	if err := conn.Object(to.destination, to.path).Call(method, 0, args...).Store(&fd); err != nil {
		return nil, err
	}

	return os.NewFile(uintptr(fd), method), nil
}
