package units

import (
	"net"
	"net/netip"
	"slices"
	"testing"
)

func TestListenersHasOnlyListeningSockets(t *testing.T) {
	t.Parallel()
	listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = listener.Close() }()
	conn, err := new(net.Dialer).DialContext(t.Context(), "tcp", listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = conn.Close() }()
	server, client := netip.MustParseAddrPort(listener.Addr().String()), netip.MustParseAddrPort(conn.LocalAddr().String())
	if got := (Foreign{}).Listeners(); !slices.Contains(got, server) || slices.Contains(got, client) {
		t.Errorf("got %v, want %v and not %v", got, server, client)
	}
}
