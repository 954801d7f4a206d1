package main

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"
	"github.com/godbus/dbus/v5"
	"golang.org/x/sys/unix"

	"github.com/cssc-ha/cssc/integration/history"
)

const (
	heartbeatInterval = 10 * time.Millisecond
	termLimit         = 2 * time.Second
)

// recorder is a process that records its role while it runs.
type recorder struct {
	processID, node, duty string
	history               *os.File
	lock                  *os.File
}

// recordRole writes records to the folder that all nodes share, until it is stopped. A second process of the
// same role on any node shows twice: in the records, and by the kernel's lock, which exists as long as its
// process.
func recordRole(ctx context.Context, folder, duty string) error {
	h, err := newRecorder(folder, duty)
	if err != nil {
		return err
	}
	if err = h.write(history.Start, ""); err != nil {
		return err
	}
	locked, err := h.locked()
	if err == nil && !locked {
		err = h.write(history.LockTaken, "")
	}
	if err != nil {
		return err
	}
	if _, err = daemon.SdNotify(false, daemon.SdNotifyReady); err != nil {
		return err
	}
	go h.readTerm(ctx)
	ticker := time.NewTicker(heartbeatInterval)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return h.write(history.Stop, "")
		case <-ticker.C:
			if err = h.write(history.Heartbeat, ""); err != nil {
				return err
			}
			if !locked { // so that a third process shows as well
				if locked, err = h.locked(); err != nil {
					return err
				}
			}
		}
	}
}

func newRecorder(folder, duty string) (*recorder, error) {
	node, err := os.Hostname()
	if err != nil {
		return nil, err
	}
	node, _, _ = strings.Cut(node, ".")
	id := make([]byte, 6)
	for i := range id {
		id[i] = byte(rand.Uint32())
	}
	h := &recorder{processID: hex.EncodeToString(id), node: node, duty: duty}
	if h.history, err = os.OpenFile(filepath.Join(folder, "history"), os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o644); err != nil {
		return nil, err
	}
	h.lock, err = os.OpenFile(filepath.Join(folder, duty+".lock"), os.O_RDWR|os.O_CREATE, 0o644)

	return h, err
}

// locked tries to take the lock of the role, which the kernel releases at the end of the process.
func (h *recorder) locked() (bool, error) {
	err := unix.Flock(int(h.lock.Fd()), unix.LOCK_EX|unix.LOCK_NB)
	if errors.Is(err, unix.EWOULDBLOCK) {
		return false, nil
	}

	return err == nil, err
}

// write appends one record in one write.
func (h *recorder) write(word, text string) error {
	var now unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_MONOTONIC, &now); err != nil {
		return err
	}
	r := history.Record{At: time.Duration(now.Nano()), Life: h.processID, Node: h.node, Duty: h.duty, Word: word, Text: text}
	_, err := h.history.WriteString(r.String() + "\n")

	return err
}

// readTerm records the term that the agent reports. If the agent does not respond, this start has no term.
func (h *recorder) readTerm(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, termLimit)
	defer cancel()
	conn, err := dbus.ConnectSystemBus(dbus.WithContext(ctx))
	if err != nil {
		fmt.Fprintln(os.Stderr, "probe: bus:", err)

		return
	}
	defer func() { _ = conn.Close() }()
	var all map[string]dbus.Variant
	call := conn.Object(busName, rootPath).CallWithContext(ctx, "org.freedesktop.DBus.Properties.GetAll", 0, manager)
	if err = call.Store(&all); err != nil {
		fmt.Fprintln(os.Stderr, "probe: term:", err)

		return
	}
	text := fmt.Sprintf("%v %v", all["Term"].Value(), all["Master"].Value())
	if err = h.write(history.Term, text); err != nil {
		fmt.Fprintln(os.Stderr, "probe: term:", err)
	}
}
