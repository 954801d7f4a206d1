package doctor

import (
	"net"
	"net/netip"
	"slices"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/cmd/cssc/commands/doctor/checks"
	"github.com/cssc-ha/cssc/cmd/cssc/setup"
	"github.com/cssc-ha/cssc/internal/lists"
)

// linkFacts describes the interfaces of a node with several networks. It omits a first address that is a host name.
func linkFacts(c *config.Config) ([]checks.Link, error) {
	self, _ := setup.OwnEntry(c)
	if len(self.MoreAddresses.List()) == 0 {
		return nil, nil
	}
	interfaces, err := net.Interfaces()
	if err != nil {
		return nil, err
	}
	var links []checks.Link
	for i, text := range self.Addresses() {
		if address, err := netip.ParseAddrPort(text); err == nil {
			link := findLink(interfaces, address.Addr())
			link.Network, link.IP = i+1, address.Addr().String()
			links = append(links, link)
		}
	}

	return links, nil
}

func findLink(interfaces []net.Interface, ip netip.Addr) checks.Link {
	for _, card := range interfaces {
		addresses, _ := card.Addrs() // an interface without readable addresses is skipped
		prefixes := lists.Map(addresses, func(address net.Addr) netip.Prefix {
			prefix, _ := netip.ParsePrefix(address.String())

			return prefix
		})
		if at := slices.IndexFunc(prefixes, func(p netip.Prefix) bool { return p.Addr() == ip }); at >= 0 {
			return checks.Link{
				Interface: card.Name, Subnet: prefixes[at].Masked().String(), MTU: card.MTU,
				IsUp: card.Flags&net.FlagUp != 0, HasCarrier: card.Flags&net.FlagRunning != 0,
			}
		}
	}

	return checks.Link{}
}
