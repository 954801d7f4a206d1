package clusterview

import (
	"slices"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/levels"
)

// describeNetworks describes the networks of the nodes that have several. The nodes are those of the table, in its order.
func (b *builder) describeNetworks(nodes []levels.NodeView) {
	for i := range b.Config.Nodes {
		entry := &b.Config.Nodes[i]
		node := &nodes[i]
		if entry.MoreAddresses == (config.MoreAddresses{}) {
			continue
		}
		for network, address := range entry.Addresses() {
			if address != "" {
				node.Networks = append(node.Networks, levels.NetworkView{Network: network + 1, Address: address})
			}
		}
		if !node.Alive || !node.InStep { // with another configuration, it may number the nodes differently
			continue
		}
		for _, path := range b.gossipState(node.Node).SilentPaths.Paths() {
			at := slices.IndexFunc(node.Networks, func(n levels.NetworkView) bool { return n.Network == path.Network+1 })
			if at >= 0 && path.From < len(nodes) && nodes[path.From].Alive {
				node.Networks[at].Silent = append(node.Networks[at].Silent, nodes[path.From].Node)
			}
		}
	}
}
