package units

import (
	"encoding/binary"
	"encoding/hex"
	"net"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/cssc-ha/cssc/internal/base/lists"
)

// This file does not use prometheus/procfs, because the guard and the other small programs link this package. That library would also
// count the real servers of an SCTP service for the service before it.

// IPs returns the addresses on the interfaces of the node.
func (Foreign) IPs() (ips []netip.Addr, err error) {
	all, err := net.InterfaceAddrs()
	for _, one := range all {
		if prefix, err := netip.ParsePrefix(one.String()); err == nil {
			ips = append(ips, prefix.Addr())
		}
	}

	return ips, err
}

// Listeners returns the TCP sockets that listen.
func (Foreign) Listeners() (found []netip.AddrPort) {
	for _, path := range []string{"/proc/net/tcp", "/proc/net/tcp6"} {
		table, _ := os.ReadFile(path) // a kernel without IPv6 lacks the second
		found = append(found, parseListeners(string(table))...)
	}
	slices.SortFunc(found, netip.AddrPort.Compare)

	return slices.Compact(found)
}

// VirtualServices returns the TCP services of IPVS that have a real server for a new connection.
func (Foreign) VirtualServices() []netip.AddrPort {
	table, _ := os.ReadFile("/proc/net/ip_vs") // it exists only once the module is loaded

	return parseVirtualServices(string(table))
}

// parseVirtualServices reads lines such as "TCP  C0000264:0050 rr", each followed by its real servers: "-> ADDRESS:PORT METHOD WEIGHT …".
// A service for a firewall mark, or for port 0, names no port to test.
func parseVirtualServices(table string) (found []netip.AddrPort) {
	var service netip.AddrPort
	for line := range strings.Lines(table) {
		switch fields := strings.Fields(line); {
		case len(fields) > 1 && fields[0] == "TCP":
			digits, _ := hex.DecodeString(strings.NewReplacer("[", "", "]", "", ":", "").Replace(fields[1]))
			service = netip.AddrPort{}
			if ip, isValid := netip.AddrFromSlice(digits[:max(len(digits)-2, 0)]); isValid {
				service = netip.AddrPortFrom(ip, binary.BigEndian.Uint16(digits[len(digits)-2:]))
			}
		case len(fields) < 4 || fields[0] != "->":
			service = netip.AddrPort{}
		case service.Port() != 0 && fields[3] != "0":
			found = lists.AppendNew(found, service)
		}
	}

	return found
}

// parseListeners reads a table of proc_net(5), which prints an address as 32-bit words in the machine's byte order.
func parseListeners(table string) (found []netip.AddrPort) {
	const listening = "0A"
	for line := range strings.Lines(table) {
		fields := strings.Fields(line)
		if len(fields) < 4 || fields[3] != listening {
			continue
		}
		address, portText, _ := strings.Cut(fields[1], ":")
		raw, _ := hex.DecodeString(address)
		for i := 0; i+4 <= len(raw); i += 4 {
			binary.NativeEndian.PutUint32(raw[i:], binary.BigEndian.Uint32(raw[i:]))
		}
		ip, isValid := netip.AddrFromSlice(raw)
		if port, err := strconv.ParseUint(portText, 16, 16); isValid && err == nil {
			found = append(found, netip.AddrPortFrom(ip.Unmap(), uint16(port)))
		}
	}

	return found
}
