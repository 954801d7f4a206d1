package units

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/godbus/dbus/v5"

	"github.com/cssc-ha/cssc/internal/linux/busconn"
)

func TestPrivateStreamDropsUnusedSignals(t *testing.T) {
	t.Parallel()
	var sent, want bytes.Buffer
	for _, name := range []string{"UnitNew", "PropertiesChanged", "JobRemoved", "JobNew", "Reloading", "UnitRemoved"} {
		to := io.Writer(&sent)
		if name == "JobRemoved" || name == "Reloading" {
			to = io.MultiWriter(&sent, &want)
		}
		signal := dbus.Message{Type: dbus.TypeSignal, Body: []any{"JobRemoved"}, Headers: map[dbus.HeaderField]dbus.Variant{
			dbus.FieldPath: dbus.MakeVariant(dbus.ObjectPath("/")), dbus.FieldInterface: dbus.MakeVariant(systemdManager),
			dbus.FieldMember: dbus.MakeVariant(name), dbus.FieldSignature: dbus.MakeVariant(dbus.SignatureOf("")),
		}}
		if err := signal.EncodeTo(to, binary.LittleEndian); err != nil {
			t.Fatal(err)
		}
	}
	got, err := io.ReadAll(&busconn.Stream{In: bufio.NewReader(&sent), Next: nextUsedMessage, IsFramed: true})
	if err != nil || !bytes.Equal(got, want.Bytes()) {
		t.Errorf("read %q, %v; want %q", got, err, want.Bytes())
	}
}

type bufferSocket struct{ bytes.Buffer }

func (*bufferSocket) Close() error { return nil }

func TestOnlySignalsWaitToBeRead(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		socket := &bufferSocket{*bytes.NewBufferString("abcde")}
		s := &restingSocket{ReadWriteCloser: socket}
		read := func(what string, want time.Duration) {
			begin := time.Now()
			if _, _ = s.Read(make([]byte, 2)); time.Since(begin) != want {
				t.Errorf("%s: has waited for %v, want %v", what, time.Since(begin), want)
			}
		}
		for range 3 {
			read("while more is waiting", 0)
		}
		read("after the end of a burst", signalDelay)
		_, _ = s.Write([]byte{0})
		read("after a request", 0)
	})
}

func TestRequestEndsThePause(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := &restingSocket{ReadWriteCloser: discardingSocket{}, wrote: make(chan struct{}), isEmpty: true}
		begin := time.Now()
		time.AfterFunc(time.Millisecond, func() { _, _ = s.Write(nil) })
		if _, _ = s.Read(nil); time.Since(begin) != time.Millisecond {
			t.Errorf("the reply has waited for %v", time.Since(begin))
		}
	})
}

// discardingSocket has no state, so that a read and a write may overlap.
type discardingSocket struct{ io.Closer }

func (discardingSocket) Read([]byte) (int, error) { return 0, io.EOF }

func (discardingSocket) Write(data []byte) (int, error) { return len(data), nil }
