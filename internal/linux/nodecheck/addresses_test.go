package nodecheck

import (
	"net/netip"
	"testing"

	"github.com/cssc-ha/cssc/agent/config"
)

func TestSourceIsIdleOnlyWithTheOwnIPv4Prefix(t *testing.T) {
	t.Parallel()
	own := []netip.Prefix{netip.MustParsePrefix("192.0.2.1/24"), netip.MustParsePrefix("2001:db8::1/64")}
	m := Machine{Interfaces: []config.Interface{{Name: "eth0", Addresses: own}}}
	for text, want := range map[string]int{"192.0.2.100/24": 1, "192.0.2.100/25": 0, "198.51.100.9/24": 0, "2001:db8::9/64": 0} {
		ip := netip.MustParsePrefix(text)
		if got := m.IdleSources([]config.Address{{IP: ip, Source: true}, {IP: ip}}); len(got) != want {
			t.Errorf("%s: got %v, want %d warnings", ip, got, want)
		}
	}
}
