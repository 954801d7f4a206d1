package serfcmm

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"strconv"
	"strings"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
	"github.com/cssc-ha/cssc/serfcmm/keyring"
	"github.com/cssc-ha/cssc/serfcmm/wire"
)

// DefaultPort is the UDP and TCP port of nodes whose address names no port.
const DefaultPort = 7946

// Peer is one entry of the node table.
type Peer struct {
	Name levels.NodeID
	// Address is host, host:port or [v6]:port. The port defaults to DefaultPort. An IP address is recommended,
	// because it needs no name service.
	//
	// IP addresses on further networks may follow, each after a comma. An empty one skips a network.
	Address string
}

// first returns the address by which gossip and the election know the node.
func (p Peer) first() string {
	address, _, _ := strings.Cut(p.Address, ",")

	return address
}

// further returns the addresses after the first one.
func (p Peer) further() []string { return strings.Split(p.Address, ",")[1:] }

// Options configures a Node. The caller must not modify it after New.
type Options struct {
	// Self is this node's name in the table.
	Self levels.NodeID
	// Peers is the node table, including this node.
	Peers []Peer
	// Origin identifies this machine, so that two machines with one node name are detected; see OriginOf.
	Origin wire.Origin
	// KeyringFile contains the keys (see package keyring). It may be empty only for a single node, or with
	// Insecure.
	KeyringFile string
	Insecure    bool
	// KeyMemory, unless empty, protects against an old KeyringFile. A named group has none.
	KeyMemory keyring.Memory
	// ListensAlone keeps the port open if the table has only this node, for the requests of AskAt. It needs a keyring or Insecure.
	ListensAlone bool
	// StateFile stores the last known addresses of nodes that are configured by host name. If it is empty, they
	// are not stored.
	StateFile string
	// Log receives the messages of Serf and of this package.
	Log *slog.Logger
	// Listen opens one network. If it is nil, New uses UDP and TCP sockets. Tests replace it.
	Listen func(ctx context.Context, address netip.AddrPort) (Transport, error)
	// Port, unless nil, shares those sockets with the nodes of other groups. Group is the name of this one, and empty for the default
	// group. A named group derives its keys from KeyringFile, which it must not change; see [Node.FollowKeyring].
	Port  *SharedPort
	Group string
	// Resolve looks up a host name. If it is nil, New uses the system's resolver. Tests replace it.
	Resolve func(ctx context.Context, host string) ([]netip.Addr, error)
	// Source returns the address from which this machine sends to another one. If it is nil, New asks the kernel.
	Source func(ctx context.Context, to netip.AddrPort) (netip.Addr, error)
	// Tune changes the configuration of memberlist before a session. Only simulations set it.
	Tune func(*memberlist.Config)
}

// Transport is the network that Serf uses.
type Transport interface {
	// All but PacketCh of memberlist.NodeAwareTransport.
	FinalAdvertiseAddr(ip string, port int) (net.IP, int, error)
	WriteTo(packet []byte, to string) (time.Time, error)
	WriteToAddress(packet []byte, to memberlist.Address) (time.Time, error)
	DialTimeout(to string, timeout time.Duration) (net.Conn, error)
	DialAddressTimeout(to memberlist.Address, timeout time.Duration) (net.Conn, error)
	StreamCh() <-chan net.Conn
	Shutdown() error
	// Start begins to receive. Nothing may arrive before, because Serf gets the transport before it is complete. It passes
	// one packet after the other to receive, which does not block, and does not use the packet later.
	Start(receive func(packet []byte, from netip.AddrPort))
}

var (
	// ErrNoKey rejects a cluster of several nodes without a keyring. Configure one, or set insecure = true.
	ErrNoKey = errors.New("no keyring for a cluster of more than one node")
	// ErrNodeTable rejects an invalid node table. The message names the entry.
	ErrNodeTable = errors.New("node table")
	// ErrAway means that this node has left the cluster or is not on the network yet.
	ErrAway = errors.New("this node is not on the network")
	// ErrTooLarge rejects an event, a request or a response over its size limit.
	ErrTooLarge = errors.New("too large")
	// ErrUnknownNode rejects a node that is not in the node table.
	ErrUnknownNode = errors.New("no such node")
	// ErrFull rejects a request because too many others are open. The caller may try again.
	ErrFull = errors.New("too many requests are open")
	// ErrUnreached means that a message was certainly not delivered.
	ErrUnreached = errors.New("not reached")
	// ErrAnswered rejects a second response, or one after the time limit.
	ErrAnswered = errors.New("already answered or too late")
)

// validate checks the options without looking up host names.
func (o *Options) validate() error {
	if o.Log == nil || o.Origin == (wire.Origin{}) {
		return errors.New("serfcmm: options: a logger and an origin are required")
	}

	return o.validateTable(o.Peers)
}

func (o *Options) validateTable(peers []Peer) error {
	names := map[levels.NodeID]bool{}
	addresses := map[string]levels.NodeID{}
	for _, peer := range peers {
		switch {
		case peer.Name == "" || len(peer.Name) > election.MaxName:
			return fmt.Errorf("%w: name %q, want 1 to %d bytes", ErrNodeTable, peer.Name, election.MaxName)
		case names[peer.Name]:
			return fmt.Errorf("%w: two nodes have the name %s", ErrNodeTable, peer.Name)
		}
		host, port, err := splitAddress(peer.first())
		if err != nil {
			return fmt.Errorf("%w: node %s: %w", ErrNodeTable, peer.Name, err)
		}
		if ip, err := netip.ParseAddr(host); err == nil && isLinkLocal(ip) {
			return fmt.Errorf("%w: node %s: %s is a link-local address, which other nodes cannot use", ErrNodeTable, peer.Name, ip)
		}
		address := net.JoinHostPort(strings.ToLower(host), strconv.Itoa(int(port)))
		if other, taken := addresses[address]; taken {
			return fmt.Errorf("%w: %s and %s have the same address %s", ErrNodeTable, other, peer.Name, address)
		}
		addresses[address] = peer.Name
		names[peer.Name] = true
		if err := validateMoreAddresses(peer, addresses); err != nil {
			return err
		}
	}
	switch {
	case !names[o.Self]:
		return fmt.Errorf("%w: this node, %s, is missing", ErrNodeTable, o.Self)
	case len(peers) > election.MaxNodes:
		return fmt.Errorf("%w: %d nodes, want at most %d", ErrNodeTable, len(peers), election.MaxNodes)
	case len(peers) > 1 && o.KeyringFile == "" && !o.Insecure:
		return ErrNoKey
	}

	return nil
}

// validateMoreAddresses checks the further addresses of a node, and adds them to those that are taken.
func validateMoreAddresses(peer Peer, taken map[string]levels.NodeID) error {
	if len(peer.further()) >= MaxNetworks {
		return fmt.Errorf("%w: node %s has more than %d addresses", ErrNodeTable, peer.Name, MaxNetworks)
	}
	for _, text := range peer.further() {
		address, isLiteral := literal(text)
		switch other := taken[address.String()]; {
		case text == "":
		case !isLiteral || isLinkLocal(address.Addr()):
			return fmt.Errorf("%w: node %s: further address %q, want an IP address that is not link-local", ErrNodeTable, peer.Name, text)
		case other != "":
			return fmt.Errorf("%w: %s and %s have the same address %s", ErrNodeTable, other, peer.Name, address)
		default:
			taken[address.String()] = peer.Name
		}
	}

	return nil
}

// splitAddress parses host, host:port, [v6]:port or a bare IPv6 address.
func splitAddress(text string) (host string, port uint16, err error) {
	if ip, err := netip.ParseAddr(text); err == nil {
		return ip.Unmap().String(), DefaultPort, nil
	}
	host, number, err := net.SplitHostPort(text)
	if err != nil {
		host = text
		number = strconv.Itoa(DefaultPort)
	}
	value, err := strconv.ParseUint(number, 10, 16)
	if err != nil || value == 0 || host == "" || strings.ContainsAny(host, " \t/[]") {
		return "", 0, fmt.Errorf("address %q, want host, host:port or [v6]:port", text)
	}
	if ip, err := netip.ParseAddr(host); err == nil {
		host = ip.Unmap().String()
	}

	return host, uint16(value), nil
}

// needsSession reports whether the node opens its port with such a table.
func (o *Options) needsSession(peers []Peer) bool {
	return len(peers) > 1 || len(peers) == 1 && o.ListensAlone && (o.KeyringFile != "" || o.Insecure)
}
