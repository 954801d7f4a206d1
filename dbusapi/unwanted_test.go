package dbusapi

import (
	"bytes"
	"encoding/binary"
	"errors"
	"testing"

	"github.com/godbus/dbus/v5"

	"github.com/cssc-ha/cssc/levels"
)

// TestUndecodableMessagesDisconnectNobody sends signals and calls that a bus may pass on, but that godbus may fail to decode.
func TestUndecodableMessagesDisconnectNobody(t *testing.T) {
	nested := func(depth int, innermost string) []byte {
		return append(bytes.Repeat([]byte("\x01v\x00"), depth-1), innermost...)
	}
	for _, c := range []struct {
		name, signature string
		body            []byte
	}{
		{"descriptor index", "h", make([]byte, 4)},
		{"array of descriptor indexes", "ah", []byte{4, 0, 0, 0, 0, 0, 0, 0}},
		{"descriptor index as key", "a{hy}", []byte{5, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0}},
		{"deep variants", "v", nested(64, "\x01y\x00\x00")},
		{"array in deep variants", "v", nested(64, "\x02ay\x00\x00\x00\x00\x00\x00\x00\x00")},
	} {
		t.Run(c.name, func(t *testing.T) {
			bus, server := start(t)
			client, ctx := bus.client(t), testContext(t)
			session := server.session.Load()
			link, _ := client.current()
			conn, stream, err := connectBus(ctx, bus.address, maxServerReply, nil)
			if err != nil {
				t.Fatal(err)
			}
			defer func() { _ = conn.Close() }()
			for _, to := range []string{BusName, link.name} {
				for _, kind := range []dbus.Type{dbus.TypeSignal, dbus.TypeMethodCall} {
					message := signalMessage(to, "/", "org.example.Test", "Test")
					message.Type, message.Headers[dbus.FieldSignature] = kind, dbus.MakeVariant(dbus.ParseSignatureMust(c.signature))
					var header bytes.Buffer
					if err := message.EncodeTo(&header, binary.LittleEndian); err != nil {
						t.Fatal(err)
					}
					binary.LittleEndian.PutUint32(header.Bytes()[4:], uint32(len(c.body)))
					_ = stream.encode(encodedMessage(append(header.Bytes(), c.body...)))
				}
			}
			_ = stream.flush()
			if err := conn.BusObject().CallWithContext(ctx, driverName+".GetId", 0).Err; err != nil {
				t.Fatalf("the bus has not accepted the messages: %v", err)
			}
			if err := link.manager(ctx, "Sync", []any{uint64(0)}); err != nil || server.session.Load() != session {
				t.Errorf("the client or the agent has lost its connection: %v", err)
			}
		})
	}
}

// TestEveryCallOfAFloodIsAnswered sends far more calls than the queues hold, on a bus that allows it, as dbus-broker does.
func TestEveryCallOfAFloodIsAnswered(t *testing.T) {
	bus, _ := start(t)
	object, replies := bus.Connect(t).Object(BusName, RootPath), make(chan *dbus.Call, 5*MaxQueuedPerClient)
	for range cap(replies) {
		object.Go("org.freedesktop.DBus.Introspectable.Introspect", 0, replies)
	}
	for range cap(replies) {
		if err := decodeError(receive(t, "a reply", replies).Err); err != nil && !errors.Is(err, levels.ErrBusy) {
			t.Fatal(err)
		}
	}
}
