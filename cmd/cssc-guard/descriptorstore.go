package main

import (
	"golang.org/x/sys/unix"

	"github.com/cssc-ha/cssc/agent/sdnotify"
	"github.com/cssc-ha/cssc/internal/linux/watchdog"
)

const descriptorName = "watchdog"

// descriptorStore keeps the watchdog open in systemd while the guard restarts. One goroutine must own it.
type descriptorStore struct{ notify *sdnotify.Notifier }

// storedDevice is a device whose descriptor systemd has too.
type storedDevice struct {
	watchdog.Driver

	fd    int
	store descriptorStore
}

// inherited returns the device that an earlier guard has stored, or nil.
func (s descriptorStore) inherited() watchdog.Device {
	fd, exists := sdnotify.Inherited(descriptorName)
	if !exists {
		return nil
	}

	return storedDevice{watchdog.NewDriver(fd), fd, s}
}

// open opens and stores a device. If systemd does not take it, the guard's exit feeds it once, as a stop of the guard does.
func (s descriptorStore) open(path string) (watchdog.Device, error) {
	fd, err := watchdog.Open(path)
	if err != nil {
		return nil, err
	}
	s.notify.Store(descriptorName, fd)

	return storedDevice{watchdog.NewDriver(fd), fd, s}, nil
}

// Close implements [watchdog.Device].
func (d storedDevice) Close() {
	d.store.notify.Remove(descriptorName)
	_ = unix.Close(d.fd)
}
