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

func TestVerdictFollowsThePromise(t *testing.T) {
	const beyond, bound = "beyond a typo; a power cut", "tradeoff guarantee outage=20s: the unit's stop time"
	for _, c := range []struct {
		mark       string
		own, rival Result
		want       string
	}{
		{beyond, Result{Outage: 30}, Result{}, "beyond the promise: outage 30, keepalived 0"},
		{beyond, Result{Outage: 30, Lost: 1}, Result{}, "NEW FAILURE: lost 1, limit 0"},
		{beyond, Result{TwoHolders: 1}, Result{}, "NEW FAILURE: two 1, limit 0"},
		{beyond, Result{Status: statusWrong}, Result{}, "NEW FAILURE: status 1"},
		{bound, Result{Outage: 20}, Result{}, "as guaranteed: outage 20, keepalived 0"},
		{bound, Result{Outage: 21}, Result{Outage: 21}, "NEW FAILURE: outage 21, limit 20"},
		{bound, Result{Outage: 20, Broken: 9}, Result{}, "NEW FAILURE: broken 9, keepalived 0"},
		{"tradeoff guarantee: no bound", Result{Outage: 20}, Result{}, "NEW FAILURE: outage 20, keepalived 0"},
	} {
		row := load(t, "cluster three\nservice nginx\n"+c.mark+"\n+1s end")
		c.own.System, c.rival.System = Current, Keepalived
		if got := (Table{row.String(): {c.own, c.rival}}).Verdict(row, nil); got != c.want {
			t.Errorf("%s, with %v: got %q, want %q", c.mark, c.own, got, c.want)
		}
	}
}

func TestKnownFailureExcusesOnlyItsFigures(t *testing.T) {
	row := load(t, "cluster three\nservice redis-server\nexpect outage=1s\n+1s end")
	known, err := ParseKnown("# comment\ncase/three outage=10 it is slow\n", []Row{row})
	if err != nil {
		t.Fatal(err)
	}
	fresh := known.New(row, Losses(row, Outcome{{System: Current, Outage: 9, Lost: 1}}))
	if len(fresh) != 1 || fresh[0].Measure != "lost" || MayBeNoise(fresh) {
		t.Errorf("new losses: %v; want only the data, and no second attempt", fresh)
	}
	if fresh = known.New(row, Losses(row, Outcome{{System: Current, Outage: 11}})); len(fresh) != 1 {
		t.Errorf("new losses above the ceiling: %v; want the outage", fresh)
	}
	known[row.String()]["status"] = 1
	if fresh = known.New(row, Losses(row, Outcome{{System: Current, Status: statusOf(2)}})); len(fresh) != 1 {
		t.Errorf("new losses with a second wrong statement: %v; want the status", fresh)
	}
	for _, line := range []string{"case/hold outage=1 why", "case/three outage why", "case/three outage=1", "case/three outage=inf why"} {
		if _, err = ParseKnown(line, []Row{row}); err == nil {
			t.Errorf("%q is accepted", line)
		}
	}
}

func TestDataFileKeepsAllFigures(t *testing.T) {
	row := load(t, "cluster three\nservice nginx\n+1s end")
	table := Table{row.String(): {
		{System: Current, Outage: 2.5, TwoHolders: 0.3, Broken: 4, Lost: 5, Moves: 6, Status: statusWrong},
		{System: Keepalived, Status: noStatus},
	}}
	var text strings.Builder
	table.WriteData(&text, []Row{row})
	if got, err := ParseData(text.String()); err != nil || !reflect.DeepEqual(got, table) {
		t.Errorf("got %#v and %v from\n%s", got, err, &text)
	}
}

func TestMergeKeepsWhatWasNotPlayedAgain(t *testing.T) {
	old, fresh, rival := Result{System: Current, Outage: 9}, Result{System: Current, Outage: 1}, Result{System: Keepalived}
	table := Table{"a/three": {old, rival}, "b/three": {old}}
	table.Merge(Table{"a/three": {fresh}, "b/three": nil, "c/three": {fresh}})
	if want := (Table{"a/three": {fresh, rival}, "b/three": {old}, "c/three": {fresh}}); !reflect.DeepEqual(table, want) {
		t.Errorf("got %v, want %v", table, want)
	}
}
