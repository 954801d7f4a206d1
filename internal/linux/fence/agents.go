package fence

import (
	"path/filepath"
	"slices"
	"strings"
)

// The names of known agents, without "fence_". Metadata do not say what an agent switches.
const (
	// hardwareAgents switch management boards and power strips.
	hardwareAgents = `alom amt amt_ws apc apc_snmp bladecenter cdu cisco_ucs cyberpower_ssh drac drac5 eaton_snmp eaton_ssh emerson
		eps epsr2 hds_cb hpblade ibmblade idrac ilo ilo2 ilo3 ilo3_ssh ilo4 ilo4_ssh ilo5 ilo5_ssh ilo_moonshot ilo_mp ilo_ssh imm
		intelmodular ipdu ipmilan ipmilanplus ironic lindypdu netio ovh powerman raritan raritan_px3 redfish rsa rsb tripplite_snmp wti`
	// hypervisorAgents stop virtual machines.
	hypervisorAgents = `aliyun aws azure_arm docker ecloud gce ibm_powervs ibm_vpc ibmz kubevirt ldom lpar nutanix_ahv openstack ovm
		pve rhevm skalar vbox virsh virt vmware vmware_rest vmware_soap vmware_vcloud xenapi xvm zvm zvmip`
)

func shortName(agent string) string { return strings.TrimPrefix(filepath.Base(agent), "fence_") }

func isAmong(agent, names string) bool {
	return slices.Contains(strings.Fields(names), shortName(agent))
}

func isKnownToStop(agent string) bool { return isAmong(agent, hardwareAgents+" "+hypervisorAgents) }

// insteadOfPowerOff says what the action off of an agent does if that leaves the node running, or returns "".
func insteadOfPowerOff(agent string) string {
	return map[string]string{
		"ack_manual":  "only records the word of an operator",
		"aws_vpc_net": "changes security groups, and waits for no power-off",
		"crosslink":   "only finds that a cable carries no traffic",
		"dummy":       "only writes a file",
		"evacuate":    "only moves the instances of a compute node",
	}[shortName(agent)]
}

// takesZeroAsTimeout reports whether disable_timeout makes the agent give up at once, instead of never.
func takesZeroAsTimeout(agent string) bool { return isAmong(agent, "ldom raritan_px3") }
