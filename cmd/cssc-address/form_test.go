package main

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/internal/linux/ifaddr"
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
		ip, node, line, entry    string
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
		{ip: "192.0.2.100/24", node: "192.0.2.1/24", line: "source", entry: "192.0.2.100/32"},
		{ip: "192.0.2.100/25", node: "192.0.2.1/24", line: "source", entry: "192.0.2.100/25"},
		{ip: "2001:db8::100/64", node: "2001:db8::1/64", line: "source", entry: "2001:db8::100/128"},
		{ip: "2001:db8::100/128", node: "fd00::1/64", line: "source", entry: "2001:db8::100/128"},
		{ip: "2001:db8::100/64", line: "2001:db8::101/64", entry: "2001:db8::100/128", needsRoute: true, isDeprecated: true},
	} {
		want := form{netip.MustParsePrefix(c.entry), c.needsRoute, c.isDeprecated}
		ip := netip.MustParsePrefix(c.ip)
		if got := formOf(ip, testLink, entriesOf(c.node), parseRanks(c.ip + " " + c.line)[ip]); got != want {
			t.Errorf("%s beside %s: got %+v, want %+v", c.ip, c.node, got, want)
		}
	}
	if got := formOf(netip.MustParsePrefix("203.0.113.2/29"), ifaddr.LoopbackIndex, nil, rank{}); !got.entry.IsSingleIP() {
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

func TestPrimaryIsReadFromTheGeneratedFile(t *testing.T) {
	t.Parallel()
	const text = "# A comment.\n13.0.113.2/29 13.0.113.1/29\n3.0.113.2/29 3.0.113.5/29\n"
	for ip, want := range map[string]string{"3.0.113.2/29": "3.0.113.5/29", "3.0.113.5/29": "invalid Prefix", "3.0.113.2/2": "invalid Prefix"} {
		if got := parseRanks(text)[netip.MustParsePrefix(ip)].primary; got.String() != want {
			t.Errorf("%s: got %s, want %s", ip, got, want)
		}
	}
}

func TestLaterAddressWaitsForThePrimaryAndYieldsToIt(t *testing.T) {
	t.Parallel()
	ip, primary := netip.MustParsePrefix("203.0.113.2/29"), netip.MustParsePrefix("203.0.113.5/29")
	for node, want := range map[string]struct{ waits, yields bool }{
		"+203.0.113.2/32 @203.0.113.5/29": {waits: true},
		"+203.0.113.2/29":                 {},
		"+203.0.113.5/29 +203.0.113.2/29": {},
		"+203.0.113.2/29 +203.0.113.5/29": {yields: true},
		"+203.0.113.2/32 +203.0.113.5/29": {},
		"+203.0.113.2/29 +203.0.113.5/32": {},
		"+203.0.113.2/29 @203.0.113.5/29": {},
	} {
		all := entriesOf(node)
		if waits, yields := lacksNetwork(ip, testLink, all), precedes(ip, primary, testLink, all); waits != want.waits || yields != want.yields {
			t.Errorf("%s: got %v and %v, want %+v", node, waits, yields, want)
		}
	}
}
