package main

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/internal/linux/routing"
)

const (
	// protocol marks the routes and rules of this program, so that flush needs no state. rt_protos has no such number.
	protocol = 201
	// firstPriority goes to the first rule without one. The kernel would choose another each time, and never see a duplicate.
	firstPriority = 16384
)

// entry is a route or a rule.
type entry struct {
	name string
	// value is a routing.Route or a routing.Rule.
	value any
	// undo deletes what was added last.
	undo func() error
}

func entriesOf(table config.Routing) (entries []*entry, err error) {
	for _, text := range table.Routes {
		route, routeErr := routing.ParseRoute(text)
		entries = append(entries, &entry{name: fmt.Sprintf("route %q", text), value: route})
		err = errors.Join(err, routeErr)
	}
	for i, text := range table.Rules {
		rule, ruleErr := routing.ParseRule(text)
		rule.Priority = cmp.Or(rule.Priority, firstPriority+uint32(i))
		entries = append(entries, &entry{name: fmt.Sprintf("rule %q", text), value: rule})
		err = errors.Join(err, ruleErr)
	}

	return entries, err
}

// add succeeds if the kernel has the entry afterwards.
func (e *entry) add() (err error) {
	switch value := e.value.(type) {
	case routing.Route:
		var route *netlink.Route
		if route, err = kernelRoute(value); err == nil {
			if value.Source.Is6() {
				deleteIfSourceIsLost(*route)
			}
			// Unlike a replacement, this leaves the node's own route to the same network for later.
			err = netlink.RouteAddEcmp(route)
			e.undo = func() error { return netlink.RouteDel(route) }
		}
	case routing.Rule:
		var rule *netlink.Rule
		if rule, err = kernelRule(value); err == nil {
			err = netlink.RuleAdd(rule)
			e.undo = func() error { return netlink.RuleDel(rule) }
		}
	}
	switch {
	case errors.Is(err, unix.EEXIST):
		return nil
	case errors.Is(err, unix.ENETUNREACH), errors.Is(err, unix.EHOSTUNREACH):
		return errors.New("its gateway is on no network of this node")
	case errors.Is(err, unix.EINVAL):
		return errors.New("the kernel refuses it; its src must be an address of this node, and its gateway a neighbor")
	default:
		return err
	}
}

// deleteIfSourceIsLost makes room for an IPv6 route. When its source address goes, the kernel keeps the route without it.
func deleteIfSourceIsLost(route netlink.Route) {
	const defaultMetric = 1024
	route.Priority = cmp.Or(route.Priority, defaultMetric)
	found, _ := netlink.RouteListFiltered(netlink.FAMILY_V6, &route, // the next repair tries again
		netlink.RT_FILTER_PROTOCOL|netlink.RT_FILTER_TABLE|netlink.RT_FILTER_DST|netlink.RT_FILTER_GW)
	if slices.ContainsFunc(found, func(r netlink.Route) bool { return r.Src == nil && r.Priority == route.Priority }) {
		_ = netlink.RouteDel(&route)
	}
}

func (e *entry) delete() error {
	if e.undo == nil {
		return nil
	}

	return unlessGone(e.undo())
}

func unlessGone(err error) error {
	if slices.ContainsFunc([]error{unix.ESRCH, unix.ENOENT, unix.ENODEV}, func(gone error) bool { return errors.Is(err, gone) }) {
		return nil
	}

	return err
}

func kernelRoute(r routing.Route) (route *netlink.Route, err error) {
	route = &netlink.Route{
		Protocol: protocol, Dst: network(r.To), Gw: r.Via.AsSlice(), Src: r.Source.AsSlice(), Priority: int(r.Metric), MTU: int(r.MTU),
		Type: map[string]int{"blackhole": unix.RTN_BLACKHOLE, "unreachable": unix.RTN_UNREACHABLE, "prohibit": unix.RTN_PROHIBIT}[r.Type],
	}
	switch {
	case r.Scope == "host":
		route.Scope = netlink.SCOPE_HOST
	case r.Scope == "link", r.Scope == "" && r.Type == "" && !r.Via.IsValid():
		route.Scope = netlink.SCOPE_LINK
	}
	if r.IsOnLink {
		route.SetFlag(netlink.FLAG_ONLINK)
	}
	if r.Device != "" {
		link, err := netlink.LinkByName(r.Device)
		if err != nil {
			return nil, fmt.Errorf("this node has no interface %s", r.Device)
		}
		route.LinkIndex = link.Attrs().Index
	}
	route.Table, err = routing.TableNumber("/", r.Table)

	return route, err
}

func kernelRule(r routing.Rule) (rule *netlink.Rule, err error) {
	rule = netlink.NewRule()
	rule.Protocol = protocol
	rule.Priority = int(r.Priority)
	rule.Family = netlink.FAMILY_V4
	rule.Src = network(r.From)
	rule.Dst = network(r.To)
	rule.IifName = r.Input
	rule.OifName = r.Output
	if r.IsIPv6 {
		rule.Family = netlink.FAMILY_V6
	}
	if r.Mask != 0 {
		rule.Mark = r.Mark
		rule.Mask = &r.Mask
	}
	rule.Table, err = routing.TableNumber("/", r.Table)

	return rule, err
}

func network(prefix netip.Prefix) *net.IPNet {
	if !prefix.IsValid() {
		return nil
	}

	return &net.IPNet{IP: prefix.Addr().AsSlice(), Mask: net.CIDRMask(prefix.Bits(), prefix.Addr().BitLen())}
}

// flush deletes all rules and routes of the protocol.
func flush() (err error) {
	for _, family := range []int{netlink.FAMILY_V4, netlink.FAMILY_V6} {
		rules, _ := netlink.RuleList(family) // a kernel may have none for the family
		for i := range rules {
			if rule := &rules[i]; rule.Protocol == protocol {
				err = errors.Join(err, unlessGone(netlink.RuleDel(rule)))
			}
		}
	}
	routes, listErr := ownRoutes()
	for i := range routes {
		route := &routes[i]
		route.Flags &= unix.RTNH_F_ONLINK // the kernel refuses the flags with which it reports a dead link
		err = errors.Join(err, unlessGone(netlink.RouteDel(route)))
	}
	if err = errors.Join(listErr, err); err != nil {
		return fmt.Errorf("delete the routes and rules of protocol %d: %w", protocol, err)
	}

	return nil
}

// ownRoutes lists the routes that may have the protocol, in all tables. It repeats a list that another change has interrupted.
func ownRoutes() (routes []netlink.Route, err error) {
	for range 10 {
		err = netlink.RouteListFilteredIter(netlink.FAMILY_ALL, &netlink.Route{}, netlink.RT_FILTER_TABLE, func(r netlink.Route) bool {
			if r.Protocol == protocol && len(r.MultiPath) == 0 {
				routes = append(routes, r)
			}
			// IPv6 routes to one network are listed as one, with the protocol of the first. A deletion compares that of each.
			for _, hop := range r.MultiPath {
				if r.Family == netlink.FAMILY_V6 {
					routes = append(routes, netlink.Route{
						Protocol: protocol, Table: r.Table, Dst: r.Dst, Priority: r.Priority, Gw: hop.Gw, LinkIndex: hop.LinkIndex,
					})
				}
			}

			return true
		})
		if !errors.Is(err, netlink.ErrDumpInterrupted) {
			break
		}
	}

	return routes, err
}
