package configure

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/nodeaddr"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/base/shell"
	"github.com/cssc-ha/cssc/internal/explain/diagnose"
	"github.com/cssc-ha/cssc/levels"
)

// addressNotes returns the NetworkNotes for cssc address add.
func (c editor) addressNotes(ctx context.Context, p *plannedChange) []string {
	if p.Action != "address add" || len(p.plan.Steps) == 0 {
		return nil
	}
	next, err := config.Check(names.ConfigDir, string(p.Text))
	if err != nil { // this user may not read conf.d
		return nil
	}

	return NetworkNotes(ctx, c.App, p.follower.before, &next)
}

// NetworkNotes names an unused network and an ntpd that misses the addresses, each with its cure. Either may be intended, so they are no
// warnings, which would need a confirmation.
func NetworkNotes(ctx context.Context, a *cli.App, status *levels.Status, c *config.Config) []string {
	if c.ClusterOfOne() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, cli.NodeTimeout)
	defer cancel()
	var used []netip.Addr
	for _, address := range lists.Map(c.Nodes, config.Node.Addresses) {
		for _, one := range address {
			host, _ := nodeaddr.Split(one)
			found, _ := net.DefaultResolver.LookupNetIP(ctx, "ip", host) // one node is enough to recognize a network
			used = append(used, lists.Map(found, netip.Addr.Unmap)...)
		}
	}
	answers, _ := cli.Collect(ctx, a, diagnose.Agents(status), cli.StatusOfNode)
	unused := map[levels.NodeID][]netip.Prefix{}
	for _, answer := range answers {
		unused[answer.Node] = unusedAddresses(answer.Value.OwnAddresses, used, c.Merged().Addresses)
	}

	return append(sharedNetworkNotes(c.Nodes, unused), ntpdNotes(c, ntpdUnit(c))...)
}

// unusedAddresses returns a node's own addresses on the interfaces that the cluster does not use. It returns none if it cannot tell those.
func unusedAddresses(all []levels.OwnAddress, used []netip.Addr, virtual []config.Address) []netip.Prefix {
	inUse := lists.FilterMap(all, func(own levels.OwnAddress) (string, bool) {
		ip, err := netip.ParsePrefix(own.IP)

		return own.Interface, err == nil && slices.ContainsFunc(used, ip.Contains)
	})

	return lists.FilterMap(all, func(own levels.OwnAddress) (netip.Prefix, bool) {
		ip, err := netip.ParsePrefix(own.IP)
		isVirtual := slices.ContainsFunc(virtual, func(a config.Address) bool { return a.IP.Addr() == ip.Addr() })

		return ip, err == nil && !isVirtual && len(inUse) > 0 && !slices.Contains(inUse, own.Interface)
	})
}

// sharedNetworkNotes names one network at most, because the commands for a second one depend on whether the first is added.
func sharedNetworkNotes(nodes []config.Node, unused map[levels.NodeID][]netip.Prefix) []string {
	first, _ := lists.Find(nodes, func(node config.Node) bool { return node.Eligible })
	for _, ip := range unused[first.Name] {
		if commands := networkCommands(nodes, unused, ip.Masked()); len(commands) > 1 {
			return []string{fmt.Sprintf("the nodes share the network %s, which the cluster does not use; so that they stay in touch when "+
				"another one fails, open the cluster port there, and run: %s", ip.Masked(), strings.Join(commands, " && "))}
		}
	}

	return nil
}

// networkCommands returns nil if an eligible node lacks the network, or if two have the same address, as on the bridge of Docker.
func networkCommands(nodes []config.Node, unused map[levels.NodeID][]netip.Prefix, network netip.Prefix) (commands []string) {
	place := slices.Max(lists.Map(nodes, func(node config.Node) int { return len(node.MoreAddresses.List()) }))
	var taken []netip.Prefix
	for _, node := range nodes {
		ip, has := lists.Find(unused[node.Name], func(ip netip.Prefix) bool { return ip.Masked() == network })
		if !has && node.Eligible || slices.Contains(taken, ip) || place == len(node.MoreAddresses) {
			return nil
		}
		if has {
			host, port := nodeaddr.Split(node.Address)
			taken = append(taken, ip)
			node.MoreAddresses[place] = nodeaddr.AddPort(ip.Addr().String(), port)
			argument := fmt.Sprintf("%s=%s,%s", node.Name, host, strings.Join(nodeaddr.Further(node), ","))
			commands = append(commands, "cssc node add --yes "+shell.Quote(argument))
		}
	}

	return commands
}

// ntpdUnit returns the unit of ntpd if the cluster lists it or this machine has enabled it, or "".
func ntpdUnit(c *config.Config) string {
	unit, _ := lists.Find([]string{"ntpsec.service", "ntpd.service", "ntp.service"}, func(unit string) bool {
		links, _ := filepath.Glob("/etc/systemd/system/*.wants/" + unit) // the pattern is valid

		return len(links) > 0 || slices.ContainsFunc(c.Merged().Services, func(s config.Service) bool { return s.Unit == unit })
	})

	return unit
}

// ntpdNotes applies where a lease has an end, and no hook has the name ntpd yet. ntpd waits for a pause in the renewals of all addresses.
func ntpdNotes(c *config.Config, unit string) []string {
	all := c.Merged()
	voters := len(c.Voters())
	isOfVice := func(a config.Address) bool { return a.Target.Group == levels.RoleVice.String() }
	isCure := func(hook config.Hook) bool {
		return hook.Name == "ntpd"
	}
	if unit == "" || len(all.Addresses) == 0 || slices.ContainsFunc(all.Hooks, isCure) ||
		voters <= 2 && !slices.ContainsFunc(all.Addresses, isOfVice) {
		return nil
	}

	return []string{fmt.Sprintf("ntpd does not notice the cluster's addresses, because they are renewed four times a second; "+
		"if clients ask %s for the time, let ntpd restart when it arrives: cssc config show | "+
		`sed '$a[[hook]]\nname="ntpd"\naddress="%[1]s"\nuser="root"\nmaster="systemctl try-restart %s"' | cssc apply --yes -`,
		all.Addresses[0].IP.Addr(), shell.Quote(unit))}
}
