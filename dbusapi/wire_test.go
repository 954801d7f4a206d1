package dbusapi

import (
	"bytes"
	"encoding/binary"
	"errors"
	"reflect"
	"strings"
	"testing"

	"github.com/godbus/dbus/v5"

	"github.com/cssc-ha/cssc/internal/linux/busconn"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// someInvoke returns an invocation in which every value differs.
func someInvoke() machine.Invoke {
	return machine.Invoke{
		Tag: 1 << 40, Position: levels.Position{Sequence: levels.Promote, Level: levels.Last}, Noboot: true, Resume: true,
		Registration: levels.Registration{ID: 12, Component: "naming", Client: ":1.7", Cookie: 99},
		Info: levels.Info{
			Node: "n1", Cluster: "größer", State: levels.StateUp, Role: levels.RoleMaster, Term: 5, Master: "n1", Vice: "n-2",
		},
	}
}

// decoded lets godbus read a message.
func decoded(tb testing.TB, data []byte) *dbus.Message {
	tb.Helper()
	binary.LittleEndian.PutUint32(data[8:], 7) // serial number
	message, err := dbus.DecodeMessage(bytes.NewReader(data))
	if err != nil {
		tb.Fatal(err)
	}

	return message
}

// fromAgent lets godbus encode a signal as the bus delivers it.
func fromAgent(tb testing.TB, signal *dbus.Message) []byte {
	tb.Helper()
	signal.Headers[dbus.FieldSender] = dbus.MakeVariant(":1.2")
	var out bytes.Buffer
	if err := signal.EncodeTo(&out, binary.LittleEndian); err != nil {
		tb.Fatal(err)
	}

	return out.Bytes()
}

// TestMessagesOfCallbacksAreThoseOfGodbus checks the own encoding of the messages of a callback.
// Goal: each client understands them. Method: godbus decodes the signal Callback and the reply to Done, and finds what it
// would have encoded; a call of Done gives the same as with godbus.
func TestMessagesOfCallbacksAreThoseOfGodbus(t *testing.T) {
	t.Parallel()
	call := someInvoke()
	for _, call.Resume = range []bool{true, false} {
		signal, err := encodeCallback(&call)
		if err != nil {
			t.Fatal(err)
		}
		want := signalMessage(":1.7", RootPath, ManagerInterface, "Callback", uint64(1<<40), RegistrationPath(12), "naming", "promote",
			int32(levels.Last), FlagNoboot, infoOf(call.Info, 99, call.Resume))
		if got := decoded(t, signal); got.Type != want.Type || !reflect.DeepEqual(got.Headers, want.Headers) || !reflect.DeepEqual(got.Body, want.Body) {
			t.Errorf("got %v\nwant %v", got, want)
		}
		read, sender, valid := decodeCallback(fromAgent(t, want))
		if expected, _ := parseCallback(want.Body); !valid || sender != ":1.2" || read != expected {
			t.Errorf("got %+v of %s, want %+v", read, sender, expected)
		}
	}
	for _, text := range []string{"", "no disk", strings.Repeat("ü", 500)} {
		data := encoded(t, RootPath, ManagerInterface, "Done", uint64(1<<40), StatusError, text)
		want := newCall(decoded(t, bytes.Clone(data)))
		got := decodeDone(data)
		if !reflect.DeepEqual(got, want) {
			t.Errorf("Done with %q: got %+v, want %+v", text, got, want)
		}
		if reply := decoded(t, encodeEmptyReply(want)); !reflect.DeepEqual(reply.Headers, want.reply(nil).Headers) || reply.Type != dbus.TypeMethodReply || len(reply.Body) > 0 {
			t.Errorf("got the reply %v", reply)
		}
	}
	call.Info.Cluster = "a\x00b"
	if _, err := encodeCallback(&call); !errors.Is(err, levels.ErrInvalid) {
		t.Errorf("a text with a zero byte gave %v", err)
	}
}

// TestOtherCallsAreLeftToGodbus checks what decodeDone refuses.
// Goal: no message but a whole call of Done of this interface is taken. Method: calls that differ from one in one point, and
// every beginning of one.
func TestOtherCallsAreLeftToGodbus(t *testing.T) {
	t.Parallel()
	done := encoded(t, RootPath, ManagerInterface, "Done", uint64(1), StatusDone, "text")
	for end := busconn.FixedHeader; end < len(done); end++ {
		if c := decodeDone(done[:end]); c != nil {
			t.Errorf("the first %d bytes gave %+v", end, c)
		}
	}
	info := infoOf(levels.Info{Node: "n1"}, 1, true)
	arguments := []any{uint64(1), RegistrationPath(1), "a", "init", int32(1), uint64(0), info}
	callback := fromAgent(t, signalMessage(":1.7", RootPath, ManagerInterface, "Callback", arguments...))
	for end := busconn.FixedHeader; end < len(callback); end++ {
		if c, _, valid := decodeCallback(callback[:end]); valid {
			t.Errorf("the first %d bytes gave %+v", end, c)
		}
	}
	info["later"] = dbus.MakeVariant([]string{"a list"})
	if c, _, valid := decodeCallback(fromAgent(t, signalMessage(":1.7", RootPath, ManagerInterface, "Callback", arguments...))); valid {
		t.Errorf("an entry of an unknown type gave %+v", c)
	}
	for name, data := range map[string][]byte{
		"another method":    encoded(t, RootPath, ManagerInterface, "Retry", uint64(1), StatusDone, "text"),
		"another path":      encoded(t, "/", ManagerInterface, "Done", uint64(1), StatusDone, "text"),
		"another interface": encoded(t, RootPath, propertiesInterface, "Done", uint64(1), StatusDone, "text"),
		"other arguments":   encoded(t, RootPath, ManagerInterface, "Done", uint64(1), "text"),
	} {
		if c := decodeDone(data); c != nil {
			t.Errorf("%s: got %+v", name, c)
		}
	}
}

// TestCallbackCostsFewAllocations counts the memory allocations for the messages of one callback.
// Goal: callbacks stay cheap. Method: encodes and decodes them a hundred times; the limit is a third above the present count.
func TestCallbackCostsFewAllocations(t *testing.T) {
	call, done := someInvoke(), encoded(t, RootPath, ManagerInterface, "Done", uint64(1<<40), StatusDone, "")
	got := testing.AllocsPerRun(100, func() {
		signal, err := encodeCallback(&call)
		if _, _, valid := decodeCallback(signal); !valid || err != nil {
			t.Fatal(valid, err)
		}
		encodeEmptyReply(decodeDone(done))
	})
	if got > 21 {
		t.Errorf("%v allocations, want at most 21", got)
	}
	t.Logf("%v allocations", got)
}
