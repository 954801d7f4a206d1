package migrating

import (
	"context"
	"encoding/binary"
	"encoding/hex"
	"net"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/cssc-ha/cssc/agent/internal/core"
	"github.com/cssc-ha/cssc/internal/migration"
)

// observe returns the state of this node without its record and ports.
func (f *Feature) observe(ctx context.Context, tool migration.Tool) (report migration.Report, err error) {
	active := f.Config()
	if active == nil {
		return report, core.ErrJustStarted
	}
	report.HasAddresses = len(active.Addresses) > 0
	if report.Units, err = f.ports.Units.Read(ctx, tool.Units); err != nil {
		return report, err
	}
	if report.Claims, err = f.ports.Units.HasAddressUnit(ctx); err != nil {
		return report, err
	}
	if tool.RunsServices && !report.Claims {
		if report.Claims, err = f.ports.Units.HasResourceUnit(ctx); err != nil {
			return report, err
		}
	}
	all, err := net.InterfaceAddrs()
	for _, one := range all {
		if prefix, err := netip.ParsePrefix(one.String()); err == nil {
			report.IPs = append(report.IPs, prefix.Addr())
		}
	}

	return report, err
}

// listeners returns the TCP sockets that listen.
func listeners() (found []netip.AddrPort) {
	for _, path := range []string{"/proc/net/tcp", "/proc/net/tcp6"} {
		table, _ := os.ReadFile(path) // a kernel without IPv6 lacks the second
		found = append(found, parseListeners(string(table))...)
	}
	slices.SortFunc(found, netip.AddrPort.Compare)

	return slices.Compact(found)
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
