package checks

import (
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/levels"
)

func TestFaultsOfASecondNetwork(t *testing.T) {
	t.Parallel()
	for want, change := range map[string]func(f *Facts, second *Link){
		"": func(*Facts, *Link) {},
		"network 2: no interface has the address": func(_ *Facts, l *Link) { *l = Link{Network: 2} },
		"network 2: eth1 is down":                 func(_ *Facts, l *Link) { l.IsUp, l.HasCarrier = false, false },
		"network 2: eth1 has no carrier":          func(_ *Facts, l *Link) { l.HasCarrier = false },
		"networks 1 and 2 both use eth0":          func(_ *Facts, l *Link) { l.Interface = "eth0" },
		"are both in 192.0.2.0/24":                func(_ *Facts, l *Link) { l.Subnet = "192.0.2.0/24" },
		"eth1 has the MTU 1280":                   func(_ *Facts, l *Link) { l.MTU = 1280 },
		"delivers nothing to n1 (A) from n2; another network carries the traffic → check": func(f *Facts, _ *Link) {
			node(f, "n1").Networks = []levels.NetworkView{{Network: 2, Address: "A", Silent: []levels.NodeID{"n2"}}}
		},
	} {
		f := healthy()
		f.Links.Value = []Link{
			{Network: 1, Interface: "eth0", Subnet: "192.0.2.0/24", IsUp: true, HasCarrier: true, MTU: 1500},
			{Network: 2, Interface: "eth1", Subnet: "203.0.113.0/24", IsUp: true, HasCarrier: true, MTU: 1500},
		}
		change(&f, &f.Links.Value[1])
		if got := text(Examine(f)); !strings.Contains(got, want) || strings.Contains(got, "\n") || want == "" && got != "" {
			t.Errorf("got %q, want only %q", got, want)
		}
	}
}
