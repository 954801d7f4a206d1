package keepalived

import (
	"cmp"
	"fmt"
	"net"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/cmd/cssc/commands/migrate/importer"
	"github.com/cssc-ha/cssc/internal/base/lists"
)

func (i *instance) isIPv6() bool { return len(i.addresses) > 0 && i.addresses[0].ip.Addr().Is6() }

// vmacName returns the interface that keepalived creates for use_vmac.
func (i *instance) vmacName() string {
	words := i.vmac.words[1:]
	if at := slices.Index(words, "name"); at >= 0 && at+1 < len(words) {
		return words[at+1]
	}
	if len(words) > 0 && !strings.Contains(words[0], ":") && words[0] != "netlink_notify_msg" && words[0] != "group" {
		return words[0]
	}
	if i.isIPv6() {
		return fmt.Sprintf("%s6.%d", cmp.Or(i.machine.vmacPrefix, "vrrp"), i.id)
	}

	return fmt.Sprintf("%s.%d", cmp.Or(i.machine.vmacPrefix, "vrrp"), i.id)
}

// mac returns the address of use_vmac, whose last byte may be left to the router's ID, or else that of RFC 5798.
func (i *instance) mac() string {
	last := fmt.Sprintf(":%02x", i.id)
	if i.vmac != nil {
		for _, word := range i.vmac.words[1:] {
			for _, text := range []string{word, strings.TrimSuffix(word, ":") + last} {
				if mac, err := net.ParseMAC(text); err == nil {
					return mac.String()
				}
			}
		}
	}
	if i.isIPv6() {
		return "00:00:5e:00:02" + last
	}

	return "00:00:5e:00:01" + last
}

// ownerOfVMAC returns the instance that creates an interface, or nil.
func (m *machine) ownerOfVMAC(device string) *instance {
	owner, _ := lists.Find(m.instances, func(i *instance) bool { return i.vmac != nil && i.vmacName() == device })

	return owner
}

// realDevice replaces the interface of a virtual MAC, which ends with keepalived, by its parent.
func (m *machine) realDevice(device string) string {
	if owner := m.ownerOfVMAC(device); owner != nil {
		return owner.device
	}

	return device
}

// routeWithoutVMAC lets the kernel find the interface of a virtual MAC by the gateway. A route that has none gets the parent.
func (t *translation) routeWithoutVMAC(m *machine, at importer.Place, words []string) []string {
	n := slices.IndexFunc(words, func(word string) bool { return word == "dev" || word == "oif" })
	if n < 0 || n+1 == len(words) || m.ownerOfVMAC(words[n+1]) == nil {
		return words
	}
	hasGateway := slices.Contains(words, "via") || slices.Contains(words, "gw")
	needsDevice := slices.ContainsFunc(words, func(word string) bool { return word == "onlink" || strings.HasPrefix(word, "fe80:") })
	if hasGateway && !needsDevice {
		t.Differsf(at, "the route leaves through the interface that reaches its gateway, instead of %s", words[n+1])

		return slices.Delete(words, n, n+2)
	}
	t.Differsf(at, "the route leaves through %s, instead of %s", m.realDevice(words[n+1]), words[n+1])
	words[n+1] = m.realDevice(words[n+1])

	return words
}

// selectsVMAC reports whether a rule depends on the interface of a virtual MAC.
func (m *machine) selectsVMAC(words []string) bool {
	for n := 1; n < len(words); n++ {
		if slices.Contains([]string{"iif", "oif", "dev"}, words[n-1]) && m.ownerOfVMAC(words[n]) != nil {
			return true
		}
	}

	return false
}
