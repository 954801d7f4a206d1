package config

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/tomltext"
	"github.com/cssc-ha/cssc/internal/linux/ifaddr"
	"github.com/cssc-ha/cssc/internal/wire/addressunit"
	"github.com/cssc-ha/cssc/levels"
)

const (
	// maxInterfaceName is the longest name of an interface.
	maxInterfaceName = 15
	// maxSharedAddresses keeps the addresses of a unit within the 128 KiB of an environment variable.
	maxSharedAddresses = 1000
)

// Address is the ip of an [[address]] entry, or one of its ips: an address that only the master or only the vice has.
type Address struct {
	// IP is the address with the length of its network.
	IP netip.Prefix
	// Interface is the name of the interface. If it is empty, the interface that has the network is
	// used.
	Interface string `json:",omitempty"`
	// Target is the target of the role at which the address is added.
	Target levels.Target
	// Fallback gives an address of the vice to the master while there is no vice.
	Fallback bool `json:",omitempty"`
	// Shared reports that the address is one of ips. All of those with the same Target and Fallback have one unit.
	Shared bool `json:",omitempty"`
	// Label is the label of an IPv4 address, or empty.
	Label string `json:",omitempty"`
	// MAC is the virtual MAC address in lower case, or empty.
	MAC string `json:",omitempty"`
	// Source lets the address be the source of packets beside the node's own address, as "ip address add" does.
	Source bool `json:",omitempty"`
	// Group is the [[group]] of the address, or empty.
	Group string `json:",omitempty"`
}

// String returns the form in which the hash of the configuration contains the entry. It shows the newer fields only if they are set.
func (a Address) String() string {
	text := fmt.Sprintf("{%v %v %v", a.IP, a.Interface, a.Target)
	if a.Fallback {
		text += " fallback"
	}
	if a.Shared || a.Label != "" || a.MAC != "" {
		text += fmt.Sprintf(" shared=%v label=%s mac=%s", a.Shared, a.Label, a.MAC)
	}
	if a.Source {
		text += " source"
	}

	return text + "}"
}

// Targets returns the targets that want the unit of the address. With Fallback, the unit is active on both master and vice, and the
// lease of the vice decides which of them has the address.
func (a Address) Targets() []levels.Target {
	if !a.Fallback {
		return []levels.Target{a.Target}
	}
	ofMaster := a.Target
	ofMaster.Group = levels.RoleMaster.String()

	return []levels.Target{a.Target, ofMaster}
}

// TargetOf returns the target of the role that wants the unit of the address, if there is one.
func (a Address) TargetOf(role levels.Role) (target levels.Target, ok bool) {
	return lists.Find(a.Targets(), func(target levels.Target) bool { return target.Group == role.String() })
}

// Family returns "ipv4" or "ipv6".
func (a Address) Family() string {
	if a.IP.Addr().Is4() {
		return "ipv4"
	}

	return "ipv6"
}

// HasFallbackAddress reports whether the master must hold the lease of the vice while there is no vice.
func (c Config) HasFallbackAddress() bool {
	return slices.ContainsFunc(c.Addresses, func(a Address) bool { return a.Fallback })
}

// ARPRate returns the number of ARP packets, and that of NDP packets, per second and interface.
func (c Config) ARPRate() int { return cmp.Or(c.Limits.ARPRate, addressunit.DefaultARPRate) }

// allViceAddressesFallBack reports whether a vice can run without its lease. Any other address would fail there, and keep it unfit.
func (c Config) allViceAddressesFallBack() bool {
	return c.HasFallbackAddress() &&
		!slices.ContainsFunc(c.Addresses, func(a Address) bool { return !a.Fallback && a.Target.Group == levels.RoleVice.String() })
}

// Unit returns the unit that adds the address, such as "cssc-address@192.0.2.100.service" or "cssc-addresses@master.service".
func (a Address) Unit() string {
	switch list := strings.TrimPrefix(a.Group+"."+a.Target.String(), "."); {
	case !a.Shared:
		return addressunit.Name(a.IP.Addr())
	case a.Fallback:
		return addressunit.SharedName(list + "-fallback")
	default:
		return addressunit.SharedName(list)
	}
}

// ChangedAddresses compares two configurations. removed are the units of the addresses that the next one does not have any more,
// or for another role. moved are the addresses whose units must restart on the nodes that still want them. A shared
// address counts as if it had a unit of its own.
func ChangedAddresses(now, next Config) (removed []string, moved []Address) {
	for _, a := range now.Addresses {
		b, isListed := lists.Find(next.Addresses, func(b Address) bool { return a.IP.Addr() == b.IP.Addr() })
		switch {
		case !isListed || b.Target.Group != a.Target.Group && !a.Fallback && !b.Fallback:
			removed = append(removed, addressunit.Name(a.IP.Addr()))
		case b.IP != a.IP || b.Interface != a.Interface,
			b.Label != a.Label || b.MAC != a.MAC,
			b.Target.Group != a.Target.Group, a.Fallback && !b.Fallback:
			moved = append(moved, b)
		}
	}

	return removed, moved
}

// IsHost reports whether the entry names no network, so that it needs the name of an interface.
func (a Address) IsHost() bool { return a.IP.IsSingleIP() }

// address reads one [[address]] entry.
func (r *reader) address(t *table) {
	entry := Address{}
	role := levels.RoleMaster.String()
	key, ips := t.addressIPs()
	entry.Shared = key == "ips"
	if t.text("interface", &entry.Interface) && !validInterface(entry.Interface) {
		t.problem("interface", "%q is not the name of an interface", entry.Interface)
	}
	t.choice("role", []string{levels.RoleMaster.String(), levels.RoleVice.String()}, &role)
	entry.Target = levels.PlainTarget(role)
	t.level(func(level levels.Level) { entry.Target = levels.Target{Group: role, Level: level} })
	t.flag("fallback", &entry.Fallback)
	if entry.Fallback && role != levels.RoleVice.String() {
		t.problem("fallback", `only an address of the vice can fall back to the master; add role = "vice", or remove this key`)
	}
	t.label(ips, &entry.Label)
	t.mac(&entry.MAC)
	t.flag("source", &entry.Source)
	for _, ip := range ips {
		if first, twice := r.serviceAddresses[ip.Addr()]; twice {
			t.problem(key, "%s is listed twice, first at %s:%d; remove one", ip.Addr(), first.File, first.Line)

			continue
		}
		r.serviceAddresses[ip.Addr()] = t.position(key)
		one := entry
		one.IP = ip
		if ip.Addr().Is6() {
			one.Label = ""
		}
		r.config.Addresses = append(r.config.Addresses, one)
	}
}

// addressIPs returns the valid addresses of an entry, and their key.
func (t *table) addressIPs() (key string, ips []netip.Prefix) {
	add := func(text string) error {
		ip, err := parseAddress(text)
		if err != nil {
			return fmt.Errorf("%q cannot be the address of a service: %w", text, err)
		}
		ips = append(ips, ip)

		return nil
	}
	_, hasOne := t.lookup("ip")
	list, hasList := t.lookup("ips")
	switch all, isList := list.([]any); {
	case hasOne && hasList:
		t.problem("ips", "an [[address]] has either ip or ips; move the address of ip into this list")
	case isList && (len(all) == 0 || len(all) > maxSharedAddresses):
		t.problem("ips", "want 1 to %d addresses, got %d", maxSharedAddresses, len(all))
	case hasList:
		t.texts("ips", add)

		return "ips", ips
	case !hasOne:
		t.problem("ip", `missing; every [[address]] needs one, like ip = "192.0.2.100/24"`)
	}
	if text := ""; t.text("ip", &text) {
		t.check("ip", add(text))
	}

	return "ip", ips
}

func (t *table) label(ips []netip.Prefix, into *string) {
	switch {
	case !t.text("label", into):
	case !validInterface(*into):
		t.problem("label", `%q is not a label; want at most %d letters, digits and ".:@_-", like "eth0:web"`, *into, maxInterfaceName)
	case len(ips) > 0 && !slices.ContainsFunc(ips, func(ip netip.Prefix) bool { return ip.Addr().Is4() }):
		t.problem("label", "only an IPv4 address can have a label; remove this key")
	}
}

func (t *table) mac(into *string) {
	var text string
	if !t.text("mac", &text) {
		return
	}
	switch mac, err := net.ParseMAC(text); {
	case err != nil || len(mac) != 6:
		t.problem("mac", `%q is not a MAC address; want one like "00:00:5e:00:01:33"`, text)
	case mac[0]&1 != 0 || slices.Max(mac) == 0:
		t.problem("mac", `%s is a multicast address or zero, which no interface can have; want one like "00:00:5e:00:01:33"`, mac)
	default:
		*into = mac.String()
	}
}

// level reads the number of a level, or "last".
func (t *table) level(set func(levels.Level)) {
	const key = "level"
	value, present := t.lookup(key)
	if !present {
		return
	}
	level, err := levels.ParseLevel(fmt.Sprint(value))
	if err != nil {
		t.problem(key, "want a number in 0…%d or \"last\", got %s", levels.MaxLevel, describe(value))

		return
	}
	set(level)
}

func parseAddress(text string) (netip.Prefix, error) {
	ip, err := netip.ParsePrefix(text)
	if err != nil {
		if single, err := netip.ParseAddr(text); err == nil {
			return netip.Prefix{}, fmt.Errorf(`the length of its network is missing; want one like "%s/%d"`,
				single, map[bool]int{true: 24, false: 64}[single.Is4()])
		}

		return netip.Prefix{}, errors.New(`want an IP address with the length of its network, like "192.0.2.100/24" or "2001:db8::100/64"`)
	}
	address := ip.Addr()
	switch {
	case address.Is4In6(), address.IsUnspecified(), address.IsMulticast(), address.IsLoopback(), address.IsLinkLocalUnicast():
		return netip.Prefix{}, errors.New("clients on other machines cannot use it")
	case ip.Bits() == 0:
		return netip.Prefix{}, errors.New("a network with the length 0 is the whole Internet")
	case address.Is4() && ip.Bits() < 31 && address == ip.Masked().Addr():
		return netip.Prefix{}, fmt.Errorf("it is the address of the network %s itself", ip.Masked())
	case address.Is4() && ip.Bits() < 31 && address == broadcast(ip):
		return netip.Prefix{}, fmt.Errorf("it is the broadcast address of the network %s", ip.Masked())
	}

	return ip, nil
}

// broadcast returns the last address of an IPv4 network.
func broadcast(network netip.Prefix) netip.Addr {
	bytes := network.Addr().As4()
	for i := range bytes {
		hostBits := min(max(8*(i+1)-network.Bits(), 0), 8)
		bytes[i] |= byte(1<<hostBits - 1)
	}

	return netip.AddrFrom4(bytes)
}

// validInterface accepts the names that the kernel accepts and that need no escape in a unit file.
func validInterface(name string) bool {
	return name != "" && name != "." && name != ".." && len(name) <= maxInterfaceName &&
		!strings.ContainsFunc(name, func(c rune) bool { return !tomltext.IsBare(c) && !strings.ContainsRune(".:@", c) })
}

// checkAddresses checks the addresses against nodes and levels.
func (r *reader) checkAddresses() {
	c := &r.config
	r.checkSharing()
	for _, a := range c.Addresses {
		place := r.serviceAddresses[a.IP.Addr()]
		node := slices.IndexFunc(c.Nodes, func(n Node) bool { return n.hasIP(a.IP.Addr()) })
		waiting := slices.IndexFunc(c.Checks, func(check HealthCheck) bool { return check.Wait && check.reaches(a.IP.Addr()) })
		switch {
		case node >= 0:
			r.relation(place, place.Key, "%s is the address of node %q, which it keeps without the role; take a free one",
				a.IP.Addr(), c.Nodes[node].Name)
		case a.IsHost() && a.Interface == "":
			r.relation(place, place.Key,
				"%s names no network by which the interface could be found; add interface = \"…\", or the length of the network", a.IP)
		case a.Target.Plain && waiting >= 0:
			r.relation(place, place.Key, "%s is added after all levels, but %s waits for the check %q of it, so no node could take the role; "+
				"set level = 0 for the address and attach the unit to a higher level, or remove wait",
				a.IP.Addr(), c.Checks[waiting].Unit, c.Checks[waiting].Name)
		default:
			r.checkLevel(place, a.Target)
		}
	}
}

// vendorPart is the part of a virtual MAC that the name of its macvlan lacks.
const vendorPart = len("00:00:5e:")

// checkSharing checks the addresses that have a unit or a virtual MAC in common.
func (r *reader) checkSharing() {
	counts := map[string]int{}
	macs := map[string]Address{}
	for _, a := range r.config.Addresses {
		place := r.serviceAddresses[a.IP.Addr()]
		counts[a.Unit()]++
		if counts[a.Unit()] == maxSharedAddresses+1 {
			r.relation(place, place.Key, "ips lists more than %d addresses for one role and level; give some another level", maxSharedAddresses)
		}
		if a.MAC == "" {
			continue
		}
		switch other, isKnown := macs[a.MAC[vendorPart:]]; {
		case !isKnown:
		case other.MAC != a.MAC:
			r.relation(place, place.Key, "the MAC addresses %s and %s must differ in their last three bytes; change one", other.MAC, a.MAC)
		case other.Target.Group != a.Target.Group || other.Fallback != a.Fallback:
			r.relation(place, place.Key, "%s and %s can be on different nodes, so they cannot both have the MAC address %s; change one",
				other.IP.Addr(), a.IP.Addr(), a.MAC)
		}
		macs[a.MAC[vendorPart:]] = a
	}
}

// Interface is a network interface of this node with its addresses.
type Interface struct {
	Name      string
	Addresses []netip.Prefix
}

// Interfaces returns the network interfaces of this node. An address that cssc holds is listed without its network.
func Interfaces() ([]Interface, error) {
	all, err := net.Interfaces()
	if err != nil {
		return nil, fmt.Errorf("list the network interfaces: %w", err)
	}
	entries, err := ifaddr.List()
	if err != nil {
		return nil, err
	}
	var out []Interface
	for _, one := range all {
		found := Interface{Name: one.Name}
		for _, entry := range entries {
			if entry.IsLeased {
				entry.Prefix = netip.PrefixFrom(entry.Addr(), entry.Addr().BitLen())
			}
			if entry.Link == one.Index {
				found.Addresses = append(found.Addresses, entry.Prefix)
			}
		}
		out = append(out, found)
	}

	return out, nil
}

// InterfaceOf returns the name of the interface for the address. The error says why there is none.
func (a Address) InterfaceOf(all []Interface) (string, error) {
	var listed, matching []string
	for _, one := range all {
		listed = append(listed, one.Name)
		has := false
		for _, ip := range one.Addresses {
			if ip.Addr() == a.IP.Addr() && !ip.IsSingleIP() { // the master's own entry has no network
				return "", fmt.Errorf("%s is an address of this node itself, on %s; take a free one", a.IP.Addr(), one.Name)
			}
			has = has || !ip.IsSingleIP() && ip.Contains(a.IP.Addr())
		}
		if has && a.Interface == "" || a.Interface == one.Name {
			matching = append(matching, one.Name)
		}
	}
	switch {
	case len(matching) == 1:
		return matching[0], nil
	case len(matching) > 1:
		return "", fmt.Errorf("the interfaces %s have the network %s; name one: interface = %q",
			strings.Join(matching, " and "), a.IP.Masked(), matching[0])
	case a.Interface == "":
		return "", fmt.Errorf("no interface of this node has an address in the network %s; correct the address, or name the interface",
			a.IP.Masked())
	default:
		return "", fmt.Errorf("this node has no interface %q, only %s", a.Interface, strings.Join(listed, ", "))
	}
}
