package keepalived

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/cmd/cssc/commands/migrate/importer"
)

func (r *reader) instance(block *statement) {
	i := &instance{unit: newUnit(block), machine: r.machine, priority: defaultPriority, advert: time.Second}
	i.places = map[string]importer.Place{}
	if slices.ContainsFunc(r.instances, func(other *instance) bool { return other.name == i.name }) {
		r.Lostf(i.Place, "instance %s is defined twice, so keepalived ignores this one too; rename it", i.name)

		return
	}
	r.each(inInstance, block, func(s *statement) bool {
		i.places[s.keyword()] = s.Place

		return r.election(i, s) || r.network(i, s) || r.common(&i.unit, s)
	})
	if i.id == 0 {
		r.Faultf(i.Place, "instance %s has no valid virtual_router_id, so keepalived does not run it", i.name)
	}
	if i.noPreempt && i.preempts() {
		r.Faultf(i.at("nopreempt"), "nopreempt has no effect with state MASTER or priority 255")
	}
	if i.preemptDelay > 0 && (i.startsAsMaster || i.noPreempt) {
		r.Faultf(i.at("preempt_delay"), "preempt_delay has no effect with state MASTER or nopreempt")
		i.preemptDelay = 0
	}
	if r.err == nil {
		r.instances = append(r.instances, i)
	}
}

func (r *reader) election(i *instance, s *statement) bool {
	switch s.keyword() {
	case "state":
		state := r.value(s, 1)
		i.startsAsMaster = i.startsAsMaster || state == "MASTER"
		if state != "MASTER" && state != "BACKUP" {
			r.Faultf(s.Place, "keepalived does not know the state %.40q, and takes BACKUP", state)
		}
	case "virtual_router_id":
		r.number(s, 1, 1, 255, &i.id)
	case "priority":
		r.number(s, 1, 1, ownerPriority, &i.priority)
	case "advert_int":
		r.seconds(s, &i.advert)
	case "preempt", "nopreempt":
		i.noPreempt = s.keyword() == "nopreempt"
	case "preempt_delay":
		r.seconds(s, &i.preemptDelay)
	case "dont_track_primary":
		i.noTracking = true
	default:
		return false
	}

	return true
}

func (r *reader) network(i *instance, s *statement) bool {
	switch s.keyword() {
	case "interface":
		i.device = r.value(s, 1)
	case "unicast_src_ip", "mcast_src_ip":
		i.source = r.nodeAddress(s, 1)
	case "unicast_peer":
		for _, entry := range s.block {
			if peer := r.nodeAddress(entry, 0); peer != "" && len(i.peers) < maxNodes {
				i.peers = append(i.peers, peer)
			}
		}
	case "use_vmac":
		i.vmac = s
	case "use_vmac_addr":
		i.hasVMACs = true
	case "virtual_ipaddress", "virtual_ipaddress_excluded":
		for _, entry := range s.block {
			r.address(i, entry)
		}
	case "virtual_routes":
		i.routes = append(i.routes, s.block...)
	case "virtual_rules":
		i.rules = append(i.rules, s.block...)
	default:
		return false
	}

	return true
}

// nodeAddress returns "" for an address that no node of cssc can have.
func (r *reader) nodeAddress(s *statement, index int) string {
	text, _, _ := strings.Cut(r.value(s, index), "/") // keepalived drops the length of a prefix
	switch ip, err := netip.ParseAddr(text); {
	case err != nil:
		r.Faultf(s.Place, "%.60q is not an IP address, so keepalived ignores it", s.word(index))
	case !ip.IsGlobalUnicast() || ip.Zone() != "" || ip.Is4In6():
		r.Differsf(s.Place, "the nodes of cssc cannot talk through %s; they need addresses that can be routed", ip)
	default:
		return ip.String()
	}

	return ""
}

func (r *reader) address(i *instance, s *statement) {
	a := address{Place: s.Place}
	if ip, err := netip.ParseAddr(r.value(s, 0)); err == nil {
		a.ip = netip.PrefixFrom(ip, ip.BitLen())
	} else if a.ip, err = netip.ParsePrefix(s.keyword()); err != nil {
		r.Lostf(s.Place, "%.60q is not an IP address, so keepalived ignores it too; write the address", s.keyword())

		return
	}
	a.isDeprecated = a.ip.IsSingleIP()
	for n := 1; n < len(s.words); n++ {
		switch option := s.words[n]; option {
		case "dev":
			n++
			a.device = r.value(s, n)
		case "label":
			n++
			a.label = r.value(s, n)
		case "use_vmac":
			a.hasVMAC = true
		case "preferred_lft":
			n++
			a.isDeprecated = s.word(n) != "forever" // any other lifetime ends
		case "brd", "broadcast", "scope":
			n++
			if s.word(n) != "global" {
				r.Differsf(s.Place, "%s is added without %s %.40s", a.ip, option, s.word(n))
			}
		case "peer":
			n++
			r.Lostf(s.Place, "%s is added without its peer; add a route to that in [routing]", a.ip)
		case "home", "-nodad", "mngtmpaddr", "noprefixroute", "autojoin", "no_track":
			r.Differsf(s.Place, "%s is added without %s", a.ip, option)
		default:
			r.Faultf(s.Place, "keepalived ignores %.40q after an address; it reads one address on each line", option)
		}
	}
	if i.addresses = append(i.addresses, a); len(i.addresses) > maxAddresses {
		r.fail(s.Errorf("more than %d addresses; route a network to one address instead", maxAddresses))
	}
}

// deviceOf returns the interface that an address is on, or on which its virtual MAC is.
func (i *instance) deviceOf(a address) string {
	return i.machine.realDevice(cmp.Or(a.device, i.device, i.machine.defaultInterface, "eth0"))
}
