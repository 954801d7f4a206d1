package ifaddr

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"syscall"
)

// BindOwnSource is the ControlContext of a net.Dialer. If the kernel would send from an address of cssc-address, it binds the node's own
// one in that network instead: a firewall may admit only that, and the connection must outlast the role. After an error the kernel chooses.
func BindOwnSource(ctx context.Context, _, address string, socket syscall.RawConn) error {
	own := ownSourceFor(ctx, address)
	if !own.IsValid() {
		return nil
	}

	return socket.Control(func(fd uintptr) {
		if own.Is4() {
			_ = syscall.Bind(int(fd), &syscall.SockaddrInet4{Addr: own.As4()})
		} else {
			_ = syscall.Bind(int(fd), &syscall.SockaddrInet6{Addr: own.As16()})
		}
	})
}

// ownSourceFor returns the address that replaces the kernel's source for IP:PORT, or the zero value. It sends nothing.
func ownSourceFor(ctx context.Context, address string) netip.Addr {
	conn, err := new(net.Dialer).DialContext(ctx, "udp", address)
	if err != nil {
		return netip.Addr{}
	}
	defer func() { _ = conn.Close() }()
	source, _ := netip.ParseAddrPort(conn.LocalAddr().String())
	all, _ := List()

	return ownBeside(source.Addr(), all)
}

// ownBeside returns the node's own address in the network of a leased one, or the zero value.
func ownBeside(ip netip.Addr, all []Entry) netip.Addr {
	if !slices.ContainsFunc(all, func(one Entry) bool { return one.IsLeased && one.Addr() == ip }) {
		return netip.Addr{}
	}
	const longest = 64 // DHCPv6 gives its addresses the length 128
	for _, own := range all {
		if !own.IsLeased && netip.PrefixFrom(own.Addr(), min(own.Bits(), longest)).Contains(ip) {
			return own.Addr()
		}
	}

	return netip.Addr{}
}
