package main

import (
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/lease"
	"github.com/cssc-ha/cssc/internal/linux/ifaddr"
	"github.com/cssc-ha/cssc/internal/wire/addressunit"
)

// routeMetric lets the node's own routes to a network take precedence.
const routeMetric = 4096

// kernel is the access to the kernel that all addresses share. It is safe for concurrent use.
type kernel struct {
	clock    lease.Clock
	reading  atomic.Pointer[clockReading]
	packets  socketTable
	traffic  traffic
	macvlans macvlans
	// resetsConnections makes release reset the TCP connections to an address.
	resetsConnections bool
	// forced counts the holders with --force.
	forced atomic.Int32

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
	addresses []ifaddr.Entry
	links     map[int]netlink.Link
	indexes   map[string]int
	// prefixed has the entries with a prefix that this process has set, and when.
	prefixed map[ifaddr.Entry]int64
	// order is the text of addressunit.PrimariesFile, cached since orderAt, and ranks its content.
	orderAt int64
	order   string
	ranks   map[netip.Prefix]rank
	// listed is cached since listedAt.
	listedAt int64
	listed   []config.Interface
}

func openKernel() (*kernel, error) {
	socket, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_RAW|unix.SOCK_CLOEXEC, unix.NETLINK_ROUTE)
	if err != nil {
		return nil, fmt.Errorf("open a netlink socket: %w", err)
	}

	return &kernel{
		socket: socket, prefixed: map[ifaddr.Entry]int64{}, packets: socketTable{sockets: map[socketKey]*sharedSocket{}},
		traffic: traffic{counters: map[counterKey]*counter{}},
	}, nil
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

// entries returns all addresses of the node, read at the given time or later.
func (k *kernel) entries(since int64) ([]ifaddr.Entry, error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.readAt < since {
		now := k.now()
		all, err := k.listAddresses()
		if err != nil {
			return nil, fmt.Errorf("list the addresses of this node: %w", err)
		}
		maps.DeleteFunc(k.prefixed, func(_ ifaddr.Entry, at int64) bool { return now-at > int64(longLifetime) })
		for i, one := range all { // one whose lifetime was cleared must not pass for an address of the node, and make the others yield
			if k.prefixed[one] != 0 {
				all[i].IsLeased = true
				all[i].IsCleared = true
			}
		}
		k.readAt = now
		k.addresses = all
		k.links = map[int]netlink.Link{}
		k.indexes = map[string]int{}
	}

	return k.addresses, nil
}

// view returns an interface and the entries, read at the given time or later.
func (k *kernel) view(index int, since int64) (link netlink.Link, all []ifaddr.Entry, err error) {
	if all, err = k.entries(since); err != nil {
		return nil, nil, err
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.links[index] == nil {
		k.links[index], err = netlink.LinkByIndex(index)
	}

	return k.links[index], all, err
}

// rankOf returns what addressunit.PrimariesFile says of an address. The file is read once for each view. A reload of systemd removes it
// for a moment, which must not change the source.
func (k *kernel) rankOf(ip netip.Prefix) rank {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.orderAt != k.readAt {
		k.orderAt = k.readAt
		if text, _ := os.ReadFile("/run/systemd/generator/" + addressunit.PrimariesFile); len(text) > 0 && string(text) != k.order {
			k.order = string(text)
			k.ranks = parseRanks(string(text))
		}
	}

	return k.ranks[ip]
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
		k.listedAt = now
		k.listed = all
		k.indexes = map[string]int{}
	}

	return k.listed, nil
}

// set adds or renews an address.
func (k *kernel) set(f form, link int, label string, lifetime time.Duration) error {
	ip := f.entry.Addr()
	times := nl.IfaCacheInfo{}
	flags := 0
	times.Valid = uint32(lifetime / time.Second)
	if !f.isDeprecated {
		times.Prefered = times.Valid //nolint:misspell // the kernel's spelling
	}
	if ip.Is6() {
		flags = unix.IFA_F_NODAD | unix.IFA_F_NOPREFIXROUTE // the kernel's check for duplicates takes a second
	}
	parts := []nl.NetlinkRequestData{
		addressMessage(f.entry, link), nl.NewRtAttr(unix.IFA_LOCAL, ip.AsSlice()), nl.NewRtAttr(unix.IFA_CACHEINFO, times.Serialize()),
		numberAttribute(unix.IFA_FLAGS, flags),
	}
	if label != "" && ip.Is4() {
		parts = append(parts, nl.NewRtAttr(unix.IFA_LABEL, nl.ZeroTerminated(label)))
	}
	if !f.entry.IsSingleIP() {
		parts = append(parts, numberAttribute(unix.IFA_RT_PRIORITY, routeMetric))
		k.mu.Lock()
		k.prefixed[ifaddr.Entry{Prefix: f.entry, Link: link}] = k.now()
		k.mu.Unlock()
	}

	return k.change(unix.RTM_NEWADDR, unix.NLM_F_CREATE|unix.NLM_F_REPLACE, parts...)
}

// promoteSecondaries keeps the other IPv4 addresses of a network on the interface when the first one goes. Unlike /proc/sys, this also
// works in a container.
func (k *kernel) promoteSecondaries(link int) error {
	const setting = 20 // IPV4_DEVCONF_PROMOTE_SECONDARIES
	message := nl.NewIfInfomsg(unix.AF_UNSPEC)
	families := nl.NewRtAttr(unix.IFLA_AF_SPEC, nil)
	message.Index = int32(link)
	families.AddRtAttr(unix.AF_INET, nil).AddRtAttr(unix.IFLA_INET_CONF, nil).AddRtAttr(setting, nl.Uint32Attr(1))
	if err := k.change(unix.RTM_SETLINK, 0, message, families); !isGone(err) {
		return fmt.Errorf("set promote_secondaries: %w", err)
	}

	return nil
}

// remove removes an address in either form, even if another program has cleared its lifetime. all may be older than the last renewal.
func (k *kernel) remove(r *request, all []ifaddr.Entry) error {
	err := k.removeEntry(single(r.IP.Addr()), r.Link)
	isPrefixed := func(one ifaddr.Entry) bool {
		return one.Link == r.Link && one.Prefix == r.IP && one.IsLeased && !one.IsSingleIP()
	}
	if !r.HasPrefix && !slices.ContainsFunc(all, isPrefixed) {
		return err
	}
	_ = k.promoteSecondaries(r.Link) // sysctl may have reset it, and the address must go in any case

	return errors.Join(err, k.removeEntry(r.IP, r.Link))
}

func (k *kernel) removeEntry(entry netip.Prefix, link int) error {
	ip := entry.Addr().AsSlice()
	err := k.change(unix.RTM_DELADDR, 0, addressMessage(entry, link), nl.NewRtAttr(unix.IFA_LOCAL, ip),
		nl.NewRtAttr(unix.IFA_ADDRESS, ip)) // with it, the kernel also compares the prefix length
	if isGone(err) {
		return nil
	}

	return fmt.Errorf("remove the address: %w", err)
}

// isGone reports whether a removal has succeeded, or was not needed.
func isGone(err error) bool {
	return err == nil || errors.Is(err, unix.EADDRNOTAVAIL) || errors.Is(err, unix.ENODEV) || errors.Is(err, unix.ENXIO)
}

// route adds or renews the route to the network of an IPv6 address. The kernel removes the route when it expires.
func (k *kernel) route(ip netip.Prefix, link int) error {
	message := nl.NewRtMsg()
	message.Family = unix.AF_INET6
	message.Dst_len = uint8(ip.Bits())
	message.Protocol = unix.RTPROT_KERNEL
	err := k.change(unix.RTM_NEWROUTE, unix.NLM_F_CREATE|unix.NLM_F_APPEND, message,
		nl.NewRtAttr(unix.RTA_DST, ip.Masked().Addr().AsSlice()), numberAttribute(unix.RTA_OIF, link),
		numberAttribute(unix.RTA_PRIORITY, routeMetric), numberAttribute(unix.RTA_EXPIRES, int(2*lifetime/time.Second)))
	if err == nil || errors.Is(err, unix.EEXIST) {
		return nil
	}

	return fmt.Errorf("add the route to %s: %w", ip.Masked(), err)
}

func addressMessage(entry netip.Prefix, link int) *nl.IfAddrmsg {
	return &nl.IfAddrmsg{Family: family(entry.Addr()), Prefixlen: uint8(entry.Bits()), Index: uint32(link)}
}

func numberAttribute(kind, value int) *nl.RtAttr {
	return nl.NewRtAttr(kind, nl.Uint32Attr(uint32(value)))
}

func family(ip netip.Addr) uint8 { return uint8(nl.GetIPFamily(ip.AsSlice())) }
