package main

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"math"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/mdlayher/ethernet"
	"github.com/mdlayher/packet"
	"golang.org/x/net/bpf"
	"golang.org/x/sys/unix"

	"github.com/cssc-ha/cssc/internal/linux/neighbor"
	"github.com/cssc-ha/cssc/internal/wire/addressunit"
)

const (
	// probes is how often the network is asked who uses an address, and probeInterval how long each
	// answer may take. Neighbors answer within a millisecond, and the clients wait meanwhile.
	probes        = 2
	probeInterval = 5 * time.Millisecond
	// pollInterval is the interval for reading the answers to a probe. A blocking read would miss those that another address of the
	// socket has read.
	pollInterval = 500 * time.Microsecond
	// sendLimit bounds one message.
	sendLimit = 100 * time.Millisecond
	// maxPacket bounds a received packet in bytes, and maxHeard the packets that are read at once.
	maxPacket = 256
	maxHeard  = 1024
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
	// filter passes the claims to the addresses whose lastWord is in a range.
	filter(low, high uint32) []bpf.Instruction
	probe(to net.HardwareAddr) (frame, error)
	announcement() (frame, error)
	// parse returns the claim in a packet with its IP address, or zero values.
	parse(received frame) (netip.Addr, claim)
}

func protocolOf(link *net.Interface, ip netip.Addr) protocol {
	if ip.Is6() {
		return ndpProtocol{link, ip}
	}

	return arpProtocol{link, ip}
}

func etherType(ip netip.Addr) ethernet.EtherType {
	if ip.Is6() {
		return ethernet.EtherTypeIPv6
	}

	return ethernet.EtherTypeARP
}

// widen extends a range to a word. It at least doubles it, because the kernel compiles each new filter.
func widen(low, high, word uint32) (uint32, uint32) {
	switch width := high - low; {
	case word < low:
		return min(word, low-min(width, low)), high
	case word > high:
		return low, max(word, high+min(width, math.MaxUint32-high))
	default:
		return low, high
	}
}

// lastWord returns the last 32 bits of an address.
func lastWord(ip netip.Addr) uint32 {
	full := ip.As16()

	return binary.BigEndian.Uint32(full[12:])
}

// socketKey identifies an interface in its current form, and a protocol.
type socketKey struct {
	index          int
	name, hardware string
	is6            bool
}

// socketTable holds the packet sockets. All addresses of an interface and a protocol share one, because the kernel needs about 10 ms to
// close each: with one for each address, the addresses would expire before a killed holder has exited. It is safe for concurrent use.
type socketTable struct {
	mu      sync.Mutex
	sockets map[socketKey]*sharedSocket
}

type sharedSocket struct {
	conn *packet.Conn
	// budget is that of the interface and the protocol, until closeBudget.
	budget      *neighbor.Budget
	closeBudget func()
	// users has an address twice while it passes from one unit to another.
	users []*neighbors
	// readAt is when the packets were last read.
	readAt time.Time
	// low and high are the range of the filter.
	low, high uint32
}

// neighbors sends and receives the claims to one IP address on an Ethernet interface.
type neighbors struct {
	table    *socketTable
	key      socketKey
	socket   *sharedSocket
	protocol protocol
	link     *net.Interface
	ip       netip.Addr
	pacer    pacer

	// received is the claim since the last call of heard. The table's mutex guards it.
	received claim
}

// join opens or shares the socket for an address. pace lacks only its budget.
func (t *socketTable) join(link *net.Interface, ip netip.Addr, pace pacer) (*neighbors, error) {
	key := socketKey{link.Index, link.Name, link.HardwareAddr.String(), ip.Is6()}
	word := lastWord(ip)
	n := &neighbors{table: t, key: key, protocol: protocolOf(link, ip), link: link, ip: ip}
	kind := etherType(ip)
	t.mu.Lock()
	defer t.mu.Unlock()
	s := cmp.Or(t.sockets[key], &sharedSocket{low: word, high: word})
	low, high := widen(s.low, s.high, word)
	filter, err := bpf.Assemble(n.protocol.filter(low, high))
	switch {
	case err != nil:
	case s.conn == nil:
		s.conn, err = packet.Listen(link, packet.Datagram, int(kind), &packet.Config{Filter: filter})
	case low != s.low || high != s.high:
		err = s.conn.SetBPF(filter)
	}
	if err != nil {
		return nil, fmt.Errorf("open a packet socket on %s: %w", link.Name, err)
	}
	if s.budget == nil {
		s.budget, s.closeBudget = neighbor.OpenBudget(neighbor.BudgetPath(addressunit.RunDir, link.Index, uint16(kind)))
	}
	pace.budget = s.budget
	s.low = low
	s.high = high
	s.users = append(s.users, n)
	t.sockets[key] = s
	n.socket = s
	n.pacer = pace

	return n, nil
}

// leave closes the socket after its last user, in the background.
func (n *neighbors) leave() {
	n.table.mu.Lock()
	defer n.table.mu.Unlock()
	n.socket.users = slices.DeleteFunc(n.socket.users, func(other *neighbors) bool { return other == n })
	if len(n.socket.users) == 0 {
		delete(n.table.sockets, n.key)
		n.socket.closeBudget()
		go func() { _ = n.socket.conn.Close() }()
	}
}

// probe calls ask twice, and returns the first machine that claims the address.
func probe(ask func(isFirst bool) error, poll func() (user string)) (string, error) {
	polls := time.Tick(pollInterval)
	for i := range probes {
		if err := ask(i == 0); err != nil {
			return "", err
		}
		// The time of an answer begins after the question, which a busy machine may delay. The last poll follows the deadline.
		for deadline, isOver := time.Now().Add(probeInterval), false; !isOver; {
			isOver = !time.Now().Before(deadline)
			if user := poll(); user != "" {
				return user, nil
			}
			if !isOver {
				<-polls
			}
		}
	}

	return "", nil
}

// isOwn reports whether an interface of this node has the hardware address. Another interface in the same network answers, too.
// A virtual MAC is also that of the last holder.
func isOwn(hardware string) bool {
	all, _ := net.Interfaces() // without a list it counts as another machine

	return slices.ContainsFunc(all, func(one net.Interface) bool {
		return one.HardwareAddr.String() == hardware && !macvlanNames.MatchString(one.Name)
	})
}

// send sends a frame, unless encoding it has failed.
func (n *neighbors) send(message frame, err error) error {
	if err == nil {
		err = n.socket.conn.SetWriteDeadline(time.Now().Add(sendLimit))
	}
	if err == nil {
		_, err = n.socket.conn.WriteTo(message.payload, &packet.Addr{HardwareAddr: message.peer})
	}

	return err
}

// sendFrom sends a frame through another interface, which gives it its hardware address as the source.
func (n *neighbors) sendFrom(link int, message frame) error {
	raw, err := n.socket.conn.SyscallConn()
	if err != nil {
		return err
	}
	kind := binary.NativeEndian.Uint16(binary.BigEndian.AppendUint16(nil, uint16(etherType(n.ip))))
	to := &unix.SockaddrLinklayer{Protocol: kind, Ifindex: link, Halen: hardwareLength}
	copy(to.Addr[:], message.peer)
	failed := raw.Control(func(fd uintptr) { err = unix.Sendto(int(fd), message.payload, unix.MSG_DONTWAIT, to) })

	return cmp.Or(failed, err)
}

// user probes for the address and returns the hardware address in the first claim, or "".
func (n *neighbors) user() (string, error) {
	if !n.pacer.mayTake() {
		return "", errThrottled
	}
	n.heard() // earlier claims are out of date
	ask := func(isFirst bool) error {
		if !isFirst && !n.pacer.mayRepeatProbe() {
			return nil
		}

		return n.send(n.protocol.probe(ethernet.Broadcast))
	}

	return probe(ask, func() string { return n.heard().user })
}

// heard reads the waiting packets without blocking. It returns a claim of another machine since the last call, an answer if there is one.
func (n *neighbors) heard() (heard claim) {
	n.table.mu.Lock()
	defer n.table.mu.Unlock()
	if now := time.Now(); now.Sub(n.socket.readAt) >= pollInterval/2 { // else another address has just done so
		n.socket.readAt = now
		n.socket.receive(n.protocol)
	}
	heard = n.received
	n.received = claim{}

	return heard
}

func (s *sharedSocket) receive(p protocol) {
	raw, err := s.conn.SyscallConn()
	if err != nil {
		return
	}
	_ = raw.Control(func(fd uintptr) {
		var buffer [maxPacket]byte
		for range maxHeard {
			length, from, err := unix.Recvfrom(int(fd), buffer[:], unix.MSG_DONTWAIT)
			source, ok := from.(*unix.SockaddrLinklayer)
			if err != nil || !ok {
				return
			}
			s.deliver(p.parse(frame{source.Addr[:hardwareLength], buffer[:length]}))
		}
	})
}

// deliver passes a claim to the users that it concerns.
func (s *sharedSocket) deliver(ip netip.Addr, found claim) {
	for _, n := range s.users {
		if n.ip == ip && !n.received.isAnswer && found != n.received && !isOwn(found.user) {
			n.received = found
		}
	}
}
