package compare

import (
	"strings"
	"testing"
)

func TestSummaryCountsRowsAndNamesTheOneThatMakesASum(t *testing.T) {
	var rows []Row
	table := Table{}
	for name, outcome := range map[string]Outcome{
		"huge":    {{Outage: 2}, {Outage: 40, Lost: 7}},
		"level":   {{Outage: 3, Broken: 2}, {Outage: 2}},
		"slower":  {{Outage: 23.1, Broken: 2}, {Outage: 22}},
		"slowest": {{Outage: 30, Broken: 2}, {Outage: 20}},
		"endless": {{Outage: 5, Unserved: 1}, {Outage: 9}},
	} {
		row := load(t, "cluster three\nservice nginx\n+1s end")
		row.Name, outcome[0].System, outcome[1].System = name, Current, Keepalived
		rows, table[row.String()] = append(rows, row), outcome
	}
	got := table.Summary(rows) + table.Headline(rows)
	for _, want := range []string{
		"| keepalived | 5 | 1 | 1 | 3 | 1 : 0 | 0 |",
		"| keepalived | 63 : 93 | 6 : 0 | 0 : 7 | 0 : 0 |\n\n" +
			"- Against keepalived, `huge` alone has 2 : 40 seconds without service.\n" +
			"- Against keepalived, `huge` alone has 0 : 7 lost writes.\n**cssc is behind keepalived:**",
	} {
		if !strings.Contains(got, want) {
			t.Errorf("%q is missing in\n%s", want, got)
		}
	}
}
