//go:build integration

package serfcmm

import (
	"errors"
	"net/netip"
	"runtime"
	"testing"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
)

// Goal: a full send buffer drops packets and does not block the sender, which also sends the renewals of the lease.
// Method: packets for a host that does not answer ARP, in a new network namespace. The kernel keeps them for three seconds.
func TestFullSendBufferDropsPackets(t *testing.T) {
	t.Parallel()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	runtime.LockOSThread() // never unlocked, so that the thread and its namespace end with the test
	must(unix.Unshare(unix.CLONE_NEWNET))
	near := &netlink.Veth{Name: "near", PeerName: "far"}
	must(netlink.LinkAdd(near))
	far, err := netlink.LinkByName(near.PeerName)
	must(err)
	address, err := netlink.ParseAddr("192.0.2.1/24")
	must(err)
	must(errors.Join(netlink.AddrAdd(near, address), netlink.LinkSetUp(far), netlink.LinkSetUp(near)))
	transport, err := listen(t.Context(), netip.MustParseAddrPort("192.0.2.1:7946"))
	must(err)
	defer func() { _ = transport.Shutdown() }()
	must(transport.(*sockets).udp.SetWriteBuffer(1)) // the kernel's minimum, which holds a few packets
	for range 20 {
		if _, err = transport.WriteTo(make([]byte, 1000), "192.0.2.2:7946"); err != nil {
			break
		}
	}
	if !errors.Is(err, unix.EAGAIN) {
		t.Errorf("got %v, want %v", err, unix.EAGAIN)
	}
}
