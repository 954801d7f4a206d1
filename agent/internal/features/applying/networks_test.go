package applying

import (
	"testing"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/levels"
)

// TestApplyKeepsAWorkingNetwork has two nodes whose first network, a, is silent. The cases are their next networks.
func TestApplyKeepsAWorkingNetwork(t *testing.T) {
	t.Parallel()
	seen := &levels.Status{Nodes: []levels.NodeView{
		{Node: "1", Networks: []levels.NetworkView{{Network: 1, Address: "a1", Silent: []levels.NodeID{"2"}}, {Network: 2, Address: "b1"}}},
		{Node: "2", Networks: []levels.NetworkView{{Network: 1, Address: "a2"}, {Network: 2, Address: "b2"}}},
	}}
	for next, isRefused := range map[[2]string]bool{
		{"ab", "ab"}: false, {"b", "b"}: false, {"ac", "ac"}: false, {"a", ""}: false, {"a", "a"}: true, {"ab", "a"}: true,
	} {
		run := &run{seen: seen}
		for i, networks := range next {
			if name := string(seen.Nodes[i].Node); networks != "" {
				node := config.Node{Name: levels.NodeID(name), Address: networks[:1] + name}
				if len(networks) > 1 {
					node.MoreAddresses[0] = networks[1:] + name
				}
				run.next.Nodes = append(run.next.Nodes, node)
			}
		}
		if err := run.checkNetworks(); (err != nil) != isRefused {
			t.Errorf("%q: got %v, want refused: %t", next, err, isRefused)
		}
	}
}
