package units

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/internal/advice"
	"github.com/cssc-ha/cssc/internal/lists"
	"github.com/cssc-ha/cssc/internal/names"
	"github.com/cssc-ha/cssc/internal/serviceunit"
	"github.com/cssc-ha/cssc/internal/shell"
	"github.com/cssc-ha/cssc/levels"
)

// Links belong to one node. If they could choose the group, the masters of two groups could run the same unit. So the master and the vice
// of a named group run only what the agreed file lists.

// unlistedDropIn has a condition that never holds, like stoppedDropIn.
const unlistedDropIn = "zz-cssc-unlisted.conf"

// hasAgreedGroup reports whether no other node can have the unit in another group. Our own units come from the configuration, or
// from an adapter, which has its in-sync set in one group.
func (t *tree) hasAgreedGroup(unit string) bool {
	isOfDRBD := func(other string) bool { return strings.HasPrefix(other, names.DRBDUnitPrefix) }

	return t.group == "" || t.listedAt(unit) != nil || strings.HasPrefix(unit, names.UnitPrefix) ||
		unitType(unit) == "mount" && slices.ContainsFunc(unitsIn(t.options(unit), "After"), isOfDRBD)
}

// unlisted returns the units that only a link gives to a role of a named group, with what they start.
func (i *Installed) unlisted(stopped []string) []string {
	if i.group == "" {
		return nil
	}
	bound, _ := i.roleUnits()
	agreed := append(lists.Filter(allUnits(i.Wanted), i.tree.hasAgreedGroup), allUnits(i.tree.absent)...)
	for _, unit := range i.withStarted(append(agreed, lists.Map(stopped, i.tree.canonical)...)) {
		delete(bound, unit)
		delete(bound, template(unit))
	}

	return sortedUnits(bound)
}

// UnlistedConditions renders the drop-ins that keep a named group from starting a unit without a [[service]], with keys as in [Generated].
func (i *Installed) UnlistedConditions(stopped []string) map[string]string {
	out := map[string]string{}
	for _, unit := range i.unlisted(stopped) {
		out[unit+".d/"+unlistedDropIn] = "# Made by cssc-generator: the group " + i.group + " does not list this unit, see cssc-units(7).\n" +
			"[Unit]\nConditionPathExists=" + unlistedPath(i.group) + "\n"
	}

	return out
}

func unlistedPath(group string) string {
	return filepath.Join(names.DirOf(group, names.RunDir), "cssc-service-add")
}

func describeUnlisted(group, unit string) string {
	return fmt.Sprintf(advice.UnlistedInGroup, group, shell.Quote(unit))
}

// unlistedProblems returns a problem for each of the units that has the condition of this group.
func unlistedProblems(group string, units []string) []levels.Problem {
	if group == "" {
		return nil
	}

	return lists.FilterMap(units, func(unit string) (levels.Problem, bool) {
		text, _ := os.ReadFile(filepath.Join(normalOutput, unit+".d", unlistedDropIn)) // most have none
		problem := levels.NewProblem(levels.ProblemUnitUnstartable, describeUnlisted(group, unit)).WithUnit(unit)

		return problem, strings.Contains(string(text), unlistedPath(group))
	})
}

// checkListed refuses an attachment that would get that condition.
func (a Attacher) checkListed(unit string, targets []levels.Target) error {
	if a.Group == "" || !slices.ContainsFunc(targets, serviceunit.IsExclusive) {
		return nil
	}
	if t := activeListed(a.Root, a.Group).open(a.Root, loadPath()); !t.hasAgreedGroup(t.canonical(unit)) {
		return fmt.Errorf("%w: %s", levels.ErrRefused, describeUnlisted(a.Group, unit))
	}

	return nil
}
