package main

import (
	"encoding/binary"
	"errors"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"

	"github.com/cssc-ha/cssc/agent/address"
)

// resetTimeout bounds one pass over the connections, well below TimeoutStopSec= of the unit.
const resetTimeout = time.Second

// release removes an address and resets its TCP connections. They could never continue, but a server that stops gracefully would
// wait for them. The first pass still reaches the clients; the second one ends the connections that were opened meanwhile.
func (k *kernel) release(ip netip.Addr, link int) error {
	if !k.resetsConnections {
		return k.remove(ip, link)
	}
	entries, _ := address.Find(ip)
	if slices.ContainsFunc(entries, func(e address.Entry) bool { return e.LinkIndex != link || !e.IsSingle() }) {
		return k.remove(ip, link) // the node keeps the address in another entry
	}
	resetConnections(ip)
	defer resetConnections(ip)

	return k.remove(ip, link)
}

// resetConnections aborts the TCP connections with this local address. It does nothing without CONFIG_INET_DIAG_DESTROY.
func resetConnections(ip netip.Addr) {
	socket, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_RAW|unix.SOCK_CLOEXEC, unix.NETLINK_SOCK_DIAG)
	if err != nil {
		return
	}
	defer func() { _ = unix.Close(socket) }()
	diag, end := &kernel{socket: socket}, time.Now().Add(resetTimeout)
	for _, domain := range slices.Compact([]uint8{family(ip), unix.AF_INET6}) { // an IPv6 socket also accepts IPv4 clients
		all, _ := netlink.SocketDiagTCP(domain)
		for _, one := range all {
			local, _ := netip.AddrFromSlice(one.ID.Source)
			if local.Unmap() != ip || one.State == netlink.TCP_LISTEN || one.State == netlink.TCP_TIME_WAIT {
				continue
			}
			if err := diag.change(nl.SOCK_DESTROY, 0, newDestroyRequest(one)); errors.Is(err, unix.EOPNOTSUPP) || time.Now().After(end) {
				return
			}
		}
	}
}

// destroyRequest is a struct inet_diag_req_v2. Package netlink has one only for IPv4.
type destroyRequest []byte

func newDestroyRequest(s *netlink.Socket) destroyRequest {
	field := func(ip net.IP) []byte {
		if s.Family == unix.AF_INET {
			return append(slices.Clone(ip.To4()), make([]byte, net.IPv6len-net.IPv4len)...)
		}

		return ip.To16()
	}
	data := []byte{s.Family, unix.IPPROTO_TCP, 0, 0, 0, 0, 0, 0} // no extensions and no states
	data = binary.BigEndian.AppendUint16(data, s.ID.SourcePort)
	data = binary.BigEndian.AppendUint16(data, s.ID.DestinationPort)
	data = slices.Concat(data, field(s.ID.Source), field(s.ID.Destination))
	for _, number := range []uint32{s.ID.Interface, s.ID.Cookie[0], s.ID.Cookie[1]} {
		data = binary.NativeEndian.AppendUint32(data, number)
	}

	return data
}

// Len implements nl.NetlinkRequestData.
func (r destroyRequest) Len() int { return len(r) }

// Serialize implements nl.NetlinkRequestData.
func (r destroyRequest) Serialize() []byte { return r }
