// Package busconn opens the D-Bus connections of packages dbusapi and units. They negotiate no file descriptors, and godbus reads only
// the messages that their owner passes on, because every local user may send calls and signals to every connection.
package busconn

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strings"

	"github.com/godbus/dbus/v5"
)

// FixedHeader is the size of the part of a message that has its type and lengths.
const FixedHeader = 16

// Address returns the address, or that of the system bus if it is empty.
func Address(address string) string {
	return cmp.Or(address, os.Getenv("DBUS_SYSTEM_BUS_ADDRESS"), "unix:path=/run/dbus/system_bus_socket")
}

// Dial connects to the first Unix socket in a list of D-Bus addresses that answers.
func Dial(ctx context.Context, address string) (conn net.Conn, err error) {
	err = fmt.Errorf("bus address %q: want unix:path=… or unix:abstract=…", address)
	for part := range strings.SplitSeq(address, ";") {
		if path := socketPath(part); path != "" && err != nil {
			conn, err = new(net.Dialer).DialContext(ctx, "unix", path)
		}
	}

	return conn, err
}

// socketPath converts one D-Bus address to the notation of package net. It returns "" for any other than a Unix socket.
func socketPath(part string) string {
	keys, isUnix := strings.CutPrefix(part, "unix:")
	for pair := range strings.SplitSeq(keys, ",") {
		key, escaped, _ := strings.Cut(pair, "=")
		value, err := dbus.UnescapeBusAddressValue(escaped)
		switch {
		case !isUnix || err != nil || value == "":
		case key == "path":
			return value
		case key == "abstract":
			return "@" + value
		}
	}

	return ""
}

// Open authenticates with a bus. After an error the stream is closed.
//
// dbus-broker closes the connection if a reply or a matching broadcast has a file descriptor. So call no method that may return one,
// and name a sender in every match rule.
func Open(stream io.ReadWriteCloser, options ...dbus.ConnOption) (*dbus.Conn, error) {
	conn, err := dbus.NewConn(stream, options...)
	if err != nil {
		return nil, errors.Join(err, stream.Close())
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

// Stream lies between a socket and godbus.
type Stream struct {
	io.WriteCloser
	In *bufio.Reader
	// Next reads one whole message from In. It returns nil for one that godbus must not see.
	Next func(in *bufio.Reader) ([]byte, error)
	// IsFramed is set at the end of the authentication, before godbus starts its reader.
	IsFramed bool

	unread []byte
}

// Write sends messages, or one line of the authentication.
func (s *Stream) Write(data []byte) (int, error) {
	if string(data) == "BEGIN\r\n" {
		s.IsFramed = true
	}

	return s.WriteCloser.Write(data)
}

// Read returns the authentication, and then the messages of Next.
func (s *Stream) Read(into []byte) (count int, err error) {
	if !s.IsFramed {
		return s.In.Read(into)
	}
	for len(s.unread) == 0 {
		if s.unread, err = s.Next(s.In); err != nil {
			return 0, err
		}
	}
	count = copy(into, s.unread)
	s.unread = s.unread[count:]

	return count, nil
}

// IsReply reports whether a message is a reply or an error, which only the callee can send.
func IsReply(message []byte) bool {
	return dbus.Type(message[1]) == dbus.TypeMethodReply || dbus.Type(message[1]) == dbus.TypeError
}

// IsUndecodable reports whether godbus would close the connection over a call or a signal. The buses accept more than godbus does,
// for example deeper nesting.
func IsUndecodable(message []byte) bool {
	if IsReply(message) {
		return false
	}
	_, err := dbus.DecodeMessage(bytes.NewReader(message))

	return err != nil
}

// Escape returns a text as one element of an object path, as sd-bus does: every byte except letters and digits is written as _xx,
// also a leading digit.
func Escape(text string) string {
	var escaped strings.Builder
	for index := range len(text) {
		switch b := text[index]; {
		case b >= 'a' && b <= 'z', b >= 'A' && b <= 'Z', index > 0 && b >= '0' && b <= '9':
			escaped.WriteByte(b)
		default:
			fmt.Fprintf(&escaped, "_%02x", b)
		}
	}

	return cmp.Or(escaped.String(), "_")
}
