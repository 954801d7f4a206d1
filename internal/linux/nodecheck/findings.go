package nodecheck

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/resource"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/wire/activeconfig"
	"github.com/cssc-ha/cssc/internal/wire/serviceunit"
	"github.com/cssc-ha/cssc/units"
)

// commandHost matches a host in a command line: in a URL, after -h, host= or dig's @, or as the first operand of a common client.
var commandHost = regexp.MustCompile(`(?:://(?:[^\s/@]*@)?|\s-h\s*["']?|(?:--host\s+|(?:host|HOST)=)["']?|\s@` +
	`|\b(?:nc|ncat|curl|wget)\s+(?:-\S+\s+|\d+\s+)*)(?:\w+://(?:[^\s/@]*@)?)?\[?((?:[\da-f]*:){2,}[\da-f]+|[\w.-]+)`)

const checkAdvice = "so it can pass while the unit hangs, and fail while it works; use localhost"

// Findings returns what cssc verify, cssc doctor and the plan of a change say about the services of a group on this machine.
// root is empty except in tests.
func Findings(ctx context.Context, root string, cluster *config.Config, group string) []serviceunit.Finding {
	c, _ := cluster.OfGroup(group)
	listed := units.Listed(activeconfig.Services(c))
	listed.Foreign = activeconfig.Foreign(cluster, group)
	found := lists.Map(listed.CheckGraph(root, units.LevelRangesOf(c.Levels)), func(f units.Finding) serviceunit.Finding {
		return serviceunit.Finding{Kind: string(f.Kind), Subject: f.Unit, Text: f.Text}
	})
	add := func(kind string, problems ...config.Problem) {
		for _, problem := range problems {
			found = append(found, serviceunit.Finding{Kind: kind, Subject: problem.Key, Text: problem.Text})
		}
	}
	interfaces, _ := config.Interfaces() // MissingNames reports the error
	machine := Machine{Interfaces: interfaces}
	add(serviceunit.FindingAddress, append(machine.IdleSources(c.Addresses), bindWarnings(*c)...)...)
	if !c.Levels.Eligible || lists.Count(c.Nodes, func(node config.Node) bool { return node.Eligible }) < 2 {
		return found
	}
	add(serviceunit.FindingDisk, resource.StandbyDisks(ctx, *c, RoleMounts(root, c))...)
	ctx, cancel := context.WithTimeout(ctx, resolveTimeout)
	defer cancel()
	for _, check := range c.Checks {
		if text := machine.foreignTarget(ctx, cluster, check); text != "" {
			add(serviceunit.FindingCheck, config.Problem{Key: check.Unit, Text: "check " + check.Name + " asks " + text})
		}
	}

	return found
}

// foreignTarget describes the host of a unit's check, unless that is the node which runs the check. A name that has no address fails the
// check, which says enough. In a command, only the cluster's own hosts count, because it may reach others through the unit, as in a proxy.
func (m Machine) foreignTarget(ctx context.Context, cluster *config.Config, check config.HealthCheck) string {
	if check.Unit == "" {
		return ""
	}
	for _, match := range commandHost.FindAllStringSubmatch(strings.Join(check.Command, " "), -1) {
		ip, _ := netip.ParseAddr(match[1]) // a name is compared as it is
		if text := clusterTarget(cluster, match[1], []netip.Addr{ip}); text != "" {
			return text
		}
	}
	target, isURL := map[string]string{config.CheckHTTP: check.Target, config.CheckTCP: "//" + check.Target}[check.Kind]
	parsed, err := url.Parse(target)
	if !isURL || err != nil {
		return ""
	}
	host := parsed.Hostname()
	ips, _ := net.DefaultResolver.LookupNetIP(ctx, "ip", host)
	ips = lists.Map(ips, netip.Addr.Unmap)
	isOwn := func(ip netip.Addr) bool { return ip.IsLoopback() || ip.IsUnspecified() || m.findIP(ip.String()) == nil }
	if text := clusterTarget(cluster, host, ips); text != "" || len(ips) == 0 || slices.ContainsFunc(ips, isOwn) {
		return text
	}

	return fmt.Sprintf("%s, which is not this node, %s", host, checkAdvice)
}

// clusterTarget describes a host that is a node or a virtual IP.
func clusterTarget(cluster *config.Config, host string, ips []netip.Addr) string {
	isHost := func(address string) bool {
		other, _, _ := net.SplitHostPort(address)

		return strings.EqualFold(other, host) || slices.ContainsFunc(ips, func(ip netip.Addr) bool { return ip.String() == other })
	}
	for _, node := range cluster.Nodes {
		if strings.EqualFold(string(node.Name), host) || slices.ContainsFunc(node.Addresses(), isHost) {
			return fmt.Sprintf("%s wherever it runs, %s", node.Name, checkAdvice)
		}
	}
	for _, address := range cluster.Merged().Addresses {
		if ip := address.IP.Addr(); slices.Contains(ips, ip) {
			return fmt.Sprintf("whichever node has the virtual IP %s, %s, unless the unit listens only on that address", ip, checkAdvice)
		}
	}

	return ""
}
