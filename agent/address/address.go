// Package address finds and removes the addresses of the master in the kernel. cssc-address uses it to
// keep an address, and cssc-guard to remove what is left at the end of the lease.
package address

import (
	"errors"
	"fmt"
	"math"
	"net/netip"
	"slices"
	"syscall"

	"github.com/vishvananda/netlink"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/linux/ifaddr"
)

// forever is the lifetime of an address that does not end. netlink stores it in an int, where it is -1 on a 32-bit machine.
const forever = math.MaxUint32

// Entry is an entry of an address on one interface.
type Entry struct{ netlink.Addr }

// IsTemporary reports whether the entry has a form that cssc-address gives it: with its short lifetime, or without a network and with any.
func (e Entry) IsTemporary() bool {
	return uint32(e.ValidLft) <= ifaddr.LeasedSeconds || e.IsSingle() && uint32(e.ValidLft) != forever
}

// IsSingle reports whether the entry has no network.
func (e Entry) IsSingle() bool {
	length, bits := e.Mask.Size()

	return length == bits
}

// FindAll returns the entries of the addresses on all interfaces of this node.
func FindAll(ips []netip.Addr) ([]Entry, error) {
	family := netlink.FAMILY_ALL
	if len(ips) == 1 {
		family = Family(ips[0])
	}
	all, err := netlink.AddrList(nil, family)
	if err != nil {
		return nil, fmt.Errorf("list the addresses of this node: %w", err)
	}

	return lists.FilterMap(all, func(one netlink.Addr) (Entry, bool) {
		other, ok := netip.AddrFromSlice(one.IP)

		return Entry{one}, ok && slices.Contains(ips, other.Unmap())
	}), nil
}

// Family returns the address family for netlink.
func Family(ip netip.Addr) int {
	if ip.Is4() {
		return netlink.FAMILY_V4
	}

	return netlink.FAMILY_V6
}

// Remove removes the temporary entries of an address. The others belong to the node.
func Remove(ip netip.Addr) error { return RemoveAll([]netip.Addr{ip}) }

// RemoveAll is Remove for many addresses.
func RemoveAll(ips []netip.Addr) error {
	found, err := FindAll(ips)
	for _, one := range found {
		if !one.IsTemporary() {
			continue
		}
		one.Label = "" // package netlink may refuse one that the kernel accepts
		if failed := netlink.AddrDel(nil, &one.Addr); failed != nil && !errors.Is(failed, syscall.EADDRNOTAVAIL) {
			err = errors.Join(err, fmt.Errorf("remove the address %s: %w", one.IP, failed))
		}
	}

	return err
}
