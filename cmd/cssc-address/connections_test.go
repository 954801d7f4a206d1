//go:build integration

package main

import (
	"errors"
	"net"
	"net/netip"
	"runtime"
	"syscall"
	"testing"
	"time"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
)

// TestOnlyConnectionsToTheAddressAreReset has a network of its own, with servers of both families. The listeners and the connections
// to other addresses must stay.
func TestOnlyConnectionsToTheAddressAreReset(t *testing.T) {
	runtime.LockOSThread() // the thread ends with the test
	if err := unix.Unshare(unix.CLONE_NEWNET); err != nil {
		t.Fatal(err)
	}
	loopback := &netlink.Device{Index: 1}
	second, _ := netlink.ParseAddr("2001:db8::1/128")
	second.Flags = unix.IFA_F_NODAD
	if err := errors.Join(netlink.LinkSetUp(loopback), netlink.AddrAdd(loopback, second)); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ network, reset, other string }{
		{"tcp4", "127.0.0.2", "127.0.0.1"}, {"tcp", "127.0.0.2", "127.0.0.1"}, {"tcp", "2001:db8::1", "::1"},
	} {
		listener, err := net.ListenTCP(c.network, nil)
		if err != nil {
			t.Fatal(err)
		}
		client, server := connect(t, listener, c.reset)
		otherClient, otherServer := connect(t, listener, c.other)
		if listed := len(listConnections(netip.MustParseAddr(c.reset))); listed == 0 || listed > 2 { // an IPv6 client has it, too
			t.Errorf("%v: the kernel has listed %d sockets, want only those of the connection", c, listed)
		}
		resetConnections(netip.MustParseAddr("2001:db8::9"), netip.MustParseAddr(c.reset), netip.MustParseAddr("127.0.0.9"))
		if _, err := server.Read(make([]byte, 1)); !errors.Is(err, syscall.ECONNABORTED) && !errors.Is(err, syscall.ECONNRESET) {
			t.Errorf("%v: the server got %v, want the end of the connection", c, err)
		}
		if _, err := client.Read(make([]byte, 1)); !errors.Is(err, syscall.ECONNABORTED) && !errors.Is(err, syscall.ECONNRESET) {
			t.Errorf("%v: the client got %v, want the end of the connection", c, err)
		}
		_, _ = otherClient.Write([]byte{0})
		if _, err := otherServer.Read(make([]byte, 1)); err != nil {
			t.Errorf("%v: the connection to another address got %v", c, err)
		}
		connect(t, listener, c.reset)
		resetConnections(netip.MustParseAddr(c.reset))
		_ = listener.Close()
	}
}

func connect(t *testing.T, listener *net.TCPListener, ip string) (client, server net.Conn) {
	t.Helper()
	to := netip.AddrPortFrom(netip.MustParseAddr(ip), netip.MustParseAddrPort(listener.Addr().String()).Port())
	client, err := net.DialTCP("tcp", nil, net.TCPAddrFromAddrPort(to))
	if err == nil {
		server, err = listener.Accept()
	}
	if err != nil {
		t.Fatal(err)
	}
	for _, conn := range []net.Conn{client, server} {
		_ = conn.SetDeadline(time.Now().Add(10 * time.Second))
		t.Cleanup(func() { _ = conn.Close() })
	}

	return client, server
}
