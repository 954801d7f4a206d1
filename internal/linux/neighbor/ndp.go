// Package neighbor has what the programs that send ARP and neighbor discovery share: the form of the packets, and their rate.
package neighbor

import (
	"encoding/binary"
	"net"
	"net/netip"
	"slices"

	"github.com/mdlayher/ndp"
	"golang.org/x/net/ipv6"
	"golang.org/x/sys/unix"
)

// These are offsets in an IPv6 packet.
const (
	lengthAt     = 4
	NextHeaderAt = 6
	hopLimitAt   = 7
	sourceAt     = 8
)

// MarshalNDP returns a whole IPv6 packet, because an ICMPv6 socket cannot choose the hardware address of the destination, and needs a
// usable source address.
func MarshalNDP(source, destination netip.Addr, message ndp.Message) ([]byte, error) {
	body, err := ndp.MarshalMessageChecksum(message, source, destination)
	header := []byte{ipv6.Version << 4, NextHeaderAt: unix.IPPROTO_ICMPV6, hopLimitAt: ndp.HopLimit}
	binary.BigEndian.PutUint16(header[lengthAt:], uint16(len(body)))

	return slices.Concat(header, source.AsSlice(), destination.AsSlice(), body), err
}

// ParseNDP inverts MarshalNDP. The message is nil if the packet is not valid, or if a router has forwarded it.
func ParseNDP(packet []byte) (source netip.Addr, _ ndp.Message) {
	if len(packet) < ipv6.HeaderLen || packet[hopLimitAt] != ndp.HopLimit {
		return source, nil
	}
	end := min(len(packet), ipv6.HeaderLen+int(binary.BigEndian.Uint16(packet[lengthAt:])))
	message, _ := ndp.ParseMessage(packet[ipv6.HeaderLen:end])

	return netip.AddrFrom16([16]byte(packet[sourceAt:])), message
}

// GroupAddress returns the hardware address of a multicast group (RFC 2464).
func GroupAddress(group netip.Addr) net.HardwareAddr {
	full := group.As16()

	return append([]byte{0x33, 0x33}, full[12:]...)
}
