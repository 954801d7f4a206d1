package main

import (
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/internal/ifaddr"
)

// The kernel reads the prefix of an IPv4 address when it chooses a source, masquerades, or filters ARP. So an address has its prefix,
// except beside an address of the node in the same network. It would only be a secondary there, which acts like one without a prefix; but
// it would become the primary one, and the source of the node's packets, whenever the node's own is removed and added again.

const (
	// loopbackIndex is that of lo, on which a prefix would make the whole network local.
	loopbackIndex = 1
	// primaryTimeout bounds the wait for the first address of a network. The ARP rate delays that one by 2 s at most.
	primaryTimeout = 3 * time.Second
	// returnTimeout bounds the wait for an address of the node, which a network manager removes and adds when it reconfigures the
	// interface. A change of form in between would make that address a secondary, and adds events while the manager is at work.
	returnTimeout = 10 * time.Second
)

// form is how an address is added.
type form struct {
	// entry has the prefix length of the kernel's entry.
	entry netip.Prefix
	// needsRoute marks an IPv6 address whose network the interface lacks. Its prefix length cannot change while it is in use.
	needsRoute bool
	// isDeprecated keeps an IPv6 address from becoming the source of the node's own connections.
	isDeprecated bool
}

// formOf returns the form of an address on an interface, beside the other entries of the node.
func formOf(ip netip.Prefix, link int, all []ifaddr.Entry) form {
	hasNetwork, hasNeighbor := ip.IsSingleIP() || link == loopbackIndex, false
	for _, own := range all {
		if own.Addr() != ip.Addr() && !own.IsLeased && own.Overlaps(ip) {
			hasNeighbor = true
			hasNetwork = hasNetwork || own.Link == link && own.Bits() <= ip.Bits() && (ip.Contains(own.Addr()) || ip.Addr().Is6())
		}
	}
	switch {
	case ip.Addr().Is6():
		return form{entry: single(ip.Addr()), needsRoute: !hasNetwork, isDeprecated: hasNetwork || hasNeighbor}
	case hasNetwork:
		return form{entry: single(ip.Addr())}
	default:
		return form{entry: ip}
	}
}

func single(ip netip.Addr) netip.Prefix { return netip.PrefixFrom(ip, ip.BitLen()) }

// isOwn reports whether an entry of the address is one of this program. systemd-networkd 252 clears the lifetime when it reconfigures the
// interface, so the record in the request counts too.
func (r *request) isOwn(one ifaddr.Entry) bool {
	return one.IsLeased || one.Link == r.Link && (one.IsSingleIP() || r.HasPrefix && one.Prefix == r.IP)
}

// lacksPrimary reports whether another address comes first in the network, and no entry has the prefix yet. The kernel takes the source of
// packets from the first one that gets it.
func (r *request) lacksPrimary(link int, all []ifaddr.Entry) bool {
	isInNetwork := func(other netip.Prefix) bool { return other.Masked() == r.IP.Masked() }
	for word := range strings.SplitSeq(r.Primaries, ",") {
		if primary, err := netip.ParsePrefix(word); err == nil && primary != r.IP && isInNetwork(primary) {
			return !slices.ContainsFunc(all, func(one ifaddr.Entry) bool { return one.Link == link && isInNetwork(one.Prefix) })
		}
	}

	return false
}
