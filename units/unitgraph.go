package units

import (
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/internal/wire/serviceunit"
)

// FindingKind is the kind of a finding.
type FindingKind string

// The kinds of findings.
const (
	// FindingCycle: the order of the levels contradicts the order of the units.
	FindingCycle FindingKind = "cycle"
	// FindingDouble: something else starts a member as well, possibly before its level.
	FindingDouble FindingKind = "double"
	// FindingDisabled: a unit was attached to a level, but is not enabled there any more; or no level starts an enabled subunit.
	FindingDisabled FindingKind = "disabled"
	// FindingLevel: a unit is enabled at a level that does not exist.
	FindingLevel FindingKind = "level"
	// FindingMissing: a level wants a unit that is not installed, or a listed unit is masked.
	FindingMissing FindingKind = "missing"
	// FindingLimit: there are too many units to check the order of all.
	FindingLimit FindingKind = "limit"
	// FindingMasked: a unit of a role may start without the role, because its condition is masked.
	FindingMasked FindingKind = "masked"
	// FindingOutside: a unit of a role starts processes that do not stop with it.
	FindingOutside FindingKind = serviceunit.FindingOutside
	// FindingMaybeOutside: it seems to, but its files do not prove that.
	FindingMaybeOutside FindingKind = "maybe-outside"
	// FindingGroups: a unit is in two groups, depends on one of another group, or lacks the [[service]] that its group needs.
	FindingGroups FindingKind = "groups"
)

// Finding is one mistake in the installed units.
type Finding struct {
	Kind FindingKind
	Unit string
	Text string
}

// String returns kind, unit and text on one line.
func (f Finding) String() string { return string(f.Kind) + ": " + f.Unit + ": " + f.Text }

// CheckGraph checks the units installed below root, or those of this system if root is empty. It
// reports what breaks the order of the levels, sorted by kind and unit.
func (l Listed) CheckGraph(root string, ranges LevelRanges) []Finding {
	installed := l.Scan(root)
	loaded := l.open(root, loadPath())
	out := append(Generate(ranges, installed).Findings, loaded.listedFindings()...)
	starters := loaded.findStarters()
	for _, member := range sortedUnits(starters.found) {
		for _, text := range starters.texts(member) {
			out = append(out, Finding{Kind: FindingDouble, Unit: member, Text: text})
		}
	}
	out = append(out, Attacher{Root: root}.disabled()...)
	foreign := l.foreignUnits(loaded)
	for _, unit := range allUnits(installed.Wanted) {
		if text := loaded.crossing(unit, foreign); text != "" {
			out = append(out, Finding{Kind: FindingGroups, Unit: unit, Text: text})
		}
	}
	for unit, target := range installed.unlisted() {
		out = append(out, Finding{Kind: FindingGroups, Unit: unit, Text: describeUnlisted(unit, target)})
	}
	out = append(out, installed.tree.ignoredWantFindings()...)
	out = append(out, installed.maskedConditions()...)
	out = append(out, installed.outsideStarts()...)
	slices.SortStableFunc(out, func(a, b Finding) int {
		return strings.Compare(string(a.Kind)+a.Unit, string(b.Kind)+b.Unit)
	})

	return out
}

// systemPath returns the path of a file as seen on the system whose root the tree has.
func (t *tree) systemPath(path string) string {
	return "/" + strings.TrimLeft(strings.TrimPrefix(path, t.root), "/")
}
