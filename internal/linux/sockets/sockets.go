// Package sockets lists the TCP sockets of this network namespace by sock_diag(7), which needs no privilege. /proc/net/tcp and package
// netlink walk the table of all connections even for the listening sockets, which takes milliseconds if it is empty.
package sockets

import (
	"encoding/binary"
	"errors"
	"net/netip"
	"slices"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/cssc-ha/cssc/internal/base/lists"
)

// Socket is a TCP socket.
type Socket struct {
	Address netip.AddrPort
	// Cookie is unique in this boot. Group is the inode of the control group in which the socket was created, or 0 before Linux 5.8.
	Cookie, Group uint64
	// Inode is 0 while no process has the socket. Queued counts the connections that a listening one has yet to accept.
	// Its queue is full when they exceed MaxQueued.
	Inode, Queued, MaxQueued uint32
	// User has created it.
	User uint32

	isEstablished bool
}

// Listening returns the sockets that listen, those of IPv4 first.
func Listening() ([]Socket, error) { return list(1<<unix.BPF_TCP_LISTEN, 0) }

// Waiting returns the cookies of the connections to a port that nobody has accepted yet, in ascending order.
// hasClient is false if the other side has closed all of them.
func Waiting(port uint16) (cookies []uint64, hasClient bool, _ error) {
	found, err := list(1<<unix.BPF_TCP_ESTABLISHED|1<<unix.BPF_TCP_CLOSE_WAIT, port)
	found = lists.Filter(found, func(s Socket) bool { return s.Inode == 0 })
	cookies = lists.Map(found, func(s Socket) uint64 { return s.Cookie })
	slices.Sort(cookies)

	return cookies, slices.ContainsFunc(found, func(s Socket) bool { return s.isEstablished }), err
}

// list sends a struct inet_diag_req, which unlike its successor asks for both families at once.
func list(states uint32, port uint16) (found []Socket, _ error) {
	const getSockets, size, portAt, statesAt = 18, unix.NLMSG_HDRLEN + 60, unix.NLMSG_HDRLEN + 4, unix.NLMSG_HDRLEN + 52
	fd, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_RAW|unix.SOCK_CLOEXEC, unix.NETLINK_SOCK_DIAG)
	if err != nil {
		return nil, err
	}
	defer func() { _ = unix.Close(fd) }()
	buffer := make([]byte, 8192)
	header := unix.NlMsghdr{Len: size, Type: getSockets, Flags: unix.NLM_F_REQUEST | unix.NLM_F_DUMP}
	_, _ = binary.Encode(buffer, binary.NativeEndian, header) // it fits
	binary.BigEndian.PutUint16(buffer[portAt:], port)
	binary.NativeEndian.PutUint32(buffer[statesAt:], states)
	for _, err = unix.Write(fd, buffer[:size]); err == nil; {
		var length int
		var replies []syscall.NetlinkMessage
		if length, err = unix.Read(fd, buffer); err == nil {
			replies, err = syscall.ParseNetlinkMessage(buffer[:length])
		}
		for _, reply := range replies {
			switch {
			case reply.Header.Type == getSockets:
				found = append(found, parse(reply.Data))
			case reply.Header.Type == unix.NLMSG_DONE && binary.NativeEndian.Uint32(reply.Data) == 0:
				slices.SortStableFunc(found, func(a, b Socket) int { return a.Address.Addr().BitLen() - b.Address.Addr().BitLen() })

				return found, nil
			default:
				err = errors.New("the kernel does not list its TCP sockets")
			}
		}
	}

	return nil, err
}

// parse reads a struct inet_diag_msg and its attributes.
func parse(reply []byte) Socket {
	const stateAt, portAt, addressAt, cookieAt, queueAt, maxQueueAt, userAt, inodeAt = 1, 4, 8, 44, 56, 60, 64, 68
	const size, groupAttribute = 72, 21
	host := binary.NativeEndian
	ip := netip.AddrFrom16([16]byte(reply[addressAt:])).Unmap()
	if reply[0] == unix.AF_INET {
		ip = netip.AddrFrom4([4]byte(reply[addressAt:]))
	}
	socket := Socket{
		Address: netip.AddrPortFrom(ip, binary.BigEndian.Uint16(reply[portAt:])), Cookie: host.Uint64(reply[cookieAt:]),
		Inode: host.Uint32(reply[inodeAt:]), Queued: host.Uint32(reply[queueAt:]), MaxQueued: host.Uint32(reply[maxQueueAt:]),
		User: host.Uint32(reply[userAt:]), isEstablished: reply[stateAt] == unix.BPF_TCP_ESTABLISHED,
	}
	for at := size; at < len(reply); at += (int(host.Uint16(reply[at:])) + 3) &^ 3 {
		if host.Uint16(reply[at+2:]) == groupAttribute {
			socket.Group = host.Uint64(reply[at+4:])
		}
	}

	return socket
}
