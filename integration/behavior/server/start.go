package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"syscall"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"
	"github.com/godbus/dbus/v5"
	"golang.org/x/sys/unix"
)

const (
	// childVariable is set in the child of a fork.
	childVariable = "SERVER_IS_CHILD"
	// inherited is the first descriptor from the parent: systemd's socket, or the pipe of a fork.
	inherited = 3
)

func fork() error {
	reader, writer, err := os.Pipe()
	if err != nil {
		return err
	}
	child := exec.CommandContext(context.Background(), os.Args[0], os.Args[1:]...)
	child.Env, child.ExtraFiles = append(os.Environ(), childVariable+"=1"), []*os.File{writer}
	child.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	if err = errors.Join(child.Start(), writer.Close()); err != nil {
		return err
	}
	if _, err = reader.Read(make([]byte, 1)); err != nil {
		return fmt.Errorf("the child has not become ready: %w", err)
	}

	return nil
}

// targets returns where the server listens.
func (s *server) targets(o options) (targets []unix.SockaddrInet4, err error) {
	if o.hasHealthPort {
		targets = append(targets, unix.SockaddrInet4{Port: healthPort, Addr: [4]byte{127, 0, 0, 1}})
	}
	if o.address == "" && !s.has("binds-present") {
		return append(targets, unix.SockaddrInet4{Port: port}), nil
	}
	present, err := net.InterfaceAddrs()
	ips := []net.IP{net.ParseIP(o.address)}
	for _, address := range present {
		if network, isIP := address.(*net.IPNet); isIP && !network.IP.Equal(ips[0]) {
			ips = append(ips, network.IP)
		}
	}
	for _, ip := range ips {
		if ip = ip.To4(); ip != nil {
			targets = append(targets, unix.SockaddrInet4{Port: port, Addr: [4]byte(ip)})
		}
	}

	return targets, err
}

// listen avoids package net, whose poller would use CPU time for each connection to a hung server. cssc takes that for work.
func (s *server) listen(o options) (sockets []int, _ error) {
	if os.Getenv("LISTEN_FDS") != "" {
		return []int{inherited}, nil
	}
	targets, err := s.targets(o)
	for _, target := range targets {
		socket, openErr := unix.Socket(unix.AF_INET, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
		sockets, err = append(sockets, socket), errors.Join(err, openErr, unix.SetsockoptInt(socket, unix.SOL_SOCKET, unix.SO_REUSEADDR, 1),
			unix.Bind(socket, &target), unix.Listen(socket, unix.SOMAXCONN))
	}

	return sockets, err
}

// announce says that the server is ready, in each way that its unit may wait for.
func (s *server) announce(o options) error {
	if o.pidFile != "" {
		if err := os.WriteFile(o.pidFile, fmt.Appendln(nil, os.Getpid()), 0o644); err != nil {
			return err
		}
	}
	if o.forks {
		if _, err := unix.Write(inherited, []byte{0}); err != nil {
			return err
		}
	}
	if o.busName != "" {
		bus, err := dbus.SystemBus()
		if err == nil {
			_, err = bus.RequestName(o.busName, dbus.NameFlagDoNotQueue)
		}
		if err != nil {
			return err
		}
	}
	if limit, _ := daemon.SdWatchdogEnabled(false); limit > 0 { // an error means that there is no watchdog
		go s.feedWatchdog(limit / 4)
	}
	_, err := daemon.SdNotify(false, daemon.SdNotifyReady)

	return err
}

func (s *server) feedWatchdog(interval time.Duration) {
	for range time.Tick(interval) {
		s.work.Lock()
		notify(daemon.SdNotifyWatchdog)
		s.work.Unlock()
	}
}

// notify does nothing in a unit that does not listen.
func notify(state string) { _, _ = daemon.SdNotify(false, state) }
