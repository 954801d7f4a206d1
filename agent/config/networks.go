package config

import (
	"cmp"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/cssc-ha/cssc/internal/base/lists"
)

// MaxNetworks is the number of addresses that a node can have.
const MaxNetworks = 4

// MoreAddressesKey is the Key of the problems and warnings about further networks.
const MoreAddressesKey = "node.more_addresses"

// MoreAddresses are a node's addresses on the second and later networks, as ip:port. An entry is empty if the node is not on
// that network. It is an array, so that Node is comparable.
type MoreAddresses [MaxNetworks - 1]string

// List returns the entries up to the last one that is not empty.
func (m MoreAddresses) List() []string {
	list := m[:]
	for len(list) > 0 && list[len(list)-1] == "" {
		list = list[:len(list)-1]
	}

	return list
}

// Addresses returns the node's address on each network. The first one is Address; a later one may be empty.
func (n Node) Addresses() []string { return append([]string{n.Address}, n.MoreAddresses.List()...) }

// AddressesText returns all addresses of the node, separated by commas.
func (n Node) AddressesText() string { return strings.Join(n.Addresses(), ",") }

// hasIP reports whether one of the node's addresses has this IP address.
func (n Node) hasIP(ip netip.Addr) bool {
	return slices.ContainsFunc(n.Addresses(), func(text string) bool {
		address, err := netip.ParseAddrPort(text)

		return err == nil && address.Addr() == ip
	})
}

// ParseMoreAddresses returns the normal form of the key more_addresses. An entry without a port gets that of the node's first
// address.
func ParseMoreAddresses(first string, texts []string) (more MoreAddresses, err error) {
	if len(texts) > len(more) {
		return more, fmt.Errorf("%d further addresses, but a node has at most %d; remove the others", len(texts), len(more))
	}
	_, port, _ := net.SplitHostPort(first)
	for i, text := range texts {
		if text == "" {
			continue
		}
		full := text
		if ip, err := netip.ParseAddr(strings.TrimSuffix(strings.TrimPrefix(text, "["), "]")); err == nil {
			full = net.JoinHostPort(ip.String(), cmp.Or(port, strconv.Itoa(DefaultPort)))
		}
		address, err := hostPort(full)
		if err != nil {
			return MoreAddresses{}, fmt.Errorf("%q is not an address: %w; want an IP address, with or without a port", text, err)
		}
		if _, err := netip.ParseAddrPort(address); err != nil {
			return MoreAddresses{}, fmt.Errorf("%q is a host name, but a further network must work without a name service; "+
				"write its IP address", text)
		}
		more[i] = address
	}

	return more, nil
}

// moreAddresses reads the key more_addresses of a node.
func (t *table) moreAddresses(node *Node) {
	var texts []string
	t.texts("more_addresses", func(text string) error {
		texts = append(texts, text)

		return nil
	})
	more, err := ParseMoreAddresses(node.Address, texts)
	node.MoreAddresses = more
	t.check("more_addresses", err)
}

// checkNetworks checks the further addresses of all nodes against each other.
func (r *reader) checkNetworks(nodes []Node) {
	owners := map[string]Node{}
	for _, node := range nodes {
		owners[node.Address] = node
	}
	for i := range len(MoreAddresses{}) {
		members := lists.Without(nodes, func(n Node) bool { return n.MoreAddresses[i] == "" })
		for _, node := range members {
			address := node.MoreAddresses[i]
			first := members[0].MoreAddresses[i]
			if other, taken := owners[address]; taken {
				r.relation(r.nodes[node.Name], MoreAddressesKey,
					"%s of node %q is already an address of node %q; each address may be listed once", address, node.Name, other.Name)
			} else if strings.HasPrefix(address, "[") != strings.HasPrefix(first, "[") {
				r.relation(r.nodes[node.Name], MoreAddressesKey, "network %d mixes IPv4 and IPv6: %s of node %q cannot reach %s of node %q; "+
					"list the networks in the same order for all nodes", i+2, address, node.Name, first, members[0].Name)
			}
			owners[address] = node
		}
		if len(members) == 1 {
			r.warnOfNetworks(members[0], "only node %q has an address on network %d, so that network is not used; "+
				"add more_addresses to the other nodes", members[0].Name, i+2)
		}
	}
	r.checkSingleNetwork(nodes)
}

// checkSingleNetwork warns about a node that may hold a role and lacks the further networks of the others.
func (r *reader) checkSingleNetwork(nodes []Node) {
	hasMore := func(n Node) bool { return n.MoreAddresses != MoreAddresses{} }
	single := slices.IndexFunc(nodes, func(n Node) bool { return n.Eligible && !hasMore(n) })
	if single >= 0 && lists.Count(nodes, hasMore) > 1 {
		r.warnOfNetworks(nodes[single], "node %q has one network and others have several: it loses its role with that network; "+
			"add more_addresses to it", nodes[single].Name)
	}
}

func (r *reader) warnOfNetworks(node Node, format string, args ...any) {
	place := r.nodes[node.Name]
	place.Key = MoreAddressesKey
	r.warnAt(place, format, args...)
}
