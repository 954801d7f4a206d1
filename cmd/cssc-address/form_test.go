package main

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/internal/ifaddr"
)

const testLink = 2

// entriesOf reads words such as 192.0.2.1/24. A leading + marks an entry of this program, and @ one on another interface.
func entriesOf(text string) (all []ifaddr.Entry) {
	for word := range strings.FieldsSeq(text) {
		one := ifaddr.Entry{Prefix: netip.MustParsePrefix(strings.TrimLeft(word, "+@")), Link: testLink, IsLeased: word[0] == '+'}
		if word[0] == '@' {
			one.Link++
		}
		all = append(all, one)
	}

	return all
}

func TestFormDependsOnTheNodesOwnAddresses(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		ip, node, entry          string
		needsRoute, isDeprecated bool
	}{
		{ip: "192.0.2.100/24", node: "192.0.2.1/24", entry: "192.0.2.100/32"},
		{ip: "192.0.2.100/25", node: "192.0.2.1/24", entry: "192.0.2.100/32"},
		{ip: "192.0.2.100/23", node: "192.0.2.1/24", entry: "192.0.2.100/23"},
		{ip: "192.0.2.100/24", node: "192.0.2.1/32", entry: "192.0.2.100/24"},
		{ip: "192.0.2.100/24", node: "@192.0.2.1/24", entry: "192.0.2.100/24"},
		{ip: "203.0.113.2/29", node: "192.0.2.1/24 203.0.113.2/29 +203.0.113.3/29", entry: "203.0.113.2/29"},
		{ip: "2001:db8::100/64", node: "2001:db8::1/64", entry: "2001:db8::100/128", isDeprecated: true},
		{ip: "2001:db8::100/64", node: "2001:db8::1/128", entry: "2001:db8::100/128", needsRoute: true, isDeprecated: true},
		{ip: "2001:db8::100/64", node: "fd00::1/64", entry: "2001:db8::100/128", needsRoute: true},
		{ip: "2001:db8::100/128", node: "fd00::1/64", entry: "2001:db8::100/128", isDeprecated: true},
	} {
		want := form{netip.MustParsePrefix(c.entry), c.needsRoute, c.isDeprecated}
		if got := formOf(netip.MustParsePrefix(c.ip), testLink, entriesOf(c.node)); got != want {
			t.Errorf("%s beside %s: got %+v, want %+v", c.ip, c.node, got, want)
		}
	}
	if got := formOf(netip.MustParsePrefix("203.0.113.2/29"), loopbackIndex, nil); !got.entry.IsSingleIP() {
		t.Errorf("lo gets the whole network of %s", got.entry)
	}
}

// TestEntryOfAnotherProgramIsNotTakenOver
//
// Goal: an entry without a lifetime counts as this program's only where the request has recorded it.
func TestEntryOfAnotherProgramIsNotTakenOver(t *testing.T) {
	t.Parallel()
	ip := netip.MustParsePrefix("192.0.2.100/24")
	records := [3]request{{IP: ip}, {IP: ip, Link: testLink}, {IP: ip, Link: testLink, HasPrefix: true}}
	for entry, want := range map[string][3]bool{
		"+192.0.2.100/24": {true, true, true},
		"192.0.2.100/32":  {false, true, true},
		"192.0.2.100/24":  {false, false, true},
		"@192.0.2.100/24": {false, false, false},
		"192.0.2.100/25":  {false, false, false},
	} {
		for i := range records {
			if got := records[i].isOwn(entriesOf(entry)[0]); got != want[i] {
				t.Errorf("%s with %+v: got %v", entry, records[i], got)
			}
		}
	}
}

func TestLaterAddressWaitsForThePrimary(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		ip, node string
		want     bool
	}{
		{"203.0.113.2/29", "+203.0.113.2/32 @203.0.113.4/29", true},
		{"203.0.113.2/29", "+203.0.113.3/29", false},
		{"203.0.113.2/29", "+203.0.113.2/29", false},
		{"203.0.113.3/29", "", false},
		{"203.0.113.9/29", "", false},
	} {
		r := request{IP: netip.MustParsePrefix(c.ip), Primaries: "192.0.2.100/24,203.0.113.3/29"}
		if got := r.lacksPrimary(testLink, entriesOf(c.node)); got != c.want {
			t.Errorf("%s beside %q: got %v", c.ip, c.node, got)
		}
	}
}
