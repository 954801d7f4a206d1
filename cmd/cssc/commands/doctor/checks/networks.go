package checks

import (
	"fmt"
	"slices"

	"github.com/cssc-ha/cssc/internal/base/shell"
	"github.com/cssc-ha/cssc/internal/explain/diagnose"
	"github.com/cssc-ha/cssc/levels"
)

// Link is this node's connection to one of several networks.
type Link struct {
	// Network counts from 1.
	Network int
	IP      string
	// Interface has the address. Without one, it is empty and the other fields are zero.
	Interface        string
	Subnet           string
	IsUp, HasCarrier bool
	MTU              int
}

// networks checks the MTU and the links of a node with several networks, and names those that are silent anywhere in the cluster.
func networks(f Facts) []Result {
	results := network(f)
	if !f.Links.ok() {
		results = append(results, skip("the further networks", f.Links.Why))
	}
	for i, link := range f.Links.Value {
		results = append(results, checkLink(link, f.Links.Value[:i]))
	}
	for _, fault := range diagnose.NetworkFaults(&f.Agent.Value.Status) {
		results = append(results, warn(fault,
			"check the cables and switches of that network, and on each of these nodes: cssc doctor",
			"check that their firewalls allow the cluster port on that network, for TCP and UDP").withKind(levels.ProblemNetworkSilent))
	}
	for _, text := range f.NetworkNotes {
		results = append(results, note("%s", text))
	}

	return results
}

// checkLink checks one link, and that it is independent of the earlier ones.
func checkLink(link Link, earlier []Link) Result {
	front := fmt.Sprintf("network %d: ", link.Network)
	down := func(text, do string) Result { return warn(front+text, do).withKind(levels.ProblemNetworkSilent) }
	sameInterface := slices.IndexFunc(earlier, func(other Link) bool { return other.Interface == link.Interface })
	sameSubnet := slices.IndexFunc(earlier, func(other Link) bool { return other.Subnet == link.Subnet })
	switch {
	case link.Interface == "":
		return down(fmt.Sprintf("no interface has the address %s", link.IP),
			"assign the address, which the agent then uses at once; or correct the node table")
	case !link.IsUp:
		return down(link.Interface+" is down", "ip link set "+shell.Quote(link.Interface)+" up")
	case !link.HasCarrier:
		return down(link.Interface+" has no carrier", "check the cable and the port of the switch")
	case sameInterface >= 0:
		return warn(fmt.Sprintf("networks %d and %d both use %s, so they fail together", earlier[sameInterface].Network, link.Network,
			link.Interface), "give each network an interface and a switch of its own")
	case sameSubnet >= 0:
		return warn(fmt.Sprintf("networks %d and %d are both in %s, so the kernel may send both through one interface",
			earlier[sameSubnet].Network, link.Network, link.Subnet), "give each network a subnet of its own")
	case link.Network > 1 && link.MTU < gossipSize+headers: // the function network checks the first one
		return warn(fmt.Sprintf("%s%s has the MTU %d, so gossip packets are fragmented", front, link.Interface, link.MTU),
			fmt.Sprintf("raise the MTU to at least %d on the whole path", gossipSize+headers))
	default:
		return pass("%s%s has the address %s and a carrier", front, link.Interface, link.IP)
	}
}
