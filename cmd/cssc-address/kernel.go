package main

import (
	"errors"
	"fmt"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/lease"
)

// routeMetric lets the node's own routes to a network take precedence.
const routeMetric = 4096

// kernel is the access to the kernel that all addresses share. It is safe for concurrent use.
type kernel struct {
	clock    lease.Clock
	reading  atomic.Pointer[clockReading]
	packets  socketTable
	macvlans macvlans
	// resetsConnections makes release reset the TCP connections to an address.
	resetsConnections bool

	mu sync.Mutex
	// socket carries the changes and the list of addresses. Package netlink would allocate 64 KiB for each reply.
	socket int
	dump   []byte
	// batch holds the messages of queued. sequence is the number of the last one.
	queued   []*queuedChange
	batch    []byte
	sequence uint32
	// addresses and links are cached since readAt, so that one renewal of all addresses reads them once.
	readAt    int64
	addresses []nodeAddress
	links     map[int]netlink.Link
	indexes   map[string]int
	// listed is cached since listedAt.
	listedAt int64
	listed   []config.Interface
}

// nodeAddress is an address of this node.
type nodeAddress struct {
	netip.Prefix

	link        int
	hasLifetime bool
}

func openKernel() (*kernel, error) {
	socket, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_RAW|unix.SOCK_CLOEXEC, unix.NETLINK_ROUTE)
	if err != nil {
		return nil, fmt.Errorf("open a netlink socket: %w", err)
	}

	return &kernel{socket: socket, packets: socketTable{sockets: map[socketKey]*sharedSocket{}}}, nil
}

// clockReading is a time of the lease clock, read just after at.
type clockReading struct {
	at  time.Time
	now int64
}

// now returns the time of the lease clock. That needs a system call, so it continues a reading for a millisecond. A suspend shows in the
// time of day.
func (k *kernel) now() int64 {
	at := time.Now()
	if last := k.reading.Load(); last != nil {
		if passed := at.Sub(last.at); max(passed, at.Round(0).Sub(last.at).Abs()) < time.Millisecond {
			return last.now + int64(passed)
		}
	}
	next := &clockReading{at, k.clock.Now()}
	k.reading.Store(next)

	return next.now
}

// waitIdle waits for the request in progress.
func (k *kernel) waitIdle() {
	k.mu.Lock()
	defer k.mu.Unlock()
}

// view returns an interface and all addresses of the node, read at the given time or later.
func (k *kernel) view(index int, since int64) (link netlink.Link, addresses []nodeAddress, err error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.readAt < since {
		now := k.now()
		all, err := k.listAddresses()
		if err != nil {
			return nil, nil, fmt.Errorf("list the addresses of this node: %w", err)
		}
		k.readAt, k.addresses, k.links, k.indexes = now, all, map[int]netlink.Link{}, map[string]int{}
	}
	if k.links[index] == nil {
		k.links[index], err = netlink.LinkByIndex(index)
	}

	return k.links[index], k.addresses, err
}

// indexOf returns the index of an interface as of the last view, or 0.
func (k *kernel) indexOf(name string) int {
	k.mu.Lock()
	defer k.mu.Unlock()
	index, isKnown := k.indexes[name]
	if !isKnown {
		if link, err := netlink.LinkByName(name); err == nil {
			index = link.Attrs().Index
		}
		k.indexes[name] = index
	}

	return index
}

// interfaces returns the interfaces of the node, read at the given time or later.
func (k *kernel) interfaces(since int64) ([]config.Interface, error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.listedAt < since {
		now := k.now()
		all, err := config.Interfaces()
		if err != nil {
			return nil, err
		}
		k.listedAt, k.listed, k.indexes = now, all, map[string]int{}
	}

	return k.listed, nil
}

// set adds or renews an address. It has no network of its own, or other addresses of that network could come to depend on it.
func (k *kernel) set(ip netip.Addr, link int, label string, lifetime time.Duration) error {
	message, times, flags := addressMessage(ip, link), nl.IfaCacheInfo{}, 0
	times.Valid = uint32(lifetime / time.Second)
	if ip.Is4() {
		times.Prefered = times.Valid //nolint:misspell // the kernel's spelling
	} else { // it is not preferred, so that this node's own connections do not use it as their source
		flags = unix.IFA_F_NODAD | unix.IFA_F_NOPREFIXROUTE // the kernel's check for duplicates takes a second
	}
	parts := []nl.NetlinkRequestData{
		message, nl.NewRtAttr(unix.IFA_LOCAL, ip.AsSlice()), nl.NewRtAttr(unix.IFA_CACHEINFO, times.Serialize()),
		numberAttribute(unix.IFA_FLAGS, flags),
	}
	if label != "" && ip.Is4() {
		parts = append(parts, nl.NewRtAttr(unix.IFA_LABEL, nl.ZeroTerminated(label)))
	}

	return k.change(unix.RTM_NEWADDR, unix.NLM_F_CREATE|unix.NLM_F_REPLACE, parts...)
}

// remove removes an address if it is there, even if another program has cleared its lifetime.
func (k *kernel) remove(ip netip.Addr, link int) error {
	err := k.change(unix.RTM_DELADDR, 0, addressMessage(ip, link), nl.NewRtAttr(unix.IFA_LOCAL, ip.AsSlice()),
		nl.NewRtAttr(unix.IFA_ADDRESS, ip.AsSlice())) // with it, the kernel also compares the prefix length
	if isGone(err) {
		return nil
	}

	return fmt.Errorf("remove the address: %w", err)
}

// isGone reports whether a removal has succeeded, or was not needed.
func isGone(err error) bool {
	return err == nil || errors.Is(err, unix.EADDRNOTAVAIL) || errors.Is(err, unix.ENODEV) || errors.Is(err, unix.ENXIO)
}

// route adds or renews the route to the network of an address. The kernel removes an IPv4 route with its source address, and an
// IPv6 route when it expires.
func (k *kernel) route(ip netip.Prefix, link int) error {
	message, end := nl.NewRtMsg(), numberAttribute(unix.RTA_EXPIRES, int(2*lifetime/time.Second))
	message.Family, message.Dst_len, message.Protocol = family(ip.Addr()), uint8(ip.Bits()), unix.RTPROT_KERNEL
	if ip.Addr().Is4() {
		message.Scope, end = unix.RT_SCOPE_LINK, nl.NewRtAttr(unix.RTA_PREFSRC, ip.Addr().AsSlice())
	}
	err := k.change(unix.RTM_NEWROUTE, unix.NLM_F_CREATE|unix.NLM_F_APPEND, message, nl.NewRtAttr(unix.RTA_DST, ip.Masked().Addr().AsSlice()),
		numberAttribute(unix.RTA_OIF, link), numberAttribute(unix.RTA_PRIORITY, routeMetric), end)
	if err == nil || errors.Is(err, unix.EEXIST) {
		return nil
	}

	return fmt.Errorf("add the route to %s: %w", ip.Masked(), err)
}

func addressMessage(ip netip.Addr, link int) *nl.IfAddrmsg {
	return &nl.IfAddrmsg{IfAddrmsg: unix.IfAddrmsg{Family: family(ip), Prefixlen: uint8(ip.BitLen()), Index: uint32(link)}}
}

func numberAttribute(kind, value int) *nl.RtAttr {
	return nl.NewRtAttr(kind, nl.Uint32Attr(uint32(value)))
}

func family(ip netip.Addr) uint8 { return uint8(nl.GetIPFamily(ip.AsSlice())) }
