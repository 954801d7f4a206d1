package dbusapi

import (
	"encoding/binary"
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/godbus/dbus/v5"

	"github.com/cssc-ha/cssc/internal/linux/busconn"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// encodedMessage is a whole message without its serial number. Server and client encode and decode the messages of a
// callback themselves, because godbus does it by reflection, which took a third of their CPU time.
type encodedMessage []byte

const callbackSignature = "tossita{sv}"

// messageWriter encodes one message, little endian. A text that D-Bus does not allow sets err.
type messageWriter struct {
	data []byte
	err  error
}

// newMessage begins a message without a body.
func newMessage(kind dbus.Type, size int) *messageWriter {
	w := &messageWriter{data: make([]byte, busconn.FixedHeader, size)}
	w.data[0] = 'l'
	w.data[1] = byte(kind)
	w.data[3] = 1

	return w
}

func (w *messageWriter) align(size int) {
	for len(w.data)%size != 0 {
		w.data = append(w.data, 0)
	}
}

func (w *messageWriter) uint32(value uint32) {
	w.align(4)
	w.data = binary.LittleEndian.AppendUint32(w.data, value)
}

func (w *messageWriter) uint64(value uint64) {
	w.align(8)
	w.data = binary.LittleEndian.AppendUint64(w.data, value)
}

func (w *messageWriter) text(value string) {
	if !utf8.ValidString(value) || strings.IndexByte(value, 0) >= 0 {
		w.err = fmt.Errorf("%w: text %q is not valid on the bus", levels.ErrInvalid, value)
	}
	w.uint32(uint32(len(value)))
	w.data = append(append(w.data, value...), 0)
}

// signature writes the type of the next value, or of the whole body.
func (w *messageWriter) signature(value string) {
	w.data = append(w.data, byte(len(value)))
	w.data = append(append(w.data, value...), 0)
}

// field begins a field of the header. Its value must follow.
func (w *messageWriter) field(code dbus.HeaderField, letter string) *messageWriter {
	w.align(8)
	w.data = append(w.data, byte(code))
	w.signature(letter)

	return w
}

// endHeader completes the header and returns where the body begins.
func (w *messageWriter) endHeader() int {
	binary.LittleEndian.PutUint32(w.data[12:], uint32(len(w.data)-busconn.FixedHeader))
	w.align(8)

	return len(w.data)
}

// entry begins an entry of an a{sv}. Its value must follow.
func (w *messageWriter) entry(key, letter string) *messageWriter {
	w.align(8)
	w.text(key)
	w.signature(letter)

	return w
}

// encodeCallback returns the signal Callback. org.cssc.Agent1(5) describes its arguments.
func encodeCallback(invoke *machine.Invoke) (encodedMessage, error) {
	r := &invoke.Registration
	info := &invoke.Info
	w := newMessage(dbus.TypeSignal, 640)
	w.field(dbus.FieldPath, "o").text(RootPath)
	w.field(dbus.FieldInterface, "s").text(ManagerInterface)
	w.field(dbus.FieldMember, "s").text("Callback")
	w.field(dbus.FieldDestination, "s").text(string(r.Client))
	w.field(dbus.FieldSignature, "g").signature(callbackSignature)
	body := w.endHeader()
	w.uint64(uint64(invoke.Tag))
	w.text(string(RegistrationPath(r.RequestedID())))
	w.text(r.Component)
	w.text(calledSequence(r, invoke.Position))
	w.uint32(uint32(int32(invoke.Position.Level)))
	w.uint64(flagsOf(invoke.Noboot, invoke.Failover, invoke.Initial, invoke.CatchUp))
	w.uint32(0)
	size := len(w.data)
	w.align(8) // the padding before the first entry does not count
	entries := len(w.data)
	w.entry("cookie", "t").uint64(r.Cookie)
	w.entry("node", "s").text(string(info.Node))
	w.entry("cluster", "s").text(info.Cluster)
	w.entry("state", "s").text(info.State.String())
	w.entry("role", "s").text(info.Role.String())
	w.entry("term", "t").uint64(uint64(info.Term))
	w.entry("master", "s").text(string(info.Master))
	w.entry("vice", "s").text(string(info.Vice))
	if peer := &invoke.Peer; peer.Node != "" {
		w.entry("peer", "s").text(string(peer.Node))
		w.entry("peer-address", "s").text(peer.Address)
		w.entry("peer-event", "s").text(string(peer.Event))
	}
	if r.IsPrimary {
		w.entry("primary", "b").uint32(1)
	}
	if invoke.IsOwed {
		w.entry("owed", "b").uint32(1)
	}
	if invoke.Resume {
		w.entry("resume", "b").uint32(1)
	}
	binary.LittleEndian.PutUint32(w.data[size-4:], uint32(len(w.data)-entries))
	binary.LittleEndian.PutUint32(w.data[4:], uint32(len(w.data)-body))

	return w.data, w.err
}

// encodeEmptyReply returns the reply to a call without results.
func encodeEmptyReply(c *call) encodedMessage {
	w := newMessage(dbus.TypeMethodReply, 64)
	w.field(dbus.FieldDestination, "s").text(c.sender)
	w.field(dbus.FieldReplySerial, "u").uint32(c.serial)
	w.endHeader()

	return w.data
}

// messageReader reads the body of a whole message, little endian. After a value that does not fit, it returns zero values,
// and isBad is set.
type messageReader struct {
	data  []byte
	at    int
	isBad bool
}

// bodyOf returns a reader of the body, or false if it has other types or the message another byte order.
func bodyOf(message []byte, texts *headerFields, signature string) (messageReader, bool) {
	r := messageReader{data: message, at: busconn.FixedHeader + (int(binary.LittleEndian.Uint32(message[12:]))+7)&^7}

	return r, string(texts[dbus.FieldSignature]) == signature && r.at <= len(message)
}

// take returns the next bytes, which begin at a multiple of align.
func (r *messageReader) take(align, size int) []byte {
	start := (r.at + align - 1) &^ (align - 1)
	if r.isBad || size < 0 || size > len(r.data)-start { // a length can overflow an int of 32 bits
		r.isBad = true

		return make([]byte, 8)[:min(uint(size), 8)]
	}
	r.at = start + size

	return r.data[start:r.at]
}

func (r *messageReader) uint32() uint32 { return binary.LittleEndian.Uint32(r.take(4, 4)) }
func (r *messageReader) uint64() uint64 { return binary.LittleEndian.Uint64(r.take(8, 8)) }

// text returns a part of the message.
func (r *messageReader) text() []byte {
	text := r.take(1, int(r.uint32()))
	r.take(1, 1) // the final NUL

	return text
}

// infoEntry is one entry of an a{sv} that has only texts, numbers and booleans. Its texts are parts of the message.
type infoEntry struct {
	key, text []byte
	number    uint64
}

// info reads an a{sv}, and returns false if it has other types.
func (r *messageReader) info() ([]infoEntry, bool) {
	size := int(r.uint32())
	r.take(8, 0)
	entries := make([]infoEntry, 0, 9)
	for end := r.at + size; r.at < end && !r.isBad; {
		r.take(8, 0)
		entry := infoEntry{key: r.text()}
		switch kind := r.take(1, 3); string(kind) {
		case "\x01s\x00":
			entry.text = r.text()
		case "\x01t\x00":
			entry.number = r.uint64()
		case "\x01b\x00":
			entry.number = uint64(r.uint32())
		default:
			return nil, false
		}
		entries = append(entries, entry)
	}

	return entries, !r.isBad
}

// decodeDone returns a call of Done, or nil for any other message. message is whole.
func decodeDone(message []byte) *call {
	if message[0] != 'l' || dbus.Type(message[1]) != dbus.TypeMethodCall {
		return nil
	}
	texts := headerTexts(message, binary.LittleEndian)
	r, valid := bodyOf(message, &texts, "tis")
	if !valid || !texts.are(ManagerInterface, "Done") || len(texts[dbus.FieldSender]) == 0 {
		return nil
	}
	body := []any{r.uint64(), int32(r.uint32()), string(r.text())}
	if r.isBad || r.at != len(message) {
		return nil
	}

	return &call{
		sender: string(texts[dbus.FieldSender]), serial: binary.LittleEndian.Uint32(message[8:]), flags: dbus.Flags(message[2]),
		path: RootPath, iface: ManagerInterface, member: "Done", signature: "tis", body: body,
	}
}

// decodeCallback returns the invocation of a signal Callback and its sender, or false for any other message.
func decodeCallback(message []byte) (call Invocation, sender string, valid bool) {
	if message[0] != 'l' || dbus.Type(message[1]) != dbus.TypeSignal {
		return Invocation{}, "", false
	}
	texts := headerTexts(message, binary.LittleEndian)
	r, valid := bodyOf(message, &texts, callbackSignature)
	if !valid || !texts.are(ManagerInterface, "Callback") {
		return Invocation{}, "", false
	}
	row := invocationRow{Tag: r.uint64()}
	r.text() // the path of the registration
	row.Component = string(r.text())
	row.Sequence = string(r.text())
	row.Level = int32(r.uint32())
	row.Flags = r.uint64()
	entries, valid := r.info()
	if !valid {
		return Invocation{}, "", false
	}
	call, valid = newInvocation(row, func(key string) (text string, number uint64) {
		for _, entry := range entries {
			if string(entry.key) == key {
				return string(entry.text), entry.number
			}
		}

		return "", 0
	})

	return call, string(texts[dbus.FieldSender]), valid
}
