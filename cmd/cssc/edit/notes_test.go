package edit

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/agent/config"
)

func TestUnusualLengthIsNoted(t *testing.T) {
	t.Parallel()
	interfaces := func() ([]config.Interface, error) {
		return []config.Interface{{Name: "eth0", Addresses: []netip.Prefix{netip.MustParsePrefix("192.0.2.1/24")}}}, nil
	}
	for address, isNoted := range map[string]bool{
		"192.0.2.101/2": true, "192.0.2.101/24": false, "192.0.2.101/32": false, "192.0.2.101": false, "198.51.100.1/2": false,
	} {
		ip, bits, err := parseServiceAddress(address)
		notes := unusualLengths([]addressOptions{{ip: ip, bits: bits, localInterfaces: interfaces}})(nil)
		if err != nil || strings.Contains(strings.Join(notes, ""), "192.0.2.0/24") != isNoted {
			t.Errorf("%s: notes %q, %v; want a note: %v", address, notes, err, isNoted)
		}
	}
}
