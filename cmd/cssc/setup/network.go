package setup

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"syscall"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/nodeaddr"
	"github.com/cssc-ha/cssc/internal/explain/diagnose"
)

// Results of tryAddress.
var (
	errForeignAddress = errors.New("this machine does not have the address")
	errPortInUse      = errors.New("another program uses the port")
)

// tryAddress returns an error if an agent could not listen on host:port.
func tryAddress(ctx context.Context, address string) error {
	var listen net.ListenConfig
	stream, err := listen.Listen(ctx, "tcp", address)
	if err == nil {
		defer func() { _ = stream.Close() }()
		var packets net.PacketConn
		if packets, err = listen.ListenPacket(ctx, "udp", address); err == nil {
			return packets.Close()
		}
	}
	switch host, port := nodeaddr.Split(address); {
	case errors.Is(err, syscall.EADDRNOTAVAIL):
		return fmt.Errorf("%w %s; it has: %s", errForeignAddress, host, ownAddresses())
	case errors.Is(err, syscall.EADDRINUSE):
		return fmt.Errorf("%w %d on %s", errPortInUse, port, host)
	default:
		return err
	}
}

// ownAddresses lists the addresses at which other machines can reach this one.
func ownAddresses() string {
	all, _ := net.InterfaceAddrs() // only a hint depends on it
	var list []string
	for _, address := range all {
		if network, ok := address.(*net.IPNet); ok && network.IP.IsGlobalUnicast() {
			list = append(list, network.IP.String())
		}
	}

	return cli.OrDash(strings.Join(list, ", "))
}

// IsOwnAddress reports whether HOST[:PORT] is this machine. An attempt to listen would not tell, because of ip_nonlocal_bind.
func IsOwnAddress(ctx context.Context, address string) bool {
	host, _ := nodeaddr.HostAndPort(address)
	ips, _ := net.DefaultResolver.LookupNetIP(ctx, "ip", host) // only a hint depends on it
	own := strings.Split(ownAddresses(), ", ")

	return slices.ContainsFunc(ips, func(ip netip.Addr) bool { return ip.IsLoopback() || slices.Contains(own, ip.Unmap().String()) })
}

func firewallHint(port uint16) string {
	return diagnose.OpenPortAdvice("in the firewalls of all nodes", fmt.Sprintf(":%d", port))
}

// tryAnyAddress is tryAddress for a node with several addresses, of which the machine needs one. It returns that address.
func tryAnyAddress(ctx context.Context, node config.Node) (string, error) {
	for _, address := range node.Addresses() {
		if address == "" {
			continue
		}
		if err := tryAddress(ctx, address); !errors.Is(err, errForeignAddress) {
			return address, err
		}
	}

	return node.Address, tryAddress(ctx, node.Address)
}

// acceptsStreams reports whether a program listens at an address, which may be empty.
func acceptsStreams(ctx context.Context, address string) bool {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	if err == nil {
		_ = conn.Close() // nothing was written
	}

	return err == nil
}
