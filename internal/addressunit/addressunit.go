// Package addressunit names the units of addresses, and encodes the status of the process that holds them.
package addressunit

import (
	"maps"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/cssc-ha/cssc/internal/names"
)

const (
	// Holder is the service that holds all addresses of a node.
	Holder = names.AddressHolder

	// RunDir contains the holder's socket, and the RuntimeDirectory= of each unit with its request.
	RunDir = names.AddressRunDir
	// DetachMarker makes cssc-generator give every address a process of its own. The agent removes it when it starts.
	DetachMarker = RunDir + "/detached"
	// ConnectionsVariable is "reset" or "keep": what the stop of a unit does to the TCP connections to its address.
	ConnectionsVariable = "CSSC_CONNECTIONS"
	// RateVariable is the number of ARP or NDP packets per second and interface, or 0 for no limit.
	RateVariable = "CSSC_ARP_RATE"
	// DefaultARPRate leaves room for the kernel's own packets below the 15 at which a switch with ARP inspection disables the port.
	DefaultARPRate = 12
	// MinARPRate is the lowest value of limits.arp_rate.
	MinARPRate = 4
	// MaxARPRate is the highest one.
	MaxARPRate = 1000
	// ExitInUse is the exit status of "cssc-address --probe" for an address that a machine has.
	ExitInUse = 3

	prefix = names.AddressPrefix
	suffix = ".service"

	separator = " | "
	// maxProblems keeps a status within the 4096 bytes that systemd reads.
	maxProblems = 30
)

// Name returns the unit of an address, such as "cssc-address@192.0.2.100.service".
func Name(ip netip.Addr) string { return prefix + ip.String() + suffix }

// SharedName returns a unit that has many addresses, such as "cssc-addresses@master.service".
func SharedName(instance string) string { return names.SharedPrefix + instance + suffix }

// Parse is the inverse of Name.
func Parse(unit string) (ip netip.Addr, ok bool) {
	instance, isAddress := strings.CutPrefix(unit, prefix)
	if !isAddress {
		return netip.Addr{}, false
	}
	ip, err := netip.ParseAddr(strings.TrimSuffix(instance, suffix))

	return ip, err == nil
}

// Is reports whether the unit is that of an address.
func Is(unit string) bool {
	_, ok := Parse(unit)

	return ok
}

// RequestPath returns the file below dir with which an active unit requests its address.
func RequestPath(dir string, ip netip.Addr) string { return filepath.Join(dir, ip.String(), "request") }

// Requested returns the addresses that have a request below dir.
func Requested(dir string) []netip.Addr {
	var all []netip.Addr
	entries, _ := os.ReadDir(dir) // no directory, no request
	for _, entry := range entries {
		if ip, err := netip.ParseAddr(entry.Name()); err == nil {
			if _, err := os.Stat(RequestPath(dir, ip)); err == nil {
				all = append(all, ip)
			}
		}
	}

	return all
}

// Status returns the status text of the holder. A change of the number of requests makes the agent check the units.
func Status(requests int, problems map[netip.Addr]string) string {
	parts := []string{"addresses: " + strconv.Itoa(requests)}
	for _, ip := range slices.SortedFunc(maps.Keys(problems), netip.Addr.Compare) {
		parts = append(parts, ip.String()+": "+problems[ip])
	}

	return strings.Join(parts[:min(len(parts), 1+maxProblems)], separator)
}

// Problems returns the problems in a status text of the holder, by unit.
func Problems(status string) map[string]string {
	problems := map[string]string{}
	for part := range strings.SplitSeq(status, separator) {
		address, problem, _ := strings.Cut(part, ": ")
		if ip, err := netip.ParseAddr(address); err == nil {
			problems[Name(ip)] = problem
		}
	}

	return problems
}
