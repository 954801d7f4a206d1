package units

import (
	"fmt"
	"net/netip"
	"strings"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/wire/addressunit"
	"github.com/cssc-ha/cssc/levels"
)

const addressDropIn = "50-cssc-address.conf"

// Address is an address that only a node with the role of the target has.
type Address struct {
	// Unit is the unit that adds the address.
	Unit string
	// IP is the address with the length of its network.
	IP netip.Prefix
	// Interface is empty if the interface is found by the network.
	Interface string
	Target    levels.Target
	// Fallback makes the unit of an address of the vice a member of the master's target, too.
	Fallback bool
	// Label and MAC may be empty.
	Label, MAC string
	// Source lets the address be the source of packets beside the node's own address.
	Source bool
	// Group is the [[group]] of the target, or empty.
	Group string
}

// addressVariables returns the lines that pass the addresses of a unit to its commands.
func addressVariables(all []Address, role string) string {
	if a := all[0]; !addressunit.IsShared(a.Unit) {
		text := fmt.Sprintf("Environment=ADDRESS=%s INTERFACE=%s ROLE=%s\n", a.IP, a.Interface, role)
		if a.Label+a.MAC != "" {
			text += fmt.Sprintf("Environment=%s=%s %s=%s\n", addressunit.LabelVariable, a.Label, addressunit.MACVariable, a.MAC)
		}

		return text
	}
	words := lists.Map(all, func(a Address) string {
		return addressunit.Member{IP: a.IP, Interface: a.Interface, Label: a.Label, MAC: a.MAC}.String()
	})

	return fmt.Sprintf("Environment=\"ADDRESSES=%s\" ROLE=%s\n", strings.Join(words, " "), role)
}

// primaries returns the text of [addressunit.PrimariesFile].
func primaries(all []Address) string {
	type network struct {
		prefix netip.Prefix
		role   string
	}
	// Of the addresses with Source, the one wins that the kernel would take if they were added in order: the first, or for IPv6 the last.
	sources := map[network]netip.Prefix{}
	for _, a := range all {
		if key := (network{a.IP.Masked(), a.Target.Group}); a.Source && (a.IP.Addr().Is6() || !sources[key].IsValid()) {
			sources[key] = a.IP
		}
	}
	var text strings.Builder
	for _, a := range all {
		first, _ := lists.Find(all, func(other Address) bool { return other.Target == a.Target && other.IP.Masked() == a.IP.Masked() })
		switch source := sources[network{a.IP.Masked(), a.Target.Group}]; {
		case source == a.IP:
			_, _ = fmt.Fprintln(&text, a.IP, addressunit.SourceWord)
		case source.IsValid():
			_, _ = fmt.Fprintln(&text, a.IP, source)
		case first != a && a.IP.Addr().Is4():
			_, _ = fmt.Fprintln(&text, a.IP, first.IP)
		}
	}

	return text.String()
}

// GenerateAddresses renders the settings of the units of the addresses, and what makes them members of
// their targets. The keys are paths as in [Generated].
func GenerateAddresses(addresses []Address) map[string]string {
	const head = madeFromConfig + ".\n"
	out := map[string]string{}
	wanted := map[string]string{}
	byUnit := map[string][]Address{}
	for _, a := range addresses {
		byUnit[a.Unit] = append(byUnit[a.Unit], a)
	}
	for _, a := range addresses {
		if a != byUnit[a.Unit][0] {
			continue
		}
		role := a.Target.Group
		if a.Fallback {
			ofMaster := a.Target
			role = "vice-or-master"
			ofMaster.Group = levels.RoleMaster.String()
			wanted[targetUnitOf(a.Group, ofMaster)] += "Wants=" + a.Unit + "\n"
		}
		out[a.Unit+".d/"+addressDropIn] = head + "[Service]\n" + addressVariables(byUnit[a.Unit], role)
		wanted[names.AgentUnit] = "Wants=" + addressunit.Holder + "\n" // so that a takeover does not wait for its start
		wanted[targetUnitOf(a.Group, a.Target)] += "Wants=" + a.Unit + "\n"
	}
	for unit, lines := range wanted {
		out[unit+".d/"+addressDropIn] = head + "[Unit]\n" + lines
	}
	if len(addresses) > 0 {
		out[addressunit.PrimariesFile] = head + primaries(addresses)
	}

	return out
}

// GenerateAddressSettings renders the ARP rate of all addresses. It belongs to the templates, because the stop of an address that
// has left the configuration needs it, too. arpRate is 0 for no limit.
func GenerateAddressSettings(arpRate int) map[string]string {
	if arpRate == addressunit.DefaultARPRate {
		return nil
	}

	const path = ".service.d/50-cssc-settings.conf"
	const head = madeFromConfig + ".\n[Service]\n"
	text := head + fmt.Sprintf("Environment=%s=%d\n", addressunit.RateVariable, arpRate)

	return map[string]string{names.AddressPrefix + path: text, names.SharedPrefix + path: text}
}
