package units

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/base/shell"
	"github.com/cssc-ha/cssc/levels"
)

const (
	dropInName = "50-cssc-levels.conf"
	// maxBefore bounds the members of higher levels in Before= of one target. The members of the
	// nearest non-empty level are always complete.
	maxBefore = 512
)

// Generated holds the files of the generator, by their path below its output directory, and the
// mistakes in the installed units.
type Generated struct {
	Files    map[string]string
	Findings []Finding
}

// Generate renders the targets of all levels and the drop-ins of the agent's units. The result
// depends only on the arguments. docs/internals/systemd.md explains each line.
//
// Each target is ordered before the members of all higher levels, not only of the next one. An
// empty level is never active and would interrupt the order. A line that would close a cycle is
// left out and reported in Findings.
func Generate(ranges LevelRanges, installed *Installed) Generated {
	builder := newOrderBuilder(ranges, installed)
	out := Generated{Files: map[string]string{}, Findings: builder.findings()}
	for _, r := range builder.specs {
		if installed.group != "" {
			r.description += " in group " + installed.group
		}
		out.Files[installed.targetUnit(r.target)] = builder.render(r)
	}
	// The reference also keeps the targets loaded with their time stamps. From these a restarted agent sees which momentary
	// targets it has already started.
	out.Files[orderTarget(names.AgentUnit)] = renderOrderTarget(names.AgentUnit, installed.loaded(builder.targets()))
	out.Files[names.AgentUnit+".d/"+dropInName] = "# Made by cssc-generator.\n[Unit]\nWants=" + orderTarget(names.AgentUnit) + "\n"
	out.Files[names.LeaveUnit+".d/"+dropInName] = builder.renderLeave()

	return out
}

// orderBuilder computes the order between all targets and members.
type orderBuilder struct {
	specs     []targetSpec
	installed *Installed
	// after and before hold the names in After= and Before= of each target.
	after, before map[string][]string
	droppedEdges  []droppedEdge
	// existingCycle is an ordering cycle of the installed units, without any generated line.
	existingCycle []string
}

func newOrderBuilder(ranges LevelRanges, installed *Installed) *orderBuilder {
	w := &orderBuilder{specs: ranges.targetSpecs(), installed: installed, after: map[string][]string{}, before: map[string][]string{}}
	g := graph(installed.Before).clone()
	for _, r := range w.specs {
		unit := installed.targetUnit(r.target)
		g.add(edge{names.AgentUnit, unit})
		for _, member := range installed.Wanted[unit] {
			g.add(edge{member, unit}) // from the default dependencies of a target
		}
	}
	w.existingCycle = g.cycle()
	wantedEdges := w.wantedEdges()
	w.droppedEdges = g.addAcyclic(wantedEdges)
	dropped := lists.Set(w.droppedEdges, func(d droppedEdge) edge { return d.edge })
	for _, e := range wantedEdges {
		if dropped[e] {
			continue
		}
		if isLevelTarget(e.later) {
			w.after[e.later] = append(w.after[e.later], e.earlier)
		} else {
			w.before[e.earlier] = append(w.before[e.earlier], e.later)
		}
	}

	return w
}

// wantedEdges returns the edges to add. Those between targets come first, so that a cycle drops an
// edge to a member instead.
func (o *orderBuilder) wantedEdges() []edge {
	var targets, members []edge
	wants := map[string]map[string]bool{} // target → its members and those of lower levels
	for _, r := range o.specs {
		unit := o.installed.targetUnit(r.target)
		below := map[string]bool{}
		for _, earlier := range r.after {
			targets = append(targets, edge{o.installed.targetUnit(earlier), unit})
			maps.Copy(below, wants[o.installed.targetUnit(earlier)])
		}
		for _, member := range o.installed.Wanted[unit] {
			below[member] = true
		}
		wants[unit] = below
		members = append(members, o.higherLevelEdges(r, unit, below)...)
	}

	return append(targets, members...)
}

// higherLevelEdges returns the edges to the members of higher levels. A unit that is also a member
// of this level or a lower one is left out, because it belongs to the lowest of its levels.
// So is a socket or path: its edge would close a cycle through basic.target and any service below.
func (o *orderBuilder) higherLevelEdges(r targetSpec, unit string, below map[string]bool) []edge {
	var out []edge
	for _, later := range r.later {
		if len(out) >= maxBefore {
			break
		}
		for _, member := range o.installed.Wanted[o.installed.targetUnit(later)] {
			isOrdered := isLevelTarget(member) || below[member] || slices.Contains(o.installed.early, member)
			if !isOrdered {
				out = lists.AppendNew(out, edge{unit, member})
			}
		}
	}

	return out
}

func (o *orderBuilder) render(r targetSpec) string {
	unit := o.installed.targetUnit(r.target)
	var text strings.Builder
	text.WriteString(madeFromConfig + " and the units that are installed.\n")
	for _, d := range o.droppedEdges {
		if d.earlier == unit {
			fmt.Fprintf(&text, "# WARNING: Before=%s is left out, it would close the cycle %s\n", d.later, d.text())
		} else if d.later == unit {
			fmt.Fprintf(&text, "# WARNING: After=%s is left out, it would close the cycle %s\n", d.earlier, d.text())
		}
	}
	fmt.Fprintf(&text, "[Unit]\nDescription=%s\nDocumentation=man:cssc-units(7) man:cssc-agent(8)\nSourcePath=%s\n",
		r.description, names.ConfigFile)
	if r.target.Momentary() {
		text.WriteString("StopWhenUnneeded=yes\n")
	}
	writeNames(&text, "Wants", o.installed.upheld(unit))
	writeNames(&text, "After", o.installed.loaded(o.after[unit]))
	writeNames(&text, "Before", o.before[unit])

	return text.String()
}

// orderTarget returns the name of the target that orders a service of cssc before other units.
func orderTarget(service string) string {
	group, plain := names.SplitUnit(service)

	return names.UnitOf(group, strings.TrimSuffix(plain, ".service")+"-order"+targetSuffix)
}

// renderOrderTarget renders a target by which the service stops after the units at shutdown. With Before= in the service itself,
// systemd would not restart it while one of the units is stopping, which is when it is needed most.
func renderOrderTarget(service string, units []string) string {
	var text strings.Builder
	fmt.Fprintf(&text, "# Made by cssc-generator.\n[Unit]\nDescription=Order of %[1]s at shutdown\nDocumentation=man:cssc-generator(8)\n"+
		"DefaultDependencies=no\nConflicts=shutdown.target\nBefore=shutdown.target\nAfter=%[1]s\n", service)
	writeNames(&text, "Before", units)

	return text.String()
}

// renderLeave makes cssc-leave.service stop before any member, so that the agent can still invoke
// the callbacks.
func (o *orderBuilder) renderLeave() string {
	members := lists.Filter(allUnits(o.installed.Wanted), func(name string) bool { return !isLevelTarget(name) && name != names.LeaveUnit })
	var text strings.Builder
	text.WriteString("# Made by cssc-generator: at shutdown this unit stops before all targets and members.\n[Unit]\n")
	writeNames(&text, "After", o.installed.loaded(o.targets()))
	writeNames(&text, "After", members)

	return text.String()
}

func (o *orderBuilder) targets() []string {
	return lists.Map(o.specs, func(r targetSpec) string { return o.installed.targetUnit(r.target) })
}

// writeNames writes at most eight names on a line.
func writeNames(text *strings.Builder, key string, listed []string) {
	for chunk := range slices.Chunk(listed, 8) {
		text.WriteString(key + "=" + strings.Join(chunk, " ") + "\n")
	}
}

// findings reports dropped edges, existing cycles, links to levels that do not exist and members
// without a unit file.
func (o *orderBuilder) findings() []Finding {
	var out []Finding
	if o.existingCycle != nil {
		out = append(out, Finding{
			Kind: FindingCycle, Unit: o.existingCycle[0],
			Text: "these units form an ordering cycle, independent of cssc: " + strings.Join(o.existingCycle, " → "),
		})
	}
	reported := map[string]bool{}
	for _, d := range o.droppedEdges {
		// A unit with Before=network.target asks to outlast the network, and so the agent and all levels.
		if reported[d.later] || strings.Contains(d.text(), "network.target → "+names.AgentUnit) {
			continue
		}
		reported[d.later] = true
		out = append(out, Finding{
			Kind: FindingCycle, Unit: d.later,
			Text: "the order of the levels contradicts After= or Before= of the units: " + d.text() +
				"; at shutdown systemd does not follow the levels here: move the unit to another level, or remove one of these dependencies",
		})
	}
	known := o.targets()
	for _, target := range sortedUnits(o.installed.Wanted) {
		if !slices.Contains(known, target) {
			parsed, _ := parseTarget(target)
			out = append(out, Finding{
				Kind: FindingLevel, Unit: strings.Join(o.installed.Wanted[target], " "),
				Text: fmt.Sprintf("wanted by %s, but there is no level %s: it will never start; see %s",
					target, describeTarget(parsed), names.ConfigFile),
			})
		}
	}
	if unread := o.installed.Unread; unread > 0 {
		out = append(out, Finding{Kind: FindingLimit, Unit: names.AgentUnit, Text: fmt.Sprintf(
			"the order of %d units is not checked, only %d unit files are read: After= and Before= of the others may contradict the levels",
			unread, maxUnitFiles)})
	}
	if count := len(lists.Union(o.installed.masterUnits(o.specs))); count > maxMasterMembers {
		out = append(out, Finding{Kind: FindingLimit, Unit: names.GuardUnit, Text: fmt.Sprintf(
			"the master has %d units with its targets, and the guard ends at most %d when a lease is lost: "+
				"put some into a slice of the master, see cssc-units(7)", count, maxMasterMembers)})
	}
	for _, name := range o.installed.Missing {
		out = append(out, Finding{
			Kind: FindingMissing, Unit: name,
			Text: fmt.Sprintf(advice.WantedWithoutFile, shell.Quote(name)),
		})
	}

	return out
}

// masterUnits returns the targets of the master, and their members in sorted order.
func (i *Installed) masterUnits(specs []targetSpec) (targets, members []string) {
	for _, r := range specs {
		if target := i.targetUnit(r.target); isMasterTarget(target) {
			targets = append(targets, target)
			members = append(members, i.Wanted[target]...)
		}
	}

	return targets, lists.Union(members)
}

func describeTarget(target levels.Target) string { return target.Group + ":" + target.Level.String() }

// madeFromConfig begins the comment of a generated file that follows from the configuration.
const madeFromConfig = "# Made by cssc-generator from " + names.ConfigFile
