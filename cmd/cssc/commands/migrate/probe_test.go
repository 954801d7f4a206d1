package migrate

import (
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/internal/decide/migration"
	"github.com/cssc-ha/cssc/levels"
)

// newDirectors returns a plan for 192.0.2.100, and the reports of two nodes without that address.
func newDirectors() (*migration.Plan, migration.Reports, netip.Addr) {
	address, local := migration.Address{IP: netip.MustParsePrefix("192.0.2.100/24")}, []netip.Addr{netip.MustParseAddr("127.0.0.1")}

	return &migration.Plan{Tool: "keepalived", Nodes: []levels.NodeID{"n1", "n2"}, Addresses: []migration.Address{address}},
		migration.Reports{"n1": {Loopback: local}, "n2": {Loopback: local}}, address.IP.Addr()
}

func TestCopyOnLoopbackIsNotHeld(t *testing.T) {
	t.Parallel()
	plan, reports, ip := newDirectors()
	web := []netip.AddrPort{netip.MustParseAddrPort("0.0.0.0:80")}
	reports["n1"] = &migration.Report{IPs: []netip.Addr{ip}, Loopback: []netip.Addr{ip}, Listeners: web}
	reports["n2"] = &migration.Report{IPs: []netip.Addr{ip, ip}, Loopback: []netip.Addr{ip}, Listeners: web}
	if got := holders(plan, reports, ip); !slices.Equal(got, []levels.NodeID{"n2"}) {
		t.Errorf("got the holders %v, want n2", got)
	}
	plan.Probes = findProbes(t.Context(), plan, reports)
	reports["n2"].Listeners = nil
	if err := checkAnswers(t.Context(), plan, reports); err == nil {
		t.Errorf("%v passes, although only the standby listens", plan.Probes)
	}

	plan.Addresses[0].Interface, reports["n2"].IPs = "lo", nil
	if got := holders(plan, reports, ip); !slices.Equal(got, []levels.NodeID{"n1"}) {
		t.Errorf("got the holders %v of a routed address, want n1", got)
	}
}

func TestVirtualServiceMustBeInTheTableOfTheHolder(t *testing.T) {
	t.Parallel()
	plan, reports, ip := newDirectors()
	services := []netip.AddrPort{netip.AddrPortFrom(ip, 80), netip.MustParseAddrPort("192.0.2.101:443")}
	reports["n1"].Balanced, reports["n2"].Balanced, reports["n2"].IPs = services, services, []netip.Addr{ip}
	plan.Probes = findProbes(t.Context(), plan, reports)
	if want := []migration.Probe{{URL: "tcp://192.0.2.100:80"}}; !slices.Equal(plan.Probes, want) {
		t.Fatalf("got %v, want %v", plan.Probes, want)
	}
	if err := checkAnswers(t.Context(), plan, reports); err != nil {
		t.Errorf("got %v, want no error", err)
	}
	reports["n2"].Balanced = nil
	if err := checkAnswers(t.Context(), plan, reports); err == nil || !strings.Contains(err.Error(), "no real server") {
		t.Errorf("got %v, want an error about the table of n2", err)
	}
}
