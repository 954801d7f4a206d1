package units

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"

	"github.com/godbus/dbus/v5"
)

// connectBus opens a connection that ends with ctx and accepts no file descriptors. Every local user may send signals to
// every connection, and godbus never closes their descriptors.
//
// Each match rule of such a connection must name a sender: dbus-broker disconnects it if a matching broadcast has a descriptor.
func connectBus(ctx context.Context, address string, signals dbus.SignalHandler) (*dbus.Conn, error) {
	socket, err := dialBus(ctx, address)
	if err != nil {
		return nil, err
	}
	stream := struct {
		io.Reader
		io.WriteCloser
	}{bufio.NewReader(socket), socket}
	conn, err := dbus.NewConn(stream, dbus.WithContext(ctx), dbus.WithSignalHandler(signals))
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

// callForDescriptor calls a method that returns a file descriptor, on a connection that lasts only for this call.
func (s *session) callForDescriptor(ctx context.Context, to object, method string, args ...any) *dbus.Call {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	conn, err := dbus.Connect(s.address, dbus.WithContext(ctx))
	if err != nil {
		return &dbus.Call{Err: fmt.Errorf("connect to %s: %w", s.address, err)}
	}
	defer func() { _ = conn.Close() }()

	return conn.Object(to.destination, to.path).CallWithContext(ctx, method, 0, args...)
}
