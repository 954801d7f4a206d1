package keepalived

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/internal/base/lists"
)

// router is a virtual router: the instances of the nodes that compete for the same addresses.
type router struct {
	// instance is that of the preferred node.
	*instance

	// all is in order of preference.
	all    []*instance
	isVice bool
}

// healthy returns the priority while all tracks are in their better state, less a penalty.
func (i *instance) healthy(penalty int) int {
	if i.priority == ownerPriority {
		return ownerPriority
	}
	total := i.priority - penalty
	for _, t := range i.tracks {
		total += t.bonus()
	}

	return min(max(total, 1), ownerPriority-1)
}

func (i *instance) competesWith(other *instance) bool {
	if len(i.addresses) == 0 || len(other.addresses) == 0 {
		return i.id == other.id
	}

	return i.id == other.id && i.name == other.name || other.has(i.addresses[0]) || i.has(other.addresses[0])
}

func (i *instance) has(a address) bool {
	return slices.ContainsFunc(i.addresses, func(own address) bool { return own.ip.Addr() == a.ip.Addr() })
}

func (r *router) on(m *machine) *instance {
	found, _ := lists.Find(r.all, func(i *instance) bool { return i.machine == m })

	return found
}

func (r *router) hasAnywhere(a address) bool {
	return slices.ContainsFunc(r.all, func(i *instance) bool { return i.has(a) })
}

// isTied reports whether no node is preferred.
func (r *router) isTied() bool { return len(r.all) > 1 && r.all[0].healthy(0) == r.all[1].healthy(0) }

// dropOwnersWeights removes the weights that priority 255 ignores. A single file keeps them, because it stands for the other nodes too.
func (t *translation) dropOwnersWeights() {
	for _, m := range t.machines {
		for _, i := range m.instances {
			i.tracks = slices.DeleteFunc(i.tracks, func(tracked track) bool {
				isIgnored := tracked.weight != 0 && i.priority == ownerPriority
				if isIgnored {
					t.Faultf(tracked.Place, "%s can never move the address from this node: priority 255 ignores weights", tracked.probe)
				}

				return isIgnored && len(t.machines) > 1
			})
		}
	}
}

func (t *translation) matchInstances() {
	for _, m := range t.machines {
		for _, i := range m.instances {
			at := slices.IndexFunc(t.routers, func(r *router) bool { return r.on(m) == nil && r.all[0].competesWith(i) })
			if at < 0 {
				at = len(t.routers)
				t.routers = append(t.routers, &router{})
			}
			t.routers[at].all = append(t.routers[at].all, i)
		}
	}
	for _, r := range t.routers {
		slices.SortStableFunc(r.all, func(a, b *instance) int { return cmp.Compare(b.healthy(0), a.healthy(0)) })
		r.instance = r.all[0]
		for _, i := range r.all[1:] {
			if i.id != r.id {
				t.Faultf(i.at("virtual_router_id"), "virtual_router_id is %d here and %d in %s, so both nodes take the address",
					i.id, r.id, r.File)
			}
		}
		if len(r.all) < len(t.machines) {
			t.Differsf(r.Place, "instance %s is not in all files, but every node can get its addresses", r.name)
		}
	}
}

// assignRoles orders the machines, and gives the vice the routers that prefer another node than the master's do.
func (t *translation) assignRoles() {
	if len(t.machines) == 1 {
		t.guessRoles()
	} else {
		t.compareRoles()
	}
	for _, r := range t.routers {
		lead := t.firstSyncedWith(r)
		if r.isVice != lead.isVice {
			t.Faultf(r.at("priority"), "instance %s prefers another node than %s of its sync group does", r.name, lead.name)
			r.isVice = lead.isVice
		}
	}
}

func (t *translation) firstSyncedWith(r *router) *router {
	return t.routers[slices.IndexFunc(t.routers, func(other *router) bool { return other == r || r.isSyncedWith(other) })]
}

// failback returns 0 if the addresses do not return to the preferred node.
func (r *router) failback() time.Duration {
	if !r.preempts() || r.isTied() {
		return 0
	}

	return cmp.Or(r.preemptDelay, max(3*r.advert, time.Second))
}

func (r *router) isSyncedWith(other *router) bool {
	i := other.on(r.machine)

	return r.group != nil && i != nil && i.group == r.group
}

// lead returns the first router of the master.
func (t *translation) lead() *router {
	return t.routers[max(0, slices.IndexFunc(t.routers, func(r *router) bool { return !r.isVice }))]
}

func (t *translation) compareRoles() {
	first := ""
	if nodes := t.eligibleNodes(); len(nodes) > 0 {
		first = nodes[0]
	}
	lead := t.routers[max(0,
		slices.IndexFunc(t.routers, func(r *router) bool { return !r.isTied() && (first == "" || r.machine.name == first) }))]
	rank := func(m *machine) int {
		if i := lead.on(m); i != nil {
			return slices.Index(lead.all, i)
		}

		return len(lead.all)
	}
	slices.SortStableFunc(t.machines, func(a, b *machine) int { return cmp.Compare(rank(a), rank(b)) })
	for _, r := range t.routers {
		r.isVice = !r.isTied() && r.machine != t.machines[0]
	}
}

// guessRoles concludes from one file: an instance with state MASTER, or else with the highest priority, prefers this node.
func (t *translation) guessRoles() {
	hasMaster := slices.ContainsFunc(t.routers, func(r *router) bool { return r.startsAsMaster })
	highest := slices.MaxFunc(t.routers, func(a, b *router) int { return cmp.Compare(a.priority, b.priority) }).priority
	prefersThis := func(r *router) bool { return r.startsAsMaster || !hasMaster && r.priority == highest }
	if !slices.ContainsFunc(t.routers, func(r *router) bool { return !prefersThis(r) }) {
		return
	}
	isFirst := prefersThis(t.routers[0])
	if nodes := t.eligibleNodes(); len(nodes) > 0 {
		isFirst = t.machines[0].name == nodes[0]
	}
	for _, r := range t.routers {
		r.isVice = prefersThis(r) != isFirst
	}
}

func (t *translation) noteRole(r *router) {
	lead := t.lead()
	if !r.isTied() && slices.Index(t.machines, r.machine) > 1 && r.machine != lead.machine {
		t.Lostf(r.at("priority"), "instance %s prefers a third node, but a group has only a master and a vice; "+
			"its addresses are the vice's, or give it a cluster of its own", r.name)
	}
	switch {
	case r.isVice && len(t.machines) == 1:
		t.Differsf(r.Place, "instance %s seems to prefer another node than %s, so it follows the vice, and the master while "+
			"no vice is as healthy; give the files of all nodes to be sure", r.name, lead.name)
	case r.isVice && max(len(t.machines), len(t.eligibleNodes())) > 2:
		t.Differsf(r.Place, "instance %s prefers %s, but follows the vice, which may be another node", r.name, r.machine)
	case r.isVice:
		t.Differsf(r.Place, "instance %s prefers another node than %s, so it follows the vice, and a fault of the other node "+
			"now disturbs it: its addresses are gone for about 3 s when that node is lost, and twice for about 1 s when it returns",
			r.name, lead.name)
	case r == lead:
		t.Samef(r.Place, "instance %s follows the master", r.name)
	case r.isSyncedWith(lead):
		t.Samef(r.group.Place, "sync group %s: the addresses of the master move together", r.group.name)
	default:
		t.Differsf(r.Place, "instance %s now always moves together with %s", r.name, lead.name)
	}
	if r != lead && !r.isSyncedWith(lead) && r.tracked() != lead.tracked() {
		t.Lostf(r.Place, "instances %s and %s track different things, but every check now counts for both; "+
			"to keep them apart, give each a cluster", r.name, lead.name)
	}
}

func (i *instance) tracked() string {
	names := lists.Map(i.tracks, func(t track) string { return t.probe.String() })
	slices.Sort(names)

	return strings.Join(names, "\n")
}
