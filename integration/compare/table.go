package compare

import (
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"
)

const dataHeader = "row\tsystem\toutage_s\tbroken\tlost\ttwo_holders_s\tmoves\tunserved\tstatus"

// Table has the outcomes of a run, by the names of their rows.
type Table map[string]Outcome

// WriteData writes a line for each row and system.
func (t Table) WriteData(w io.Writer, rows []Row) {
	_, _ = fmt.Fprintln(w, dataHeader)
	for _, row := range rows {
		for _, r := range t[row.String()] {
			_, _ = fmt.Fprintf(w, "%s\t%s\t%.1f\t%d\t%d\t%.1f\t%d\t%d\t%s\n",
				row, r.System, r.Outage, r.Broken, r.Lost, r.TwoHolders, r.Moves, r.Unserved, r.Status)
		}
	}
}

// ParseData reads what WriteData has written, and skips comments.
func ParseData(text string) (Table, error) {
	t := Table{}
	for i, line := range strings.Split(strings.TrimSpace(text), "\n") {
		if line == dataHeader || strings.HasPrefix(line, "#") {
			continue
		}
		var row string
		var r Result
		_, err := fmt.Sscan(line, &row, &r.System, &r.Outage, &r.Broken, &r.Lost, &r.TwoHolders, &r.Moves, &r.Unserved, &r.Status)
		if err != nil {
			return nil, fmt.Errorf("results, line %d: %w", i+1, err)
		}
		t[row] = append(t[row], r)
	}

	return t, nil
}

// String returns the outage, and the other figures that are not zero.
func (r Result) String() string {
	words := []string{fmt.Sprintf("%.1fs", r.Outage)}
	for _, figure := range [][2]string{
		{"b", strconv.Itoa(r.Broken)},
		{"m", strconv.Itoa(r.Moves)},
		{"UNSERVED=", strconv.Itoa(r.Unserved)},
		{"LOST=", strconv.Itoa(r.Lost)},
		{"TWO=", fmt.Sprintf("%.4g", r.TwoHolders)},
		{"STATUS=", strconv.Itoa(r.disagreements())},
	} {
		if figure[1] != "0" {
			words = append(words, figure[0]+figure[1])
		}
	}

	return strings.Join(words, " ")
}

// Print writes the rows with their verdicts.
func (t Table) Print(w io.Writer, rows []Row, judge Judge) {
	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	_, _ = fmt.Fprintln(table, "ROW\tCSSC\tRELEASED\tKEEPALIVED\tPACEMAKER\tVERDICT")
	for _, row := range rows {
		cells := []string{row.String()}
		for _, system := range []string{Current, Released, Keepalived, Pacemaker} {
			cells = append(cells, "-")
			if r, exists := t[row.String()].of(system); exists {
				cells[len(cells)-1] = r.String()
			}
		}
		_, _ = fmt.Fprintln(table, strings.Join(append(cells, judge.Verdict(row, t[row.String()])), "\t"))
	}
	_ = table.Flush()
	_, _ = fmt.Fprintln(w, "\nSeconds without service; b: broken connections; m: moves of the address; LOST: writes; TWO: seconds with two holders;\n"+
		"UNSERVED: clients without service at the end; STATUS: how often cssc has said something wrong.")
}

func (o Outcome) of(system string) (Result, bool) {
	if i := slices.IndexFunc(o, func(r Result) bool { return r.System == system }); i >= 0 {
		return o[i], true
	}

	return Result{}, false
}
