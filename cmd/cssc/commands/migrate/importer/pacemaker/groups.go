package pacemaker

import (
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/cmd/cssc/commands/migrate/importer"
	"github.com/cssc-ha/cssc/internal/base/lists"
)

const besidePromotable = "the import makes no groups beside a promotable clone"

// isTiedTo reports whether a constraint relates two primitives. Each group can have its own copy of a check.
func (p *primitive) isTiedTo(other *primitive) bool {
	refers := func(a, b *primitive) bool {
		return slices.Contains(slices.Concat(a.after, a.needs, a.hosts, a.avoids), b)
	}

	return other.kind != kindCheck && (p.group() == other.group() || refers(p, other) || refers(other, p))
}

// independentSets returns the primitives of each group, the default one first. That also has the clones that nothing needs.
func (t *translation) independentSets() (sets [][]*primitive) {
	for _, p := range t.running(roleMaster) {
		if t.noGroups != "" || slices.Contains(slices.Concat(sets...), p) {
			continue
		}
		set := []*primitive{p}
		for i := 0; i < len(set); i++ {
			set = lists.AppendNew(set, lists.Filter(t.primitives, set[i].isTiedTo)...)
		}
		sets = append(sets, lists.Filter(t.primitives, func(p *primitive) bool { return slices.Contains(set, p) }))
	}
	if len(sets) < 2 {
		return [][]*primitive{t.primitives}
	}
	first := max(0, slices.IndexFunc(sets, func(set []*primitive) bool { // the default group has no key prefer
		node := t.with(set).favorite()

		return node == "" || !t.Base.Exists() || node == string(t.Base.Config.Nodes[0].Name)
	}))
	sets = slices.Delete(sets, first, first+1)
	named := slices.Concat(sets...)

	return slices.Insert(sets, 0, lists.Filter(t.primitives, func(p *primitive) bool { return !slices.Contains(named, p) }))
}

// with returns the translation of some of the primitives.
func (t *translation) with(set []*primitive) *translation {
	part := *t
	part.primitives = set

	return &part
}

// favorite returns cssc's name for the only node with the highest score, or "".
func (t *translation) favorite() (name string) {
	if order, scores := t.preferredNodes(); len(order) > 1 && scores[order[0]] > scores[order[1]] {
		name, _ = t.nodeName(order[0])
	}

	return name
}

// writeGroup writes the [[group]] of a set. ofDefault are the primitives of the default group.
func (t *translation) writeGroup(set, ofDefault []*primitive) {
	own := t.with(set)
	first := append(own.running(roleMaster), set...)[0]
	id, _ := lists.Find(t.topLevel, func(id string) bool { return slices.Contains(t.byID[id], first) })
	order, scores := own.preferredNodes()
	_, common := t.with(ofDefault).preferredNodes()
	if node, differs := lists.Find(t.nodes, func(node string) bool { return (scores[node] < 0) != (common[node] < 0) }); differs {
		t.builder.RefuseGroupsf("only some may run on %s, and all groups have the same eligible nodes", node)
	}
	if prefer := own.favorite(); prefer != "" && own.leads(order, scores, 0) {
		t.builder.AddGroup(id, prefer, failbackDelay)
		own.noteFailback(first.element, order, scores)
	} else {
		t.builder.AddGroup(id, prefer, 0)
	}
	t.notef(importer.Same, first.element, "%.80s becomes group %s, which fails over by itself", id, t.builder.Group)
	if own.favorite() == "" {
		t.notef(importer.Differs, first.element, "%.80s prefers no node, and cssc does not spread groups; set prefer for it", id)
	}
	for _, p := range set {
		p.home = t.builder.Group
	}
}

// checkGroups refuses groups beside what needs the power of a whole machine, or the default group.
func (t *translation) checkGroups() {
	if t.hasWatchdog {
		t.builder.RefuseGroupsf("a cluster with a watchdog cannot have groups")
	}
	for _, p := range t.primitives {
		switch {
		case p.isStopped:
		case p.kind == kindFence && t.isFencingOn:
			t.builder.RefuseGroupsf("a cluster with fence devices cannot have groups")
		case p.isPromotable:
			t.builder.RefuseGroupsf(besidePromotable)
		case !p.isOmitted && p.mayShareDisk():
			t.builder.RefuseGroupsf("the disk of %.80s needs fence devices or a watchdog, with which a cluster cannot have groups", p.id)
		}
	}
}

// addCheck is add for each group that reads the result of a check.
func (t *translation) addCheck(check *primitive, name string, fields ...importer.Field) bool {
	var groups []string
	for _, p := range t.primitives {
		if !t.hasGroups || slices.Contains(check.readers, p) || slices.Contains(p.needs, check) {
			groups = lists.AppendNew(groups, p.home)
		}
	}
	for _, check.home = range groups {
		t.add(check, "check", append([]importer.Field{importer.F("name", strings.TrimSuffix(name+"-"+check.home, "-"))}, fields...)...)
	}

	return !check.isOmitted
}
