package compare

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"
)

const dataHeader = "row\tsystem\toutage_s\tbroken\tlost\ttwo_holders_s\tmoves\tstatus"

// Table has the outcomes of a run, by the names of their rows.
type Table map[string]Outcome

// WriteData writes a line for each row and system.
func (t Table) WriteData(w io.Writer, rows []Row) {
	_, _ = fmt.Fprintln(w, dataHeader)
	for _, row := range rows {
		for _, r := range t[row.String()] {
			_, _ = fmt.Fprintf(w, "%s\t%s\t%.1f\t%d\t%d\t%.1f\t%d\t%s\n", row, r.System, r.Outage, r.Broken, r.Lost, r.TwoHolders, r.Moves, r.Status)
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
		_, err := fmt.Sscan(line, &row, &r.System, &r.Outage, &r.Broken, &r.Lost, &r.TwoHolders, &r.Moves, &r.Status)
		if err != nil {
			return nil, fmt.Errorf("results, line %d: %w", i+1, err)
		}
		t[row] = append(t[row], r)
	}

	return t, nil
}

// Merge replaces the results of those systems that have played in newer.
func (t Table) Merge(newer Table) {
	for row, outcome := range newer {
		for _, r := range outcome {
			if i := slices.IndexFunc(t[row], func(old Result) bool { return old.System == r.System }); i >= 0 {
				t[row][i] = r
			} else {
				t[row] = append(t[row], r)
			}
		}
	}
}

// String returns the outage, and the other figures that are not zero.
func (r Result) String() string {
	words := []string{fmt.Sprintf("%.1fs", r.Outage)}
	for _, figure := range [][2]string{
		{"b", strconv.Itoa(r.Broken)},
		{"m", strconv.Itoa(r.Moves)},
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
func (t Table) Print(w io.Writer, rows []Row, known Known) {
	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	_, _ = fmt.Fprintln(table, "ROW\tCSSC\t0.3\t0.4\tKEEPALIVED\tPACEMAKER\tVERDICT")
	for _, row := range rows {
		cells := []string{row.String()}
		if row.isMarked() {
			cells[0] += " *"
		}
		for _, system := range []string{Current, Third, Fourth, Keepalived, Pacemaker} {
			cells = append(cells, "-")
			if r, exists := t[row.String()].of(system); exists {
				cells[len(cells)-1] = r.String()
			}
		}
		_, _ = fmt.Fprintln(table, strings.Join(append(cells, t.Verdict(row, known)), "\t"))
	}
	_ = table.Flush()
	_, _ = fmt.Fprintln(w, "\nSeconds without service; b: broken connections; m: moves of the address; LOST: writes; TWO: seconds with two holders;\n"+
		"STATUS: how often cssc has said something wrong.")
	t.printTradeoffs(w, rows)
}

func (o Outcome) of(system string) (Result, bool) {
	if i := slices.IndexFunc(o, func(r Result) bool { return r.System == system }); i >= 0 {
		return o[i], true
	}

	return Result{}, false
}

// Verdict says whether cssc has lost the row, and how.
func (t Table) Verdict(row Row, known Known) string {
	losses := Losses(row, t[row.String()])
	word := "as guaranteed: "
	switch fresh, failures := known.New(row, losses), row.failures(losses); {
	case len(fresh) > 0:
		word, losses = "NEW FAILURE: ", fresh
	case len(failures) > 0:
		word, losses = "known failure: ", failures
	case row.isBeyond():
		word = "beyond the promise: "
	}
	var texts []string
	for _, loss := range losses {
		texts = append(texts, loss.Text)
	}
	switch _, isPlayed := t[row.String()].of(Current); {
	case !isPlayed:
		return "cssc has not played"
	case len(losses) > 0:
		return word + strings.Join(texts, "; ")
	case known[row.String()] != nil:
		return "ok, although a known failure"
	}

	return "ok"
}

// Sums returns a table in Markdown. It adds up each other system over the rows that it has played, beside cssc in the same rows: first
// over all, and then over those on three nodes or with a witness. The moves among the rows have other configurations on both sides,
// so they count only in a last line.
func (t Table) Sums(rows []Row) string {
	all, moves := maps.Clone(t), Table{}
	for _, row := range rows {
		if row.isMove() {
			moves[row.String()] = t[row.String()]
			delete(all, row.String())
		}
	}
	majority := maps.Clone(all)
	maps.DeleteFunc(majority, func(row string, _ Outcome) bool { return !hasThreeVoters(row) })

	return "| cssc : other | rows | seconds without service | broken connections | lost writes | seconds with two holders | rows with a wrong status |\n" +
		"|---|---|---|---|---|---|---|\n" + all.sumLines("") + majority.sumLines(", three nodes or a witness") +
		moves.sumLines(", before a move")
}

func (t Table) sumLines(label string) string {
	var text strings.Builder
	for _, system := range []string{Keepalived, Pacemaker, Third, Fourth} {
		var own, other sum
		for _, row := range slices.Sorted(maps.Keys(t)) { // in another order, a sum may be rounded differently
			a, hasOwn := t[row].of(Current)
			if b, hasOther := t[row].of(system); hasOwn && hasOther {
				own.add(a)
				other.add(b)
			}
		}
		wrong := strconv.Itoa(other.wrong)
		if system == Keepalived || system == Pacemaker {
			wrong = "not asked"
		}
		if own.rows > 0 {
			fmt.Fprintf(&text, "| %s | %d | %.0f : %.0f | %d : %d | %d : %d | %.0f : %.0f | %d : %s |\n", strings.Replace(system, "pace", "Pace", 1)+label,
				own.rows, own.Outage, other.Outage, own.Broken, other.Broken, own.Lost, other.Lost, own.TwoHolders, other.TwoHolders, own.wrong, wrong)
		}
	}

	return text.String()
}

type sum struct {
	Result

	rows, wrong int
}

func (s *sum) add(r Result) {
	s.rows++
	s.Outage += r.Outage
	s.Broken += r.Broken
	s.Lost += r.Lost
	s.TwoHolders += r.TwoHolders
	if r.disagreements() > 0 {
		s.wrong++
	}
}
