package nodecheck

import (
	"fmt"
	"net/netip"
	"slices"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
)

// OwnAddresses returns that field of the status.
func OwnAddresses() (own []levels.OwnAddress) {
	const limit = 64              // the status must fit into a message
	all, _ := config.Interfaces() // they serve only for advice
	for _, one := range all {
		for _, ip := range one.Addresses {
			if ip.Addr().IsGlobalUnicast() && !ip.IsSingleIP() && len(own) < limit {
				own = append(own, levels.OwnAddress{Interface: one.Name, IP: ip.String()})
			}
		}
	}

	return own
}

// IdleSources names the addresses whose key source has no effect, because the kernel prefers the first IPv4 address of a network.
func (m Machine) IdleSources(addresses []config.Address) []config.Problem {
	return lists.FilterMap(addresses, func(a config.Address) (config.Problem, bool) {
		link, hasOwn := lists.Find(m.Interfaces, func(one config.Interface) bool {
			return slices.ContainsFunc(one.Addresses, func(own netip.Prefix) bool { return own != a.IP && own.Masked() == a.IP.Masked() })
		})

		return config.Problem{Key: "address.source", Text: fmt.Sprintf("it has no effect for %s, because this node's own address on %s has "+
			`the same prefix and stays the source; to reach a server from it, add to [routing]: routes = ["SERVER/32 dev %[2]s src %s"]`,
			a.IP, link.Name, a.IP.Addr())}, a.Source && a.IP.Addr().Is4() && hasOwn
	})
}
