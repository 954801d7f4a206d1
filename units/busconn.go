package units

import (
	"bufio"
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"os"

	"github.com/godbus/dbus/v5"

	"github.com/cssc-ha/cssc/internal/linux/busconn"
)

// connectBus opens a connection that ends with ctx. It accepts no file descriptors, which godbus would never close.
func connectBus(ctx context.Context, address string, signals dbus.SignalHandler, more ...dbus.ConnOption) (*dbus.Conn, error) {
	socket, err := busconn.Dial(ctx, address)
	if err != nil {
		return nil, err
	}
	stream := &busconn.Stream{WriteCloser: socket, In: bufio.NewReader(socket), Next: nextMessage}

	return busconn.Open(stream, append(more, dbus.WithContext(ctx), dbus.WithSignalHandler(signals))...)
}

// maxSignal bounds the signals and calls that are read, in bytes.
const maxSignal = 1 << 20

// nextMessage drops the signals and calls that are too large, or over which godbus would close the connection.
func nextMessage(in *bufio.Reader) ([]byte, error) {
	head, err := in.Peek(busconn.FixedHeader)
	if err != nil {
		return nil, err
	}
	var order binary.ByteOrder = binary.LittleEndian
	if head[0] == 'B' {
		order = binary.BigEndian
	}
	header := busconn.FixedHeader + (int(order.Uint32(head[12:]))+7)&^7
	size := header + int(order.Uint32(head[4:]))
	if !busconn.IsReply(head) && size > maxSignal {
		_, err = in.Discard(size)

		return nil, err
	}
	message := make([]byte, size)
	if _, err = io.ReadFull(in, message); err != nil || mayBeOfStranger(message[:header]) && busconn.IsUndecodable(message) {
		return nil, err
	}

	return message, nil
}

// mayBeOfStranger spares the signals of systemd a second decoding. Those are the only broadcasts that the matches admit. Any other message
// of a client has two unique names, of its sender and of this connection, and each begins with a colon.
func mayBeOfStranger(header []byte) bool { return bytes.Count(header, []byte(":")) > 1 }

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
