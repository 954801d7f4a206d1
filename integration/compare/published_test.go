package compare

import (
	"regexp"
	"strings"
	"testing"
)

func published(t *testing.T) Table {
	t.Helper()
	table, err := ParseData(read(t, "results.tsv"))
	if err != nil {
		t.Fatal(err)
	}

	return table
}

// A scenario that is newer than the run has no result yet.
func TestPublishedRunIsOfOneCommitAndHasBothSides(t *testing.T) {
	text := read(t, "results.tsv")
	if versions := regexp.MustCompile(`, cssc \S+`).FindAllString(text, -1); len(versions) != 1 || strings.Contains(versions[0], "dirty") {
		t.Errorf("results.tsv is of %q; want one run of a clean work tree", versions)
	}
	rows, _ := repository(t)
	table := published(t)
	for _, row := range rows {
		isNamedAsUnplayed := strings.Contains(text, "# "+row.String()+" was not played")
		if outcome := table[row.String()]; outcome != nil && len(outcome) != 2 && !isNamedAsUnplayed {
			t.Errorf("%s has the results %v; want those of cssc and its rival", row, outcome)
		}
	}
}

func TestManualAndREADMEFollowThePublishedRun(t *testing.T) {
	rows, _ := repository(t)
	table := published(t)
	unwrapped := func(text string) string { return strings.Join(strings.Fields(text), " ") }
	figures, _, _ := strings.Cut(table.Summary(rows), "\n- ")
	for _, c := range [][2]string{
		{"README.md", table.Headline(rows)}, {"docs/performance.md", figures},
	} {
		if !strings.Contains(unwrapped(read(t, "../../"+c[0])), unwrapped(c[1])) {
			t.Errorf("%s lacks:\n%s", c[0], c[1])
		}
	}
}

func TestListedCeilingsAreCloseToThePublishedRun(t *testing.T) {
	rows, known := repository(t)
	table := published(t)
	for _, row := range rows {
		usual, listed := Judge{Published: table}.ceilings(row), known[row.String()]
		for name, ceiling := range usual {
			if exceeds(listed.ceilings[name], ceiling) {
				t.Errorf("%s may cost %s=%g, which would hide a regression; want at most %.4g", row, name, listed.ceilings[name], ceiling)
			}
		}
	}
}
