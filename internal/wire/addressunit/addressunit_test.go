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
	ip := netip.MustParseAddr
	problems := map[Subject]string{
		{"192.0.2.100", ip("192.0.2.100")}: problem, {"2001:db8::", ip("2001:db8::")}: "a: b",
		{"master", ip("192.0.2.1")}: "c", {"master", ip("192.0.2.11")}: NotAdded + "d",
	}
	const shared = "192.0.2.1: c / 192.0.2.11: it is not added: d"
	want := map[string]string{
		"cssc-address@192.0.2.100.service": problem, "cssc-address@2001:db8::.service": "a: b", SharedName("master"): shared,
	}
	if Missing(shared, ip("192.0.2.11")) != "d" || Missing(shared, ip("192.0.2.1")) != "" {
		t.Errorf("only 192.0.2.11 is missing in %q", shared)
	}
	if got := Problems(Status(100, problems)); !maps.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	if got := Problems(Status(1, nil)); len(got) > 0 {
		t.Errorf("without problems: got %q", got)
	}
	for ip := netip.MustParseAddr("2001:db8:1111:2222:3333:4444:5555:6666"); len(problems) < 100; ip = ip.Next() {
		problems[Subject{"master", ip}] = problem
	}
	if length := len(Status(100, problems)); length > 4000 {
		t.Errorf("the status of 100 addresses has %d bytes, which systemd does not read", length)
	}
}
