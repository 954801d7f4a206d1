package config

import (
	"regexp"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
)

// maxProbedAddresses keeps the probes of a silent master within the default limits.arp_rate.
const maxProbedAddresses = 3

// IsAvailable reports whether two_node = "available" is set.
func (c Config) IsAvailable() bool { return c.Mastership.TwoNode == TwoNodeAvailable }

// statelessAgents are the servers and network settings of resource-agents that own no data, so that a second instance damages none.
const statelessAgents = "apache nginx haproxy pound varnish Squid ldirectord mysql-proxy MailTo Delay Dummy " +
	"IPaddr IPaddr2 IPv6addr IPsrcaddr Route SendArp portblock iface-bridge iface-macvlan iface-vlan"

// MayHoldData reports whether two instances of the resource could damage data or let them diverge. That is true of every unknown agent.
func (r Resource) MayHoldData() bool {
	name, isStandard := strings.CutPrefix(r.Agent, "ocf:heartbeat:")

	return r.Agent != "ocf:pacemaker:Dummy" && (!isStandard || !slices.Contains(strings.Fields(statelessAgents), name))
}

// dataFreeAgents set up an address, monitor something, or pass on storage that is judged by itself.
const dataFreeAgents = "awsvip awseip aws-vpc-move-ip aws-vpc-route53 aliyun-vpc-move-ip azure-lb azure-events azure-events-az gcp-ilb " +
	"gcp-vpc-move-ip gcp-vpc-move-route gcp-vpc-move-vip ibm-cloud-vpc-cr-vip ibm-cloud-vpc-move-fip ocivip openstack-info " +
	"openstack-virtual-ip powervs-move-ip powervs-subnet dnsupdate VIPArip ethmonitor ping pingd ClusterMon SysInfo Stateful symlink " +
	"exportfs nfsserver nfsnotify iscsi crypt"

// floatingAddress matches the names that hosting providers give the agents for their addresses.
var floatingAddress = regexp.MustCompile(`(?i)(float(ing)?|failover|elastic|reserved)[-_]?ip`)

// MayWrite reports whether the resource may write data itself.
func (r Resource) MayWrite() bool {
	kind := r.Kind()

	return r.MayHoldData() && !slices.Contains(strings.Fields(dataFreeAgents), kind) && !floatingAddress.MatchString(kind)
}

// ProbedAddresses returns the master's addresses whose answers prevent a takeover. The first one of each network goes before the others.
// No probe can reach an address on the loopback interface.
func (c Config) ProbedAddresses() []Address {
	var first, others []Address
	for _, address := range c.Addresses {
		switch isSameNetwork := func(a Address) bool { return a.IP.Masked() == address.IP.Masked() }; {
		case address.Target.Group != levels.RoleMaster.String(), address.Interface == "lo":
		case slices.ContainsFunc(first, isSameNetwork):
			others = append(others, address)
		default:
			first = append(first, address)
		}
	}

	return lists.Head(append(first, others...), maxProbedAddresses)
}

func (c Config) hasRoleEntries() bool {
	return len(c.Addresses) > 0 || slices.ContainsFunc(c.Services, func(s Service) bool { return s.Role() != RoleAll }) ||
		slices.ContainsFunc(c.Resources, func(r Resource) bool { return !r.IsOfAllNodes() })
}

// checkAvailable refuses what a second master would damage, and what the probe cannot serve. A new cluster has no address yet.
func (r *reader) checkAvailable() {
	c := &r.config
	if !c.IsAvailable() {
		return
	}
	refuse := func(format string, args ...any) {
		r.reportMastership([]string{"two_node"}, `"available" `+format, args...)
	}
	const instead = `; for data, set two_node = "hold" and add a witness, or set two_node = "fence"`
	mount := slices.IndexFunc(c.Services, func(s Service) bool { return s.Role() != RoleAll && strings.HasSuffix(s.Unit, ".mount") })
	data := slices.IndexFunc(c.Resources, func(r Resource) bool { return !r.IsOfAllNodes() && r.MayHoldData() })
	switch {
	case len(c.Nodes) > 2, slices.ContainsFunc(c.Nodes, func(node Node) bool { return !node.Vote || !node.Eligible }):
		refuse(`is for two nodes that vote and are eligible; for a third one or a witness, set two_node = "hold"`)
	case data >= 0:
		refuse("allows two masters in a split network, but the resource %s (%s) may hold data"+instead,
			c.Resources[data].Name, c.Resources[data].Agent)
	case mount >= 0:
		refuse("allows two masters in a split network, so it cannot protect %s"+instead, c.Services[mount].Unit)
	case c.Mastership.RequireStopped:
		refuse("allows two masters in a split network, which require_stopped forbids" + instead)
	case c.Group == "" && len(r.groups) > 0 && !c.hasRoleEntries(): // it probes for the address of another group
	case len(c.ProbedAddresses()) == 0 && len(c.Services)+len(c.Resources)+len(c.Addresses) > 0:
		refuse(advice.NoAddressToProbe)
	}
}
