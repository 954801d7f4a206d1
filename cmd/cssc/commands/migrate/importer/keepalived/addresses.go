package keepalived

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/cmd/cssc/commands/migrate/importer"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/linux/routing"
	"github.com/cssc-ha/cssc/internal/wire/addressunit"
)

// movedAtOnce is the number of addresses that the default limits.arp_rate does not delay.
const movedAtOnce = 5

var pacingPattern = regexp.MustCompile(`(garp|gna)_interval\s+[0-9.]*[1-9]`)

// placement has the options of an [[address]].
type placement struct {
	device, label, mac string
	isSource           bool
}

func (t *translation) writeAddresses() {
	if t.owners == nil {
		t.owners = map[netip.Addr]*router{}
	}
	for _, a := range t.base.Config.Merged().Addresses {
		t.owners[a.IP.Addr()] = nil
	}
	for _, r := range t.routers {
		t.writeAddressesOf(r)
		if r.vmac != nil {
			t.Differsf(r.vmac.Place, "the virtual MAC is the same, but its interface %s gets a name that begins with cssc; "+
				"check firewall rules and scripts", r.vmacName())
		}
	}
	if len(t.owners) == 0 {
		t.Todof(t.routers[0].Place,
			"no instance has an address for cssc migrate to take over; stop and disable keepalived on all nodes, then run: cssc apply FILE")
	}
	if len(t.owners) > movedAtOnce && len(t.routers) > 0 && t.base.Config.Limits.ARPRate == 0 {
		t.writeARPRate(t.routers[0].Place, len(t.owners))
	}
}

// writeARPRate lifts the limit that would delay many addresses, unless keepalived has spared the switch too.
func (t *translation) writeARPRate(at importer.Place, count int) {
	isPaced := slices.ContainsFunc(t.machines, func(m *machine) bool { return m.pacesAnnouncements })
	if !isPaced && t.Set("limits", importer.F("arp_rate", addressunit.MaxARPRate)) == nil {
		t.Samef(at, "arp_rate = %d: all %d addresses are announced at once", addressunit.MaxARPRate, count)

		return
	}
	t.Differsf(at, "about ten of the %d addresses are announced each second; if the switch allows more, raise limits.arp_rate",
		count)
}

func (t *translation) writeAddressesOf(r *router) {
	var order []placement
	byPlace := map[placement][]address{}
	for _, i := range r.all {
		for _, a := range i.addresses {
			if !t.isNew(r, a) {
				continue
			}
			p := t.place(r, i, a)
			if a.ip.Addr().Is6() && !a.ip.IsSingleIP() && a.isDeprecated {
				t.Differsf(a.Place, "%s is deprecated only while the node has an address of its own in that network", a.ip)
			}
			if !a.ip.Addr().IsGlobalUnicast() { // its refusal would split the list
				t.writeAddressList(r, p, []address{a})

				continue
			}
			if byPlace[p] == nil {
				order = append(order, p)
			}
			byPlace[p] = append(byPlace[p], a)
		}
	}
	for _, p := range order {
		t.writeAddressList(r, p, byPlace[p])
	}
}

func (t *translation) isNew(r *router, a address) bool {
	owner, isSeen := t.owners[a.ip.Addr()]
	switch {
	case !isSeen && len(t.owners) >= maxAddresses:
		t.Lostf(a.Place, "%s: more than %d addresses; route a network to one address instead", a.ip, maxAddresses)

		return false
	case !isSeen:
		t.owners[a.ip.Addr()] = r
		if slices.ContainsFunc(r.all, func(i *instance) bool { return !i.has(a) }) {
			t.Faultf(a.Place, "%s is not in all files of instance %s; now every node can get it", a.ip, r.name)
		}
	case owner == nil:
		if group := t.base.Config.Owners()["address "+a.ip.Addr().String()]; group != t.Group {
			t.RefuseGroupsf("the cluster has %s in %s", a.ip, config.DescribeGroup(group))
		}
		t.hasMasterAddress = t.hasMasterAddress || !r.isVice
		t.Samef(a.Place, "the cluster has %s already, and its entry stays as it is", a.ip)
	case owner != r:
		t.Faultf(a.Place, "%s is also in instance %s, which keeps it", a.ip, owner.name)
	}

	return !isSeen
}

func (t *translation) place(r *router, i *instance, a address) placement {
	p := placement{device: i.deviceOf(a), isSource: t.base.NeedsSource(a.ip, a.isDeprecated)}
	if a.ip.Addr().Is4() {
		p.label = a.label
	}
	if owner := i.machine.ownerOfVMAC(cmp.Or(a.device, i.device)); owner != nil {
		p.mac = owner.mac()
	} else if i.vmac != nil && p.device == i.device || i.hasVMACs || a.hasVMAC {
		p.mac = i.mac()
	}
	for _, other := range r.all {
		at := slices.IndexFunc(other.addresses, func(own address) bool { return own.ip.Addr() == a.ip.Addr() })
		switch {
		case at < 0 || other.deviceOf(other.addresses[at]) == i.deviceOf(a):
		case a.ip.IsSingleIP():
			t.Lostf(other.addresses[at].Place,
				"%s is on %s on all nodes now; write the length of its network and remove interface, so that each node finds its own", a.ip, p.device)
		default:
			t.Differsf(a.Place, "the interfaces of the nodes differ, so each takes the one that is in the network of %s", a.ip)
			p.device = ""
		}
	}

	return p
}

// writeAddressList halves a list that cssc refuses, so that only the refused addresses are lost.
func (t *translation) writeAddressList(r *router, p placement, list []address) {
	ips := lists.Map(list, func(a address) string { return a.ip.String() })
	fields := []importer.Field{importer.F("ips", ips)}
	role := "master"
	if len(ips) == 1 {
		fields[0] = importer.F("ip", ips[0])
	}
	fields = append(fields, importer.F("interface", p.device), importer.F("label", p.label), importer.F("mac", p.mac),
		importer.UnlessZero("source", p.isSource))
	if r.isVice {
		fields = append(fields, importer.F("role", "vice"), importer.F("fallback", true))
		role = "vice"
	}
	switch err := t.Add("address", fmt.Sprintf("instance %s, from %s", r.name, list[0].Place), fields...); {
	case err == nil:
		t.hasMasterAddress = t.hasMasterAddress || !r.isVice
		if len(ips) > 3 {
			ips = []string{fmt.Sprintf("%s and %d more", ips[0], len(ips)-1)}
		}
		t.Samef(list[0].Place, "the %s has %s", role, strings.Join(ips, ", "))
	case len(list) == 1:
		t.Lostf(list[0].Place, "address %s: %v", ips[0], err)
	default:
		t.writeAddressList(r, p, list[:len(list)/2])
		t.writeAddressList(r, p, list[len(list)/2:])
	}
}

func (t *translation) writeRouting() {
	t.writeRoutes("routes", func(i *instance) []*statement { return i.routes },
		func(text string) (any, error) { return routing.ParseRoute(text) })
	t.writeRoutes("rules", func(i *instance) []*statement { return i.rules },
		func(text string) (any, error) { return routing.ParseRule(text) })
}

// routingWords returns a route or a rule in the words of [routing].
func (t *translation) routingWords(key string, m *machine, s *statement) []string {
	words := lists.Without(s.words, func(word string) bool { return word == "no_track" })
	if key == "routes" {
		return t.routeWithoutVMAC(m, s.Place, words)
	}

	return words
}

func (t *translation) writeRoutes(key string, of func(*instance) []*statement, parse func(string) (any, error)) {
	var (
		texts  []string
		places []importer.Place
	)
	seen := map[any]bool{}
	for _, r := range t.routers {
		for _, i := range r.all {
			for _, s := range of(i) {
				words := t.routingWords(key, i.machine, s)
				text := strings.Join(words, " ")
				switch entry, err := parse(text); {
				case err != nil:
					t.Lostf(s.Place, "virtual_%s: %v", key, err)
				case seen[entry]:
				case r.isVice || i != r.instance:
					t.Lostf(s.Place, "virtual_%s: only the master has them, the same on every node; run ip(8) in a [[hook]]", key)
				case i.machine.selectsVMAC(words):
					t.Lostf(s.Place, "virtual_rules: no rule can select the interface of a virtual MAC; select by from or to instead")
				default:
					t.noteNodeIn(s.Place, text)
					seen[entry] = true
					texts = append(texts, text)
					places = append(places, s.Place)
				}
			}
		}
	}
	if len(texts) == 0 {
		return
	}
	if key == "rules" {
		slices.Reverse(texts) // keepalived gives each rule precedence over those before it
	}
	err := t.setRouting(importer.F(key, texts))
	for _, at := range places {
		if err != nil {
			t.Lostf(at, "virtual_%s: %v", key, err)
		} else {
			t.Samef(at, "virtual_%s: the line follows the master", key)
		}
	}
}

func (t *translation) setRouting(field importer.Field) error {
	for _, own := range t.base.Config.WithGroups() {
		if !own.Routing.IsEmpty() {
			t.routed = lists.AppendNew(t.routed, own.Group)
		}
	}
	t.routed = lists.AppendNew(t.routed, t.Group)
	if len(t.routed) > 1 || t.Group != "" && t.Set("routing", importer.F("group", t.Group)) != nil {
		t.RefuseGroupsf("only one group can have routes and rules")

		return errors.New("[routing] belongs to another group")
	}

	return t.Set("routing", field)
}
