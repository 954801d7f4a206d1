package main

import (
	"net"
	"net/netip"

	"github.com/mdlayher/arp"
	"github.com/mdlayher/ethernet"
	"golang.org/x/net/bpf"
)

// arpProtocol implements protocol for IPv4.
type arpProtocol struct {
	link *net.Interface
	ip   netip.Addr
}

// filter passes all replies, and the requests whose sender is in the range.
func (arpProtocol) filter(low, high uint32) []bpf.Instruction {
	const operationAt, senderIPAt = 6, 14

	return []bpf.Instruction{
		bpf.LoadAbsolute{Off: operationAt, Size: 2},
		bpf.JumpIf{Val: uint32(arp.OperationReply), SkipTrue: 3},
		bpf.LoadAbsolute{Off: senderIPAt, Size: 4},
		bpf.JumpIf{Cond: bpf.JumpLessThan, Val: low, SkipTrue: 2},
		bpf.JumpIf{Cond: bpf.JumpGreaterThan, Val: high, SkipTrue: 1},
		bpf.RetConstant{Val: maxPacket},
		bpf.RetConstant{},
	}
}

// probe has no sender address, as in RFC 5227, so that no machine changes its table.
func (a arpProtocol) probe(to net.HardwareAddr) (frame, error) {
	return a.request(to, netip.IPv4Unspecified(), a.ip)
}

func (a arpProtocol) announcement() (frame, error) { return a.request(ethernet.Broadcast, a.ip, a.ip) }

func (a arpProtocol) request(to net.HardwareAddr, sender, target netip.Addr) (frame, error) {
	request, err := arp.NewPacket(arp.OperationRequest, a.link.HardwareAddr, sender, make(net.HardwareAddr, hardwareLength), target)
	if err != nil {
		return frame{}, err
	}
	payload, err := request.MarshalBinary()

	return frame{to, payload}, err
}

func (arpProtocol) parse(received frame) (netip.Addr, claim) {
	var message arp.Packet
	if message.UnmarshalBinary(received.payload) != nil || len(message.SenderHardwareAddr) != hardwareLength {
		return netip.Addr{}, claim{}
	}
	isAnswer := message.Operation == arp.OperationReply && message.SenderIP != message.TargetIP

	return message.SenderIP, claim{message.SenderHardwareAddr.String(), isAnswer}
}
