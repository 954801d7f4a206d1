package main

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/vishvananda/netlink"

	"github.com/cssc-ha/cssc/internal/base/atomicfile"
	"github.com/cssc-ha/cssc/internal/linux/ifaddr"
	"github.com/cssc-ha/cssc/internal/wire/addressunit"
)

// An address with a virtual MAC is on a macvlan, which exists only while it has addresses. It sends nothing but ARP and neighbor
// discovery for those, so it is silent once they have expired, even on a frozen node.

var macvlanNames = regexp.MustCompile(`^cssc[0-9a-z]+\.[0-9a-f]{6}$`)

// macvlanName returns a name such as cssc2.000133, with the parent's index and the end of the MAC.
func macvlanName(parent int, mac net.HardwareAddr) string {
	return fmt.Sprintf("%s%x", macvlanPrefix(parent), []byte(mac[3:]))
}

func macvlanPrefix(parent int) string { return "cssc" + strconv.FormatInt(int64(parent), 36) + "." }

// sysctl is a setting of an interface, with the values that will do. The first one is set.
type sysctl struct {
	family, name string
	values       []string
}

// parentSettings keep the parent from using its own MAC for the address: in answers, and as the sender of its requests.
func parentSettings() []sysctl {
	return []sysctl{{"ipv4", "arp_ignore", []string{"1", "2", "8"}}, {"ipv4", "arp_announce", []string{"2"}}}
}

// macvlanSettings keep a macvlan from answering for other addresses and from getting any of its own. Replies leave by the parent, so the
// filters of ARP and of return paths must be loose.
// IPv6 reports the groups of an expired address once more, which must not come late.
func macvlanSettings(has6 bool) []sysctl {
	all := []sysctl{
		{"ipv4", "arp_ignore", []string{"1"}},
		{"ipv4", "arp_filter", []string{"0"}},
		{"ipv4", "rp_filter", []string{"2"}},
		{"ipv6", "accept_ra", []string{"0"}},
		{"ipv6", "addr_gen_mode", []string{"1"}},
	}
	if has6 {
		all = append(all, sysctl{"ipv6", "mldv1_unsolicited_report_interval", []string{"0"}},
			sysctl{"ipv6", "mldv2_unsolicited_report_interval", []string{"0"}}, sysctl{"ipv6", "disable_ipv6", []string{"0"}})
	}

	return all
}

func (c sysctl) path(link string) string {
	return filepath.Join("/proc/sys/net", c.family, "conf", link, c.name)
}

// savedPath returns the file with the former value of a setting of a parent interface.
func (c sysctl) savedPath(parent int) string {
	return fmt.Sprintf("%s/saved-%d-%s", addressunit.RunDir, parent, c.name)
}

// ensure sets the value if necessary. savePath, unless empty, keeps the value from before the first change.
func (c sysctl) ensure(link, savePath string) error {
	old, err := os.ReadFile(c.path(link))
	if errors.Is(err, fs.ErrNotExist) && c.family == "ipv6" || err == nil && slices.Contains(c.values, strings.TrimSpace(string(old))) {
		return nil
	}
	if _, missing := os.Stat(savePath); err == nil && savePath != "" && missing != nil {
		err = atomicfile.Write(savePath, old, atomicfile.Options{Mode: 0o600})
	}
	if err == nil {
		err = os.WriteFile(c.path(link), []byte(c.values[0]), 0o600)
	}
	if err != nil {
		return fmt.Errorf("set %s of %s for the virtual MAC: %w", c.name, link, err)
	}

	return nil
}

// macvlans creates and removes the macvlans. It is safe for concurrent use.
type macvlans struct {
	mu sync.Mutex
	// checked holds the last check of each, so that one renewal of all addresses needs only one.
	checked map[macvlanKey]checkedMacvlan
}

type macvlanKey struct {
	name string
	is6  bool
}

type checkedMacvlan struct {
	at   int64
	link *net.Interface
}

// ensure returns the macvlan, up and with its settings as of now or of the time since. udev and others may change them at any time.
func (m *macvlans) ensure(parent *netlink.LinkAttrs, mac net.HardwareAddr, is6 bool, since, now int64) (*net.Interface, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	key := macvlanKey{macvlanName(parent.Index, mac), is6}
	if last := m.checked[key]; last.link != nil && last.at >= since {
		return last.link, nil
	}
	link, err := findOrAddMacvlan(key.name, parent.Index, mac)
	if err != nil {
		return nil, fmt.Errorf("add the macvlan %s with the MAC %s to %s: %w", key.name, mac, parent.Name, err)
	}
	for _, setting := range macvlanSettings(is6) {
		err = cmp.Or(err, setting.ensure(key.name, ""))
	}
	for _, setting := range parentSettings() {
		if err == nil && !is6 {
			err = setting.ensure(parent.Name, setting.savedPath(parent.Index))
		}
	}
	if err == nil && link.Attrs().Flags&net.FlagUp == 0 {
		if err = netlink.LinkSetUp(link); err != nil {
			err = fmt.Errorf("set %s up: %w; another interface on %s may have the MAC %s", key.name, err, parent.Name, mac)
		}
	}
	if err != nil {
		return nil, err
	}
	if m.checked == nil {
		m.checked = map[macvlanKey]checkedMacvlan{}
	}
	m.checked[key] = checkedMacvlan{now, &net.Interface{Index: link.Attrs().Index, Name: key.name, HardwareAddr: mac}}

	return m.checked[key].link, nil
}

func findOrAddMacvlan(name string, parent int, mac net.HardwareAddr) (netlink.Link, error) {
	link, err := netlink.LinkByName(name)
	if err == nil && slices.Equal(link.Attrs().HardwareAddr, mac) {
		return link, nil
	}
	if err == nil {
		_ = netlink.LinkDel(link) // the addition reports that it still exists
	}
	// In private mode, the parent would not receive the broadcasts of another holder.
	macvlan := &netlink.Macvlan{LinkAttrs: netlink.NewLinkAttrs(), Mode: netlink.MACVLAN_MODE_BRIDGE}
	macvlan.Name = name
	macvlan.ParentIndex = parent
	macvlan.HardwareAddr = mac
	if err := netlink.LinkAdd(macvlan); err != nil {
		return nil, err
	}

	return macvlan, sysctl{"ipv6", "disable_ipv6", []string{"1"}}.ensure(name, "")
}

// sweep removes the macvlans without an address of this program, and restores the settings of the interfaces that have none left.
// A network manager may have given one further addresses.
func (m *macvlans) sweep() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	all, err := net.Interfaces()
	entries, failed := ifaddr.List()
	if err = errors.Join(err, failed); err != nil {
		return fmt.Errorf("remove the virtual MAC: %w", err)
	}
	all = slices.DeleteFunc(all, func(one net.Interface) bool {
		isHeld := func(entry ifaddr.Entry) bool { return entry.Link == one.Index && entry.IsLeased }
		if !macvlanNames.MatchString(one.Name) || slices.ContainsFunc(entries, isHeld) {
			return false
		}
		clear(m.checked)
		if failed := netlink.LinkDel(&netlink.Device{Index: one.Index}); !isGone(failed) {
			err = errors.Join(err, fmt.Errorf("remove %s: %w", one.Name, failed))
		}

		return true
	})
	for _, parent := range all {
		if !slices.ContainsFunc(all, func(one net.Interface) bool { return strings.HasPrefix(one.Name, macvlanPrefix(parent.Index)) }) {
			restoreSettings(parent)
		}
	}

	return err
}

// restoreSettings leaves a setting alone that somebody else has changed since.
func restoreSettings(parent net.Interface) {
	for _, setting := range parentSettings() {
		path := setting.savedPath(parent.Index)
		old, err := os.ReadFile(path)
		if err != nil {
			continue
		}
		if now, _ := os.ReadFile(setting.path(parent.Name)); strings.TrimSpace(string(now)) == setting.values[0] {
			err = os.WriteFile(setting.path(parent.Name), old, 0o600)
		}
		if err == nil { // else the next sweep tries again
			_ = os.Remove(path)
		}
	}
}
