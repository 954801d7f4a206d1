package compare

import (
	"slices"
	"strings"
	"testing"
)

// tableScenarios are those of each line of the first table in docs/two-nodes.md. A cell is played by the ones that have its kind of cluster.
func tableScenarios() map[string][]string {
	return map[string][]string{
		"two masters":                             {"split-network"},
		"the master loses power":                  {"power-cut", "power-cut-with-operator"},
		"the master's cable is pulled":            {"pulled-only-cable", "pulled-cable-with-operator"},
		"a firewall separates only the two nodes": {"firewall-between-nodes", "firewall-beside-witness", "firewall-between-fenced-nodes"},
		"the vice is lost":                        {"vice-loses-power"},
		"one node returns from a blackout":        {"blackout", "one-returns-from-blackout"},
	}
}

func TestEachCellOfTheTableForTwoNodesIsARow(t *testing.T) {
	rows, known := repository(t)
	_, table, _ := strings.Cut(read(t, "../../docs/two-nodes.md"), "\n| two masters |")
	table, _, _ = strings.Cut("| two masters |"+table, "\n\n")
	lines := strings.Split(table, "\n")
	if len(lines) != len(tableScenarios()) {
		t.Errorf("the table has %d lines from \"two masters\" on, want %d", len(lines), len(tableScenarios()))
	}
	for _, line := range lines {
		cells := strings.Split(strings.Trim(line, "| "), " | ")
		if len(cells) != 5 || strings.Contains(line, "](") {
			t.Fatalf("%s\nwant an event and four cells, which state their exceptions without a link", line)
		}
		for i, kind := range []string{hold, witnessed, available, fenced} {
			plays := func(r Row) bool {
				return r.Cluster == kind && slices.Contains(tableScenarios()[cells[0]], r.Name) && r.demands(cells[i+1], known[r.String()])
			}
			if !slices.ContainsFunc(rows, plays) {
				t.Errorf("%s, with %s: none of the scenarios %q demands %q", cells[0], kind, tableScenarios()[cells[0]], cells[i+1])
			}
		}
	}
}

// demands reports whether the limits and steps of the row fit the first words of a cell.
func (r Row) demands(cell string, listed knownLoss) bool {
	begins := func(words ...string) bool {
		return slices.ContainsFunc(words, func(front string) bool { return strings.HasPrefix(cell, front) })
	}
	isZero := func(measure string) bool {
		limit, exists := r.limit(measure)

		return exists && limit == 0
	}
	var length float64
	for _, st := range r.steps[1:] {
		length += st.delay.Seconds()
	}
	outage, isLimited := r.limit("outage")
	if !isLimited && listed.kind == kindGuarantee {
		outage, isLimited = listed.ceilings["outage"]
	}
	serves := isLimited && outage < length
	hasOperator := slices.ContainsFunc(r.steps, func(st step) bool { return st.verb == "confirm" || st.verb == "follow" })
	switch {
	case begins("never", "**while"):
		return isZero("two") == begins("never")
	case begins("the master continues"):
		return serves && isZero("moves") && !hasOperator
	case begins("an operator"):
		return serves && hasOperator
	default:
		return begins("takeover", "power-off and takeover", "it serves") && serves && !hasOperator
	}
}
