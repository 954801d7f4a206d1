package integration_test

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const knownFailures = "integration/known-failures.txt"

// sortedMatches returns the first group of each match.
func sortedMatches(text, pattern string) (found []string) {
	for _, match := range regexp.MustCompile("(?m)"+pattern).FindAllStringSubmatch(text, -1) {
		found = append(found, match[1])
	}
	slices.Sort(found)

	return found
}

// TestOneListHasAllKnownFailures keeps a test from excusing a failure of which neither the list nor the manual tells.
func TestOneListHasAllKnownFailures(t *testing.T) {
	t.Parallel()
	namesIn := func(pattern string) (names []string) {
		for _, file := range glob(t, pattern) {
			names = append(names, strings.TrimSuffix(filepath.Base(file), filepath.Ext(file)))
		}
		slices.Sort(names)

		return names
	}
	list := read(t, knownFailures)
	for pattern, want := range map[string][]string{
		`^history:(.*)`: namesIn("internal/simulation/testdata/known/*.history"),
		`^plan:(.*)`:    namesIn("serfcmm/election/sim/testdata/known/*.plan"),
		`^row:(.*)`:     sortedMatches(read(t, "integration/compare/known-losses.txt"), `^([^#\s]+) failure `),
		`^\[(.*)\]$`:    sortedMatches(read(t, "docs/known-issues.md"), `^## (.*)`),
	} {
		if got := sortedMatches(list, pattern); !slices.Equal(got, want) {
			t.Errorf("the lines %s of %s are\n%q, want\n%q", pattern, knownFailures, got, want)
		}
	}
}

// TestKnownCellsStillFail also demands that the list has each cell with a false status or a second master.
func TestKnownCellsStillFail(t *testing.T) {
	t.Parallel()
	list := read(t, knownFailures)
	table := read(t, "integration/behavior/table.txt")
	for _, line := range sortedMatches(list, `^cell:(.*)`) {
		name, words, _ := strings.Cut(line, " ")
		row := sortedMatches(table, "^"+regexp.QuoteMeta(name)+" (.*)")
		if len(row) != 1 || words == "" || !strings.Contains(row[0], strings.Trim(words, `"`)) {
			t.Errorf("the cell %s no longer says %s; if it is fixed, remove it from %s", name, words, knownFailures)
		}
	}
	for _, name := range sortedMatches(table, `^(\S+) .*(?:passed in the outage|on two nodes)`) {
		if !strings.Contains(list, "\ncell:"+name+" ") {
			t.Errorf("the cell %s breaks the promise; fix it, or add it to %s", name, knownFailures)
		}
	}
}
