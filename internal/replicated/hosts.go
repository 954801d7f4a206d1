package replicated

import (
	"context"
	"net"
	"net/netip"

	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/levels"
)

// Host is the machine of a node. Connect to IP, which needs no name server; Name is what its certificate has.
type Host struct {
	// Name is the host name or the IP address in the node table.
	Name string
	// IP is zero until the name has been resolved.
	IP netip.Addr
}

func hostOf(node *levels.NodeView) Host {
	host := Host{Name: node.Address}
	if name, _, err := net.SplitHostPort(node.Address); err == nil {
		host.Name = name
	}
	if host.IP, _ = netip.ParseAddr(host.Name); !host.IP.IsValid() {
		host.IP, _ = netip.ParseAddr(node.ResolvedIP)
	}

	return host
}

// HostsOf returns the host of each eligible node, by the node's name.
func HostsOf(status *levels.Status) map[string]Host {
	hosts := map[string]Host{}
	for i := range status.Nodes {
		if node := &status.Nodes[i]; node.Eligible {
			hosts[string(node.Node)] = hostOf(node)
		}
	}

	return hosts
}

// Hosts returns the name of this node and the hosts of the eligible ones. It must not be called before the first status.
// A name keeps its address when a restarted agent cannot resolve it.
func (a *Agent) Hosts() (self string, hosts map[string]Host) {
	status := a.status.Load()
	hosts = HostsOf(status)
	for node, host := range hosts {
		if host.IP.IsValid() {
			a.addresses.Store(host.Name, host.IP)
		} else if last, isKnown := a.addresses.Load(host.Name); isKnown {
			host.IP, _ = last.(netip.Addr)
			hosts[node] = host
		}
	}

	return string(status.Node), hosts
}

// HostOf returns one of Hosts.
func (a *Agent) HostOf(node string) Host {
	_, hosts := a.Hosts()

	return hosts[node]
}

// resolve looks up the names for which the agent shows no address, as in a cluster of one.
func (a *Agent) resolve(ctx context.Context) {
	for async.Sleep(ctx, refreshInterval) {
		status := a.status.Load()
		if status == nil {
			continue
		}
		for _, host := range HostsOf(status) {
			if !host.IP.IsValid() {
				if found, _ := net.DefaultResolver.LookupNetIP(ctx, "ip", host.Name); len(found) > 0 { // else the last one stays
					a.addresses.Store(host.Name, found[0].Unmap())
				}
			}
		}
	}
}
