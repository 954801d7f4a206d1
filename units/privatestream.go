package units

import (
	"bufio"
	"bytes"
	"encoding/binary"

	"github.com/godbus/dbus/v5"

	"github.com/cssc-ha/cssc/internal/linux/busconn"
)

// nextUsedMessage also drops the signals that a [PrivateConn] does not use, without decoding them. On its private socket PID 1 sends the
// properties of every unit that changes, and the guard would decode them at real-time priority.
func nextUsedMessage(in *bufio.Reader) ([]byte, error) {
	if size := unusedSignalSize(in); size > 0 {
		_, err := in.Discard(size)

		return nil, err
	}

	return nextMessage(in)
}

// unusedSignalSize returns the size of the next message if it is a signal that [PrivateConn.DeliverSignal] ignores, or else 0.
// PID 1 writes in the byte order of the machine.
func unusedSignalSize(in *bufio.Reader) int {
	head, err := in.Peek(busconn.FixedHeader)
	if err != nil || dbus.Type(head[1]) != dbus.TypeSignal {
		return 0
	}
	body := int(binary.NativeEndian.Uint32(head[4:]))
	fields := int(binary.NativeEndian.Uint32(head[12:]))
	head, err = in.Peek(busconn.FixedHeader + (fields+7)&^7)
	if err != nil || bytes.Contains(head, []byte("JobRemoved")) || bytes.Contains(head, []byte("Reloading")) {
		return 0
	}

	return len(head) + body
}
