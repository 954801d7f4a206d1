package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"
	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/cssc-ha/cssc/agent/address"
	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/lease"
)

// systemHost implements host on the real system.
type systemHost struct {
	address config.Address
	record  *lease.Follower
	timer   *lease.Timer
	// link is the interface of the address, or 0 if it must be found again.
	link int
	// held reports that this process has added the address and not removed it.
	held bool
	// near is the socket on the interface, or nil. It stays open, so that it receives the claims of other machines.
	near *neighbors
}

func newSystemHost(ctx context.Context, s settings) (*systemHost, error) {
	timer, err := lease.NewTimer()
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, timer.Interrupt)

	return &systemHost{address: s.address, record: lease.NewFollower(s.record), timer: timer}, nil
}

func (s *systemHost) close() {
	s.leave()
	s.timer.Close()
	s.record.Close()
}

func (s *systemHost) now() int64 { return s.timer.Now() }

func (s *systemHost) wait(until int64) {
	notify(daemon.SdNotifyWatchdog)
	s.timer.Wait(until)
}

func (s *systemHost) read() (lease.Record, error) { return s.record.Inspect() }

// entry returns the address as the kernel gets it. It has no network of its own: the interface has the network already,
// and an address of the same network could become the one on which the others depend.
func (s *systemHost) entry() *netlink.Addr {
	ip := s.address.IP.Addr()
	entry := &netlink.Addr{IPNet: &net.IPNet{IP: ip.AsSlice(), Mask: net.CIDRMask(ip.BitLen(), ip.BitLen())}, LinkIndex: s.link}
	if ip.Is6() {
		// user has looked for duplicates, which takes the kernel a second.
		entry.Flags = unix.IFA_F_NODAD | unix.IFA_F_NOPREFIXROUTE
	}

	return entry
}

func (s *systemHost) inspect() (addressState, error) {
	link, err := s.findLink()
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
	found, err := address.Find(s.address.IP.Addr())
	for _, one := range found {
		// Another program may have taken the lifetime away, as systemd-networkd 252 does when it configures the interface anew. The
		// next renewal sets it again.
		own := one.IsTemporary() || s.held && one.IsSingle()
		if one.LinkIndex != s.link || !own {
			return state, fmt.Errorf("something else has set it on this node as %s; remove it there, or take another address", one.IPNet)
		}
		state.present = true
	}

	return state, err
}

// findLink returns the interface of the address, and finds another one if it was removed.
func (s *systemHost) findLink() (netlink.Link, error) {
	if s.link != 0 {
		link, err := netlink.LinkByIndex(s.link)
		if _, removed := errors.AsType[netlink.LinkNotFoundError](err); !removed {
			return link, err
		}
		s.link = 0
	}
	all, err := config.Interfaces()
	if err != nil {
		return nil, err
	}
	name, err := s.address.InterfaceOf(all)
	if err != nil {
		return nil, err
	}
	link, err := netlink.LinkByName(name)
	if err != nil {
		return nil, fmt.Errorf("find interface %s: %w", name, err)
	}
	s.link = link.Attrs().Index

	return link, nil
}

func (s *systemHost) set(lifetime time.Duration) error {
	entry := s.entry()
	entry.ValidLft = int(lifetime / time.Second)
	if s.address.IP.Addr().Is4() {
		entry.PreferedLft = entry.ValidLft
	} // else 0, so that this node's own connections do not begin at the address
	if err := netlink.AddrReplace(nil, entry); err != nil {
		return fmt.Errorf("add the address: %w", err)
	}
	s.held = true

	return nil
}

func (s *systemHost) remove() error {
	if s.held {
		s.held = false
		_ = netlink.AddrDel(nil, s.entry()) // also without a lifetime, see inspect
	}

	return address.Remove(s.address.IP.Addr())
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
		s.near, err = openNeighbors(&net.Interface{Index: link.Index, Name: link.Name, HardwareAddr: link.HardwareAddr}, s.address.IP.Addr())
	}

	return err
}

func (s *systemHost) user() (string, error) {
	if s.near == nil {
		return "", nil
	}

	return s.near.user()
}

func (s *systemHost) ask(hardware string) error {
	to, err := net.ParseMAC(hardware)
	if s.near == nil || err != nil {
		return err
	}

	return s.near.send(s.near.protocol.probe(to))
}

func (s *systemHost) heard() claim {
	if s.near == nil {
		return claim{}
	}

	return s.near.heard()
}

func (s *systemHost) announce() error {
	if s.near == nil {
		return nil
	}

	return s.near.send(s.near.protocol.announcement())
}

// leave closes the connection to the neighbors.
func (s *systemHost) leave() {
	if s.near != nil {
		_ = s.near.conn.Close()
		s.near = nil
	}
}

func (s *systemHost) ready() { notify(daemon.SdNotifyReady) }

func (s *systemHost) report(problem string) { notify("STATUS=" + problem) }

func (s *systemHost) log(text string, err error) {
	_, _ = fmt.Fprintf(os.Stderr, "<4>%s: %s: %v\n", s.address.IP.Addr(), text, err)
}

func notify(state string) { _, _ = daemon.SdNotify(false, state) } // without systemd there is nobody to notify
