package eventlog

import (
	"fmt"
	"testing"

	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

func TestEntriesOfActions(t *testing.T) {
	t.Parallel()
	type operation = levels.OperationView
	started := func(o operation) machine.Action { return machine.ReportOperationStarted{Operation: o} }
	finished := func(o operation) machine.Action { return machine.ReportOperationFinished{Operation: o} }
	for _, c := range []struct {
		action machine.Action
		want   string // kind|by|text
	}{
		{machine.ReportFailed{Participant: levels.Participant{Name: "db.service", Reason: "killed"}}, "failure||db.service has failed on n1: killed"},
		{
			machine.ReportMissed{Callback: levels.MissedCallback{Component: "db", Position: levels.Position{Sequence: levels.Init, Level: 3}, Reason: "late"}},
			"missed-call||db was not called at init level 3 on n1: late",
		},
		{machine.ReportRestart{Unit: "db.service"}, "recovery||n1 restarts db.service in place"},
		{machine.ReportSequenceFinished{Record: levels.RunRecord{LostLease: true}}, "failure||n1 has lost its lease and given up the master role"},
		{started(operation{Kind: levels.OperationSwitchover, To: "n2", By: "ada", Reason: "kernel"}), "operation|ada|switchover from n1 to n2: kernel"},
		{started(operation{Kind: levels.OperationSwitchover, By: levels.ByFailedMember}), "operation|cssc|switchover from n1"},
		{started(operation{Kind: levels.OperationDisqualify, By: "ada"}), "operation|ada|lock of n1"},
		{started(operation{Kind: levels.OperationQualify, By: "ada"}), "operation|ada|unlock of n1"},
		{started(operation{Kind: levels.OperationShutdown, Mode: levels.ModeReboot, By: "ada"}), "operation|ada|shutdown of n1 (reboot)"},
		{started(operation{Kind: levels.OperationClusterShutdown, By: "ada"}), "operation|ada|shutdown of all nodes"},
		{started(operation{Kind: levels.OperationRollingReboot, By: "ada"}), "operation|ada|reboot of all nodes in turn"},
		{
			finished(operation{Kind: levels.OperationSwitchover, Result: levels.ResultFailed, Error: "n2 is unhealthy; run: cssc explain"}),
			"operation||switchover from n1 has failed: n2 is unhealthy",
		},
		{finished(operation{Kind: levels.OperationSwitchover, Result: levels.ResultDone}), ""},
		{machine.ReportSequenceFinished{}, ""},
		{machine.StartUnits{}, ""},
	} {
		got := ""
		if entry, exists := OfAction("n1", c.action); exists {
			got = fmt.Sprintf("%s|%s|%s", entry.Kind, entry.By, entry.Text)
		}
		if got != c.want {
			t.Errorf("%T: got %q, want %q", c.action, got, c.want)
		}
	}
}

func TestEntriesOfConfigurationsNameNoValues(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		reason  string
		changes []string
		want    string
	}{
		{"", nil, "configuration 7"},
		{"new probe", []string{"check.web.http: a → http://ada:secret@web/"}, "configuration 7: new probe (check.web.http)"},
		{"", []string{"a: 1 → 2", "b: 1 → 2", "c: 1 → 2", "d: 1 → 2"}, "configuration 7 (a, b, 2 more)"},
		{"service stop web.service", []string{"service web.service is stopped"}, "configuration 7: service stop web.service"},
	} {
		if got := OfConfiguration(7, "ada", c.reason, c.changes); got.Text != c.want || got.By != "ada" || got.Generation != 7 {
			t.Errorf("got %+v, want %q by ada", got, c.want)
		}
	}
}

func TestAdoptedConfigurationHasNoUser(t *testing.T) {
	t.Parallel()
	got := OfAdoption(1)
	if got.By != "" || got.Text != "configuration 1: taken from the files of the nodes" {
		t.Errorf("got %+v", got)
	}
}

func TestStartTellsHowTheLastBootEnded(t *testing.T) {
	t.Parallel()
	const started, booted = "the agent of n1 has started", "n1 has booted"
	const crashed = booted + "; it had gone down without leaving the cluster, as in a power cut, a reset or a crash"
	type log = []levels.LogEntry // the newest first
	boot, hasLeft := levels.LogEntry{Kind: levels.LogBoot, Node: "n1"}, levels.LogEntry{Kind: levels.LogNodeLeft, Node: "n1"}
	for name, c := range map[string]struct {
		isSameBoot bool
		earlier    log
		want       string
	}{
		"first start":       {false, nil, started},
		"restart":           {true, log{boot}, started},
		"reboot":            {false, log{{Kind: levels.LogFailure, Node: "n1"}, hasLeft, boot}, booted},
		"power cut":         {false, log{boot, hasLeft}, crashed},
		"had rejoined":      {false, log{{Kind: levels.LogNodeBack, Node: "n1"}, hasLeft}, crashed},
		"another node left": {false, log{{Kind: levels.LogNodeLeft, Node: "n2"}}, crashed},
	} {
		if got := OfStart("n1", c.isSameBoot, c.earlier).Text; got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
