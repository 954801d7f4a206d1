package main

import (
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/internal/linux/ifaddr"
	"github.com/cssc-ha/cssc/internal/wire/addressunit"
)

// The kernel reads the prefix of an IPv4 address when it chooses a source, masquerades, or filters ARP. So an address has its prefix,
// except beside an address of the node in the same network. It would only be a secondary there, which acts like one without a prefix; but
// it would become the primary one, and the source of the node's packets, whenever the node's own is removed and added again.
// In a network that is narrower than the node's, a prefix makes the address the source at once, so that needs the key source.

const (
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
	// needsRoute marks an IPv6 address whose network the interface lacks. An IPv6 prefix cannot change while it is in use.
	needsRoute bool
	// isDeprecated keeps an IPv6 address from becoming the source of the node's own connections.
	isDeprecated bool
}

// formOf returns the form of an address on an interface, beside the other entries of the node.
func formOf(ip netip.Prefix, link int, all []ifaddr.Entry, r rank) form {
	hasNetwork := ip.IsSingleIP() || link == ifaddr.LoopbackIndex
	hasNeighbor := false // on lo, a prefix makes the whole network local
	for _, own := range all {
		if own.Addr() != ip.Addr() && !own.IsLeased && own.Overlaps(ip) {
			hasNeighbor = true
			hasNetwork = hasNetwork || own.Link == link && providesNetwork(own.Prefix, ip, r.isSource)
		}
	}
	switch {
	case ip.Addr().Is6():
		yields := hasNetwork || hasNeighbor || r.primary.IsValid()

		return form{entry: single(ip.Addr()), needsRoute: !hasNetwork, isDeprecated: yields && !r.isSource}
	case hasNetwork:
		return form{entry: single(ip.Addr())}
	default:
		return form{entry: ip}
	}
}

// providesNetwork reports whether an address needs neither prefix nor route beside an overlapping address of the node.
func providesNetwork(own, ip netip.Prefix, isSource bool) bool {
	switch {
	case ip.Addr().Is6():
		return own.Bits() <= ip.Bits()
	case isSource:
		return own.Bits() == ip.Bits()
	default:
		return own.Bits() <= ip.Bits() && ip.Contains(own.Addr())
	}
}

func single(ip netip.Addr) netip.Prefix { return netip.PrefixFrom(ip, ip.BitLen()) }

// isOwn reports whether an entry of the address is one of this program. systemd-networkd 252 clears the lifetime when it reconfigures the
// interface, so the record in the request counts too.
func (r *request) isOwn(one ifaddr.Entry) bool {
	return one.IsLeased || one.Link == r.Link && (one.IsSingleIP() || r.HasPrefix && one.Prefix == r.IP)
}

// rank says which address is the source in the network of an address.
type rank struct {
	// primary is the address to which it yields, or the zero value.
	primary netip.Prefix
	// isSource means that it does not yield to the node's own address either.
	isSource bool
}

// parseRanks reads the text of addressunit.PrimariesFile.
func parseRanks(text string) map[netip.Prefix]rank {
	ranks := map[netip.Prefix]rank{}
	for line := range strings.SplitSeq(text, "\n") {
		first, second, _ := strings.Cut(line, " ")
		if ip, err := netip.ParsePrefix(first); err == nil {
			primary, _ := netip.ParsePrefix(second)
			ranks[ip] = rank{primary, second == addressunit.SourceWord}
		}
	}

	return ranks
}

// lacksNetwork reports whether no entry of the interface has the prefix of the address yet.
func lacksNetwork(ip netip.Prefix, link int, all []ifaddr.Entry) bool {
	return !slices.ContainsFunc(all, func(one ifaddr.Entry) bool { return one.Link == link && one.Masked() == ip.Masked() })
}

// precedes reports whether the interface has both entries, in this order. The kernel takes the source of packets from the first entry of
// a network, and appends a new one. So an address that precedes its primary one drops its prefix for one renewal.
func precedes(ip, other netip.Prefix, link int, all []ifaddr.Entry) bool {
	indexOf := func(entry netip.Prefix) int {
		return slices.IndexFunc(all, func(one ifaddr.Entry) bool { return one.Link == link && one.Prefix == entry })
	}
	at := indexOf(ip)

	return at >= 0 && at < indexOf(other)
}
