package migrate

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/decide/migration"
	"github.com/cssc-ha/cssc/levels"
)

func TestAddressesOutsideTheFileMustStay(t *testing.T) {
	t.Parallel()
	plan := &migration.Plan{
		Tool: "keepalived", Nodes: []levels.NodeID{"n1", "n2"}, Addresses: []migration.Address{{IP: netip.MustParsePrefix("192.0.2.100/24")}},
	}
	having := func(ips string) *migration.Report {
		return &migration.Report{Units: []migration.Unit{{IsActive: true}}, IPs: lists.Map(strings.Fields(ips), netip.MustParseAddr)}
	}
	before := migration.Reports{"n1": having("192.0.2.1"), "n2": having("192.0.2.100 192.0.2.102 fe80::1")}
	for name, c := range map[string]struct {
		now  migration.Reports
		want string
	}{
		"kept":        {migration.Reports{"n1": having("192.0.2.1"), "n2": having("192.0.2.102")}, "<nil>"},
		"moved":       {migration.Reports{"n1": having("192.0.2.1 192.0.2.102"), "n2": having("")}, "<nil>"},
		"silent node": {migration.Reports{"n1": having("192.0.2.1")}, "<nil>"},
		"gone":        {migration.Reports{"n1": having("192.0.2.1"), "n2": having("")}, "192.0.2.102 has left n2 with keepalived"},
	} {
		if got := fmt.Sprint(checkKept(plan, before, c.now, plan.Nodes...)); !strings.HasPrefix(got, c.want) {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

func TestOldToolDoesNotServeWhileItStillStops(t *testing.T) {
	t.Parallel()
	for _, isStopping := range []bool{false, true} {
		unit := migration.Unit{Name: "pacemaker.service", IsActive: true, IsStopping: isStopping}
		m := &move{Reports: migration.Reports{"n1": {Units: []migration.Unit{unit}}}}
		if err := m.checkOldToolServes(); (err != nil) != isStopping {
			t.Errorf("with %+v: got the error %v", unit, err)
		}
	}
}
