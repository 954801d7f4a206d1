package dbusapi

import (
	"bufio"
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/godbus/dbus/v5"

	"github.com/cssc-ha/cssc/internal/linux/busconn"
)

// connectBus opens a private connection and authenticates. An empty address means the system bus. For maxReply and take, see framedConn.
func connectBus(
	ctx context.Context, address string, maxReply uint64, take func([]byte) bool, options ...dbus.ConnOption,
) (*dbus.Conn, *framedConn, error) {
	socket, err := busconn.Dial(ctx, busconn.Address(address))
	if err != nil {
		return nil, nil, err
	}
	transport := &framedConn{conn: socket, maxReply: maxReply, take: take}
	transport.Stream = busconn.Stream{WriteCloser: socket, In: bufio.NewReaderSize(socket, 64<<10), Next: transport.next}
	// The authentication takes no context; closing the socket ends it.
	stop := context.AfterFunc(ctx, func() { _ = socket.Close() })
	conn, err := busconn.Open(transport, options...)
	if !stop() && err == nil {
		_ = conn.Close()
		err = context.Cause(ctx)
	}
	if err != nil {
		return nil, nil, fmt.Errorf("authenticate with bus %s: %w", address, err)
	}

	return conn, transport, nil
}

// framedConn is the stream below a connection. It reads whole messages, so that oversized ones are
// never stored. It closes the connection if the bus accepts no data for writeTimeout. One goroutine
// may read; any may write.
type framedConn struct {
	busconn.Stream
	conn net.Conn
	// maxReply bounds the replies and signals that are read, in bytes.
	maxReply uint64
	// take returns true for a message that godbus must not receive. It may be nil, and must not keep the message.
	take func(message []byte) bool

	buffer []byte

	// writing is held during one Write, so that messages do not interleave.
	writing sync.Mutex
	// serial numbers the messages of encode from firstSerial, because godbus numbers its calls from
	// 1. dbus-daemon may reply to a signal with an error. That must not be mistaken for the reply to a
	// call.
	serial uint32
	out    bytes.Buffer
}

// encode appends a signal or a reply to out, a *dbus.Message or an encodedMessage. Only the goroutine that calls flush may use it.
// Sending by godbus would encode each message twice.
func (f *framedConn) encode(message any) error {
	start := f.out.Len()
	switch message := message.(type) {
	case *dbus.Message:
		if err := message.EncodeTo(&f.out, binary.LittleEndian); err != nil {
			f.out.Truncate(start)

			return err
		}
	case encodedMessage:
		f.out.Write(message)
	}
	f.serial = max(firstSerial, f.serial+1)
	binary.LittleEndian.PutUint32(f.out.Bytes()[start+8:], f.serial)

	return nil
}

// flush sends the encoded messages with one write.
func (f *framedConn) flush() error {
	_, err := f.Write(f.out.Bytes())
	if f.out.Cap() > 64<<10 {
		f.out = bytes.Buffer{}
	}
	f.out.Reset()

	return err
}

// Write sends messages, or one line of the authentication.
func (f *framedConn) Write(data []byte) (int, error) {
	f.writing.Lock()
	defer f.writing.Unlock()
	if err := f.conn.SetWriteDeadline(time.Now().Add(writeTimeout)); err != nil {
		return 0, err
	}
	count, err := f.Stream.Write(data)
	if err != nil {
		// A partial message cannot be continued. The reader then ends the connection.
		_ = f.conn.Close()
	}

	return count, err
}

// shortBody is the part of an oversized body that is read. It has room for a component and the reason of a failure.
const shortBody = 8 << 10

// firstSerial is the lowest serial number of messages that godbus does not number.
const firstSerial = 1 << 31

// next reads one message, and returns nil if it is dropped. An oversized call is replaced by one that gets an error reply.
func (f *framedConn) next(in *bufio.Reader) (frame []byte, _ error) {
	head, err := in.Peek(busconn.FixedHeader)
	if err != nil {
		return nil, err
	}
	order := byteOrder(head[0])
	if order == nil {
		return nil, fmt.Errorf("bus sent byte order %#x", head[0])
	}
	isCall := dbus.Type(head[1]) == dbus.TypeMethodCall
	fields := (uint64(order.Uint32(head[12:])) + 7) &^ 7
	body := uint64(order.Uint32(head[4:]))
	size := busconn.FixedHeader + fields + body
	switch {
	case size > maxBusMessage:
		return nil, errors.New("bus sent a message larger than 128 MiB")
	case isCall && size <= MaxCall, !isCall && size <= f.maxReply:
		frame, err = f.read(int(size))
		if err == nil && (f.take != nil && f.take(frame) || busconn.IsUndecodable(frame)) {
			frame = nil
		}
	case isCall && fields <= maxHeader:
		var header []byte
		if header, err = f.read(busconn.FixedHeader + int(fields)); err != nil {
			return nil, err
		}
		header = slices.Clone(header) // f.read uses its memory again
		var start []byte
		if start, err = f.read(shortBody); err != nil {
			return nil, err
		}
		if frame = shortenedCall(header, start, int(body), order); frame == nil || busconn.IsUndecodable(frame) {
			frame = refusedCall(header, order)
		}
		_, err = in.Discard(int(body) - shortBody)
	default:
		_, err = in.Discard(int(size))
	}

	return frame, err
}

func (f *framedConn) read(size int) ([]byte, error) {
	if cap(f.buffer) < size {
		f.buffer = make([]byte, max(size, 4<<10))
	}
	data := f.buffer[:size]
	_, err := io.ReadFull(f.In, data)
	if cap(f.buffer) > 64<<10 {
		f.buffer = nil
	}

	return data, err
}

func byteOrder(mark byte) binary.ByteOrder {
	switch mark {
	case 'l':
		return binary.LittleEndian
	case 'B':
		return binary.BigEndian
	default:
		return nil
	}
}

// shortenedCall returns a call of Done or ReportHealth without the end of its last argument, the reason of a failure.
// start is the beginning of the body, which has size bytes. The result is nil for other calls. A callback whose failure
// was refused would stay open until its time limit.
func shortenedCall(header, start []byte, size int, order binary.ByteOrder) []byte {
	texts := headerTexts(header, order)
	var at int // of the length of the reason
	switch string(texts[dbus.FieldMember]) + " " + string(texts[dbus.FieldSignature]) {
	case "Done tis":
		at = 12
	case "ReportHealth sbs":
		component := uint64(order.Uint32(start))
		at = int(min((4+component+1+3)&^3+4, shortBody))
	default:
		return nil
	}
	text := at + 4
	if text >= shortBody || text+int(order.Uint32(start[at:]))+1 != size {
		return nil
	}
	end := shortBody - 1
	for end > text && start[end]&0xc0 == 0x80 { // within a character
		end--
	}
	order.PutUint32(header[4:], uint32(end+1))
	order.PutUint32(start[at:], uint32(end-text))
	start[end] = 0

	return slices.Concat(header, start[:end+1])
}

// refusedCall returns a call to oversizePath without a body. It has the sender, serial number and
// flags of the original. The result is nil if the header is not valid.
func refusedCall(header []byte, order binary.ByteOrder) []byte {
	texts := headerTexts(header, order)
	if len(texts[dbus.FieldMember]) == 0 || len(texts[dbus.FieldSender]) == 0 {
		return nil
	}
	message := busMessage(dbus.TypeMethodCall, headerValues{
		dbus.FieldPath: dbus.ObjectPath(oversizePath), dbus.FieldMember: string(texts[dbus.FieldMember]),
		dbus.FieldSender: string(texts[dbus.FieldSender]), dbus.FieldDestination: string(texts[dbus.FieldDestination]),
	})
	message.Flags = dbus.Flags(header[2])
	var out bytes.Buffer
	if err := message.EncodeTo(&out, binary.LittleEndian); err != nil {
		return nil
	}
	data := out.Bytes()
	binary.LittleEndian.PutUint32(data[8:], order.Uint32(header[8:]))

	return data
}

// headerFields has the text of each field of a message header, or nil.
type headerFields [dbus.FieldUnixFDs + 1][]byte

// are reports whether the message belongs to this member of the agent's object.
func (h *headerFields) are(iface, member string) bool {
	return string(h[dbus.FieldMember]) == member && string(h[dbus.FieldInterface]) == iface && string(h[dbus.FieldPath]) == RootPath
}

// headerTexts returns the text fields of a message header, an a(yv) whose variants are of type s, o,
// g or u. It stops at the first unknown type. The texts are parts of header.
func headerTexts(header []byte, order binary.ByteOrder) (texts headerFields) {
	header = header[:min(len(header), busconn.FixedHeader+int(order.Uint32(header[12:])))]
	position := busconn.FixedHeader
	for {
		position = (position + 7) &^ 7
		// Field code, then the signature: its length 1, the type, NUL.
		if position+4 > len(header) || header[position+1] != 1 {
			return texts
		}
		code := dbus.HeaderField(header[position])
		letter := header[position+2]
		position += 4
		var size int
		terminator := 1
		switch letter {
		case 's', 'o':
			if position+4 > len(header) {
				return texts
			}
			size = int(order.Uint32(header[position:]))
			position += 4
		case 'g':
			if position >= len(header) {
				return texts
			}
			size = int(header[position])
			position++
		case 'u':
			size = 4
			terminator = 0
		default:
			return texts
		}
		if size < 0 || size > len(header)-position-terminator {
			return texts
		}
		if letter != 'u' && int(code) < len(texts) {
			texts[code] = header[position : position+size]
		}
		position += size + terminator
	}
}
