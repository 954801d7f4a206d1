package pacemaker

import (
	"cmp"
	"slices"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/cmd/cssc/commands/migrate/importer"
	"github.com/cssc-ha/cssc/internal/base/lists"
)

const (
	// defaultLevel starts a service after all numbered levels, and an address after that.
	defaultLevel = -1
	// topLevel is the highest level of a sequence by default.
	topLevel = 10
)

// group returns the primitive that stands for all that run together with this one.
func (p *primitive) group() *primitive {
	for p.leader != nil {
		p = p.leader
	}

	return p
}

func (p *primitive) join(other *primitive) {
	if a, b := p.group(), other.group(); a != b {
		a.leader = b
	}
}

// mayRun reports whether the locations allow a primitive on a node. A cluster that is not symmetric allows only what they name.
func (t *translation) mayRun(p *primitive, node string) bool {
	return p.scores[node] >= 0 && (t.isSymmetric || slices.ContainsFunc(t.primitives, func(other *primitive) bool {
		_, isNamed := other.scores[node]

		return isNamed && other.group() == p.group()
	}))
}

// assignRoles gives the largest set of colocated primitives to the master, and one that avoids it to the vice. Further sets
// join the master if they may run wherever it does.
func (t *translation) assignRoles() {
	var groups [][]*primitive
	for _, p := range t.running(roleMaster) {
		if i := slices.IndexFunc(groups, func(g []*primitive) bool { return g[0].group() == p.group() }); i >= 0 {
			groups[i] = append(groups[i], p)
		} else {
			groups = append(groups, []*primitive{p})
		}
	}
	slices.SortStableFunc(groups, func(a, b []*primitive) int { return cmp.Compare(len(b), len(a)) })
	var master, vice []*primitive
	var masterNodes []string
	for _, group := range groups {
		nodes := lists.Without(t.nodes, func(node string) bool {
			return slices.ContainsFunc(group, func(p *primitive) bool { return !t.mayRun(p, node) })
		})
		isApart := avoids(group, master) || slices.ContainsFunc(group, func(p *primitive) bool { return p.followsReplica })
		switch {
		case len(nodes) == 0 && len(t.nodes) > 0:
			t.omitAll(group, "its locations allow no cluster node; run it by a systemd unit on its machine")
		case slices.ContainsFunc(masterNodes, func(node string) bool { return !slices.Contains(nodes, node) }), isApart && avoids(group, vice):
			t.omitAll(group, "it needs other nodes than the master and the vice; give it a cssc cluster of its own")
		case isApart:
			vice = append(vice, group...)
			t.notef(importer.Differs, group[0].element, "%.80s runs on the vice, with all that is colocated; while the network is cut, two "+
				"nodes may be vice for a moment", group[0].id)
		case len(master) == 0:
			master = group
			masterNodes = nodes
		default:
			t.notef(importer.Lost, group[0].element, "%.80s and %.80s can run on different nodes, but cssc moves them together; if they "+
				"must fail over separately, give each a cssc cluster on machines of its own", master[0].id, group[0].id)
			t.notef(importer.Differs, group[0].element, "%.80s and %.80s get no separate groups: %s", master[0].id, group[0].id,
				cmp.Or(t.noGroups, "a constraint or a clone ties them, and no group can depend on another"))
			master = append(master, group...)
		}
	}
	for _, p := range vice {
		p.role = roleVice
		if p.mayShareDisk() {
			t.omitf(importer.Lost, p, "only the master may use a shared disk; give it a cssc cluster of its own")
		}
	}
	t.omitDependents()
}

// confineClones treats a clone as a primitive if it must run beside something that only one node has.
func (t *translation) confineClones() {
	isSingle := func(p *primitive) bool {
		return p.role == roleMaster && p.kind != kindCheck && p.kind != kindFence || p.isPromotable
	}
	for hasChanged := true; hasChanged; {
		hasChanged = false
		for _, p := range t.running(roleAll) {
			if i := slices.IndexFunc(p.hosts, isSingle); i >= 0 {
				p.role = roleMaster
				hasChanged = true
				p.join(p.hosts[i])
			}
		}
	}
}

// omitLimitedClones leaves out the clone of an agent that may hold data if Pacemaker keeps it off a node, where cssc would start it.
// So it does with any clone that must avoid another primitive.
func (t *translation) omitLimitedClones() {
	for _, p := range t.running(roleAll) {
		if i := slices.IndexFunc(p.avoids, func(other *primitive) bool { return !other.isOmitted }); i >= 0 {
			t.omitf(importer.Lost, p, `Pacemaker keeps it apart from %.80s; add an entry for it with role = "vice"`, p.avoids[i].id)
		}
		isBanned := slices.ContainsFunc(t.nodes, func(node string) bool { return !t.mayRun(p, node) })
		isLimited := isBanned || p.cloneMax != "" && score(p.cloneMax) < len(t.nodes)
		if isLimited && p.kind == kindResource && (config.Resource{Agent: p.agent}).MayHoldData() {
			t.omitf(importer.Lost, p, `it may hold data, and Pacemaker keeps it off some nodes; if every eligible node may run it, `+
				`add a [[resource]] with role = "all"`)
		}
	}
}

func avoids(group, others []*primitive) bool {
	return slices.ContainsFunc(group, func(p *primitive) bool {
		return slices.ContainsFunc(p.avoids, func(other *primitive) bool { return slices.Contains(others, other) })
	})
}

func (t *translation) omitAll(group []*primitive, reason string) {
	for _, p := range group {
		t.omitf(importer.Lost, p, "%s", reason)
	}
}

// omitDependents leaves out what cannot run without a primitive that is left out.
func (t *translation) omitDependents() {
	for hasChanged := true; hasChanged; {
		hasChanged = false
		for _, p := range t.primitives {
			hasChanged = t.omitIfDependent(p) || hasChanged
		}
	}
}

// omitIfDependent reports whether it has left the primitive out. An address can harm no data, so it only follows a disabled
// primitive. Nothing needs a check or a fence device in order to start.
func (t *translation) omitIfDependent(p *primitive) bool {
	if p.isOmitted {
		return false
	}
	for _, other := range p.prerequisites() {
		switch {
		case !other.isOmitted || other.isAdopted || other.kind == kindCheck || other.kind == kindFence:
		case other.isStopped:
			p.isStopped = true
			t.omitf(importer.Differs, p, "it needs %.80q, which is disabled", other.id)
		case p.kind != kindAddress:
			t.omitf(importer.Lost, p, "it needs %.80q, which is left out", other.id)
		}
	}

	return p.isOmitted
}

// prerequisites returns what the primitive needs, also through addresses, which stay when their own needs are left out.
func (p *primitive) prerequisites() []*primitive {
	all := slices.Clone(p.needs)
	for i := 0; i < len(all); i++ {
		if all[i].kind == kindAddress {
			all = lists.AppendNew(all, all[i].needs...)
		}
	}

	return all
}

// startOrder returns the primitives that cssc starts, each after its predecessors, and sets their levels.
func (t *translation) startOrder() []*primitive {
	pending := slices.Concat(t.running(roleAll), t.running(roleMaster), t.running(roleVice))
	for _, p := range pending {
		p.after = slices.DeleteFunc(p.after, func(first *primitive) bool {
			if first.isAdopted {
				p.level = max(p.level, 1)
			}
			isForeign := first.role != p.role && first.role != roleAll
			if isForeign && slices.Contains(pending, first) {
				t.notef(importer.Differs, p.element, "%.80s does not wait for %.80s, which has another role", p.id, first.id)
			}

			return isForeign || first == p || !slices.Contains(pending, first)
		})
	}
	var order []*primitive
	isPlaced := map[*primitive]bool{}
	for len(pending) > 0 {
		i := slices.IndexFunc(pending, func(p *primitive) bool {
			return !slices.ContainsFunc(p.after, func(first *primitive) bool { return !isPlaced[first] })
		})
		if i < 0 {
			t.omitAll(pending, "it waits for a loop of order constraints; remove one of them")

			break
		}
		p := pending[i]
		for _, first := range p.after {
			// Resources of a role and level start in the order of the file. The order of two addresses does not matter.
			if first.kind == p.kind && first.role == p.role && p.kind != kindService {
				p.level = max(p.level, first.level)
			} else {
				p.level = max(p.level, first.level+1)
			}
		}
		order = append(order, p)
		isPlaced[p] = true
		pending = slices.Delete(pending, i, i+1)
	}
	useDefaultLevels(order)

	return order
}

// useDefaultLevels drops the levels of services and addresses for which only addresses without a level wait.
func useDefaultLevels(order []*primitive) {
	isAwaited := map[*primitive]bool{}
	for _, p := range slices.Backward(order) {
		if !isAwaited[p] && p.kind != kindResource {
			p.level = defaultLevel
		}
		for _, first := range p.after {
			isAwaited[first] = isAwaited[first] || p.kind != kindAddress || p.level != defaultLevel
		}
	}
}
