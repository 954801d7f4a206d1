package behavior

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Result has the words for one cell.
type Result struct{ Address, Process, Client, Status string }

func (r Result) columns() []string { return []string{r.Address, r.Process, r.Client, r.Status} }

// String returns the columns in one line.
func (r Result) String() string { return strings.Join(r.columns(), " | ") }

// Table has results by the names of their cells.
type Table map[string]Result

// Text returns the results of these cells, in their order. The columns have fixed widths, so that a change shows in its line alone.
func (t Table) Text(cells []Cell) string {
	const format = "%-56s | %-21s | %-52s | %-24s | %s\n"
	var text strings.Builder
	fmt.Fprintf(&text, format, "# cell", "address", "process", "client", "status --check")
	for _, cell := range cells {
		if r, exists := t[cell.Name]; exists {
			fmt.Fprintf(&text, format, cell.Name, r.Address, r.Process, r.Client, r.Status)
		}
	}

	return text.String()
}

// ParseTable reads the result of [Table.Text].
func ParseTable(text string) (Table, error) {
	t := Table{}
	for line := range strings.Lines(text) {
		if line = strings.TrimSpace(line); line == "" || line[0] == '#' {
			continue
		}
		columns := strings.Split(line, "|")
		for i := range columns {
			columns[i] = strings.TrimSpace(columns[i])
		}
		if len(columns) != 5 || slices.Contains(columns, "") {
			return nil, fmt.Errorf("the line %q does not have five columns", line)
		}
		if _, exists := t[columns[0]]; exists {
			return nil, fmt.Errorf("%s has two lines", columns[0])
		}
		t[columns[0]] = Result{columns[1], columns[2], columns[3], columns[4]}
	}

	return t, nil
}

// Difference is a cell with another result in each of two tables.
type Difference struct {
	Cell     string
	Old, New Result
}

// Compare returns the cells that differ, sorted by name, and the number of those that both tables have.
func Compare(old, fresh Table) (differences []Difference, common int) {
	for _, name := range slices.Sorted(maps.Keys(old)) {
		if r, exists := fresh[name]; exists {
			if common++; r != old[name] {
				differences = append(differences, Difference{name, old[name], r})
			}
		}
	}

	return differences, common
}
