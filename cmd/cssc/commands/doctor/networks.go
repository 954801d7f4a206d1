package doctor

import (
	"net"
	"net/netip"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/cmd/cssc/commands/doctor/checks"
	"github.com/cssc-ha/cssc/cmd/cssc/setup"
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
		for _, address := range addresses {
			if prefix, _ := netip.ParsePrefix(address.String()); prefix.Addr() == ip {
				return checks.Link{
					Interface: card.Name, Subnet: prefix.Masked().String(), MTU: card.MTU,
					IsUp: card.Flags&net.FlagUp != 0, HasCarrier: card.Flags&net.FlagRunning != 0,
				}
			}
		}
	}

	return checks.Link{}
}
