package eventlog

import (
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/levels"
)

func TestLimiterAdmitsTwentyRepeatsAnHour(t *testing.T) {
	t.Parallel()
	var l Limiter
	for second := range 3700 {
		entry := levels.LogEntry{Kind: levels.LogFailure, Node: "n1", Unit: "web.service"}
		isAdmitted, nth := l.Admit(instant(float64(second)), &entry), second%3600+1
		if isAdmitted != (nth <= 20) || strings.Contains(entry.Text, "left out") != (nth == 20) {
			t.Fatalf("second %d: admitted %v with the text %q", second, isAdmitted, entry.Text)
		}
	}
}

func TestRepeatsHideNothingElse(t *testing.T) {
	t.Parallel()
	flapping := levels.LogEntry{Kind: levels.LogFailure, Node: "n1", Unit: "web.service"}
	elected, boot := levels.LogEntry{Kind: levels.LogMaster, Node: "n1"}, levels.LogEntry{Kind: levels.LogBoot, Node: "n1"}
	request := levels.LogEntry{Kind: levels.LogCommand, By: "ada"}
	for name, c := range map[string]struct{ repeated, next levels.LogEntry }{
		"another unit": {flapping, levels.LogEntry{Kind: levels.LogFailure, Node: "n1", Unit: "db.service"}},
		"another node": {flapping, levels.LogEntry{Kind: levels.LogFailure, Node: "n2", Unit: "web.service"}},
		"another kind": {flapping, levels.LogEntry{Kind: levels.LogRecovery, Node: "n1", Unit: "web.service"}},
		"elections":    {elected, elected},
		"boots":        {boot, boot},
		"requests":     {request, request},
	} {
		var l Limiter
		for range 100 {
			l.Admit(instant(0), &c.repeated)
		}
		if !l.Admit(instant(0), &c.next) {
			t.Errorf("%s: the entry is left out", name)
		}
	}
}

func TestOutagesHaveTheirOwnBudgetsAndEnds(t *testing.T) {
	t.Parallel()
	for repeated, next := range map[levels.Outage]levels.Outage{{Node: "n1", Name: "db"}: {Node: "n1", Name: "web"}, {Node: "n2", Name: "db"}: {Node: "n1", Name: "db"}} {
		var l Limiter
		record := func(outage levels.Outage) (hasStart, hasEnd bool) {
			return l.Admit(instant(0), &levels.LogEntry{Kind: levels.LogOutage, Outage: outage}),
				l.Admit(instant(0), &levels.LogEntry{Kind: levels.LogServing, Node: "n1"})
		}
		for i := range 30 {
			if hasStart, hasEnd := record(repeated); hasStart != (i < 20) || hasEnd != hasStart {
				t.Errorf("%v, time %d: start %v, end %v", repeated, i+1, hasStart, hasEnd)
			}
		}
		if hasStart, hasEnd := record(next); !hasStart || !hasEnd {
			t.Errorf("%v: start %v, end %v", next, hasStart, hasEnd)
		}
	}
}
