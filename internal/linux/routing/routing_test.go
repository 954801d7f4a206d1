package routing_test

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/internal/linux/routing"
)

func TestRoutes(t *testing.T) {
	t.Parallel()
	network, gateway := netip.MustParsePrefix("198.51.100.0/24"), netip.MustParseAddr("192.0.2.254")
	for text, want := range map[string]routing.Route{
		"198.51.100.0/24 via 192.0.2.254":                {To: network, Via: gateway},
		"src 192.0.2.254 to 198.51.100.7/24 dev eth0":    {To: network, Source: gateway, Device: "eth0"},
		"src 192.0.2.254 198.51.100.7/24 dev eth0":       {To: network, Source: gateway, Device: "eth0"},
		"blackhole 198.51.100.0/24 metric 0x10":          {To: network, Type: "blackhole", Metric: 16},
		"default gw 192.0.2.254 onlink dev e table isp1": {To: netip.MustParsePrefix("0.0.0.0/0"), Via: gateway, Device: "e", Table: "isp1", IsOnLink: true},
		"default via fe80::1 dev e":                      {To: netip.MustParsePrefix("::/0"), Via: netip.MustParseAddr("fe80::1"), Device: "e"},
		"inet6 unreachable default":                      {To: netip.MustParsePrefix("::/0"), Type: "unreachable"},
		"192.0.2.254 dev e scope link mtu 1400":          {To: netip.PrefixFrom(gateway, 32), Device: "e", Scope: "link", MTU: 1400},
	} {
		if got, err := routing.ParseRoute(text); got != want || err != nil {
			t.Errorf("%s: got %+v, %v, want %+v", text, got, err, want)
		}
	}
}

func TestRules(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]routing.Rule{
		"from 192.0.2.100 table 100":                {From: netip.MustParsePrefix("192.0.2.100/32"), Table: "100"},
		"from all to 2001:db8::/32 lookup a pref 7": {IsIPv6: true, To: netip.MustParsePrefix("2001:db8::/32"), Table: "a", Priority: 7},
		"inet6 fwmark 0x2/0xf iif e table main":     {IsIPv6: true, Mark: 2, Mask: 15, Input: "e", Table: "main"},
	} {
		if got, err := routing.ParseRule(text); got != want || err != nil {
			t.Errorf("%s: got %+v, %v, want %+v", text, got, err, want)
		}
	}
}

func TestRefusals(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"":                                "no destination",
		"via 192.0.2.1":                   "no destination",
		"default":                         "leads nowhere",
		"default via":                     "needs a value",
		"default via 192.0.2.1 gw ::1":    "via twice",
		"10.0.0.0/8 via ::1":              "mixes",
		"10.0.0.0/33 dev e":               "want a network",
		"default dev $(reboot)":           "want a name",
		"default dev e nexthop x":         "not an option that cssc knows",
		"default via 192.0.2.1 onlink":    "needs both",
		"default dev e metric 4294967296": "want a number",
	} {
		if _, err := routing.ParseRoute(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", text, err, want)
		}
	}
	if _, err := routing.ParseRule("from 192.0.2.1"); err == nil || !strings.Contains(err.Error(), "no table") {
		t.Errorf("a rule without a table: got %v", err)
	}
}

func FuzzParse(f *testing.F) {
	f.Add("to blackhole 10.0.0.0/8 onlink via 192.0.2.1 dev e")
	f.Add("inet6 from all fwmark 1/2 table 3")
	f.Fuzz(func(t *testing.T, text string) {
		if route, err := routing.ParseRoute(text); err == nil && !route.To.IsValid() {
			t.Errorf("%q has no destination", text)
		}
		if rule, err := routing.ParseRule(text); err == nil && rule.From.IsValid() && rule.From.Addr().Is6() != rule.IsIPv6 {
			t.Errorf("%q has the wrong family", text)
		}
	})
}
