package behavior

import (
	"maps"
	"os"
	"slices"
	"testing"
)

var (
	fine   = Result{"stays", "kept running", "served", "passes"}
	broken = Result{"stays", "killed, left stopped", "not served", "fails"}
)

func TestTableSurvivesItsText(t *testing.T) {
	t.Parallel()
	text := Table{"a/x": fine, "b/y": broken, "removed/z": fine}.Text([]Cell{{Name: "b/y"}, {Name: "unplayed/z"}, {Name: "a/x"}})
	if got, err := ParseTable(text); err != nil || !maps.Equal(got, Table{"a/x": fine, "b/y": broken}) {
		t.Errorf("got %v, %v from\n%s", got, err, text)
	}
}

func TestParseTableRefusesDamage(t *testing.T) {
	t.Parallel()
	for _, text := range []string{"a | b | c | d", "a | b | | d | e", "a | b | c | d | e\na | b | c | d | f", "<<<<<<< HEAD"} {
		if _, err := ParseTable(text); err == nil {
			t.Errorf("%q is accepted", text)
		}
	}
}

func TestCompareTakesOnlyCommonCells(t *testing.T) {
	t.Parallel()
	got, common := Compare(Table{"same": fine, "b": fine, "a": broken, "old": fine}, Table{"same": fine, "b": broken, "a": fine, "new": fine})
	if want := []Difference{{"a", broken, fine}, {"b", fine, broken}}; common != 3 || !slices.Equal(got, want) {
		t.Errorf("got %v of %d, want %v of 3", got, common, want)
	}
}

func TestCommittedTableHasEachCell(t *testing.T) {
	t.Parallel()
	cells, cellsErr := Cells()
	text, readErr := os.ReadFile("table.txt")
	table, err := ParseTable(string(text))
	if cellsErr != nil || readErr != nil || err != nil {
		t.Fatal(cellsErr, readErr, err)
	}
	if len(table) != len(cells) || table.Text(cells) != string(text) {
		t.Errorf("table.txt has %d lines for %d cells, or is not as written; run: sudo make behavior REWRITE=yes ONLY=…", len(table), len(cells))
	}
}
