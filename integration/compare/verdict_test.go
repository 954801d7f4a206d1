package compare

import (
	"reflect"
	"strings"
	"testing"
)

func TestLosses(t *testing.T) {
	for name, c := range map[string]struct {
		head       string
		own, rival Result
		want       string
	}{
		"a difference within the slack":      {"cluster three", Result{Outage: 5}, Result{Outage: 2}, ""},
		"a longer outage":                    {"cluster three", Result{Outage: 6}, Result{Outage: 2}, "outage"},
		"a limit that all exceed":            {"cluster three\nexpect moves=1", Result{Moves: 2}, Result{Moves: 9}, "moves"},
		"more broken connections":            {"cluster three", Result{Broken: 9}, Result{Broken: 1, Outage: 4}, "broken"},
		"a rival that does not serve":        {"cluster three", Result{Broken: 9}, Result{Broken: 1, Outage: 30}, ""},
		"a rival with two holders":           {"cluster hold", Result{Outage: 30}, Result{TwoHolders: 30}, ""},
		"the same where cssc allows two":     {"cluster available", Result{Outage: 30}, Result{TwoHolders: 30}, "outage"},
		"a rival that loses data":            {"cluster three", Result{Outage: 30}, Result{Lost: 1}, ""},
		"one lost write":                     {"cluster three", Result{Lost: 1}, Result{Lost: 50}, "lost"},
		"two holders for a moment":           {"cluster three", Result{TwoHolders: 0.1}, Result{TwoHolders: 9}, "two"},
		"two holders as long as the rival's": {"cluster available", Result{TwoHolders: 9}, Result{TwoHolders: 9}, ""},
		"two holders for longer":             {"cluster available", Result{TwoHolders: 9}, Result{Outage: 30}, "two"},
		"a wrong status":                     {"cluster three", Result{Status: statusWrong}, Result{}, "status"},
	} {
		c.own.System, c.rival.System = Current, Keepalived
		var measures []string
		for _, loss := range Losses(load(t, c.head+"\nservice nginx\n+1s end"), Outcome{c.own, c.rival}) {
			measures = append(measures, loss.Measure)
		}
		if got := strings.Join(measures, ","); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestVerdict(t *testing.T) {
	const listed = "case/three guarantee outage=20 the stop time of the unit"
	row := load(t, "cluster three\nservice nginx\n+1s end")
	last := Table{row.String(): {{System: Current, Outage: 1.6, Moves: 1}}}
	for _, c := range []struct {
		line       string
		own, rival Result
		want       string
	}{
		{"", Result{Outage: 2.6, Moves: 1}, Result{Outage: 30}, "ok"},
		{"", Result{Outage: 2.7}, Result{Outage: 30}, "NEW FAILURE: outage 2.7, ceiling 2.6"},
		{"", Result{Moves: 2}, Result{Moves: 2}, "NEW FAILURE: moves 2, ceiling 1"},
		{"", Result{Outage: 2, Unserved: 1}, Result{}, "NEW FAILURE: unserved 1, ceiling 0"},
		{listed, Result{}, Result{}, "ok, although listed"},
		{listed, Result{Outage: 20}, Result{}, "known (guarantee): outage 20, keepalived 0"},
		{listed, Result{Outage: 21}, Result{Outage: 21}, "NEW FAILURE: outage 21, ceiling 20"},
		{listed, Result{Outage: 20, Broken: 9}, Result{}, "NEW FAILURE: broken 9, keepalived 0"},
		{listed, Result{Outage: 20, Lost: 1}, Result{}, "NEW FAILURE: lost 1, limit 0"},
		{listed, Result{TwoHolders: 1}, Result{}, "NEW FAILURE: two 1, limit 0"},
		{"case/three policy outage=20 why", Result{Outage: 20}, Result{}, "known (policy): outage 20, keepalived 0"},
		{"case/three failure status=1 why", Result{Status: statusOf(1)}, Result{}, "known (failure): status 1"},
		{"case/three failure status=1 why", Result{Status: statusOf(2)}, Result{}, "NEW FAILURE: status 2"},
	} {
		known, err := ParseKnown("# comment\n"+c.line, []Row{row})
		c.own.System, c.rival.System = Current, Keepalived
		if got := (Judge{known, last}).Verdict(row, Outcome{c.own, c.rival}); got != c.want || err != nil {
			t.Errorf("%s, with %v: got %q and %v, want %q", c.line, c.own, got, err, c.want)
		}
	}
	if MayBeNoise([]Loss{{Measure: "outage"}, {Measure: "lost"}}) {
		t.Error("lost data gets a second attempt")
	}
}

func TestMistakesInTheKnownLossesAreRefused(t *testing.T) {
	rows := []Row{load(t, "cluster three\nservice nginx\n+1s end")}
	for _, line := range []string{
		"case/hold failure outage=1 why", "case/three failure outage why", "case/three failure outage=1", "case/three failure outage=inf why",
		"case/three other outage=1 why", "case/three beyond lost=1 why", "case/three guarantee two=1 why", "case/three beyond status=1 why",
		"case/three policy lost=1 why",
	} {
		if _, err := ParseKnown(line, rows); err == nil {
			t.Errorf("%q is accepted", line)
		}
	}
}

func TestDataFileKeepsAllFigures(t *testing.T) {
	row := load(t, "cluster three\nservice nginx\n+1s end")
	table := Table{row.String(): {
		{System: Current, Outage: 2.5, TwoHolders: 0.3, Broken: 4, Lost: 5, Moves: 6, Unserved: 1, Status: statusWrong},
		{System: Keepalived, Status: noStatus},
	}}
	var text strings.Builder
	table.WriteData(&text, []Row{row})
	if got, err := ParseData(text.String()); err != nil || !reflect.DeepEqual(got, table) {
		t.Errorf("got %#v and %v from\n%s", got, err, &text)
	}
}
