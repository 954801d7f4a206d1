package dbusapi

import (
	"bytes"
	"encoding/binary"
	"io"
	"reflect"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/godbus/dbus/v5"

	"github.com/cssc-ha/cssc/internal/linux/busconn"
	"github.com/cssc-ha/cssc/levels"
)

// fuzzedMaxReply replaces maxServerReply, so that oversized replies and signals are cheap to make.
const fuzzedMaxReply = 2 * MaxCall

// declaredSize returns the size that the fixed header of a message declares.
func declaredSize(message []byte, order binary.ByteOrder) uint64 {
	return busconn.FixedHeader + (uint64(order.Uint32(message[12:]))+7)/8*8 + uint64(order.Uint32(message[4:]))
}

// readFramed returns all that a framedConn passes on of a stream, and the error that ends it, if any.
func readFramed(stream []byte) ([]byte, error) {
	in := reader(stream)
	in.maxReply = fuzzedMaxReply

	return io.ReadAll(in)
}

// FuzzFraming checks that framedConn passes on, replaces or drops a message as a whole, and then reads the next one.
// Method: the input is the beginning of a message. Text fills it to the declared size, so that short inputs make oversized messages.
func FuzzFraming(f *testing.F) {
	long := strings.Repeat("ü", MaxCall)
	signal := signalMessage(":1.7", RootPath, ManagerInterface, "Test", "text")
	var bigEndian bytes.Buffer
	if err := signal.EncodeTo(&bigEndian, binary.BigEndian); err != nil {
		f.Fatal(err)
	}
	next := encoded(f, RootPath, ManagerInterface, "Reload", uint64(0))
	for _, message := range [][]byte{
		next, bigEndian.Bytes(),
		fromAgent(f, signalMessage(":1.7", RootPath, ManagerInterface, "Test", long)),
		encoded(f, RootPath, ManagerInterface, "GetConfig", long),
		encoded(f, RootPath, ManagerInterface, "Done", uint64(1), StatusError, long),
		encoded(f, RootPath, ManagerInterface, "ReportHealth", "db", false, long),
	} {
		f.Add(message[:min(len(message), 256)])
	}
	filler := []byte(strings.Repeat("ü", fuzzedMaxReply))
	f.Fuzz(func(t *testing.T, data []byte) {
		if len(data) < busconn.FixedHeader || byteOrder(data[0]) == nil || declaredSize(data, byteOrder(data[0])) > uint64(len(filler)) {
			_, _ = readFramed(data) // it must not panic

			return
		}
		size := int(declaredSize(data, byteOrder(data[0])))
		message := slices.Concat(data[:min(size, len(data))], filler[:max(0, size-len(data))])
		passed, err := readFramed(slices.Concat(message, next))
		passed, found := bytes.CutSuffix(passed, next)
		if err != nil || !found {
			t.Fatalf("the next message is lost: %v", err)
		}
		checkFramed(t, message, passed)
	})
}

// checkFramed checks what framedConn has passed on of one message.
func checkFramed(t *testing.T, message, passed []byte) {
	t.Helper()
	isCall := dbus.Type(message[1]) == dbus.TypeMethodCall
	switch {
	case isCall && len(message) > MaxCall:
		if len(passed) == 0 {
			return // the header is invalid
		}
		replacement, err := dbus.DecodeMessage(bytes.NewReader(passed))
		if err != nil || len(passed) > MaxCall || declaredSize(passed, byteOrder(passed[0])) != uint64(len(passed)) {
			t.Fatalf("an oversized call is replaced by %d bytes that are not one valid message: %v", len(passed), err)
		}
		if got, want := replacement.Serial(), byteOrder(message[0]).Uint32(message[8:]); got != want {
			t.Fatalf("serial number of the replacement: got %d, want %d", got, want)
		}
	case len(message) > fuzzedMaxReply || busconn.IsUndecodable(message):
		if len(passed) > 0 {
			t.Fatalf("%d bytes of an oversized or undecodable message are passed on", len(passed))
		}
	case !bytes.Equal(passed, message):
		t.Fatalf("got %q, want %q", passed, message)
	}
}

// FuzzDecoders checks that the decoders of Done and Callback do not panic, and change no byte of a message that godbus may get next.
func FuzzDecoders(f *testing.F) {
	invoke := someInvoke()
	callback, err := encodeCallback(&invoke)
	if err != nil {
		f.Fatal(err)
	}
	f.Add([]byte(callback))
	f.Add(encoded(f, RootPath, ManagerInterface, "Done", uint64(1), StatusError, "no disk"))
	f.Fuzz(func(t *testing.T, data []byte) {
		if len(data) < busconn.FixedHeader {
			return // framedConn has read at least this much
		}
		message := slices.Clip(bytes.Clone(data)) // reading beyond the end panics
		done := decodeDone(message)
		if _, _, isCallback := decodeCallback(message); isCallback && done != nil {
			t.Error("both decoders take the message")
		}
		if !bytes.Equal(message, data) {
			t.Errorf("the message was changed to %q", message)
		}
	})
}

// FuzzCallbackMessages checks that the encoder and the decoders of wire.go agree with godbus, whatever the values and their padding.
func FuzzCallbackMessages(f *testing.F) {
	f.Add(uint64(1<<40), int32(-1), true, "naming", "größer", "no disk")
	f.Add(uint64(0), int32(0), false, "", "a\x00b", "\xff")
	f.Fuzz(func(t *testing.T, tag uint64, number int32, resume bool, component, cluster, reason string) {
		invoke := someInvoke()
		invoke.Tag, invoke.Position.Level, invoke.Resume = levels.Tag(tag), levels.Level(number), resume
		invoke.Registration.Component, invoke.Info.Cluster = component, cluster
		signal, err := encodeCallback(&invoke)
		if want := isBusText(component) && isBusText(cluster); (err == nil) != want {
			t.Fatalf("encoding: got error %v, want success %v", err, want)
		}
		if err != nil || !isBusText(reason) {
			return
		}
		want := signalMessage(":1.7", RootPath, ManagerInterface, "Callback", tag, RegistrationPath(12), component, "promote",
			number, FlagNoboot, infoOf(invoke.Info, 99, resume))
		if got := decoded(t, signal); !reflect.DeepEqual(got.Body, want.Body) {
			t.Errorf("encoded Callback: got %v, want %v", got.Body, want.Body)
		}
		expected, _ := parseCallback(want.Body)
		if got, _, valid := decodeCallback(fromAgent(t, want)); !valid || got != expected {
			t.Errorf("decoded Callback: got %+v, want %+v", got, expected)
		}
		done := encoded(t, RootPath, ManagerInterface, "Done", tag, number, reason)
		if got, want := decodeDone(done), newCall(decoded(t, done)); !reflect.DeepEqual(got, want) {
			t.Errorf("decoded Done: got %+v, want %+v", got, want)
		}
	})
}

// isBusText reports whether D-Bus allows the text as a string.
func isBusText(text string) bool { return utf8.ValidString(text) && !strings.Contains(text, "\x00") }
