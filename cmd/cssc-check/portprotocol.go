package main

import (
	"encoding/binary"
	"net"
	"net/netip"
	"slices"

	"github.com/mdlayher/arp"
	"github.com/mdlayher/ethernet"
	"github.com/mdlayher/ndp"
	"golang.org/x/net/bpf"
	"golang.org/x/net/ipv6"
	"golang.org/x/sys/unix"

	"github.com/cssc-ha/cssc/internal/decide/portwatch"
	"github.com/cssc-ha/cssc/internal/linux/neighbor"
)

const (
	hardwareLength = 6
	// nodeMark tells the questions of a node from other requests, in a field that receivers ignore. All versions must agree on it.
	nodeMark = "\x02cssc\x00"
)

// portPacket is a request, or an answer to this node.
type portPacket struct {
	// sender is not valid if the packet is neither. hardware is the source of the frame.
	sender, target     netip.Addr
	hardware           string
	isAnswer, isOfNode bool
}

// portProtocol is ARP or neighbor discovery.
type portProtocol interface {
	etherType() uint16
	// filter passes answers and the questions of nodes, and if all is set, other requests too.
	filter(all bool) []bpf.Instruction
	// request returns the destination and the content of a frame. to may be nil.
	request(own, to net.HardwareAddr, sender netip.Addr, q portwatch.Question) (net.HardwareAddr, []byte, error)
	parse(payload []byte, own net.HardwareAddr) portPacket
	// distant is an address to which only a default route leads. Nothing is sent to it.
	distant() netip.Addr
}

func protocolOf(ip netip.Addr) portProtocol {
	if ip.Is6() {
		return ndpPort{}
	}

	return arpPort{}
}

// passMarked ends a filter: it passes the packet if all is set, or if it has nodeMark at the offset.
func passMarked(all bool, markAt uint32) []bpf.Instruction {
	otherwise := bpf.RetConstant{}
	if all {
		otherwise.Val = maxPacket
	}

	return []bpf.Instruction{
		bpf.LoadAbsolute{Off: markAt, Size: 4},
		bpf.JumpIf{Val: binary.BigEndian.Uint32([]byte(nodeMark)), SkipTrue: 1},
		otherwise,
		bpf.RetConstant{Val: maxPacket},
	}
}

// arpPort has nodeMark as the hardware address of the target.
type arpPort struct{}

func (arpPort) etherType() uint16   { return uint16(ethernet.EtherTypeARP) }
func (arpPort) distant() netip.Addr { return netip.MustParseAddr("203.0.113.255") }

func (arpPort) filter(all bool) []bpf.Instruction {
	const operationAt, targetHardwareAt = 6, 18

	return append([]bpf.Instruction{
		bpf.LoadAbsolute{Off: operationAt, Size: 2},
		bpf.JumpIf{Val: uint32(arp.OperationReply), SkipTrue: 3},
	}, passMarked(all, targetHardwareAt)...)
}

func (arpPort) request(own, to net.HardwareAddr, sender netip.Addr, q portwatch.Question) (net.HardwareAddr, []byte, error) {
	request, err := arp.NewPacket(arp.OperationRequest, own, sender, net.HardwareAddr(nodeMark), q.Target)
	if err != nil {
		return nil, nil, err
	}
	if to == nil {
		to = ethernet.Broadcast
	}
	payload, err := request.MarshalBinary()

	return to, payload, err
}

func (arpPort) parse(payload []byte, own net.HardwareAddr) portPacket {
	var message arp.Packet
	switch err := message.UnmarshalBinary(payload); {
	case err != nil:
		return portPacket{}
	case message.Operation == arp.OperationRequest:
		return portPacket{sender: message.SenderIP, target: message.TargetIP, isOfNode: string(message.TargetHardwareAddr) == nodeMark}
	default:
		return portPacket{sender: message.SenderIP, isAnswer: slices.Equal(message.TargetHardwareAddr, own)}
	}
}

// ndpPort has nodeMark as a nonce, which counts only in duplicate address detection.
type ndpPort struct{}

const (
	nonceOption = 14
	// nonceAt is the offset of the nonce in a question: after the solicitation, the sender's hardware address, and a type and a length.
	nonceAt = ipv6.HeaderLen + 24 + 8 + 2
)

func (ndpPort) etherType() uint16   { return uint16(ethernet.EtherTypeIPv6) }
func (ndpPort) distant() netip.Addr { return netip.MustParseAddr("2001:db8:ffff:ffff::") }

func (ndpPort) filter(all bool) []bpf.Instruction {
	markAt := uint32(nonceAt)
	if all { // a load beyond the end would drop a shorter solicitation
		markAt = 0
	}

	return append([]bpf.Instruction{
		bpf.LoadAbsolute{Off: neighbor.NextHeaderAt, Size: 1},
		bpf.JumpIf{Val: unix.IPPROTO_ICMPV6, SkipFalse: 3},
		bpf.LoadAbsolute{Off: ipv6.HeaderLen, Size: 1},
		bpf.JumpIf{Val: uint32(ipv6.ICMPTypeNeighborAdvertisement), SkipTrue: 5},
		bpf.JumpIf{Val: uint32(ipv6.ICMPTypeNeighborSolicitation), SkipTrue: 1},
		bpf.RetConstant{},
	}, passMarked(all, markAt)...)
}

func (ndpPort) request(own, to net.HardwareAddr, sender netip.Addr, q portwatch.Question) (_ net.HardwareAddr, _ []byte, err error) {
	destination := q.Target
	switch {
	case q.IsForAll:
		destination = netip.IPv6LinkLocalAllNodes()
	case to == nil:
		if destination, err = ndp.SolicitedNodeMulticast(q.Target); err != nil {
			return nil, nil, err
		}
	}
	if destination.IsMulticast() {
		to = neighbor.GroupAddress(destination)
	}
	payload, err := neighbor.MarshalNDP(sender, destination, &ndp.NeighborSolicitation{TargetAddress: q.Target, Options: []ndp.Option{
		&ndp.LinkLayerAddress{Direction: ndp.Source, Addr: own}, &ndp.RawOption{Type: nonceOption, Length: 1, Value: []byte(nodeMark)},
	}})

	return to, payload, err
}

func (ndpPort) parse(payload []byte, _ net.HardwareAddr) portPacket {
	source, parsed := neighbor.ParseNDP(payload)
	switch message := parsed.(type) {
	case *ndp.NeighborAdvertisement:
		return portPacket{sender: message.TargetAddress, isAnswer: message.Solicited}
	case *ndp.NeighborSolicitation:
		return portPacket{sender: source, target: message.TargetAddress, isOfNode: string(payload[min(nonceAt, len(payload)):]) == nodeMark}
	default:
		return portPacket{}
	}
}
