package main

import (
	"net"
	"net/netip"
	"os"
	"strings"

	"github.com/mdlayher/ndp"
	"golang.org/x/net/bpf"
	"golang.org/x/net/ipv6"
	"golang.org/x/sys/unix"

	"github.com/cssc-ha/cssc/internal/linux/neighbor"
)

// targetEndAt is the offset of the last word of the target of an advertisement.
const targetEndAt = ipv6.HeaderLen + 20

// ndpProtocol implements protocol for IPv6.
type ndpProtocol struct {
	link *net.Interface
	ip   netip.Addr
}

// filter passes the neighbor advertisements whose target is in the range.
func (ndpProtocol) filter(low, high uint32) []bpf.Instruction {
	return []bpf.Instruction{
		bpf.LoadAbsolute{Off: neighbor.NextHeaderAt, Size: 1},
		bpf.JumpIf{Val: unix.IPPROTO_ICMPV6, SkipFalse: 6},
		bpf.LoadAbsolute{Off: ipv6.HeaderLen, Size: 1},
		bpf.JumpIf{Val: uint32(ipv6.ICMPTypeNeighborAdvertisement), SkipFalse: 4},
		bpf.LoadAbsolute{Off: targetEndAt, Size: 4},
		bpf.JumpIf{Cond: bpf.JumpLessThan, Val: low, SkipTrue: 2},
		bpf.JumpIf{Cond: bpf.JumpGreaterThan, Val: high, SkipTrue: 1},
		bpf.RetConstant{Val: maxPacket},
		bpf.RetConstant{},
	}
}

func (n ndpProtocol) probe(to net.HardwareAddr) (_ frame, err error) {
	destination := n.ip
	if to.String() == everybody {
		if destination, err = ndp.SolicitedNodeMulticast(n.ip); err != nil {
			return frame{}, err
		}
		to = neighbor.GroupAddress(destination)
	}
	own := &ndp.LinkLayerAddress{Direction: ndp.Source, Addr: n.link.HardwareAddr}

	return ndpFrame(to, n.source(), destination, &ndp.NeighborSolicitation{TargetAddress: n.ip, Options: []ndp.Option{own}})
}

// source returns the link-local address of the interface, or the one that its hardware address implies. The answer to the
// unspecified address would go to all neighbors and change their tables.
func (n ndpProtocol) source() netip.Addr {
	addresses, _ := n.link.Addrs()
	for _, address := range addresses {
		if own, err := netip.ParsePrefix(address.String()); err == nil && own.Addr().Is6() && own.Addr().IsLinkLocalUnicast() {
			return own.Addr()
		}
	}
	mac := n.link.HardwareAddr

	return netip.AddrFrom16([16]byte{0xfe, 0x80, 8: mac[0] ^ 2, mac[1], mac[2], 0xff, 0xfe, mac[3], mac[4], mac[5]})
}

// announcement has the router flag if the kernel's own advertisements do. Without it, neighbors stop using the address as a router.
func (n ndpProtocol) announcement() (frame, error) {
	forwarding, err := os.ReadFile("/proc/sys/net/ipv6/conf/" + n.link.Name + "/forwarding")
	message := &ndp.NeighborAdvertisement{
		Router: err == nil && strings.TrimSpace(string(forwarding)) != "0", Override: true, TargetAddress: n.ip,
		Options: []ndp.Option{&ndp.LinkLayerAddress{Direction: ndp.Target, Addr: n.link.HardwareAddr}},
	}
	all := netip.IPv6LinkLocalAllNodes()

	return ndpFrame(neighbor.GroupAddress(all), n.ip, all, message)
}

func (ndpProtocol) parse(received frame) (netip.Addr, claim) {
	_, message := neighbor.ParseNDP(received.payload)
	advertisement, ok := message.(*ndp.NeighborAdvertisement)
	if !ok {
		return netip.Addr{}, claim{}
	}
	user := received.peer // the answer to a unicast probe may lack the option
	for _, option := range advertisement.Options {
		if address, ok := option.(*ndp.LinkLayerAddress); ok {
			user = address.Addr
		}
	}

	return advertisement.TargetAddress, claim{user.String(), advertisement.Solicited}
}

func ndpFrame(to net.HardwareAddr, source, destination netip.Addr, message ndp.Message) (frame, error) {
	packet, err := neighbor.MarshalNDP(source, destination, message)

	return frame{to, packet}, err
}
