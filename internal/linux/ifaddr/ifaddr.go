// Package ifaddr reads the kernel's entries of this node's addresses, and tells those of cssc-address from the node's own.
package ifaddr

import (
	"encoding/binary"
	"fmt"
	"net/netip"
	"os"
	"syscall"

	"github.com/cssc-ha/cssc/internal/base/lists"
)

// LeasedSeconds is the longest lifetime that cssc-address gives an entry. No other program keeps one so short.
const LeasedSeconds = 5

// LoopbackIndex is the index of lo.
const LoopbackIndex = 1

// Entry is an address on one interface.
type Entry struct {
	netip.Prefix

	// Link is the index of the interface.
	Link int
	// IsLeased marks an entry of cssc-address.
	IsLeased bool
	// IsCleared marks such an entry whose lifetime another program has removed. Only cssc-address can tell.
	IsCleared bool
}

// IsLoopbackCopy reports whether the entry is the node's own on lo, as a real server for direct routing has one of a virtual IP.
func (e Entry) IsLoopbackCopy() bool { return e.Link == LoopbackIndex && !e.IsLeased }

// LoopbackCopies returns the addresses of all such entries, including 127.0.0.1.
func LoopbackCopies() ([]netip.Addr, error) {
	all, err := List()

	return lists.FilterMap(all, func(one Entry) (netip.Addr, bool) { return one.Addr(), one.IsLoopbackCopy() }), err
}

// List returns all entries.
func List() (all []Entry, _ error) {
	dump, err := syscall.NetlinkRIB(syscall.RTM_GETADDR, syscall.AF_UNSPEC)
	if err != nil {
		return nil, fmt.Errorf("list the addresses of this node: %w", os.NewSyscallError("netlink", err))
	}
	messages, err := syscall.ParseNetlinkMessage(dump)
	if err != nil {
		return nil, fmt.Errorf("list the addresses of this node: %w", err)
	}
	for _, m := range messages {
		if m.Header.Type == syscall.RTM_NEWADDR {
			all = append(all, Parse(m.Data))
		}
	}

	return all, nil
}

// Parse reads a struct ifaddrmsg with its attributes. IFA_ADDRESS is that of the peer if there is an IFA_LOCAL.
func Parse(data []byte) Entry {
	const lengthAt, indexAt, validAt = 1, 4, 4
	var ip netip.Addr
	isLeased := false
	for rest := data[syscall.SizeofIfAddrmsg:]; len(rest) >= syscall.SizeofRtAttr; {
		length := max(int(binary.NativeEndian.Uint16(rest)), syscall.SizeofRtAttr)
		kind := binary.NativeEndian.Uint16(rest[2:])
		switch value := rest[syscall.SizeofRtAttr:length]; {
		case kind == syscall.IFA_LOCAL, kind == syscall.IFA_ADDRESS && !ip.IsValid():
			ip, _ = netip.AddrFromSlice(value)
		case kind == syscall.IFA_CACHEINFO:
			isLeased = binary.NativeEndian.Uint32(value[validAt:]) <= LeasedSeconds
		}
		rest = rest[min((length+syscall.RTA_ALIGNTO-1)&^(syscall.RTA_ALIGNTO-1), len(rest)):]
	}

	return Entry{Prefix: netip.PrefixFrom(ip, int(data[lengthAt])), Link: int(binary.NativeEndian.Uint32(data[indexAt:])), IsLeased: isLeased}
}
