// Package routing reads routes and rules in the words of ip-route(8) and ip-rule(8). It knows the options that a failover needs.
package routing

import (
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Route is a route. Table is a number, a name from rt_tables, or empty for the main table.
type Route struct {
	// Type is "blackhole", "unreachable", "prohibit", or empty for a unicast route.
	Type                 string
	To                   netip.Prefix
	Via, Source          netip.Addr
	Device, Table, Scope string
	Metric, MTU          uint32
	IsOnLink             bool
}

// Rule is a rule of the routing policy. Priority is 0 if the text has none.
type Rule struct {
	IsIPv6               bool
	From, To             netip.Prefix
	Input, Output, Table string
	Mark, Mask, Priority uint32
}

// ParseRoute reads a route such as "198.51.100.0/24 via 192.0.2.254".
func ParseRoute(text string) (r Route, err error) {
	p := newParser(text)
	p.keyword("to")
	r.Type = strings.TrimPrefix(p.keyword("unicast", "blackhole", "unreachable", "prohibit"), "unicast")
	at := 0
	if len(p.words) > 2 && p.words[0] == "src" { // keepalived's manual puts it before the destination
		at = 2
	}
	if len(p.words) > 0 && !slices.Contains(p.words, "to") && !slices.Contains([]string{"src", "via", "dev"}, p.words[at]) {
		p.words = slices.Insert(p.words, at, "to")
	}
	if i := slices.Index(p.words, "onlink"); i >= 0 {
		r.IsOnLink = true
		p.words = slices.Delete(p.words, i, i+1)
	}
	hasTarget := slices.Contains(p.words, "to")
	err = p.options(map[string]option{
		"to": p.prefix(&r.To), "via": p.address(&r.Via), "src": p.address(&r.Source), "dev": name(&r.Device), "table": name(&r.Table),
		"metric": number(&r.Metric), "mtu": number(&r.MTU), "scope": scope(&r.Scope),
	}, map[string]string{"oif": "dev", "gw": "via", "priority": "metric", "preference": "metric"})
	switch {
	case err != nil:
		return Route{}, err
	case !hasTarget:
		return Route{}, errors.New(`it has no destination; want a route like "198.51.100.0/24 via 192.0.2.254"`)
	case r.Type == "" && !r.Via.IsValid() && r.Device == "":
		return Route{}, errors.New("it leads nowhere; add via and a gateway, or dev and an interface")
	case r.IsOnLink && (!r.Via.IsValid() || r.Device == ""):
		return Route{}, errors.New("onlink needs both via and dev")
	case r.To.IsValid():
	case p.isIPv6:
		r.To = netip.PrefixFrom(netip.IPv6Unspecified(), 0)
	default:
		r.To = netip.PrefixFrom(netip.IPv4Unspecified(), 0)
	}

	return r, nil
}

// ParseRule reads a rule such as "from 192.0.2.100 table 100".
func ParseRule(text string) (r Rule, err error) {
	p := newParser(text)
	err = p.options(map[string]option{
		"from": p.prefix(&r.From), "to": p.prefix(&r.To), "iif": name(&r.Input), "oif": name(&r.Output), "table": name(&r.Table),
		"priority": number(&r.Priority), "fwmark": mark(&r.Mark, &r.Mask),
	}, map[string]string{"dev": "iif", "lookup": "table", "pref": "priority", "preference": "priority", "order": "priority"})
	r.IsIPv6 = p.isIPv6
	if err == nil && r.Table == "" {
		err = errors.New(`it names no table; want a rule like "from 192.0.2.100 table 100"`)
	}

	return r, err
}

// option reads the value of one option.
type option func(value string) error

type parser struct {
	words          []string
	isIPv4, isIPv6 bool
}

func newParser(text string) *parser {
	p := &parser{words: strings.Fields(text)}
	family := p.keyword("inet", "inet6")
	p.isIPv4 = family == "inet"
	p.isIPv6 = family == "inet6"

	return p
}

// keyword consumes the next word if it is one of these.
func (p *parser) keyword(among ...string) (word string) {
	if len(p.words) > 0 && slices.Contains(among, p.words[0]) {
		word = p.words[0]
		p.words = p.words[1:]
	}

	return word
}

// options reads the remaining words as pairs of option and value.
func (p *parser) options(known map[string]option, aliases map[string]string) error {
	seen := map[string]bool{}
	for pair := range slices.Chunk(p.words, 2) {
		key := pair[0]
		if canonical, isAlias := aliases[key]; isAlias {
			key = canonical
		}
		switch {
		case known[key] == nil:
			return fmt.Errorf("%.40q is not an option that cssc knows; want %s, or run ip(8) in a unit of the master",
				key, strings.Join(slices.Sorted(maps.Keys(known)), ", "))
		case len(pair) < 2:
			return fmt.Errorf("%s needs a value", key)
		case seen[key]:
			return fmt.Errorf("it has %s twice", key)
		}
		if err := known[key](pair[1]); err != nil {
			return fmt.Errorf("%s %.40q: %w", key, pair[1], err)
		}
		seen[key] = true
	}
	if p.isIPv4 && p.isIPv6 {
		return errors.New("it mixes IPv4 and IPv6")
	}

	return nil
}

func (p *parser) address(into *netip.Addr) option {
	return func(value string) error {
		ip, err := netip.ParseAddr(value)
		if err != nil || ip.Zone() != "" || ip.Is4In6() {
			return errors.New("want an IP address")
		}
		*into = ip
		p.isIPv4 = p.isIPv4 || ip.Is4()
		p.isIPv6 = p.isIPv6 || ip.Is6()

		return nil
	}
}

// prefix leaves the network invalid for the words that mean any address.
func (p *parser) prefix(into *netip.Prefix) option {
	return func(value string) error {
		if slices.Contains([]string{"default", "all", "any"}, value) {
			return nil
		}
		var ip netip.Addr
		host, _, hasLength := strings.Cut(value, "/")
		err := p.address(&ip)(host)
		*into = netip.PrefixFrom(ip, ip.BitLen())
		if err == nil && hasLength {
			*into, err = netip.ParsePrefix(value)
		}
		*into = into.Masked()
		if err != nil {
			return errors.New("want a network like 198.51.100.0/24, an address, or default")
		}

		return nil
	}
}

var namePattern = regexp.MustCompile(`^[\w.:@-]{1,64}$`)

func name(into *string) option {
	return func(value string) error {
		*into = value
		if !namePattern.MatchString(value) {
			return errors.New("want a name of letters, digits and .:@-_")
		}

		return nil
	}
}

func scope(into *string) option {
	return func(value string) error {
		*into = value
		if !slices.Contains([]string{"global", "link", "host"}, value) {
			return errors.New("want global, link or host")
		}

		return nil
	}
}

func number(into *uint32) option {
	return func(value string) error {
		parsed, err := strconv.ParseUint(value, 0, 32)
		*into = uint32(parsed)
		if err != nil {
			return errors.New("want a number from 0 to 4294967295")
		}

		return nil
	}
}

func mark(into, mask *uint32) option {
	return func(value string) error {
		value, maskText, hasMask := strings.Cut(value, "/")
		if !hasMask {
			maskText = "0xffffffff"
		}
		if err := number(into)(value); err != nil {
			return err
		}

		return number(mask)(maskText)
	}
}
