package main

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"
	"github.com/coreos/go-systemd/v22/journal"
	"github.com/vishvananda/netlink"

	"github.com/cssc-ha/cssc/agent/address"
	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/lease"
	"github.com/cssc-ha/cssc/internal/addressunit"
)

// systemHost implements host on the real system.
type systemHost struct {
	unitPort

	request request
	address config.Address
	kernel  *kernel
	sockets *socketTable
	record  *lease.Follower
	timer   *lease.Timer
	// end ends the work on the address, and isEnding reports that it was ended.
	end      context.CancelFunc
	isEnding func() bool
	// wokeAt is the time at which the last wait was due. Addresses that begin together share their first view of the kernel, too.
	wokeAt int64
	// link is the interface of the address, or 0 if it must be found again. heldOn is the one to which the address was added, or 0.
	link, heldOn int
	// needsRoute reports that the interface has no address of its own in the network.
	needsRoute bool
	// near is the socket on the interface, or nil. It stays open, so that it receives the claims of other machines.
	near *neighbors
}

// hold keeps an address until ctx ends or its request is withdrawn.
func (k *kernel) hold(ctx context.Context, r request, unit unitPort) error {
	return k.withHost(ctx, r, unit, &k.packets, func(ctx context.Context, host host) error {
		return (&holder{host: host, role: r.Role, force: r.Force, fallback: r.Fallback}).run(ctx)
	})
}

// withHost calls work with the access to the node for one address.
func (k *kernel) withHost(
	ctx context.Context, r request, unit unitPort, sockets *socketTable, work func(context.Context, host) error,
) error {
	timer, err := lease.NewTimer()
	if err != nil {
		return err
	}
	defer timer.Close()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	context.AfterFunc(ctx, timer.Interrupt)
	record := lease.NewFollower(cmp.Or(r.Record, recordOf(r.Role)))
	defer record.Close()
	s := &systemHost{
		unitPort: unit, address: config.Address{IP: r.IP, Interface: r.Interface}, kernel: k, sockets: sockets, record: record, timer: timer,
		request: r, end: cancel, wokeAt: k.clock.Now() - int64(retryInterval), link: r.Link, heldOn: r.Link,
		isEnding: func() bool { return ctx.Err() != nil },
	}
	defer s.leave()
	s.lock()

	return work(ctx, s)
}

// recordOf returns the file with the lease record of a role.
func recordOf(role string) string {
	if role == "vice" {
		return lease.VicePath
	}

	return lease.Path
}

func (s *systemHost) now() int64 { return s.kernel.clock.Now() }

// wait returns at the next multiple of renewInterval at the latest, so that all addresses are renewed together.
func (s *systemHost) wait(until int64) {
	if s.file.File != nil {
		s.file.unlock()
	}
	const interval = int64(renewInterval)
	until = min(until, ((s.now()+interval/16)/interval+1)*interval) // a wait that has ended early causes no second renewal
	s.timer.Wait(until)
	s.wokeAt = min(until, s.now())
	s.lock()
}

// lock delays a stop of the unit until the next wait, or ends the work if the unit has stopped.
func (s *systemHost) lock() {
	if s.file.File != nil && (!s.file.lock() || s.request.hasOutlivedUnit()) {
		s.end()
	}
}

func (s *systemHost) read() (lease.Record, error) { return s.record.Inspect() }

func (s *systemHost) isPaused() bool {
	pause := lease.NewFollower(lease.PausePath)
	defer pause.Close()
	record, err := pause.Inspect()

	return err == nil && record.Held && s.now() < record.Until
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
	state, ip := addressState{connected: link.Attrs().Flags&net.FlagRunning != 0}, s.address.IP.Addr()
	s.needsRoute = !s.address.IsHost()
	for _, one := range all {
		switch {
		case one.Addr() != ip:
			s.needsRoute = s.needsRoute && (one.link != s.link || one.IsSingleIP() || !one.Contains(ip))
		// systemd-networkd 252 clears the lifetime when it reconfigures the interface. The next renewal sets it again.
		case one.link == s.link && one.IsSingleIP() && (one.hasLifetime || s.heldOn == s.link):
			state.present = true
		default:
			err := fmt.Errorf("something else has set it on this node as %s; remove it there, or take another address", one.Prefix)

			return state, &inUseError{err}
		}
	}

	return state, nil
}

// findLink returns the interface of the address and all addresses of the node. It finds another interface if the last was removed.
func (s *systemHost) findLink() (netlink.Link, []nodeAddress, error) {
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
	if err != nil {
		return nil, nil, err
	}
	link, err := net.InterfaceByName(name)
	if err != nil {
		return nil, nil, fmt.Errorf("find interface %s: %w", name, err)
	}
	s.link = link.Index

	return s.kernel.view(s.link, s.wokeAt)
}

func (s *systemHost) set(lifetime time.Duration) error {
	if s.heldOn != s.link && s.file.File != nil {
		if err := s.file.add(request{Link: s.link}); err != nil {
			return fmt.Errorf("record the interface: %w", err)
		}
	}
	if err := s.kernel.set(s.address.IP.Addr(), s.link, lifetime); err != nil {
		return fmt.Errorf("add the address: %w", err)
	}
	s.heldOn = s.link
	if !s.needsRoute {
		return nil
	}

	return s.kernel.route(s.address.IP, s.link)
}

func (s *systemHost) remove() error {
	link := s.heldOn
	if link == 0 {
		return address.Remove(s.address.IP.Addr()) // a killed process may have left it
	}
	s.heldOn = 0
	if s.isEnding() {
		return s.kernel.release(s.address.IP.Addr(), link)
	}

	return s.kernel.remove(s.address.IP.Addr(), link)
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
	heard, _ := s.near.heard()

	return heard
}

func (s *systemHost) announce(isFirst bool) error {
	if s.near == nil {
		return nil
	}
	if !s.near.pacer.mayAnnounce(isFirst) {
		return errThrottled
	}

	return s.near.send(s.near.protocol.announcement())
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
	fields := map[string]string{"OBJECT_SYSTEMD_UNIT": addressunit.Name(ip), "SYSLOG_IDENTIFIER": "cssc-address"}
	if s.file.File == nil || journal.Send(text, journal.PriWarning, fields) != nil {
		_, _ = fmt.Fprintln(os.Stderr, "<4>"+text)
	}
}

func notify(state string) { _, _ = daemon.SdNotify(false, state) } // without systemd there is no receiver
