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

	"github.com/cssc-ha/cssc/internal/linux/ifaddr"
)

// resetTimeout bounds one pass over the connections, well below TimeoutStopSec= of the unit.
const resetTimeout = time.Second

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

// release removes addresses and resets their TCP connections. Those could never continue, but a server that stops gracefully would
// wait for them. The first pass still reaches the clients; the second one ends the connections that were opened meanwhile.
func (k *kernel) release(all []request) (err error) {
	entries, _ := k.entries(k.now()) // the addresses must go in any case
	held := slices.DeleteFunc(slices.Clone(all), func(r request) bool { return r.Link == 0 })
	var reset []netip.Addr
	for i := range held {
		r := &held[i]
		isKept := func(one ifaddr.Entry) bool {
			return one.Addr() == r.IP.Addr() && (one.Link != r.Link || !r.isOwn(one))
		}
		if k.resetsConnections && !slices.ContainsFunc(entries, isKept) {
			reset = append(reset, r.IP.Addr())
		}
	}
	resetConnections(reset...)
	for i := range held {
		err = cmp.Or(k.remove(&held[i], entries), err)
	}
	resetConnections(reset...)
	if slices.ContainsFunc(all, func(r request) bool { return r.MAC != "" }) {
		err = errors.Join(err, k.macvlans.sweep())
	}

	return err
}

// resetConnections aborts the TCP connections with these local addresses. It does nothing without CONFIG_INET_DIAG_DESTROY.
func resetConnections(ips ...netip.Addr) {
	if len(ips) == 0 {
		return
	}
	socket, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_RAW|unix.SOCK_CLOEXEC, unix.NETLINK_SOCK_DIAG)
	if err != nil {
		return
	}
	defer func() { _ = unix.Close(socket) }()
	diag := &kernel{socket: socket}
	end := time.Now().Add(resetTimeout)
	for _, one := range listConnections(ips...) {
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
