package units

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/levels"
)

func TestSourceOfANetworkIsTheOneThatTheKernelWouldTake(t *testing.T) {
	t.Parallel()
	var all []Address
	for word := range strings.FieldsSeq("192.0.2.1/25 +192.0.2.2/25 +192.0.2.3/25 +2001:db8::1/64 +2001:db8::2/64 2001:db8::3/64 " +
		"fd00::1/64 fd00::2/64 203.0.113.1/29 203.0.113.2/29") {
		ip, isSource := strings.CutPrefix(word, "+")
		all = append(all, Address{IP: netip.MustParsePrefix(ip), Target: levels.PlainTarget("master"), Source: isSource})
	}
	const want = `192.0.2.1/25 192.0.2.2/25
192.0.2.2/25 source
192.0.2.3/25 192.0.2.2/25
2001:db8::1/64 2001:db8::2/64
2001:db8::2/64 source
2001:db8::3/64 2001:db8::2/64
203.0.113.2/29 203.0.113.1/29
`
	if got := primaries(all); got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}
