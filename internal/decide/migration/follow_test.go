package migration

import (
	"net/netip"
	"testing"

	"github.com/cssc-ha/cssc/levels"
)

func TestOldToolWaitsForTheMasterOfEachGroup(t *testing.T) {
	t.Parallel()
	web, mail := netip.MustParsePrefix("192.0.2.100/24"), netip.MustParsePrefix("192.0.2.101/24")
	plan := Plan{Holder: "n1", Groups: []Group{{Name: "mail", Holder: "n2"}}, Addresses: []Address{{IP: web}, {IP: mail, Group: "mail"}}}
	for name, c := range map[string]struct {
		change func(*Sight)
		want   Duty
	}{
		"one claim":                       {func(*Sight) {}, Wait},
		"both claims":                     {func(s *Sight) { s.Others[0].Claims = true }, MustRetire},
		"a late claim":                    {func(s *Sight) { s.Claimed = viceTimeout }, MustRetire},
		"an address that it may yet take": {func(s *Sight) { s.Own.IPs = s.Own.IPs[:1] }, MustRetire},
	} {
		sight := &Sight{
			Self: "n1", Record: &Record{Plan: plan, Phase: Open}, Others: []*Report{{}},
			Own: Report{Units: []Unit{{IsActive: true}}, HasAddresses: true, Claims: true, IPs: []netip.Addr{web.Addr(), mail.Addr()}},
		}
		if c.change(sight); Follow(sight) != c.want {
			t.Errorf("%s: got duty %d, want %d", name, Follow(sight), c.want)
		}
	}
}

func TestOnlyAMoveThatHoldsIsRecalled(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func(*Report){
		"":                func(*Report) {},
		"no move":         func(r *Report) { r.Record = nil },
		"another tool":    func(r *Report) { r.Record.Tool = "pacemaker" },
		"the way back":    func(r *Report) { r.Record.IsBack = true },
		"a later node":    func(r *Report) { r.Record.Nodes = r.Record.Nodes[1:] },
		"no addresses":    func(r *Report) { r.HasAddresses = false },
		"another purpose": func(r *Report) { r.Units = []Unit{{IsEnabled: true}} },
	} {
		other := &Report{Record: &Record{Tool: "keepalived", Nodes: []levels.NodeID{"n1", "n2"}, Phase: Done}, HasAddresses: true}
		change(other)
		if got := Forgotten("n1", "keepalived", other); (got != nil) != (name == "") {
			t.Errorf("%q: got %v", name, got)
		}
	}
}
