package ifaddr

import (
	"net/netip"
	"strings"
	"testing"
)

func TestOnlyALeasedSourceIsReplacedByTheNodesOwn(t *testing.T) {
	t.Parallel()
	var all []Entry
	for word := range strings.FieldsSeq("127.0.0.1/8 +192.0.2.100/25 192.0.2.200/24 192.0.2.201/24 +203.0.113.2/29 " +
		"+2001:db8::100/128 fd00::1/64 2001:db8::1/128") {
		all = append(all, Entry{Prefix: netip.MustParsePrefix(strings.TrimPrefix(word, "+")), IsLeased: word[0] == '+'})
	}
	for source, want := range map[string]string{
		"192.0.2.100": "192.0.2.200", "2001:db8::100": "2001:db8::1", "192.0.2.201": "invalid IP", "203.0.113.2": "invalid IP",
	} {
		if got := ownBeside(netip.MustParseAddr(source), all); got.String() != want {
			t.Errorf("%s: got %s, want %s", source, got, want)
		}
	}
}
