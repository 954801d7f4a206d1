package main

import (
	"cmp"
	"encoding/binary"
	"errors"
	"math"
	"net/netip"
	"slices"
	"time"

	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/linux/ifaddr"
)

// resetTimeout bounds one pass over the connections. Two long ones fit into TimeoutStopSec= of the unit.
const resetTimeout = 2 * time.Second

// These are from linux/inet_diag.h.
const (
	// listBothFamilies is TCPDIAG_GETSOCK. Its successor takes one family, and the kernel visits all sockets for each request.
	listBothFamilies = 18
	// filterAttribute is INET_DIAG_REQ_BYTECODE, jump is INET_DIAG_BC_JMP, and matchSource is INET_DIAG_BC_S_COND.
	filterAttribute = 1
	jump            = 1
	matchSource     = 7
	// socketIDAt and socketIDLength locate the struct inet_diag_sockid in a request and in a reply.
	socketIDAt     = 4
	socketIDLength = 48
)

// manyConnections take about 10 ms to reset.
const manyConnections = 1000

// reset ends the TCP connections of addresses that are about to go, if they are so many that release would keep the clients waiting.
func (k *kernel) reset(all []request) {
	entries, _ := k.entries(k.now()) // without them, no address is kept
	if open := listConnections(k.resettable(all, entries)...); len(open) > manyConnections {
		abort(open)
	}
}

// resettable leaves out the addresses that the node also has in another way.
func (k *kernel) resettable(all []request, entries []ifaddr.Entry) []netip.Addr {
	return lists.FilterMap(all, func(r request) (netip.Addr, bool) {
		isKept := func(one ifaddr.Entry) bool {
			return one.Addr() == r.IP.Addr() && (one.Link != r.Link || !r.isOwn(one))
		}

		return r.IP.Addr(), r.Link != 0 && k.resetsConnections && !slices.ContainsFunc(entries, isKept)
	})
}

// release removes addresses and resets their TCP connections. Those could never continue, but a server that stops gracefully would wait for
// them. Only an address that is still there can tell its clients. It first stops receiving, so that they reconnect to the next master.
func (k *kernel) release(all []request) (err error) {
	entries, _ := k.entries(k.now()) // the addresses must go in any case
	ips := k.resettable(all, entries)
	for _, ip := range ips {
		_ = k.removeLocalRoute(ip) // it fails in a VRF, and the last reset then ends the new connections
	}
	resetConnections(ips...)
	for _, r := range slices.Backward(all) { // the removal of the first of a network restores the routes of the others
		if r.Link != 0 {
			err = cmp.Or(k.remove(&r, entries), err)
		}
	}
	resetConnections(ips...)
	if slices.ContainsFunc(all, func(r request) bool { return r.MAC != "" }) {
		err = errors.Join(err, k.macvlans.sweep())
	}

	return err
}

// removeLocalRoute makes the kernel deliver no packet to an address. It still sends from it.
func (k *kernel) removeLocalRoute(ip netip.Addr) error {
	message := &nl.RtMsg{
		Family: family(ip), Dst_len: uint8(ip.BitLen()), Table: unix.RT_TABLE_LOCAL, Scope: unix.RT_SCOPE_NOWHERE, Type: unix.RTN_LOCAL,
	}

	return k.change(unix.RTM_DELROUTE, 0, message, nl.NewRtAttr(unix.RTA_DST, ip.AsSlice()))
}

// isDeaf reports whether a stop was killed after removeLocalRoute.
func isDeaf(ip netip.Addr) bool {
	routes, err := netlink.RouteGet(ip.AsSlice())

	return err != nil || len(routes) == 0 || routes[0].Type != unix.RTN_LOCAL
}

// resetConnections aborts the TCP connections with these local addresses. It does nothing without CONFIG_INET_DIAG_DESTROY.
func resetConnections(ips ...netip.Addr) { abort(listConnections(ips...)) }

func abort(connections [][]byte) {
	if len(connections) == 0 {
		return
	}
	socket, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_RAW|unix.SOCK_CLOEXEC, unix.NETLINK_SOCK_DIAG)
	if err != nil {
		return
	}
	defer func() { _ = unix.Close(socket) }()
	diag := &kernel{socket: socket}
	end := time.Now().Add(resetTimeout)
	for _, one := range connections {
		head := []byte{one[0], unix.IPPROTO_TCP, 0, 0, 0, 0, 0, 0} // of a struct inet_diag_req_v2, without extensions and states
		err := diag.change(nl.SOCK_DESTROY, 0, rawData(slices.Concat(head, one[socketIDAt:socketIDAt+socketIDLength])))
		if errors.Is(err, unix.EOPNOTSUPP) || time.Now().After(end) {
			return
		}
	}
}

// listConnections returns a struct inet_diag_msg for each TCP connection with one of these local addresses. The kernel selects them, and
// includes the IPv4 clients of IPv6 sockets.
func listConnections(ips ...netip.Addr) [][]byte {
	if len(ips) == 0 {
		return nil
	}
	const states = math.MaxUint32 &^ (1<<netlink.TCP_LISTEN | 1<<netlink.TCP_TIME_WAIT)
	head := binary.NativeEndian.AppendUint32(make([]byte, socketIDAt+socketIDLength), states) // a struct inet_diag_req
	head = binary.NativeEndian.AppendUint32(head, 0)
	// A jump to the end of the program accepts a socket, and a jump beyond it rejects it. A match continues with a jump to the end,
	// and a mismatch skips that jump. The program is built from its end.
	var program []byte
	for _, ip := range ips {
		if len(program) > 0 {
			program = append(binary.NativeEndian.AppendUint16([]byte{jump, 4}, uint16(4+len(program))), program...)
		}
		condition := binary.NativeEndian.AppendUint32([]byte{family(ip), uint8(ip.BitLen()), 0, 0}, math.MaxUint32) // with any port
		length := uint8(4 + len(condition) + ip.BitLen()/8)
		program = slices.Concat(binary.NativeEndian.AppendUint16([]byte{matchSource, length}, uint16(length)+4), condition, ip.AsSlice(), program)
	}
	request := nl.NewNetlinkRequest(listBothFamilies, unix.NLM_F_DUMP)
	request.Data = []nl.NetlinkRequestData{rawData(head), nl.NewRtAttr(filterAttribute, program)}
	all, _ := request.Execute(unix.NETLINK_SOCK_DIAG, listBothFamilies) // without the list, connections end by their timeouts

	return slices.DeleteFunc(all, func(one []byte) bool { return len(one) < socketIDAt+socketIDLength })
}

// rawData is a part of a netlink request for which package netlink has no type.
type rawData []byte

// Len implements nl.NetlinkRequestData.
func (r rawData) Len() int { return len(r) }

// Serialize implements nl.NetlinkRequestData.
func (r rawData) Serialize() []byte { return r }
