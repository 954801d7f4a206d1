package config

import (
	"errors"
	"net/netip"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/levels"
)

const threeNodes = "[[node]]\nname = \"n1\"\naddress = \"192.0.2.1\"\n[[node]]\nname = \"n2\"\naddress = \"192.0.2.2\"\n" +
	"[[node]]\nname = \"n3\"\naddress = \"192.0.2.3\"\n[security]\ninsecure = true\n"

// TestAddressesAreRead
//
// Goal: each key of [[address]] takes effect, and a configuration without addresses has the hash of earlier versions.
// Method: three entries with numbered, last and no level. The hash was calculated by the commit before the key existed.
func TestAddressesAreRead(t *testing.T) {
	t.Parallel()
	c, err := load(write(t, "cssc.toml", threeNodes), "n1")
	if err != nil || c.Hash != "38d16fca952d866e" {
		t.Errorf("without addresses: hash %s, %v", c.Hash, err)
	}
	with, err := load(write(t, "cssc.toml", threeNodes+"[[address]]\nip = \"192.0.2.100/24\"\n"+
		"[[address]]\nip = \"2001:db8::100/64\"\nlevel = 3\n", "conf.d/a.toml", "[[address]]\nip = \"198.51.100.7/32\"\ninterface = \"eth1.5\"\nlevel = \"last\"\n"+
		"[[address]]\nip = \"192.0.2.101/24\"\nrole = \"vice\"\n"), "n1")
	if err != nil {
		t.Fatal(err)
	}
	want := []Address{
		{IP: netip.MustParsePrefix("192.0.2.100/24"), Target: levels.PlainTarget("master")},
		{IP: netip.MustParsePrefix("2001:db8::100/64"), Target: levels.RoleTarget(levels.RoleMaster, 3)},
		{IP: netip.MustParsePrefix("198.51.100.7/32"), Interface: "eth1.5", Target: levels.RoleTarget(levels.RoleMaster, levels.Last)},
		{IP: netip.MustParsePrefix("192.0.2.101/24"), Target: levels.PlainTarget("vice")},
	}
	for i := range want {
		if i >= len(with.Addresses) || with.Addresses[i] != want[i] {
			t.Errorf("got %+v, want %+v", with.Addresses, want)
		}
	}
	if got := Differences(c.Fingerprint, with.Fingerprint); len(got) != 1 || got[0] != "address" || c.Hash == with.Hash {
		t.Errorf("differences %q", got)
	}
	if got := Changes(c, with); len(got) != 8 || !strings.HasPrefix(got[0], `address."192.0.2.100/24".ip: `) {
		t.Errorf("changes %q", got)
	}
}

func TestListGivesItsKeysToEachAddress(t *testing.T) {
	t.Parallel()
	c, err := load(write(t, "cssc.toml", threeNodes+"[[address]]\nips = ['192.0.2.100/24', '2001:db8::100/64']\nlevel = 3\n"+
		"label = 'eth0:web'\nmac = '00:00:5E:00:01:33'\n"), "n1")
	if err != nil || len(c.Addresses) != 2 {
		t.Fatal(c.Addresses, err)
	}
	for i, label := range []string{"eth0:web", ""} {
		if a := c.Addresses[i]; a.Label != label || a.MAC != "00:00:5e:00:01:33" || a.Unit() != "cssc-addresses@master-3.service" {
			t.Errorf("got %v in %s", a, a.Unit())
		}
	}
}

// TestInvalidAddresses
//
// Goal: an address that can never work is refused, with the reason.
// Method: one entry, or two, for each mistake.
func TestInvalidAddresses(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ text, want string }{
		{`interface = "eth0"`, `address[1].ip: missing; every [[address]] needs one, like ip = "192.0.2.100/24"`},
		{`ips = []`, `ips: want 1 to 1000 addresses, got 0`},
		{`ips = "192.0.2.100/24"`, `want a list of strings`},
		{`ips = ["192.0.2.100/24", "192.0.2.101"]`, `ips: "192.0.2.101" cannot be the address of a service`},
		{`ips = ["192.0.2.100/24", "192.0.2.100/25"]`, `ips: 192.0.2.100 is listed twice`},
		{"ip = '192.0.2.100/24'\nips = ['192.0.2.101/24']", `either ip or ips`},
		{"ip = '192.0.2.100/24'\nlabel = 'eth0:$web'", `is not a label`},
		{"ip = '2001:db8::5/64'\nlabel = 'eth0:web'", `only an IPv4 address can have a label`},
		{"ip = '192.0.2.100/24'\nmac = '00:00:5e:00:01'", `is not a MAC address`},
		{"ip = '192.0.2.100/24'\nmac = '01:00:5e:00:01:33'", `is a multicast address`},
		{"ip = '192.0.2.100/24'\nmac = '00:00:5e:00:01:33'\n[[address]]\nip = '192.0.2.101/24'\nmac = '02:00:5e:00:01:33'", `last three bytes`},
		{"ip = '192.0.2.9/24'\nmac = '02:00:00:00:00:01'\n[[address]]\nip = '192.0.2.8/24'\nrole = 'vice'\nmac = '02:00:00:00:00:01'", `cannot both`},
		{`ip = "192.0.2.100"`, `the length of its network is missing; want one like "192.0.2.100/24"`},
		{`ip = "2001:db8::5"`, `want one like "2001:db8::5/64"`},
		{`ip = "192.0.2.100/33"`, `want an IP address with the length of its network`},
		{`ip = "db.example/24"`, `want an IP address with the length of its network`},
		{`ip = "192.0.2.100/0"`, "a network with the length 0 is the whole Internet"},
		{`ip = "192.0.2.0/24"`, "it is the address of the network 192.0.2.0/24 itself"},
		{`ip = "192.0.2.127/25"`, "it is the broadcast address of the network 192.0.2.0/25"},
		{`ip = "192.0.3.255/23"`, "it is the broadcast address of the network 192.0.2.0/23"},
		{`ip = "127.0.0.2/8"`, "clients on other machines cannot use it"},
		{`ip = "fe80::1/64"`, "clients on other machines cannot use it"},
		{`ip = "192.0.2.100/32"`, "192.0.2.100/32 names no network by which the interface could be found"},
		{`ip = "192.0.2.2/24"`, `192.0.2.2 is the address of node "n2", which it keeps without the role; take a free one`},
		{"ip = \"192.0.2.100/24\"\n[[address]]\nip = \"192.0.2.100/25\"", "192.0.2.100 is listed twice, first at DIR/cssc.toml:13; remove one"},
		{"ip = \"192.0.2.100/24\"\ninterface = \"eth 0\"", `"eth 0" is not the name of an interface`},
		{"ip = \"192.0.2.100/24\"\nlevel = 11", "level 11 does not exist, the sequences init and promote have levels = 10"},
		{"ip = \"192.0.2.100/24\"\nrole = \"spare\"", `unknown value "spare"`},
		{"ip = \"192.0.2.100/24\"\nlevel = \"first\"", `want a number in 0…99 or "last", got the string "first"`},
	} {
		dir := write(t, "cssc.toml", threeNodes+"[[address]]\n"+c.text+"\n")
		_, err := load(dir, "n1")
		invalid, ok := errors.AsType[*InvalidError](err)
		if !ok || len(invalid.Problems) != 1 || !strings.Contains(strings.ReplaceAll(invalid.Error(), dir, "DIR"), c.want) {
			t.Errorf("%s: got %v, want one problem: %s", c.text, err, c.want)
		}
	}
}

// TestInterfaceOfAnAddress
//
// Goal: the interface is found by the network, and each reason against it is named.
// Method: a node with two interfaces in the same network, and the address of the master on one of them.
func TestInterfaceOfAnAddress(t *testing.T) {
	t.Parallel()
	prefixes := func(texts ...string) (all []netip.Prefix) {
		for _, text := range texts {
			all = append(all, netip.MustParsePrefix(text))
		}

		return all
	}
	node := []Interface{
		{"lo", prefixes("127.0.0.1/8")},
		{"eth0", prefixes("192.0.2.1/24", "192.0.2.100/32", "2001:db8::1/64")},
		{"eth1", prefixes("198.51.100.1/24")},
		{"eth2", prefixes("198.51.100.2/24")},
	}
	for _, c := range []struct{ ip, name, want string }{
		{"192.0.2.100/24", "", "eth0"},
		{"192.0.2.100/24", "eth0", "eth0"},
		{"2001:db8::100/64", "", "eth0"},
		{"203.0.113.1/32", "lo", "lo"},
		{"198.51.100.100/24", "eth2", "eth2"},
		{"198.51.100.100/24", "", `the interfaces eth1 and eth2 have the network 198.51.100.0/24; name one: interface = "eth1"`},
		{"192.0.2.1/24", "", "192.0.2.1 is an address of this node itself, on eth0; take a free one"},
		{"203.0.113.1/24", "", "no interface of this node has an address in the network 203.0.113.0/24; correct the address, or name the interface"},
		{"203.0.113.1/24", "eth1", "eth1"},
		{"203.0.113.1/32", "eth7", `this node has no interface "eth7", only lo, eth0, eth1, eth2`},
	} {
		got, err := Address{IP: netip.MustParsePrefix(c.ip), Interface: c.name}.InterfaceOf(node)
		if err != nil {
			got = err.Error()
		}
		if got != c.want {
			t.Errorf("%s on %q: got %s, want %s", c.ip, c.name, got, c.want)
		}
	}
}
