package configure

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/levels"
)

func TestOnlyASharedAndUnusedNetworkIsNamed(t *testing.T) {
	t.Parallel()
	const commands = "cssc node add --yes n1=192.0.2.1,10.0.0.1 && cssc node add --yes n2=192.0.2.2,10.0.0.2"
	nodes := []config.Node{
		{Name: "n1", Address: "192.0.2.1:7946", Eligible: true},
		{Name: "n2", Address: "192.0.2.2:7946", Eligible: true},
		{Name: "voter", Address: "192.0.2.3:7946"},
	}
	used, virtual := []netip.Addr{netip.MustParseAddr("192.0.2.1")}, []config.Address{{IP: netip.MustParsePrefix("10.0.0.100/24")}}
	for name, c := range map[string][3]string{
		"shared":                  {"b=10.0.0.1/24", "c=10.0.0.2/24", commands},
		"the old tool's address":  {"b=10.0.0.100/24 b=10.0.0.1/24", "b=10.0.0.2/24", commands},
		"the cluster's interface": {"a=10.0.0.1/24", "a=10.0.0.2/24", ""},
		"a local bridge":          {"b=172.17.0.1/16", "b=172.17.0.1/16", ""},
		"different networks":      {"b=10.0.0.1/24", "b=10.0.1.2/24", ""},
	} {
		unused := map[levels.NodeID][]netip.Prefix{}
		for i, node := range nodes[:2] {
			own := []levels.OwnAddress{{Interface: "a", IP: strings.Replace(node.Address, ":7946", "/24", 1)}}
			for word := range strings.FieldsSeq(c[i]) {
				own = append(own, levels.OwnAddress{Interface: word[:1], IP: word[2:]})
			}
			unused[node.Name] = unusedAddresses(own, used, virtual)
		}
		if _, got, _ := strings.Cut(strings.Join(sharedNetworkNotes(nodes, unused), ""), "run: "); got != c[2] {
			t.Errorf("%s: got %q, want %q", name, got, c[2])
		}
	}
}
