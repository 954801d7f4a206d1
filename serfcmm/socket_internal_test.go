package serfcmm

import (
	"errors"
	"net"
	"net/netip"
	"testing"
)

// Goal: packets arrive unchanged with the address of their sender, and nothing is sent after Shutdown.
// Method: the sockets of each address family send a packet to themselves.
func TestSocketsOfBothFamilies(t *testing.T) {
	t.Parallel()
	for _, host := range []string{"127.0.0.1", "::1"} {
		t.Run(host, func(t *testing.T) {
			t.Parallel()
			transport, err := listen(t.Context(), netip.AddrPortFrom(netip.MustParseAddr(host), 0))
			if err != nil {
				t.Fatal(err)
			}
			address := transport.(*sockets).udp.LocalAddr().String()
			received := make(chan string, 1) // a buffer, so that the reader can end
			transport.Start(func(packet []byte, from netip.AddrPort) { received <- string(packet) + " from " + from.String() })
			if _, err := transport.WriteTo([]byte("renewal"), address); err != nil {
				t.Error(err)
			} else if got, want := <-received, "renewal from "+address; got != want {
				t.Errorf("got %q, want %q", got, want)
			}
			if err := transport.Shutdown(); err != nil {
				t.Error(err)
			}
			if _, err := transport.WriteTo([]byte("renewal"), address); !errors.Is(err, net.ErrClosed) {
				t.Errorf("sending after Shutdown: got %v, want %v", err, net.ErrClosed)
			}
		})
	}
}
