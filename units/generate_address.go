package units

import (
	"fmt"
	"net/netip"

	"github.com/cssc-ha/cssc/internal/addressunit"
	"github.com/cssc-ha/cssc/internal/names"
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
	// NoNonlocalBind reports that the agent does not let services bind the address before it is added.
	NoNonlocalBind bool
}

// GenerateAddresses renders the settings of the units of the addresses, and what makes them members of
// their targets. The keys are paths as in [Generated].
func GenerateAddresses(addresses []Address) map[string]string {
	const head = "# Made by cssc-generator from " + names.ConfigFile + ".\n"
	out, wanted := map[string]string{}, map[string]string{}
	for _, a := range addresses {
		role := a.Target.Group
		if a.Fallback {
			ofMaster := a.Target
			role, ofMaster.Group = "vice-or-master", levels.RoleMaster.String()
			wanted[TargetUnit(ofMaster)] += "Wants=" + a.Unit + "\n"
		}
		out[a.Unit+".d/"+addressDropIn] = head +
			fmt.Sprintf("[Service]\nEnvironment=ADDRESS=%s INTERFACE=%s ROLE=%s\n", a.IP, a.Interface, role)
		wanted[names.AgentUnit] = "Wants=" + addressunit.Holder + "\n" // so that a takeover does not wait for its start
		wanted[TargetUnit(a.Target)] += "Wants=" + a.Unit + "\n"
	}
	for unit, lines := range wanted {
		out[unit+".d/"+addressDropIn] = head + "[Unit]\n" + lines
	}

	return out
}

// GenerateAddressSettings renders the variables of all addresses. They belong to the template, because the stop of an address that
// has left the configuration needs them, too. arpRate is 0 for no limit.
func GenerateAddressSettings(arpRate int, keepsConnections bool) map[string]string {
	variables := ""
	if arpRate != addressunit.DefaultARPRate {
		variables += fmt.Sprintf("Environment=%s=%d\n", addressunit.RateVariable, arpRate)
	}
	if keepsConnections {
		variables += "Environment=" + addressunit.ConnectionsVariable + "=keep\n"
	}
	if variables == "" {
		return nil
	}

	return map[string]string{
		names.AddressPrefix + ".service.d/50-cssc-settings.conf": "# Made by cssc-generator from " + names.ConfigFile +
			".\n[Service]\n" + variables,
	}
}

// GenerateEarly renders what makes cssc-address-early.service active with the agent. That unit does nothing, but others may name it.
func GenerateEarly() map[string]string {
	return map[string]string{
		names.AgentUnit + ".d/50-cssc-address-early.conf": "# Made by cssc-generator.\n[Unit]\nWants=" + names.EarlyAddressUnit + "\n",
	}
}
