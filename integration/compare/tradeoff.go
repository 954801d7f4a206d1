package compare

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
)

// tolerance is the seconds by which cssc may be slower than keepalived or a release without a tradeoff, where it has a majority
// or may serve alone.
const tolerance = 1.0

// tradeoff says why cssc is worse in a row on purpose.
type tradeoff struct {
	// opposite is the scenario that would lose if this one won. That excuses no loss.
	opposite string
	// bounds are what a guarantee may cost, by measure.
	bounds map[string]float64
	text   string
}

// addTradeoff reads "[KIND] guarantee [MEASURE=BOUND…]: TEXT" or "[KIND] opposite SCENARIO: CURE".
func (s *Scenario) addTradeoff(line string) (err error) {
	head, text, _ := strings.Cut(line, ": ")
	t, kinds := tradeoff{}, s.clusters
	if kind, rest := cutWord(head); slices.Contains(kinds, kind) {
		kinds, head = []string{kind}, rest
	}
	switch word, rest := cutWord(head); {
	case text != "" && word == "guarantee":
		t.text = head + ": " + text
		t.bounds, err = parseFigures(strings.Fields(rest))
	case text != "" && word == "opposite" && rest != "":
		t.opposite, t.text = rest, "opposite of "+rest+"; cure: "+text
	default:
		return errors.New("want [KIND] guarantee [MEASURE=BOUND…]: TEXT, or [KIND] opposite SCENARIO: CURE, " +
			"with a KIND from the line cluster above")
	}
	for _, kind := range kinds {
		s.tradeoffs[kind] = t
	}

	return cmp.Or(err, oneOf(slices.Sorted(maps.Keys(t.bounds)), serviceMeasures()...))
}

func checkOpposites(rows []Row) (err error) {
	for _, row := range rows {
		if row.tradeoff().opposite == "" {
			continue
		}
		if !slices.ContainsFunc(rows, func(r Row) bool { return r.Name == row.tradeoff().opposite && r.Name != row.Name }) {
			err = errors.Join(err, fmt.Errorf("row %s: its opposite %q is no other scenario", row, row.tradeoff().opposite))
		}
	}

	return err
}

func (r Row) tradeoff() tradeoff { return r.tradeoffs[r.Cluster] }

func (r Row) isBeyond() bool { return len(r.faults) > 0 }

func (r Row) isMarked() bool { return r.tradeoff().text != "" || r.isBeyond() }

// hasThreeVoters reports whether the row of this name is on three nodes or has a witness.
func hasThreeVoters(row string) bool {
	return strings.HasSuffix(row, "/"+three) || strings.HasSuffix(row, "/"+witnessed)
}

// fasterSystems returns the fair references, apart from Pacemaker, whose outage is shorter by more than the tolerance.
func (r Row) fasterSystems(outcome Outcome) (faster []string) {
	own, _ := outcome.of(Current)
	for _, other := range outcome {
		isFaster := own.Outage > other.Outage+tolerance+interval.Seconds()/2
		if isFaster && other.System != Pacemaker && r.isFairReference(measure{name: "outage"}, own, other) {
			faster = append(faster, fmt.Sprintf("%s %.1fs", other.System, other.Outage))
		}
	}

	return faster
}

// printTradeoffs lists the reasons of the marked rows, and then the rows that are slower without one.
func (t Table) printTradeoffs(w io.Writer, rows []Row) {
	var marked, unexplained []string
	for _, row := range rows {
		outcome := t[row.String()]
		own, _ := outcome.of(Current)
		if row.isBeyond() {
			marked = append(marked, fmt.Sprintf("  %s: beyond the promise: %s\n", row, strings.Join(row.faults, "; ")))
		} else if row.isMarked() {
			marked = append(marked, fmt.Sprintf("  %s: %s\n", row, row.tradeoff().text))
		} else if faster := row.fasterSystems(outcome); len(faster) > 0 && (hasThreeVoters(row.String()) || row.Cluster == available) {
			unexplained = append(unexplained, fmt.Sprintf("  %s: cssc %.1fs, %s\n", row, own.Outage, strings.Join(faster, ", ")))
		}
	}
	_, _ = fmt.Fprintf(w, "\n* Rows in which cssc may be worse on purpose: %d\n%s", len(marked), strings.Join(marked, ""))
	_, _ = fmt.Fprintf(w, "\nOther rows with three voters or available that are over %g s worse than with keepalived, 0.3 or 0.4: %d\n%s",
		tolerance, len(unexplained), strings.Join(unexplained, ""))
}
