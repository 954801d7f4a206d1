package main

import (
	"encoding/binary"
	"errors"
	"math"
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

// These are from linux/inet_diag.h.
const (
	// listBothFamilies is TCPDIAG_GETSOCK. Its successor takes one family, and the kernel visits all sockets for each request.
	listBothFamilies = 18
	// filterAttribute is INET_DIAG_REQ_BYTECODE, and matchSource is INET_DIAG_BC_S_COND.
	filterAttribute = 1
	matchSource     = 7
	// socketIDAt and socketIDLength locate the struct inet_diag_sockid in a request and in a reply.
	socketIDAt     = 4
	socketIDLength = 48
)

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
	for _, one := range listConnections(ip) {
		head := []byte{one[0], unix.IPPROTO_TCP, 0, 0, 0, 0, 0, 0} // of a struct inet_diag_req_v2, without extensions and states
		err := diag.change(nl.SOCK_DESTROY, 0, rawData(slices.Concat(head, one[socketIDAt:socketIDAt+socketIDLength])))
		if errors.Is(err, unix.EOPNOTSUPP) || time.Now().After(end) {
			return
		}
	}
}

// listConnections returns a struct inet_diag_msg for each TCP connection with this local address. The kernel selects them, and
// includes the IPv4 clients of IPv6 sockets.
func listConnections(ip netip.Addr) [][]byte {
	const states = math.MaxUint32 &^ (1<<netlink.TCP_LISTEN | 1<<netlink.TCP_TIME_WAIT)
	head := binary.NativeEndian.AppendUint32(make([]byte, socketIDAt+socketIDLength), states) // a struct inet_diag_req
	head = binary.NativeEndian.AppendUint32(head, 0)
	condition := binary.NativeEndian.AppendUint32([]byte{family(ip), uint8(ip.BitLen()), 0, 0}, math.MaxUint32) // with any port
	condition = append(condition, ip.AsSlice()...)
	// A jump to the end of the program accepts a socket, and a jump beyond it rejects it.
	length := uint8(4 + len(condition))
	operation := binary.NativeEndian.AppendUint16([]byte{matchSource, length}, uint16(length)+4)
	request := nl.NewNetlinkRequest(listBothFamilies, unix.NLM_F_DUMP)
	request.Data = []nl.NetlinkRequestData{rawData(head), nl.NewRtAttr(filterAttribute, append(operation, condition...))}
	all, _ := request.Execute(unix.NETLINK_SOCK_DIAG, listBothFamilies) // without the list, connections end by their timeouts

	return slices.DeleteFunc(all, func(one []byte) bool { return len(one) < socketIDAt+socketIDLength })
}

// rawData is a part of a netlink request for which package netlink has no type.
type rawData []byte

// Len implements nl.NetlinkRequestData.
func (r rawData) Len() int { return len(r) }

// Serialize implements nl.NetlinkRequestData.
func (r rawData) Serialize() []byte { return r }
