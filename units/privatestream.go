package units

import (
	"bytes"
	"encoding/binary"

	"github.com/godbus/dbus/v5"
)

// privateStream drops the signals that a [PrivateConn] does not use, without decoding them. On its private socket PID 1 sends the
// properties of every unit that changes, and the guard would decode them at real-time priority.
type privateStream struct{ busStream }

// Read returns the stream without those signals.
func (p *privateStream) Read(into []byte) (int, error) {
	for p.isFramed && len(p.unread) == 0 {
		size := p.unusedSignalSize()
		if size == 0 {
			break
		}
		if _, err := p.in.Discard(size); err != nil {
			return 0, err
		}
	}

	return p.busStream.Read(into)
}

// unusedSignalSize returns the size of the next message if it is a signal that [PrivateConn.DeliverSignal] ignores, or else 0.
// PID 1 writes in the byte order of the machine.
func (p *privateStream) unusedSignalSize() int {
	head, err := p.in.Peek(fixedHeader)
	if err != nil || dbus.Type(head[1]) != dbus.TypeSignal {
		return 0
	}
	body, fields := int(binary.NativeEndian.Uint32(head[4:])), int(binary.NativeEndian.Uint32(head[12:]))
	head, err = p.in.Peek(fixedHeader + (fields+7)&^7)
	if err != nil || bytes.Contains(head, []byte("JobRemoved")) || bytes.Contains(head, []byte("Reloading")) {
		return 0
	}

	return len(head) + body
}
