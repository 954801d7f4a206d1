package units

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/base/shell"
	"github.com/cssc-ha/cssc/internal/wire/serviceunit"
	"github.com/cssc-ha/cssc/levels"
)

// serviceDropIn makes the listed units members of a target. A tree skips it, because it may be that of another list.
const serviceDropIn = "50-cssc-service.conf"

// Listed are the units that [[service]] entries attach on a node. The generator does for them what [Attacher.Attach] does
// in /etc. Its methods are the functions of the same names with these units as further members.
type Listed serviceunit.List

// open lists the unit files below root, with the listed units as members of their targets.
func (l Listed) open(root string, path []string) *tree {
	t := openTree(root, path)
	t.group = l.Group
	t.absent = map[string][]string{}
	t.owners = map[string]string{}
	for unit, group := range l.Foreign {
		t.owners[t.canonical(unit)] = group
	}
	for _, unit := range l.Stopped {
		t.owners[t.canonical(unit)] = l.Group
	}
	for _, entry := range l.Entries {
		unit := t.canonical(entry.Unit)
		target := targetUnitOf(l.Group, entry.Target)
		t.owners[unit] = l.Group
		if !l.IsWitness || t.loadState(unit) == "loaded" {
			t.listed[target] = lists.AppendNew(t.listed[target], unit)
		} else {
			t.absent[target] = lists.AppendNew(t.absent[target], unit)
		}
	}

	return t
}

// activeListed returns the units that the generator has attached at the last reload of systemd.
func activeListed(root, group string) Listed {
	l := Listed{Group: group, Foreign: map[string]string{}}
	for _, name := range unitsWithDropIn(root, normalOutput, serviceDropIn) {
		path := filepath.Join(root, normalOutput, name+".d", serviceDropIn)
		owner, _ := names.SplitUnit(name)
		target, _ := parseTarget(name)
		for _, unit := range unitsIn((&tree{root: root}).read(path), wantKinds()...) {
			if owner == group {
				l.Entries = append(l.Entries, serviceunit.Entry{Unit: unit, Target: target})
			} else {
				l.Foreign[unit] = owner
			}
		}
	}

	return l
}

// Generate renders what makes the units members of their targets, with keys as in [Generated]. masks are the links that would
// start them elsewhere. A link of the same name to /dev/null in the generator's early directory takes precedence over each.
func (l Listed) Generate(root string) (files map[string]string, masks []string) {
	files = map[string]string{}
	if len(l.Entries) == 0 {
		return files, nil
	}
	t := l.open(root, searchPath())
	for target, units := range t.listed {
		files[target+".d/"+serviceDropIn] = madeFromConfig + ".\n[Unit]\nWants=" +
			strings.Join(units, "\nWants=") + "\n"
	}
	for member, ways := range t.findStarters().found {
		for _, way := range ways {
			if t.isMaskedByGenerator(member, way) {
				masks = lists.AppendNew(masks, linkName(way.path))
			}
		}
	}
	for _, entry := range l.Entries {
		if !t.has(entry.Unit) {
			for _, target := range bootTargets() {
				masks = lists.AppendNew(masks, target+".wants/"+entry.Unit)
			}
		}
	}
	slices.Sort(masks)

	return files, masks
}

// bootTargets are the targets at which other generators usually enable their services.
func bootTargets() []string {
	return []string{"default.target", "graphical.target", "multi-user.target"}
}

// linkName returns the last two parts of the path of a link, such as "multi-user.target.wants/nginx.service".
func linkName(path string) string {
	return filepath.Join(filepath.Base(filepath.Dir(path)), filepath.Base(path))
}

// isMaskedByGenerator reports whether cssc-generator ends this way to start a member. It cannot see the links of other generators,
// so it masks the usual ones of a unit whose file it cannot see either.
func (t *tree) isMaskedByGenerator(member string, way starter) bool {
	isUsual := slices.Contains(bootTargets(), strings.TrimSuffix(filepath.Dir(linkName(way.path)), ".wants")) && t.isGenerated(member)

	return way.kind == startedByLink && len(t.listedAt(member)) > 0 && (isUsual || !t.isOutput(way.path))
}

// isOutput reports whether a generator has written the path.
func (t *tree) isOutput(path string) bool { return strings.HasPrefix(t.systemPath(path), normalOutput) }

// isGenerated reports whether only generators have a file for the unit.
func (t *tree) isGenerated(unit string) bool {
	dirs := slices.Concat(t.files[unit], t.files[template(unit)])

	return len(dirs) > 0 && !slices.ContainsFunc(dirs, func(dir string) bool { return !t.isOutput(dir) })
}

// listedAt returns the targets at which a unit is listed.
func (t *tree) listedAt(unit string) []levels.Target {
	return targetsWhere(sortedUnits(t.listed), func(target string) bool { return slices.Contains(t.listed[target], unit) })
}

// attachedAt returns the level targets that want a unit without being told so by the list.
func (t *tree) attachedAt(unit string) []levels.Target {
	return targetsWhere(t.levelTargets(), func(target string) bool { return slices.Contains(t.wantedByFiles(target), unit) })
}

func targetsWhere(units []string, matches func(string) bool) (targets []levels.Target) {
	for _, name := range lists.Filter(units, matches) {
		target, _ := parseTarget(name)
		targets = append(targets, target)
	}

	return targets
}

// loadState predicts the property of that name from the files. It does not notice invalid settings.
func (t *tree) loadState(unit string) string {
	switch path, exists := t.path(unit); {
	case !exists && unitType(unit) != "slice":
		return "not-found"
	case exists && (t.masks(path) || isEmptyFile(path)):
		return "masked"
	default:
		return "loaded"
	}
}

func isEmptyFile(path string) bool {
	info, err := os.Lstat(path)

	return err == nil && info.Size() == 0
}

// listedFindings reports the listed units that the node cannot start, and those that also have another role.
func (t *tree) listedFindings() []Finding {
	var out []Finding
	for _, unit := range allUnits(t.listed) {
		if obstacle := obstacleOf(&state{id: unit, loadState: t.loadState(unit)}); obstacle != "" {
			out = append(out, Finding{Kind: FindingMissing, Unit: unit, Text: "a [[service]] lists it, but " + obstacle})
		}
		for _, text := range t.unstartedSubunits(unit) {
			out = append(out, Finding{Kind: FindingDisabled, Unit: unit, Text: text})
		}
		for _, text := range t.otherRoles(unit) {
			out = append(out, Finding{Kind: FindingDouble, Unit: unit, Text: text})
		}
	}

	return out
}

// otherRoles describes the targets that start a listed unit on other nodes than its entries say.
func (t *tree) otherRoles(unit string) []string {
	listed := t.listedAt(unit)
	var out []string
	for _, target := range t.attachedAt(unit) {
		if len(listed) > 0 && !slices.ContainsFunc(listed, func(own levels.Target) bool { return roleWord(own) == roleWord(target) }) {
			out = append(out, fmt.Sprintf(advice.AlsoAttached, target.String(), shell.Quote(unit)))
		}
	}

	return out
}

// roleWord returns the role of a [[service]] for a target.
func roleWord(target levels.Target) string {
	if target.Group == levels.Init.String() || target == levels.ReadyTarget() {
		return "all"
	}

	return target.Group
}

// serviceCommand returns the command that lists a unit for a target.
func serviceCommand(unit string, target levels.Target) string {
	return "cssc service add " + shell.Quote(unit) + " " + serviceFlags(target)
}

func serviceFlags(target levels.Target) string {
	flags := "--role " + roleWord(target)
	if !target.Plain && target.Level != levels.Last {
		flags += " --level " + target.Level.String()
	}

	return flags
}
