package main

import (
	"cmp"
	"encoding/binary"
	"errors"
	"net"
	"net/netip"
	"slices"

	"github.com/mdlayher/packet"
	"github.com/vishvananda/netlink"
	"golang.org/x/net/bpf"
	"golang.org/x/sys/unix"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/lease"
	"github.com/cssc-ha/cssc/internal/decide/portwatch"
	"github.com/cssc-ha/cssc/internal/linux/neighbor"
)

const (
	// maxPacket bounds a received packet in bytes, and maxHeard the packets that are read at once.
	maxPacket = 256
	maxHeard  = 1024
	// spareSlots is the part of limits.arp_rate that the check leaves for the start of an address.
	spareSlots = 2
)

// portSocket sends and receives ARP or neighbor discovery on one Ethernet interface. Nothing wakes the process for a packet.
type portSocket struct {
	link     net.Interface
	protocol portProtocol
	conn     *packet.Conn
	// isHearingAll means that the filter also passes the requests of ordinary machines.
	isHearingAll bool

	budget      *neighbor.Budget
	closeBudget func()
	clock       lease.Clock

	// own are this node's addresses on the interface. excluded are all of its addresses, those of the cluster, and nobody.
	own      []netip.Prefix
	excluded map[netip.Addr]bool
	// nobody is the target of a greeting.
	nobody netip.Addr
}

// renew returns a socket for the interface as it is now, which may be s. It returns nil if the interface has no ARP, or if this node has
// no address of its own there: a machine that is just testing its address takes a request without a sender for a conflict.
func (s *portSocket) renew(name string, check *config.HealthCheck, rateDir string) *portSocket {
	found, err := netlink.LinkByName(name)
	if err != nil || found.Attrs().EncapType != "ether" || found.Attrs().RawFlags&unix.IFF_NOARP != 0 {
		s.close()

		return nil
	}
	link := net.Interface{Index: found.Attrs().Index, Name: name, HardwareAddr: found.Attrs().HardwareAddr}
	if s == nil || s.link.Index != link.Index || !slices.Equal(s.link.HardwareAddr, link.HardwareAddr) {
		s.close()
		s = &portSocket{link: link, protocol: protocolOf(check.Network.Addr()), nobody: check.Network.Masked().Addr()}
	}
	s.readAddresses(check.Ignored)
	if len(s.own) == 0 || s.conn == nil && s.open(rateDir) != nil {
		s.close()

		return nil
	}

	return s
}

func (s *portSocket) open(rateDir string) error {
	filter, err := bpf.Assemble(s.protocol.filter(true))
	if err != nil {
		return err
	}
	if s.conn, err = packet.Listen(&s.link, packet.Datagram, int(s.protocol.etherType()), &packet.Config{Filter: filter}); err != nil {
		return err
	}
	s.isHearingAll = true
	s.budget, s.closeBudget = neighbor.OpenBudget(neighbor.BudgetPath(rateDir, s.link.Index, s.protocol.etherType()))

	return nil
}

func (s *portSocket) close() {
	if s != nil && s.conn != nil {
		_ = s.conn.Close()
		s.closeBudget()
	}
}

func (s *portSocket) family() int {
	if s.nobody.Is6() {
		return netlink.FAMILY_V6
	}

	return netlink.FAMILY_V4
}

func addressOf(ip net.IP) netip.Addr {
	address, _ := netip.AddrFromSlice(ip) // the zero value is not valid

	return address.Unmap()
}

// readAddresses keeps the last list if the addresses change while the kernel lists them.
func (s *portSocket) readAddresses(ofCluster []netip.Addr) {
	all, err := netlink.AddrList(nil, s.family())
	if err != nil {
		return
	}
	s.own = nil
	s.excluded = map[netip.Addr]bool{s.nobody: true}
	for _, ip := range ofCluster {
		s.excluded[ip] = true
	}
	for _, one := range all {
		ip := addressOf(one.IP)
		if bits, _ := one.Mask.Size(); one.LinkIndex == s.link.Index && !s.excluded[ip] && s.isLocal(ip) {
			s.own = append(s.own, netip.PrefixFrom(ip, bits))
		}
	}
	for _, one := range all {
		s.excluded[addressOf(one.IP)] = true
	}
}

// mayLearn reports whether the address can be that of another machine in a network of the interface.
func (s *portSocket) mayLearn(ip netip.Addr) bool {
	return !s.excluded[ip] && slices.ContainsFunc(s.own, func(own netip.Prefix) bool { return own.Contains(ip) })
}

// routeTo asks the kernel for one route through the interface, since all of them could be a million. It is zero if there is none.
func (s *portSocket) routeTo(ip netip.Addr) netlink.Route {
	routes, err := netlink.RouteGetWithOptions(ip.AsSlice(), &netlink.RouteGetOptions{OifIndex: s.link.Index})
	if err != nil || len(routes) == 0 {
		return netlink.Route{}
	}

	return routes[0]
}

// isLocal reports whether the address is on the interface now, and ready for use.
func (s *portSocket) isLocal(ip netip.Addr) bool { return s.routeTo(ip).Type == unix.RTN_LOCAL }

// gateway returns the default gateway of the interface, which is not valid if there is none.
func (s *portSocket) gateway() netip.Addr {
	if route := s.routeTo(s.protocol.distant()); route.LinkIndex == s.link.Index && !s.excluded[addressOf(route.Gw)] {
		return addressOf(route.Gw)
	}

	return netip.Addr{}
}

// listNeighbors passes on the machines with which the kernel has spoken, those that have answered lately last.
func (s *portSocket) listNeighbors(learn func(netip.Addr, string)) {
	all, _ := netlink.NeighList(s.link.Index, s.family()) // a part of the list is enough
	for _, states := range []int{netlink.NUD_STALE | netlink.NUD_DELAY | netlink.NUD_PROBE, netlink.NUD_REACHABLE} {
		for i := range all {
			if ip := addressOf(all[i].IP); all[i].State&states != 0 && s.mayLearn(ip) {
				learn(ip, all[i].HardwareAddr.String())
			}
		}
	}
}

// hearAll says whether the requests of ordinary machines are needed, of which a large network has many.
func (s *portSocket) hearAll(isNeeded bool) {
	if isNeeded == s.isHearingAll {
		return
	}
	if filter, err := bpf.Assemble(s.protocol.filter(isNeeded)); err == nil && s.conn.SetBPF(filter) == nil {
		s.isHearingAll = isNeeded
	}
}

// mayAsk takes a packet from the rate that the check shares with the addresses. Their start has precedence.
func (s *portSocket) mayAsk(rate int) bool {
	now := s.clock.Now()

	return rate == 0 || !s.budget.IsAwaited(neighbor.Urgencies, now) && s.budget.Take(rate, 1, spareSlots, now)
}

// send returns false if the sender's address has left this node, since neighbors would enter it into their tables. A packet that the
// interface does not take counts as lost.
func (s *portSocket) send(q portwatch.Question) bool {
	q.Target = cmp.Or(q.Target, s.nobody)
	sender := s.own[max(0, slices.IndexFunc(s.own, func(own netip.Prefix) bool { return own.Contains(q.Target) }))].Addr()
	if !s.isLocal(sender) {
		return false
	}
	to, _ := net.ParseMAC(q.To) // without one, the question goes to a group
	to, payload, err := s.protocol.request(s.link.HardwareAddr, to, sender, q)
	if err != nil {
		return false
	}
	kind := binary.NativeEndian.Uint16(binary.BigEndian.AppendUint16(nil, s.protocol.etherType()))
	address := &unix.SockaddrLinklayer{Protocol: kind, Ifindex: s.link.Index, Halen: hardwareLength}
	copy(address.Addr[:], to)
	s.control(func(fd int) { _ = unix.Sendto(fd, payload, unix.MSG_DONTWAIT, address) })

	return true
}

// receive reads the waiting packets. It leaves out those for other machines and for interfaces on top of this one.
func (s *portSocket) receive(hear func(portPacket)) {
	s.control(func(fd int) {
		var buffer [maxPacket]byte
		for range maxHeard {
			length, from, err := unix.Recvfrom(fd, buffer[:], unix.MSG_DONTWAIT)
			source, ok := from.(*unix.SockaddrLinklayer)
			if err != nil && !errors.Is(err, unix.ENETDOWN) { // the socket reports once that the interface was down
				return
			}
			if !ok || source.Ifindex != s.link.Index || source.Pkttype == unix.PACKET_OTHERHOST {
				continue
			}
			if p := s.protocol.parse(buffer[:length], s.link.HardwareAddr); p.sender.IsValid() {
				p.hardware = net.HardwareAddr(source.Addr[:hardwareLength]).String()
				hear(p)
			}
		}
	})
}

func (s *portSocket) control(do func(fd int)) {
	if raw, err := s.conn.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) { do(int(fd)) }) // it fails only after close
	}
}
