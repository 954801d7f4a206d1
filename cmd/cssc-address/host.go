package main

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"
	"github.com/coreos/go-systemd/v22/journal"
	"github.com/vishvananda/netlink"

	"github.com/cssc-ha/cssc/agent/address"
	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/lease"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/linux/ifaddr"
	"github.com/cssc-ha/cssc/internal/wire/addressunit"
)

// systemHost implements host on the real system.
type systemHost struct {
	unitPort

	request request
	address config.Address
	kernel  *kernel
	sockets *socketTable
	sleeper *sleeper
	// end ends the work on the address, and isEnding reports that it was ended.
	end      context.CancelFunc
	isEnding func() bool
	// wokeAt is the time at which the last wait was due. Addresses that begin together share their first view of the kernel, too.
	wokeAt int64
	// link is the interface of the address, or 0 if it must be found again. request.Link is the one to which it was added, or 0.
	link int
	// parent is link as of the last inspect. With a virtual MAC, the address is on macvlan, which is nil until set has found it.
	parent  *netlink.LinkAttrs
	mac     net.HardwareAddr
	macvlan *net.Interface
	// entries are those of the node at the last inspect. absentAt is when that last missed the address.
	entries  []ifaddr.Entry
	absentAt int64
	// singleUntil is how long the address stays without a prefix after the node's own address in the network was last seen.
	singleUntil int64
	// renewed is what the kernel has got last.
	renewed renewal
	// near is the socket on the interface, or nil. It stays open, so that it receives the claims of other machines.
	near *neighbors
}

// hold keeps an address until ctx ends or its request is withdrawn.
func (k *kernel) hold(ctx context.Context, r request, unit unitPort) error {
	if r.Force {
		k.forced.Add(1)
		defer k.forced.Add(-1)
	}

	return k.withHost(ctx, r, unit, &k.packets, func(ctx context.Context, host host) error {
		return (&holder{host: host, role: r.Role, force: r.Force, fallback: r.Fallback}).run(ctx)
	})
}

// withHost calls work with the access to the node for one address.
func (k *kernel) withHost(
	ctx context.Context, r request, unit unitPort, sockets *socketTable, work func(context.Context, host) error,
) error {
	if unit.beat == nil {
		var err error
		if unit.beat, err = newBeat(requestFile{}, nil); err != nil {
			return err
		}
		defer unit.beat.close()
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	sleeper, leave := unit.beat.join(ctx)
	defer leave()
	r.Record = cmp.Or(r.Record, recordOf(r.Role))
	unit.instance = cmp.Or(unit.instance, r.IP.Addr().String())
	s := &systemHost{
		unitPort: unit, address: config.Address{IP: r.IP, Interface: r.Interface}, kernel: k, sockets: sockets, sleeper: sleeper,
		request: r, end: cancel, link: r.Link, isEnding: sleeper.isCanceled,
	}
	if s.mac, _ = net.ParseMAC(r.MAC); s.mac != nil {
		s.link = 0 // the request has recorded the macvlan
	}
	defer s.leave()
	s.wait(s.now() - int64(retryInterval))

	return work(ctx, s)
}

// recordOf returns the file with the lease record of a role.
func recordOf(role string) string {
	if role == "vice" {
		return lease.VicePath
	}

	return lease.Path
}

func (s *systemHost) now() int64 { return s.kernel.now() }

// wait returns at the next multiple of renewInterval at the latest, so that all addresses are renewed together. It ends the work if the
// unit has stopped, and otherwise delays a stop until the next wait.
func (s *systemHost) wait(until int64) {
	const interval = int64(renewInterval)
	until = min(until, ((s.now()+interval/16)/interval+1)*interval) // a wait that has ended early causes no second renewal
	if !s.beat.wait(s.sleeper, until) {
		s.end()
	}
	s.wokeAt = until - int64(earlyMargin)
}

func (s *systemHost) read() (lease.Record, error) { return s.beat.read(s.request.Record) }

func (s *systemHost) isPaused() bool {
	pause := lease.NewFollower(filepath.Join(filepath.Dir(s.request.Record), filepath.Base(lease.PausePath)))
	defer pause.Close()
	record, err := pause.Inspect()

	return err == nil && record.Held && s.now() < record.Until
}

func (*systemHost) isMoving() bool { return isMoveOpen() }

func isMoveOpen() bool {
	_, err := os.Stat(filepath.Join(names.RunDir, names.MovingName))

	return err == nil
}

func (s *systemHost) inspect() (addressState, error) {
	link, all, err := s.findLink()
	if err != nil {
		return addressState{}, err
	}
	if link.Attrs().Flags&net.FlagUp == 0 {
		s.leave() // the socket would report that again when the interface is up

		return addressState{}, fmt.Errorf("interface %s is down", link.Attrs().Name)
	}
	if err := s.follow(link.Attrs()); err != nil {
		return addressState{}, err
	}
	state := addressState{connected: link.Attrs().Flags&net.FlagRunning != 0}
	ip := s.address.IP.Addr()
	if counters := link.Attrs().Statistics; counters != nil {
		state.received = counters.RxPackets
	}
	s.parent = link.Attrs()
	s.entries = all
	device := s.link
	if s.mac != nil {
		device = s.kernel.indexOf(macvlanName(s.link, s.mac))
	}
	for _, one := range all {
		switch {
		case one.Addr() != ip:
		case one.Link == device && s.request.isOwn(one):
			state.present = true
		case one.IsLoopbackCopy() && one.IsSingleIP() && one.Link != s.link:
			if ip.Is4() && answersForLoopback(link.Attrs().Name) { // it would go on answering beside the next master
				return state, &inUseError{errors.New("this node has it on lo, and answers ARP for that; remove it there, " +
					"or set net.ipv4.conf.all.arp_ignore=1")}
			}
		default:
			err := fmt.Errorf("something else has set it on this node as %s; remove it there, or take another address", one.Prefix)

			return state, &inUseError{err}
		}
	}
	if !state.present {
		s.absentAt = s.now()
	}

	return state, nil
}

// answersForLoopback reports whether an interface answers ARP for the addresses on lo. The kernel takes the higher of two settings.
func answersForLoopback(link string) bool {
	level := 0
	for _, name := range []string{"all", link} {
		text, _ := os.ReadFile(sysctl{family: "ipv4", name: "arp_ignore"}.path(name)) // an unknown setting counts as the default
		value, _ := strconv.Atoi(string(bytes.TrimSpace(text)))
		level = max(level, value)
	}

	return level != 1 && level != 2
}

// findLink returns the interface of the address and all addresses of the node. It finds another interface if the last was removed.
func (s *systemHost) findLink() (netlink.Link, []ifaddr.Entry, error) {
	if s.link != 0 {
		link, all, err := s.kernel.view(s.link, s.wokeAt)
		if _, removed := errors.AsType[netlink.LinkNotFoundError](err); !removed {
			return link, all, err
		}
		s.link = 0
	}
	all, err := s.kernel.interfaces(s.wokeAt)
	if err != nil {
		return nil, nil, err
	}
	name, err := s.address.InterfaceOf(all)
	isOnNode := slices.ContainsFunc(all, func(one config.Interface) bool {
		return slices.ContainsFunc(one.Addresses, func(ip netip.Prefix) bool { return ip.Addr() == s.address.IP.Addr() && !ip.IsSingleIP() })
	})
	if err != nil && isOnNode { // a probe must not take that for a lost link
		err = &inUseError{err}
	}
	if err != nil {
		return nil, nil, err
	}
	if s.link = s.kernel.indexOf(name); s.link == 0 {
		return nil, nil, fmt.Errorf("interface %s was removed", name)
	}

	return s.kernel.view(s.link, s.wokeAt)
}

func (s *systemHost) set(lifetime time.Duration) (err error) {
	ip := s.address.IP.Addr()
	device := s.link
	if s.mac != nil {
		if s.macvlan, err = s.kernel.macvlans.ensure(s.parent, s.mac, ip.Is6(), s.wokeAt, s.now()); err != nil {
			return err
		}
		device = s.macvlan.Index
	}
	if s.request.Link != device && s.file.File != nil {
		record := unitRequest{Link: device}
		if s.instance != ip.String() {
			record = unitRequest{Links: map[netip.Addr]int{ip: device}}
		}
		if err := s.file.add(record); err != nil {
			return fmt.Errorf("record the interface: %w", err)
		}
	}

	return s.setOn(device, lifetime)
}

// formOn returns the form that the address needs now.
func (s *systemHost) formOn(device int) form {
	ip := s.address.IP
	r := s.kernel.rankOf(s.address.IP)
	f := formOf(ip, device, s.entries, r)
	if f.entry.IsSingleIP() {
		s.singleUntil = s.now() + int64(returnTimeout)

		return f
	}
	primary := r.primary
	awaitsPrimary := primary.IsValid() && s.now() < s.absentAt+int64(primaryTimeout) && lacksNetwork(ip, device, s.entries)
	if s.now() < s.singleUntil || awaitsPrimary || precedes(ip, primary, device, s.entries) {
		f.entry = single(ip.Addr())
	}

	return f
}

// setOn adds or renews the address in the form that it needs now, and then removes it in any other.
func (s *systemHost) setOn(device int, lifetime time.Duration) error {
	f := s.formOn(device)
	var others []netip.Prefix
	isNew := true
	for _, one := range s.entries {
		if one.Link == device && one.Prefix == f.entry {
			isNew = false
		} else if one.Link == device && one.Addr() == f.entry.Addr() {
			others = append(others, one.Prefix)
		}
	}
	if len(others) > 0 || isNew && !f.entry.IsSingleIP() {
		if err := s.kernel.promoteSecondaries(device); err != nil {
			return err
		}
	}
	if err := s.recordPrefix(len(others) > 0 || !f.entry.IsSingleIP()); err != nil {
		return err
	}
	if !isNew && s.request.Link == 0 && isDeaf(f.entry.Addr()) {
		_ = s.kernel.removeEntry(f.entry, device) // it may have expired
	}
	err := s.renew(f, device, lifetime)
	if err != nil {
		return fmt.Errorf("add the address: %w", err)
	}
	s.request.Link = device
	for _, other := range others {
		err = errors.Join(err, s.kernel.removeEntry(other, device))
	}
	if f.needsRoute {
		err = errors.Join(err, s.kernel.route(s.address.IP, device))
	}

	return err
}

// renewal is a request to the kernel. Its period is counted on the lease clock, so that all addresses of the node pause at the same time.
type renewal struct {
	form   form
	length time.Duration
	period int64
}

// renew sets the address. With longLifetime it does so once in a period, unless the kernel's entry has changed.
func (s *systemHost) renew(f form, device int, length time.Duration) error {
	if s.file.File == nil { // no stop command removes what a killed process of its own leaves behind
		length = lifetime
	}
	next := renewal{f, length, (s.now() + int64(earlyMargin)) / int64(longLifetime-lifetime)}
	if length == longLifetime && next == s.renewed && slices.Contains(s.entries, ifaddr.Entry{Prefix: f.entry, Link: device, IsLeased: true}) {
		return nil
	}
	err := s.kernel.set(f, device, s.request.Label, length)
	if err == nil {
		s.renewed = next
	}

	return err
}

// recordPrefix tells a stop command, and the next holder, whether an entry with the prefix may be one of this program.
func (s *systemHost) recordPrefix(hasPrefix bool) error {
	if hasPrefix != s.request.HasPrefix && s.file.File != nil {
		if err := s.file.add(unitRequest{Prefixed: map[netip.Addr]bool{s.address.IP.Addr(): hasPrefix}}); err != nil {
			return fmt.Errorf("record the prefix: %w", err)
		}
	}
	s.request.HasPrefix = hasPrefix

	return nil
}

func (s *systemHost) remove() (err error) {
	held := s.request
	s.request.Link = 0
	s.renewed = renewal{}
	switch ip := s.address.IP.Addr(); {
	case s.isEnding() && held.Link != 0 && s.file.File != nil && s.file.isLockedByStop(): // it resets the connections first
		return nil
	case (s.isEnding() || held.Link == 0) && len(lastHeld(addressunit.RunDir, s.instance, []request{held})) == 0:
		return nil
	case held.Link == 0:
		err = address.Remove(ip) // a killed process may have left it
	case s.isEnding():
		return s.kernel.release([]request{held})
	default:
		err = s.kernel.remove(&held, s.entries)
	}
	if s.mac != nil {
		err = errors.Join(err, s.kernel.macvlans.sweep())
	}

	return err
}

// follow opens the socket on the interface, again if the interface has changed. Only Ethernet has neighbors.
func (s *systemHost) follow(link *netlink.LinkAttrs) (err error) {
	if s.near != nil {
		if was := s.near.link; was.Index == link.Index && was.Name == link.Name && bytes.Equal(was.HardwareAddr, link.HardwareAddr) {
			return nil
		}
	}
	s.leave()
	if len(link.HardwareAddr) == hardwareLength && link.Flags&net.FlagLoopback == 0 {
		on := &net.Interface{Index: link.Index, Name: link.Name, HardwareAddr: link.HardwareAddr}
		s.near, err = s.sockets.join(on, s.address.IP.Addr(), pacer{rate: s.request.Rate, now: s.now})
	}

	return err
}

func (s *systemHost) countTraffic() (uint64, error) {
	return s.kernel.traffic.count(&net.Interface{Index: s.parent.Index, Name: s.parent.Name}, s.address.IP.Addr())
}

func (s *systemHost) user() (string, error) {
	if s.near == nil {
		return "", nil
	}

	return s.near.user()
}

func (s *systemHost) ask(hardware string, level urgency) error {
	to, err := net.ParseMAC(hardware)
	if s.near == nil || err != nil {
		return err
	}
	if !s.near.pacer.mayProbe(level) {
		return errThrottled
	}

	return s.near.send(s.near.protocol.probe(to))
}

func (s *systemHost) heard() claim {
	if s.near == nil {
		return claim{}
	}

	return s.near.heard()
}

func (s *systemHost) announce(isFirst bool) error {
	if s.near == nil {
		return nil
	}
	if !s.near.pacer.mayAnnounce(isFirst) {
		return errThrottled
	}
	if s.macvlan == nil {
		return s.near.send(s.near.protocol.announcement())
	}
	message, err := protocolOf(s.macvlan, s.address.IP.Addr()).announcement()
	if err != nil {
		return err
	}

	return s.near.sendFrom(s.macvlan.Index, message)
}

func (s *systemHost) leave() {
	if s.near != nil {
		s.near.leave()
		s.near = nil
	}
}

func (s *systemHost) ready() { s.onReady() }

func (s *systemHost) report(problem string) { s.onReport(problem) }

// log writes to the journal of the address's unit, or to stderr if there is no unit.
func (s *systemHost) log(text string, err error) {
	ip := s.address.IP.Addr()
	text = fmt.Sprintf("%s: %s: %v", ip, text, err)
	fields := map[string]string{"OBJECT_SYSTEMD_UNIT": addressunit.OfInstance(s.instance), "SYSLOG_IDENTIFIER": "cssc-address"}
	if s.file.File == nil || journal.Send(text, journal.PriWarning, fields) != nil {
		_, _ = fmt.Fprintln(os.Stderr, "<4>"+text)
	}
}

func notify(state string) { _, _ = daemon.SdNotify(false, state) } // without systemd there is no receiver
