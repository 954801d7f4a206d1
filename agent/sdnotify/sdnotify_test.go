package sdnotify

import (
	"net"
	"os"
	"path/filepath"
	"testing"
)

// TestNotifierDoesNotBlock checks that messages arrive, also at a new socket with the same path, and that a full or closed
// socket delays nothing.
func TestNotifierDoesNotBlock(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "notify")
	listener, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: path, Net: "unixgram"})
	if err != nil {
		t.Fatal(err)
	}
	n := New(path)
	n.Send("WATCHDOG=1")
	buffer := make([]byte, 64)
	if length, err := listener.Read(buffer); string(buffer[:length]) != "WATCHDOG=1" || err != nil {
		t.Errorf("got %q, %v", buffer[:length], err)
	}
	for range 5000 {
		n.Send("WATCHDOG=1")
	}
	_ = listener.Close()
	n.Send("WATCHDOG=1")
	New("").Send("WATCHDOG=1")
	_ = os.Remove(path)
	if listener, err = net.ListenUnixgram("unixgram", &net.UnixAddr{Name: path, Net: "unixgram"}); err != nil {
		t.Fatal(err)
	}
	n.Send("STOPPING=1")
	if length, err := listener.Read(buffer); string(buffer[:length]) != "STOPPING=1" || err != nil {
		t.Errorf("from the next listener at the path: %q, %v", buffer[:length], err)
	}
	_ = listener.Close()
}

// TestAbstractSocket checks that a path with a leading @ names an abstract socket, as sd_notify(3) specifies.
func TestAbstractSocket(t *testing.T) {
	t.Parallel()
	path := "@" + t.TempDir()
	listener, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: path, Net: "unixgram"})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = listener.Close() }()
	if !New(path).Send("READY=1") {
		t.Fatal("the state was not sent")
	}
	buffer := make([]byte, 64)
	if length, err := listener.Read(buffer); string(buffer[:length]) != "READY=1" || err != nil {
		t.Errorf("got %q, %v", buffer[:length], err)
	}
}
