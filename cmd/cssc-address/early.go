package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
	"slices"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/internal/activeconfig"
)

const (
	runDir    = "/run/cssc"
	configDir = "/etc/cssc"
	// maxEarly bounds the addresses that are added at the same time. Their units add the others.
	maxEarly = 16
	// maxUnitName is the longest name of a unit.
	maxUnitName = 256
)

// listenEarly opens the socket on which the agent names units. It replaces that of a killed process.
func listenEarly(path string) (*net.UnixConn, error) {
	if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("replace the socket: %w", err)
	}
	conn, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: path, Net: "unixgram"})
	if err != nil {
		return nil, fmt.Errorf("open the socket: %w", err)
	}

	return conn, nil
}

// serveEarly calls add for each unit that is named on the socket, until ctx ends. systemd starts the process of that unit meanwhile.
func serveEarly(ctx context.Context, conn *net.UnixConn, add func(unit string)) error {
	context.AfterFunc(ctx, func() { _ = conn.Close() })
	active, name := make(chan struct{}, maxEarly), make([]byte, maxUnitName)
	for {
		length, err := conn.Read(name)
		if errors.Is(err, net.ErrClosed) {
			return nil
		}
		if err != nil {
			return fmt.Errorf("read the name of a unit: %w", err)
		}
		select {
		case active <- struct{}{}:
			unit := string(name[:length])
			go func() {
				add(unit)
				<-active
			}()
		default:
		}
	}
}

// addEarly tries once to add the address of a unit. The process of the unit then renews it, and reports what fails here. If that
// process never comes, the kernel removes the address after its lifetime.
func addEarly(ctx context.Context, unit string, out io.Writer) {
	c, err := activeconfig.Load(runDir, configDir)
	i := slices.IndexFunc(c.Addresses, func(a config.Address) bool { return a.Unit() == unit })
	if err != nil || i < 0 {
		return
	}
	address, role := c.Addresses[i], c.Addresses[i].Target.Group
	host, err := newSystemHost(ctx, settings{record: recordOf(role), address: address})
	if err != nil {
		return
	}
	defer host.close()
	if _, err := (&holder{host: host, role: role}).tryTake(); err == nil {
		_, _ = fmt.Fprintf(out, "%s: added, and systemd starts %s\n", address.IP.Addr(), unit)
	}
}
