package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/internal/base/async"
)

// linkWatch reads the state of an interface, and learns from the kernel when any interface has changed. The zero value is ready.
type linkWatch struct {
	// found is the interface that had the network of the check last.
	found string
	// hasFlipped is set when wait ends because the link has come or gone.
	hasFlipped bool
	// events is nil until the first check. changed has capacity 1.
	events  *os.File
	changed chan struct{}
	reader  sync.WaitGroup
}

// subscribe asks for the events of links only. Those of addresses come with each renewal of an [[address]].
func (w *linkWatch) subscribe() error {
	socket, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_RAW|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, unix.NETLINK_ROUTE)
	if err != nil {
		return err
	}
	if err := unix.Bind(socket, &unix.SockaddrNetlink{Family: unix.AF_NETLINK, Groups: unix.RTMGRP_LINK}); err != nil {
		return errors.Join(err, unix.Close(socket))
	}
	w.events = os.NewFile(uintptr(socket), "netlink")
	w.changed = make(chan struct{}, 1)
	w.reader.Go(func() {
		for buffer := make([]byte, 1); ; { // the content is not needed, so an overrun loses nothing either
			if _, err := w.events.Read(buffer); errors.Is(err, os.ErrClosed) {
				return
			}
			async.Wake(w.changed)
		}
	})

	return nil
}

func (w *linkWatch) close() {
	if w.events != nil {
		_ = w.events.Close()
		w.reader.Wait()
	}
}

// wait returns true when due receives, or when the link no longer is as the last attempt found it. It returns false if ctx ends.
func (w *linkWatch) wait(ctx context.Context, check config.HealthCheck, due <-chan time.Time, wasUp bool) bool {
	for {
		select {
		case <-ctx.Done():
			return false
		case <-due:
			return true
		case <-w.changed:
			if isUp := w.check(check) == nil; isUp != wasUp {
				w.hasFlipped = true

				return true
			}
		}
	}
}

// name returns the interface of a check that has passed.
func (w *linkWatch) name(check config.HealthCheck) string { return cmp.Or(check.Target, w.found) }

func (w *linkWatch) check(check config.HealthCheck) error {
	if w.events == nil {
		if err := w.subscribe(); err != nil {
			return fmt.Errorf("watch the interfaces: %w", err)
		}
	}
	if check.Target != "" {
		return checkLink(check.Target)
	}
	var before error
	if w.found != "" {
		if before = checkLink(w.found); before == nil {
			return nil
		}
	}
	name, err := interfaceOf(check.Network)
	if err != nil {
		return cmp.Or(before, err) // an interface without a carrier may lose its addresses
	}
	w.found = name

	return checkLink(name)
}

func interfaceOf(address netip.Prefix) (string, error) {
	all, err := config.Interfaces()
	if err != nil {
		return "", err
	}
	for i := range all { // during a migration, the old tool still has the address
		all[i].Addresses = slices.DeleteFunc(all[i].Addresses, func(ip netip.Prefix) bool { return ip.Addr() == address.Addr() })
	}

	return config.Address{IP: address}.InterfaceOf(all)
}

func checkLink(name string) error {
	link, err := netlink.LinkByName(name)
	if _, isMissing := errors.AsType[netlink.LinkNotFoundError](err); isMissing {
		return fmt.Errorf("interface %s does not exist", name)
	}
	if err != nil {
		return fmt.Errorf("read interface %s: %w", name, err)
	}

	return linkFault(name, link.Attrs().RawFlags)
}

// linkFault ignores IFF_RUNNING, which the kernel sets up to a second after the carrier.
func linkFault(name string, flags uint32) error {
	switch {
	case flags&unix.IFF_UP == 0:
		return fmt.Errorf("interface %s is down", name)
	case flags&unix.IFF_LOWER_UP == 0:
		return fmt.Errorf("interface %s has no carrier", name)
	case flags&unix.IFF_DORMANT != 0:
		return fmt.Errorf("interface %s is dormant", name)
	default:
		return nil
	}
}
