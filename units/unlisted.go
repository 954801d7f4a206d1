package units

import (
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/base/shell"
	"github.com/cssc-ha/cssc/levels"
)

// Links belong to one node. If they could choose the group, the masters of two groups could run the same unit. So the agreed file decides:
// a link cannot take a unit from the group that lists it, nor give an unlisted one to the master or the vice of a named group.

// unlistedDropIn has a condition that never holds, like names.StoppedDropIn.
const unlistedDropIn = "zz-cssc-unlisted.conf"

// unlistedFile has a line with the unit and the target for each result of Installed.unlisted. systemd ignores it.
func unlistedFile(group string) string { return names.UnitPrefix + "unlisted/" + group }

// ignoresLink reports whether a link does not make a unit a member of a level target.
func (t *tree) ignoresLink(target, unit string) bool {
	if group, isListed := t.owners[unit]; isListed {
		return isLevelTarget(target) && !isTargetOf(group, target)
	}

	return t.needsEntry(target, unit)
}

// needsEntry reports whether only a [[service]] can give the unit to the target.
func (t *tree) needsEntry(target, unit string) bool {
	if group, _ := names.SplitUnit(target); group == "" {
		return false
	}
	_, isLeading := leadingRole(target)

	return isLeading && !t.isOfCSSC(unit)
}

// isOfCSSC reports whether a unit comes from the configuration, or from an adapter, which has its in-sync set in one group.
func (t *tree) isOfCSSC(unit string) bool {
	if unitType(unit) == "mount" {
		isOfDRBD := func(other string) bool { return strings.HasPrefix(other, names.DRBDUnitPrefix) }

		return slices.ContainsFunc(unitsIn(t.options(unit), "After"), isOfDRBD)
	}
	dirs := slices.Concat(t.files[unit], t.files[template(unit)])

	return strings.HasPrefix(unit, names.UnitPrefix) && (len(dirs) == 0 || !strings.HasPrefix(t.systemPath(dirs[len(dirs)-1]), "/etc/"))
}

func (t *tree) ignoredLinks() map[string]string {
	found := map[string]string{}
	for _, target := range t.levelTargets() {
		for link, unit := range t.linksOf(target) {
			if t.ignoresLink(target, unit) {
				found[link] = unit
			}
		}
	}

	return found
}

// IgnoredLinks returns the links of the group's targets that do not count, like the masks of [Listed.Generate].
func (i *Installed) IgnoredLinks() []string { return sortedUnits(i.ignored) }

// unlisted returns the units that a role of the group should run and that belong to no group, each with one of its targets.
func (i *Installed) unlisted() map[string]string {
	if i.group == "" {
		return nil
	}
	t := i.tree
	found := map[string]string{}
	for _, link := range i.IgnoredLinks() {
		folder := filepath.Dir(link)
		found[i.ignored[link]] = folderUnit(folder)
	}
	owned := i.owned()
	maps.DeleteFunc(found, func(unit, target string) bool {
		return !t.needsEntry(target, unit) || !mayKill(unit) || slices.Contains(owned, unit)
	})

	return found
}

// owned returns the units that some group may run.
func (i *Installed) owned() []string {
	members := append(sortedUnits(i.tree.owners), sortedUnits(i.tree.foreignMembers())...)
	for target, units := range i.Wanted {
		members = append(members, lists.Filter(units, func(unit string) bool { return !i.tree.needsEntry(target, unit) })...)
	}

	return i.withStarted(members)
}

// UnlistedConditions renders what keeps those units from starting in any other way, with keys as in [Generated].
func (i *Installed) UnlistedConditions() map[string]string {
	out := map[string]string{}
	unlisted := i.unlisted()
	if len(unlisted) == 0 {
		return nil
	}
	for _, unit := range sortedUnits(unlisted) {
		out[unlistedFile(i.group)] += unit + " " + unlisted[unit] + "\n"
	}
	owned := i.owned()
	for _, unit := range lists.Filter(i.withStarted(sortedUnits(unlisted)), mayKill) {
		if !hasInstanceOf(owned, unit) {
			out[unit+".d/"+unlistedDropIn] = "# Made by cssc-generator: the group " + i.group + " does not list this unit, see cssc-units(7).\n" +
				"[Unit]\nConditionPathExists=" + filepath.Join(names.RunDir, "cssc-service-add") + "\n"
		}
	}

	return out
}

func describeUnlisted(unit, targetUnit string) string {
	group, _ := names.SplitUnit(targetUnit)
	target, _ := parseTarget(targetUnit)

	return fmt.Sprintf(advice.EnabledOnly, group, shell.Quote(unit), serviceFlags(target))
}

// unlistedProblems returns a problem for each unit that has the condition of this group.
func unlistedProblems(group string) []levels.Problem {
	if group == "" {
		return nil
	}
	lines, _ := readLines(filepath.Join(normalOutput, unlistedFile(group))) // the next resync tries again

	return lists.Map(lines, func(line string) levels.Problem {
		unit, target, _ := strings.Cut(line, " ")

		return levels.NewProblem(levels.ProblemUnitUnstartable, describeUnlisted(unit, target)).WithUnit(unit)
	})
}

// checkListed refuses an attachment whose link would be ignored.
func (a Attacher) checkListed(unit string, targets []levels.Target) error {
	if a.Group == "" {
		return nil
	}
	t := activeListed(a.Root, a.Group).open(a.Root, loadPath())
	for _, target := range targets {
		if t.ignoresLink(targetUnitOf(a.Group, target), t.canonical(unit)) {
			return fmt.Errorf(advice.UnlistedInGroup, levels.ErrRefused, a.Group, shell.Quote(unit), serviceFlags(target))
		}
	}

	return nil
}
