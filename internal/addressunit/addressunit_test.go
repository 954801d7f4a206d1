package addressunit

import (
	"maps"
	"net/netip"
	"testing"
)

// TestStatusNamesEachUnit encodes the problems of several addresses, and reads them by unit.
func TestStatusNamesEachUnit(t *testing.T) {
	t.Parallel()
	const problem = "another machine, 02:00:00:00:00:07, uses it, too; remove it there"
	problems := map[netip.Addr]string{netip.MustParseAddr("192.0.2.100"): problem, netip.MustParseAddr("2001:db8::"): "a: b"}
	want := map[string]string{"cssc-address@192.0.2.100.service": problem, "cssc-address@2001:db8::.service": "a: b"}
	if got := Problems(Status(100, problems)); !maps.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	if got := Problems(Status(1, nil)); len(got) > 0 {
		t.Errorf("without problems: got %q", got)
	}
	for ip := netip.MustParseAddr("2001:db8:1111:2222:3333:4444:5555:6666"); len(problems) < 100; ip = ip.Next() {
		problems[ip] = problem
	}
	if length := len(Status(100, problems)); length > 4000 {
		t.Errorf("the status of 100 addresses has %d bytes, which systemd does not read", length)
	}
}
