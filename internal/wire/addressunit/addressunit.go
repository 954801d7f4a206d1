// Package addressunit names the units of addresses, and encodes the status of the process that holds them.
package addressunit

import (
	"maps"
	"net/netip"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/cssc-ha/cssc/internal/base/names"
)

const (
	// Holder is the service that holds all addresses of a node.
	Holder = names.AddressHolder

	// RunDir contains the holder's socket, and the RuntimeDirectory= of each unit with its request.
	RunDir = names.AddressRunDir
	// ConnectionsVariable is "reset" or "keep": what the stop of a unit does to the TCP connections to its address.
	ConnectionsVariable = "CSSC_CONNECTIONS"
	// RateVariable is the number of ARP or NDP packets per second and interface, or 0 for no limit.
	RateVariable = "CSSC_ARP_RATE"
	// PrimariesFile is in the output of cssc-generator. Each line has an address, and the one to which it yields or SourceWord. A variable
	// of the unit would keep an old order, and two addresses could then yield to each other without end.
	PrimariesFile = "cssc-address.primaries"
	// SourceWord marks an address that does not yield to the node's own either.
	SourceWord = "source"
	// LabelVariable is the label of a unit's only address.
	LabelVariable = "CSSC_LABEL"
	// MACVariable is its virtual MAC.
	MACVariable = "CSSC_MAC"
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

	separator        = " | "
	problemSeparator = " / "
	// maxStatus keeps a status within the 4096 bytes that systemd reads.
	maxStatus = 3500
)

// Name returns the unit of an address, such as "cssc-address@192.0.2.100.service".
func Name(ip netip.Addr) string { return prefix + ip.String() + suffix }

// Parse is the inverse of Name.
func Parse(unit string) (ip netip.Addr, ok bool) {
	instance, isAddress := strings.CutPrefix(unit, prefix)
	if !isAddress {
		return netip.Addr{}, false
	}
	ip, err := netip.ParseAddr(strings.TrimSuffix(instance, suffix))

	return ip, err == nil
}

// Is reports whether the unit is that of an address, or a shared one.
func Is(unit string) bool {
	_, ok := Parse(unit)

	return ok || IsShared(unit)
}

// Instance returns the part of a unit's name that also names its directory in RunDir.
func Instance(unit string) string {
	_, instance, _ := strings.Cut(strings.TrimSuffix(unit, suffix), "@")

	return instance
}

// OfInstance is the inverse of Instance.
func OfInstance(instance string) string {
	if ip, err := netip.ParseAddr(instance); err == nil {
		return Name(ip)
	}

	return SharedName(instance)
}

// RequestPath returns the file below dir with which an active unit requests its addresses.
func RequestPath(dir, instance string) string { return filepath.Join(dir, instance, "request") }

// Subject is an address of a unit.
type Subject struct {
	Instance string
	IP       netip.Addr
}

// Status returns the status text of the holder. A change of the number of requests makes the agent check the units.
func Status(requests int, problems map[Subject]string) string {
	text := []byte("addresses: " + strconv.Itoa(requests))
	for _, subject := range slices.SortedFunc(maps.Keys(problems), func(a, b Subject) int { return a.IP.Compare(b.IP) }) {
		part := subject.IP.String() + ": " + problems[subject]
		if subject.Instance != subject.IP.String() {
			part = subject.Instance + ": " + part
		}
		if len(text)+len(part) > maxStatus {
			break
		}
		text = append(text, separator+part...)
	}

	return string(text)
}

// Problems returns the problems in a status text of the holder, by unit. Those of a shared unit begin with their addresses.
func Problems(status string) map[string]string {
	problems := map[string]string{}
	for part := range strings.SplitSeq(status, separator) {
		instance, problem, _ := strings.Cut(part, ": ")
		address, _, _ := strings.Cut(problem, ": ")
		unit := OfInstance(instance)
		if _, err := netip.ParseAddr(address); err == nil || !IsShared(unit) {
			problems[unit] = strings.TrimPrefix(problems[unit]+problemSeparator+problem, problemSeparator)
		}
	}

	return problems
}
