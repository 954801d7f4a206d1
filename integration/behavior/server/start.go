package main

import (
	"context"
	"errors"
	"fmt"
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

// listen avoids package net, whose poller would use CPU time for each connection to a hung server. cssc takes that for work.
func listen() (int, error) {
	if os.Getenv("LISTEN_FDS") != "" {
		return inherited, nil
	}
	socket, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return 0, err
	}

	return socket, errors.Join(unix.SetsockoptInt(socket, unix.SOL_SOCKET, unix.SO_REUSEADDR, 1),
		unix.Bind(socket, &unix.SockaddrInet4{Port: port}), unix.Listen(socket, unix.SOMAXCONN))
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
