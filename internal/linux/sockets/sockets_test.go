package sockets

import (
	"net"
	"net/netip"
	"os"
	"testing"

	"github.com/cssc-ha/cssc/internal/base/lists"
)

func TestConnectionWaitsUntilItIsAccepted(t *testing.T) {
	t.Parallel()
	listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = listener.Close() }()
	address := netip.MustParseAddrPort(listener.Addr().String())
	expect := func(want int, wantClient bool) {
		t.Helper()
		all, err := Listening()
		socket, _ := lists.Find(all, func(s Socket) bool { return s.Address == address })
		if err != nil || socket.Inode == 0 || socket.Group == 0 || int(socket.Queued) != want ||
			socket.MaxQueued == 0 || int(socket.User) != os.Geteuid() {
			t.Errorf("got %+v, %v; want a queue of %d", socket, err, want)
		}
		if waiting, hasClient, err := Waiting(address.Port()); err != nil || len(waiting) != want || hasClient != wantClient {
			t.Errorf("got %v, %t, %v; want %d connections, %t", waiting, hasClient, err, want, wantClient)
		}
	}
	expect(0, false)
	client, err := new(net.Dialer).DialContext(t.Context(), "tcp", address.String())
	if err != nil {
		t.Fatal(err)
	}
	expect(1, true)
	_ = client.Close()
	expect(1, false)
	accepted, err := listener.Accept()
	if err != nil {
		t.Fatal(err)
	}
	expect(0, false)
	_ = accepted.Close()
}

func BenchmarkListening(b *testing.B) {
	for b.Loop() {
		if _, err := Listening(); err != nil {
			b.Fatal(err)
		}
	}
}
