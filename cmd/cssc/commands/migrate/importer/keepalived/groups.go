package keepalived

import (
	"fmt"
	"slices"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/internal/base/lists"
)

// independentSets returns the routers that move together, those of the master first. They are in one sync group, or have the same
// reasons to move.
func (t *translation) independentSets() (sets [][]*router) {
	var keys []string
	for _, r := range lists.AppendNew([]*router{t.lead()}, t.routers...) {
		first := t.firstSyncedWith(r)
		key := fmt.Sprintf("%p %p %v", first.group, first.machine,
			[]any{first.isVice, first.isTied(), first.preempts(), first.machine.realDevice(first.device), first.tracked()})
		if keys = lists.AppendNew(keys, key); len(keys) > len(sets) {
			sets = append(sets, nil)
		}
		at := slices.Index(keys, key)
		sets[at] = append(sets[at], r)
	}

	return sets
}

// writeGroups gives each set a master of its own. The caller must discard the translation if it has a GroupObstacle.
func (t *translation) writeGroups(sets [][]*router) {
	if slices.ContainsFunc(t.machines, (*machine).balances) {
		t.RefuseGroupsf("all instances depend on one service for the virtual_server blocks")
	}
	var groups []string
	t.HasGroups = true
	for n, set := range lists.Head(sets, config.MaxGroups+2) {
		if n > 0 {
			t.writeGroup(set[0])
		}
		t.routers = lists.Map(set, func(r *router) *router { return &router{instance: r.instance, all: r.all} })
		t.hasMasterAddress = false
		groups = append(groups, t.Group)
		t.writeRouters()
		t.writeHooks()
		if !t.hasMasterAddress {
			t.RefuseGroupsf("instance %s has no address of its own", set[0].name)
		}
	}
	for _, t.Group = range groups { // the end of keepalived is that of all instances
		t.writeStandIn()
	}
	t.Group = ""
	t.writeQuorum()
	t.writeMail()
}

func (t *translation) writeGroup(r *router) {
	id := r.name
	prefer := ""
	if r.group != nil {
		id = r.group.name
	}
	switch {
	case r.isTied():
	case len(t.machines) > 1 && r.machine.name != "":
		prefer = r.machine.name
	case r.isVice && len(t.nodes) > 1:
		prefer = t.nodes[max(1, slices.Index(t.nodes, r.machine.name))]
		t.Differsf(r.Place, "instance %s seems to prefer %s; to be sure, give the files of all nodes as NODE=FILE", r.name, prefer)
	}
	t.AddGroup(id, prefer, r.failback())
	t.Samef(r.Place, "%s becomes group %s, which fails over by itself", id, t.Group)
	byNode := func(a, b *instance) int {
		return slices.Index(t.machines, a.machine) - slices.Index(t.machines, b.machine)
	}
	if !slices.IsSortedFunc(r.all[1:], byNode) {
		t.Differsf(r.at("priority"), "after its preferred node, group %s follows the order of the nodes", t.Group)
	}
}
