package units

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/godbus/dbus/v5"

	"github.com/cssc-ha/cssc/internal/linux/busconn"
)

// TestBusStreamDropsBadSignals checks that undecodable and oversized signals vanish between other messages, in both byte orders.
func TestBusStreamDropsBadSignals(t *testing.T) {
	t.Parallel()
	for _, order := range []binary.ByteOrder{binary.LittleEndian, binary.BigEndian} {
		encode := func(kind dbus.Type, body ...any) []byte {
			message := dbus.Message{Type: kind, Body: body, Headers: map[dbus.HeaderField]dbus.Variant{
				dbus.FieldPath: dbus.MakeVariant(dbus.ObjectPath("/")), dbus.FieldInterface: dbus.MakeVariant("org.example.Test"),
				dbus.FieldMember: dbus.MakeVariant("Test"), dbus.FieldReplySerial: dbus.MakeVariant(uint32(1)),
				dbus.FieldSignature: dbus.MakeVariant(dbus.ParseSignatureMust("s")),
				dbus.FieldSender:    dbus.MakeVariant(":1.7"), dbus.FieldDestination: dbus.MakeVariant(":1.8"),
			}}
			var out bytes.Buffer
			if err := message.EncodeTo(&out, order); err != nil {
				t.Fatal(err)
			}

			return out.Bytes()
		}
		long := strings.Repeat("x", maxSignal)
		signal, reply := encode(dbus.TypeSignal, "text"), encode(dbus.TypeMethodReply, long)
		all := slices.Concat(encode(dbus.TypeSignal), signal, encode(dbus.TypeSignal, long), reply)
		got, err := io.ReadAll(&busconn.Stream{In: bufio.NewReader(bytes.NewReader(all)), Next: nextMessage, IsFramed: true})
		if want := slices.Concat(signal, reply); err != nil || !bytes.Equal(got, want) {
			t.Errorf("%v: got %d bytes and %v, want %d bytes", order, len(got), err, len(want))
		}
	}
}

func TestOnlyABroadcastIsTrusted(t *testing.T) {
	t.Parallel()
	for header, want := range map[string]bool{"/unit\x00:1.0\x00": false, "/unit\x00:1.7\x00:1.8\x00": true} {
		if mayBeOfStranger([]byte(header)) != want {
			t.Errorf("%q: want %t", header, want)
		}
	}
}
