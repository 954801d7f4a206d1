package machine

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/recovery"
)

// TestPackedFaultsMayBeCut checks that every prefix that gossip may carry keeps the number of faults and invents no name.
func TestPackedFaultsMayBeCut(t *testing.T) {
	t.Parallel()
	faults := []levels.Fault{
		{Kind: levels.FaultCheck, Name: "link:eth0", Text: "no carrier"},
		{Kind: levels.FaultUnit, Name: "a b.service", Text: "x|y\nz"},
		{Kind: levels.FaultPromote, Name: "master", Text: strings.Repeat("e", 300)},
	}
	packed := levels.PackFaults(faults)
	if got := packed.Unpack(); len(packed) != levels.MaxPackedFaults || got[0] != faults[0] || got[1].Text != "x?y?z" || !strings.HasSuffix(got[2].Text, "e...") {
		t.Errorf("got %q from %d bytes", got, len(packed))
	}
	for end := 1; end <= len(packed); end++ {
		if got := packed[:end].Unpack(); !slices.EqualFunc(got, faults, func(a, b levels.Fault) bool { return a == levels.Fault{} || a.Name == b.Name }) {
			t.Errorf("%q gives %q", packed[:end], got)
		}
	}
	for text, want := range map[levels.PackedFaults]int{levels.PackFaults(nil): 0, "-1|": 0, "x": 0, "99999|check a|": levels.MaxFaults} {
		if got := text.Unpack(); len(got) != want {
			t.Errorf("%q gives %d faults, want %d", text, len(got), want)
		}
	}
}

func TestUnitKeepsFailingFromItsThirdRestart(t *testing.T) {
	t.Parallel()
	requireKeepsFailing(t, nil)
	requireKeepsFailing(t, []string{"a.service"})
}

func requireKeepsFailing(t *testing.T, newServices []string) {
	t.Helper()
	const unit, lasts, vainRestarts = "a.service", 6 * time.Second, 3
	running := []levels.Member{{Unit: unit, Outcome: levels.OutcomeDone}}
	config := DefaultConfig("n1")
	config.OnMemberFailure = map[levels.Role]recovery.FailureAction{levels.RoleMaster: recovery.FailureRestart}
	machine := machineAfter(t, Configured{Config: config}, MembersObserved{Members: map[levels.Target][]string{levels.ReadyTarget(): {unit}}},
		RoleChanged{Role: levels.RoleMaster, Term: 1, Master: "n1"}, TaskFinished{Task: 1, Members: running}, PeersObserved{},
		NewServicesObserved{Units: newServices})
	now := levels.Instant(time.Second)
	for restarts := 1; restarts <= vainRestarts; restarts++ {
		now = now.Add(lasts)
		for _, action := range machine.Step(now, MembersEnded{Members: []levels.Member{{Unit: unit, Outcome: levels.OutcomeFailed}}}).Actions {
			if start, isStart := action.(StartUnits); isStart {
				machine.Step(now, TaskFinished{Task: start.Task, Members: running})
			}
		}
		if got, _ := machine.KeepsFailing(now.Add(lasts)); (got == unit) != (restarts == vainRestarts) {
			t.Errorf("after %d restarts: got %q\n%s", restarts, got, machine.Describe())
		}
	}
	if got, _ := machine.KeepsFailing(now.Add(2 * lasts)); got != "" {
		t.Errorf("got %q for a unit that has recovered", got)
	}
}

func TestStartsThatAStopHasPreventedAreNoFailures(t *testing.T) {
	t.Parallel()
	const unit = "a.service"
	for need, want := range map[string]string{"db.service": "", "": unit} {
		running := []levels.Member{{Unit: unit, Outcome: levels.OutcomeDone}}
		config := DefaultConfig("n1")
		config.OnMemberFailure = map[levels.Role]recovery.FailureAction{levels.RoleMaster: recovery.FailureRestart}
		machine := machineAfter(t, Configured{Config: config}, MembersObserved{Members: map[levels.Target][]string{levels.ReadyTarget(): {unit}}},
			RoleChanged{Role: levels.RoleMaster, Term: 1, Master: "n1"}, TaskFinished{Task: 1, Members: running}, PeersObserved{})
		now, failed := levels.Instant(time.Second), []levels.Member{{Unit: unit, Outcome: levels.OutcomeFailed, StoppedNeed: need}}
		for _, result := range [][]levels.Member{failed, failed, failed, running, running} {
			now = now.Add(20 * time.Second)
			for _, action := range machine.Step(now, MembersEnded{Members: []levels.Member{{Unit: unit, Outcome: levels.OutcomeFailed}}}).Actions {
				if start, isStart := action.(StartUnits); isStart {
					machine.Step(now, TaskFinished{Task: start.Task, Members: result})
				}
			}
		}
		if got, _ := machine.KeepsFailing(now); got != want {
			t.Errorf("with the stopped need %q: got %q\n%s", need, got, machine.Describe())
		}
	}
}
