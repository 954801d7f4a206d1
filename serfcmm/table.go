package serfcmm

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/base/plaintext"
	"github.com/cssc-ha/cssc/internal/linux/ifaddr"
	"github.com/cssc-ha/cssc/levels"
)

// table is a version of the node table with the known addresses. It is immutable after publication.
type table struct {
	peers []Peer
	// index maps each name to its index, because gossip looks up every member several times.
	index map[levels.NodeID]int
	// addresses has an entry for each node whose address is known.
	addresses map[levels.NodeID]netip.AddrPort
	// addressTexts are the same addresses in the format of Serf's transports.
	addressTexts map[levels.NodeID]string
	// former has the addresses before the last Reconfigure. Until formerUntil, a member there is no problem, since
	// gossip about a node that has moved may be late.
	former      map[levels.NodeID]netip.AddrPort
	formerUntil time.Time
}

const resolveTimeout = 3 * time.Second

// resolver looks up the addresses of a host name.
type resolver func(ctx context.Context, host string) ([]netip.Addr, error)

func systemResolver(ctx context.Context, host string) ([]netip.Addr, error) {
	return net.DefaultResolver.LookupNetIP(ctx, "ip", host)
}

// sourceAddress returns the address from which this machine sends to another one. It sends nothing.
func sourceAddress(ctx context.Context, to netip.AddrPort) (netip.Addr, error) {
	dialer := net.Dialer{ControlContext: ifaddr.BindOwnSource}
	conn, err := dialer.DialContext(ctx, "udp", to.String())
	if err != nil {
		return netip.Addr{}, err
	}
	local, err := netip.ParseAddrPort(conn.LocalAddr().String())

	return local.Addr().Unmap(), errors.Join(err, conn.Close())
}

func emptyTable(peers []Peer) *table {
	t := &table{
		peers: peers, index: map[levels.NodeID]int{}, addresses: map[levels.NodeID]netip.AddrPort{}, addressTexts: map[levels.NodeID]string{},
	}
	for i := range peers {
		t.index[peers[i].Name] = i
	}

	return t
}

// newTable looks up all addresses. If a lookup fails, the last address stays, so that a failed name server
// does not disconnect the cluster.
func (o *Options) newTable(ctx context.Context, peers []Peer, last map[levels.NodeID]netip.AddrPort) (*table, []string) {
	type result struct {
		address netip.AddrPort
		err     error
	}
	all := async.MapParallel(peers, len(peers), func(peer Peer) result {
		address, err := lookUp(ctx, peer, o.Resolve, last[peer.Name])

		return result{address, err}
	})
	t := emptyTable(peers)
	var problems []string
	for i, peer := range peers {
		if all[i].err != nil {
			problems = append(problems, all[i].err.Error())
		}
		t.put(peer.Name, all[i].address)
	}

	return t, append(problems, o.replaceLoopback(ctx, t, last)...)
}

// replaceLoopback replaces the loopback addresses of host names, unless all nodes are on this machine. Debian writes
// "127.0.1.1 NAME" for the own name into /etc/hosts. The other nodes have the address from which this node sends.
func (o *Options) replaceLoopback(ctx context.Context, t *table, last map[levels.NodeID]netip.AddrPort) []string {
	var loopback []levels.NodeID
	var other netip.AddrPort
	for _, peer := range t.peers {
		address := t.addresses[peer.Name]
		_, isLiteral := literal(peer.first())
		switch {
		case !address.IsValid():
		case !address.Addr().IsLoopback() && peer.Name != o.Self && !other.IsValid():
			other = address
		case address.Addr().IsLoopback() && !isLiteral:
			loopback = append(loopback, peer.Name)
		}
	}
	if !other.IsValid() && (len(t.addresses) > 1 || len(t.peers) == 1) {
		return nil
	}
	var problems []string
	for _, name := range loopback {
		host, port, _ := splitAddress(t.addressOf(name))
		found := t.addresses[name]
		delete(t.addresses, name)
		delete(t.addressTexts, name)
		if name != o.Self {
			problems = append(problems, fmt.Sprintf("address %s of node %s is %s here, which is this machine; "+
				"correct that line of /etc/hosts", host, name, found.Addr()))

			continue
		}
		source, err := o.firstSource(ctx, t, other)
		if err == nil {
			t.put(name, netip.AddrPortFrom(source, port))

			continue
		}
		if before := last[name]; before.IsValid() && !before.Addr().IsLoopback() {
			t.put(name, before)
		}
		problems = append(problems, fmt.Sprintf("address %s of this node is %s, which other machines cannot reach (%v); "+
			"correct that line of /etc/hosts, or use an IP address in the node table", host, found.Addr(), err))
	}

	return problems
}

// firstSource returns the address from which this node sends to the first address of another one, which may be zero.
func (o *Options) firstSource(ctx context.Context, t *table, other netip.AddrPort) (netip.Addr, error) {
	if !other.IsValid() {
		return netip.Addr{}, errors.New("no other address is known yet")
	}
	source, err := o.Source(ctx, other)
	if own := t.allAddresses(o.Self); err == nil && slices.ContainsFunc(own[1:], func(a netip.AddrPort) bool { return a.Addr() == source }) {
		return netip.Addr{}, errors.New("the first network has no route")
	}

	return source, err
}

// quickTable looks up no host names. It uses IP addresses of the table and the last known addresses.
func quickTable(peers []Peer, last map[levels.NodeID]netip.AddrPort) *table {
	t := emptyTable(peers)
	for _, peer := range peers {
		if address, ok := literal(peer.first()); ok {
			t.put(peer.Name, address)
		} else {
			t.put(peer.Name, last[peer.Name])
		}
	}

	return t
}

func (t *table) put(name levels.NodeID, address netip.AddrPort) {
	if address.IsValid() {
		t.addresses[name] = address
		t.addressTexts[name] = address.String()
	}
}

// resolvedIP returns the address of a node that is listed by a host name, if that is known.
func (t *table) resolvedIP(peer Peer) string {
	if _, isLiteral := literal(peer.first()); isLiteral || !t.addresses[peer.Name].IsValid() {
		return ""
	}

	return t.addresses[peer.Name].Addr().String()
}

// allAddresses returns the address of a listed node on each network. It is zero where the node has none, or it is not known.
func (t *table) allAddresses(name levels.NodeID) [MaxNetworks]netip.AddrPort {
	all := [MaxNetworks]netip.AddrPort{t.addresses[name]}
	for i, text := range t.peers[t.index[name]].further() {
		if address, ok := literal(text); ok {
			all[i+1] = address
		}
	}

	return all
}

// literal parses an IP address with an optional port.
func literal(text string) (netip.AddrPort, bool) {
	host, port, err := splitAddress(text)
	ip, noIP := netip.ParseAddr(host)

	return netip.AddrPortFrom(ip, port), err == nil && noIP == nil
}

// lookUp returns the address of a node. If the lookup fails, it returns the last address together with the
// error.
func lookUp(ctx context.Context, peer Peer, resolve resolver, last netip.AddrPort) (netip.AddrPort, error) {
	if address, ok := literal(peer.first()); ok {
		return address, nil
	}
	host, port, err := splitAddress(peer.first())
	if err != nil {
		return netip.AddrPort{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, resolveTimeout)
	defer cancel()
	all, err := resolve(ctx, host)
	if err != nil || len(all) == 0 {
		consequence := "the node is not contacted"
		if last.IsValid() {
			consequence = "its last address " + last.String() + " is used"
		}

		return last, fmt.Errorf("cannot resolve address %s of node %s; %s", host, peer.Name, consequence)
	}
	best := bestAddress(all, last.Addr())
	if !best.IsValid() {
		return last, fmt.Errorf("address %s of node %s has only the link-local address %s; give it another one", host, peer.Name, all[0])
	}

	return netip.AddrPortFrom(best, port), nil
}

// bestAddress returns the address to use for a host. It prefers the last one if that is still valid, because name
// servers change the order, and any other to a loopback address. It returns the zero address if all are link-local:
// such an address has an interface of this machine, so other nodes have another one.
func bestAddress(all []netip.Addr, last netip.Addr) netip.Addr {
	var best netip.Addr
	for _, ip := range all {
		ip = ip.Unmap()
		switch {
		case isLinkLocal(ip):
		case ip == last && !ip.IsLoopback():
			return ip
		case !best.IsValid(), best.IsLoopback() && !ip.IsLoopback():
			best = ip
		}
	}

	return best
}

// isLinkLocal reports whether the address is only valid together with an interface.
func isLinkLocal(ip netip.Addr) bool { return ip.Zone() != "" || ip.Is6() && ip.IsLinkLocalUnicast() }

// isFormer reports whether the node has just moved from this address.
func (t *table) isFormer(name levels.NodeID, ip net.IP, port uint16) bool {
	address, _ := netip.AddrFromSlice(ip)
	got := netip.AddrPortFrom(address.Unmap(), port)

	return t.lists(name) && got == t.former[name] && got != t.addresses[name] && time.Now().Before(t.formerUntil)
}

// lists reports whether the name is in the table.
func (t *table) lists(name levels.NodeID) bool {
	_, listed := t.index[name]

	return listed
}

// admits returns nil if the table has a node with this name and address. Otherwise the error explains the
// difference to the operator.
func (t *table) admits(name levels.NodeID, ip net.IP, port uint16) error {
	address, _ := netip.AddrFromSlice(ip)
	got := netip.AddrPortFrom(address.Unmap(), port)
	want, known := t.addresses[name]
	switch {
	case !t.lists(name):
		return fmt.Errorf("a node named %s at %s has the key but is not in the node table", printable(string(name)), got)
	case known && want != got:
		return fmt.Errorf("node %s at %s is rejected: its address in the node table is %s", name, got, want)
	case !known:
		return fmt.Errorf("node %s at %s is rejected until its address %s can be resolved", name, got, t.addressOf(name))
	}

	return nil
}

func (t *table) addressOf(name levels.NodeID) string {
	if i, listed := t.index[name]; listed {
		return t.peers[i].first()
	}

	return ""
}

// nameAt returns the address and the name of the node at it, or only the address.
func (t *table) nameAt(address string) string {
	for name, text := range t.addressTexts {
		if text == address || hostOf(text) == hostOf(address) {
			return fmt.Sprintf("%s (%s)", address, name)
		}
	}

	return address
}

func hostOf(address string) string {
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		return address
	}

	return host
}

const maxTextLength = 64

// printable replaces non-ASCII and control characters of a received text and limits its length.
func printable(text string) string {
	return plaintext.ASCII(text[:min(len(text), maxTextLength)])
}
