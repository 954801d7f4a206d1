package main

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"slices"
	"time"

	"github.com/mdlayher/ethernet"
	"github.com/mdlayher/packet"
	"github.com/vishvananda/netlink"
	"golang.org/x/net/bpf"
	"golang.org/x/sys/unix"
)

const (
	// probes is how often the network is asked who uses an address, and probeInterval how long each
	// answer may take. Neighbors answer within a millisecond, and the clients wait meanwhile.
	probes        = 2
	probeInterval = 5 * time.Millisecond
	// shortInterval is how long an answer may take after one of at most maxKnown known neighbors has answered.
	shortInterval = 2 * time.Millisecond
	maxKnown      = 3
	// lateReads bounds the reads after one question, and lateInterval each one after the first.
	lateReads    = 5
	lateInterval = time.Millisecond
	// sendLimit bounds one message.
	sendLimit = 100 * time.Millisecond
	// maxPacket bounds a received packet in bytes, and maxHeard the packets that are read between two renewals.
	maxPacket = 256
	maxHeard  = 256
	// hardwareLength is the length of an Ethernet address.
	hardwareLength = 6
)

// claim says that a machine has an IP address.
type claim struct {
	// user is the hardware address of the machine, or "" if there is no claim.
	user string
	// isAnswer reports that a probe has caused the claim.
	isAnswer bool
}

// frame is a packet with the hardware address of its destination or source.
type frame struct {
	peer    net.HardwareAddr
	payload []byte
}

// protocol encodes ARP or neighbor discovery for one IP address.
type protocol interface {
	// filter keeps unrelated packets from waking the process.
	filter() []bpf.Instruction
	probe(to net.HardwareAddr) (frame, error)
	announcement() (frame, error)
	// parse returns the claim in a packet with its IP address, or zero values.
	parse(received frame) (netip.Addr, claim)
}

// lastWord returns the last 32 bits of an address.
func lastWord(ip netip.Addr) uint32 {
	full := ip.As16()

	return binary.BigEndian.Uint32(full[12:])
}

// neighbors is a packet socket for the claims to one IP address on an Ethernet interface.
type neighbors struct {
	conn     *packet.Conn
	protocol protocol
	link     *net.Interface
	ip       netip.Addr
	// known are neighbors that are asked for their own addresses, each with the address of this node in its network. The first answer
	// shows how long answers take, and sets answered.
	known    map[netip.Addr]netip.Addr
	answered bool
	buffer   [maxPacket]byte
}

// openNeighbors opens the socket for the protocol of the address.
func openNeighbors(link *net.Interface, ip netip.Addr) (*neighbors, error) {
	n, kind := &neighbors{protocol: arpProtocol{link, ip}, link: link, ip: ip}, ethernet.EtherTypeARP
	if ip.Is6() {
		n.protocol, kind = ndpProtocol{link, ip}, ethernet.EtherTypeIPv6
	}
	filter, err := bpf.Assemble(n.protocol.filter())
	if err == nil {
		n.conn, err = packet.Listen(link, packet.Datagram, int(kind), &packet.Config{Filter: filter})
	}
	if err != nil {
		return nil, fmt.Errorf("open a packet socket on %s: %w", link.Name, err)
	}

	return n, nil
}

// probe sends a question and reads answers until one names a user. It repeats the question. interval returns how long the next
// answer may take.
func probe(ask func() error, interval func() time.Duration, setDeadline func(time.Time) error, read func() (user string, err error)) (string, error) {
	for range probes {
		if err := errors.Join(setDeadline(time.Now().Add(sendLimit)), ask()); err != nil {
			return "", err
		}
		// The time of an answer begins after the question, which a busy machine may delay. It may also let this process
		// wait until the time is over. Then an answer can be there already, so it reads again.
		for wait, reads := interval(), 0; wait > 0 && reads < lateReads; reads++ {
			deadline := time.Now().Add(wait)
			if err := setDeadline(deadline); err != nil {
				return "", err
			}
			user, err := readUser(read)
			if !errors.Is(err, os.ErrDeadlineExceeded) {
				return user, err
			}
			if wait = lateInterval; time.Since(deadline) < lateInterval {
				wait = 0
			}
		}
	}

	return "", nil
}

// isOwn reports whether an interface of this node has the hardware address. Another interface in the same network answers, too.
func isOwn(hardware string) bool {
	all, _ := net.Interfaces() // without a list it counts as another machine

	return slices.ContainsFunc(all, func(one net.Interface) bool { return one.HardwareAddr.String() == hardware })
}

// readUser reads answers until one names a user.
func readUser(read func() (user string, err error)) (string, error) {
	for {
		if user, err := read(); err != nil || user != "" {
			return user, err
		}
	}
}

// findKnown selects neighbors with which the kernel has spoken, such as other nodes of the cluster.
func (n *neighbors) findKnown() {
	n.known, n.answered = map[netip.Addr]netip.Addr{}, false
	all, _ := netlink.NeighList(n.link.Index, netlink.FAMILY_V4) // without any, answers get more time
	addresses, _ := n.link.Addrs()
	const spoken = netlink.NUD_REACHABLE | netlink.NUD_STALE | netlink.NUD_DELAY | netlink.NUD_PROBE
	for _, one := range all {
		ip, ok := netip.AddrFromSlice(one.IP)
		if ip = ip.Unmap(); !ok || ip == n.ip || one.State&spoken == 0 || len(n.known) == maxKnown {
			continue
		}
		for _, address := range addresses {
			if own, err := netip.ParsePrefix(address.String()); err == nil && own.Addr() != n.ip && own.Contains(ip) {
				n.known[ip] = own.Addr()
			}
		}
	}
}

// askAll probes for the address, and asks the known neighbors for theirs.
func (n *neighbors) askAll() error {
	err := n.send(n.protocol.probe(ethernet.Broadcast))
	for ip, own := range n.known {
		if err == nil && !n.answered {
			err = n.send(arpProtocol{link: n.link}.request(ethernet.Broadcast, own, ip))
		}
	}

	return err
}

// interval returns how long an answer may take.
func (n *neighbors) interval() time.Duration {
	if n.answered {
		return shortInterval
	}

	return probeInterval
}

// send sends a frame, unless encoding it has failed.
func (n *neighbors) send(message frame, err error) error {
	if err == nil {
		err = n.conn.SetWriteDeadline(time.Now().Add(sendLimit))
	}
	if err == nil {
		_, err = n.conn.WriteTo(message.payload, &packet.Addr{HardwareAddr: message.peer})
	}

	return err
}

// user probes for the address and returns the hardware address in the first claim, or "".
func (n *neighbors) user() (string, error) {
	n.heard() // earlier claims are out of date
	if n.ip.Is4() {
		n.findKnown()
	}

	return probe(n.askAll, n.interval, n.conn.SetReadDeadline, n.read)
}

// read waits for one packet and returns the other machine that claims the address in it, or "". The first answer of a known
// neighbor ends the wait after the first probe.
func (n *neighbors) read() (string, error) {
	length, from, err := n.conn.ReadFrom(n.buffer[:])
	if err != nil {
		return "", err
	}
	ip, found := n.protocol.parse(frame{from.(*packet.Addr).HardwareAddr, n.buffer[:length]})
	if _, known := n.known[ip]; known && found.isAnswer && !n.answered {
		n.answered = true
		_ = n.conn.SetReadDeadline(time.Now())
	}
	if ip != n.ip || isOwn(found.user) {
		return "", nil
	}

	return found.user, nil
}

// heard reads the waiting packets without blocking. It returns a claim of another machine, an answer if there is one.
func (n *neighbors) heard() (heard claim) {
	raw, err := n.conn.SyscallConn()
	if err != nil {
		return claim{}
	}
	_ = raw.Control(func(fd uintptr) {
		for range maxHeard {
			length, from, err := unix.Recvfrom(int(fd), n.buffer[:], unix.MSG_DONTWAIT)
			source, ok := from.(*unix.SockaddrLinklayer)
			if err != nil || !ok {
				return
			}
			ip, found := n.protocol.parse(frame{source.Addr[:hardwareLength], n.buffer[:length]})
			if ip == n.ip && !heard.isAnswer && found != heard && !isOwn(found.user) {
				heard = found
			}
		}
	})

	return heard
}
