package machine

import (
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/recovery"
)

// busyMachine returns a machine during init, with a callback and a member in progress.
func busyMachine(t *testing.T) *Machine {
	t.Helper()

	return machineAfter(t,
		MembersObserved{Members: map[levels.Target][]string{{Group: "init", Level: 1}: {"m.service"}}},
		Registered{levels.Registration{Component: "a", Client: ":1", Position: levels.Position{Sequence: levels.Init, Level: 0}}},
		Registered{levels.Registration{Component: "b", Client: ":2", Position: levels.Position{Sequence: levels.Init, Level: 1}}},
		CancellationSubscribed{":1"}, CancellationSubscribed{":2"},
		RoleChanged{Role: levels.RoleMaster, Term: 1, Master: "n1"},
		CallbackDone{Tag: 100, Client: ":1", OK: true},
	)
}

// machineAfter returns a machine that has accepted the events.
func machineAfter(t *testing.T, events ...Event) *Machine {
	t.Helper()
	machine := New(Options{Config: DefaultConfig("n1"), FirstTag: 100, Qualified: true})
	for _, event := range events {
		if result := machine.Step(levels.Instant(time.Second), event); result.Err != nil {
			t.Fatal(result.Err)
		}
	}

	return machine
}

// TestRestoreNamesBrokenInvariant damages a snapshot in one place per case. Every invariant must
// have such a case.
func TestRestoreNamesBrokenInvariant(t *testing.T) {
	t.Parallel()
	shutdown := OperationRequested{Kind: levels.OperationShutdown, By: "uid 0"}
	master := RoleChanged{Role: levels.RoleMaster, Term: 1, Master: "n1"}
	cases := []struct {
		name   string
		events []Event // applied to busyMachine before the damage
		damage func(*Snapshot)
	}{
		{"role-qualified", nil, func(s *Snapshot) { s.Qualified = false }},
		{"level-in-range", nil, func(s *Snapshot) { s.Run.Index = 12 }},
		{"level-in-range", nil, func(s *Snapshot) { s.Run.Index = -1 }},
		{"level-order", nil, func(s *Snapshot) { s.Run.Levels[0].Level = 5 }},
		{"level-order", nil, func(s *Snapshot) { s.Run.Levels = append(s.Run.Levels, s.Run.Levels[0]) }},
		{"level-order", nil, func(s *Snapshot) { s.Run.Levels[0].Reached = 0 }},
		{"init-reached", nil, func(s *Snapshot) { s.Reached = 4 }},
		{"init-reached", nil, func(s *Snapshot) { s.ReachedAny = false }},
		{"answer-once", nil, func(s *Snapshot) { s.Run.Participants[0].Outcome = levels.OutcomeDone }},
		{"answer-once", nil, func(s *Snapshot) { s.Run.Participants[1].Tag = 100 }},
		{"closed-after-cancel", nil, func(s *Snapshot) { s.Run.Phase, s.Run.CancelOutcome = levels.PhaseCancelling, outcomeCanceled }},
		{"tag-valid", nil, func(s *Snapshot) { s.Run.Participants[0].Tag = 999 }},
		{"tag-valid", nil, func(s *Snapshot) { s.Run.Participants[0].Tag = 7 }},
		{"tag-valid", nil, func(s *Snapshot) {
			twice := s.Run.Participants[0]
			twice.Name = "c"
			s.Run.Participants = append(s.Run.Participants, twice)
		}},
		{"busy-ends", nil, func(s *Snapshot) { s.Run.Participants[0].Busy = false }},
		{"busy-ends", nil, func(s *Snapshot) { s.Run.Participants[1].Task, s.Run.Participants[1].Deadline = 0, 0 }},
		{"task-known", nil, func(s *Snapshot) { s.Run.Tasks = nil }},
		{"task-valid", nil, func(s *Snapshot) { s.NextTask = 1 }},
		{"task-valid", nil, func(s *Snapshot) { s.Run.Tasks = append(s.Run.Tasks, s.Run.Tasks[0]) }},
		{"held-failed", nil, func(s *Snapshot) { s.Run.Phase = levels.PhaseHeld }},
		{"cancel-outcome", nil, func(s *Snapshot) { s.Run.CancelOutcome = outcomeFailed }},
		{"cancel-outcome", []Event{shutdown}, func(s *Snapshot) { s.Run.CancelOutcome = "" }},
		{"phase-valid", nil, func(s *Snapshot) { s.Run.Phase = levels.PhaseUnknown }},
		{"phase-valid", nil, func(s *Snapshot) { s.Run.Phase = levels.PhaseFinished }},
		{"waits-order", nil, func(s *Snapshot) { s.Run.Waits = []levels.Wait{{Phase: levels.PhaseHeld, Since: 5}} }},
		{"waits-order", nil, func(s *Snapshot) { s.Run.Waits = []levels.Wait{{Phase: levels.PhaseHeld, Since: 5, Until: 5}} }},
		{"waits-order", nil, func(s *Snapshot) {
			s.Run.Waits = []levels.Wait{{Phase: levels.PhaseHeld, Since: 5, Until: 9}, {Phase: levels.PhaseHeld, Since: 8, Until: 12}}
		}},
		{"run-state", nil, func(s *Snapshot) { s.State = levels.StateUp }},
		{"run-state", nil, func(s *Snapshot) { s.Run.Sequence = levels.SequenceUnknown }},
		{"run-valid", nil, func(s *Snapshot) { s.NextRun = 1 }},
		{"release-alone", nil, func(s *Snapshot) { s.Release = &RoleRelease{Deadline: 1} }},
		{"operation-state", nil, func(s *Snapshot) { s.State = levels.StateShuttingDown }},
		{"operation-state", []Event{shutdown}, func(s *Snapshot) { s.Operation = nil }},
		{"operation-valid", []Event{shutdown}, func(s *Snapshot) { s.NextOperation = 1 }},
		{"successor-wait", []Event{shutdown}, func(s *Snapshot) { s.Operation.SuccessorWait = &SuccessorWait{Role: levels.RoleMaster, Until: 1} }},
		{"successor-wait", []Event{shutdown}, func(s *Snapshot) {
			s.Operation.Released, s.Operation.SuccessorWait = true, &SuccessorWait{Role: levels.RoleMaster}
		}},
		{"backoff-ends", nil, func(s *Snapshot) { s.Failures = []recovery.Failure{{Kind: "promote", Count: 1, IsBarring: true}} }},
		{"leave-state", nil, func(s *Snapshot) { s.Leave = &LeaveCluster{Mode: levels.ModeReboot} }},
		{"leave-state", nil, func(s *Snapshot) { s.State = levels.StateDown }},
		{"ready-state", nil, func(s *Snapshot) { s.Ready = true }},
		{"registration-order", nil, func(s *Snapshot) { s.Registrations[0].ID = 2 }},
		{"registration-order", nil, func(s *Snapshot) { s.NextRegistration = 2 }},
		{"registration-order", nil, func(s *Snapshot) {
			s.Registrations[1].Component, s.Registrations[1].Position = "a", s.Registrations[0].Position
		}},
		{"registration-complete", nil, func(s *Snapshot) { s.Registrations[0].Client = "" }},
		{"registration-complete", nil, func(s *Snapshot) { s.Registrations[0].Position.Sequence = 77 }},
		{"follower-registered", nil, func(s *Snapshot) { s.Followers = []follower{{ID: s.Registrations[0].ID}} }},
		{"subscriber-order", nil, func(s *Snapshot) { slices.Reverse(s.CancelSubscribers) }},
		{"active-lasting", nil, func(s *Snapshot) {
			s.ActiveTargets = append(s.ActiveTargets, levels.Target{Group: "promote", Level: 1})
		}},
		{"lost-active", nil, func(s *Snapshot) { s.Lost = []levels.Target{{Group: "vice", Level: 3}} }},
		{"lost-active", nil, func(s *Snapshot) { s.Started = []levels.Target{{Group: "vice", Level: 3}} }},
	}
	tried := map[string]bool{"index-current": true} // see TestCheckFindsWrongIndex
	for _, c := range cases {
		tried[c.name] = true
		machine := busyMachine(t)
		for _, event := range c.events {
			machine.Step(levels.Instant(time.Second), event)
		}
		snapshot := machine.Save()
		if _, err := Restore(Config{}, snapshot); err != nil {
			t.Fatalf("%s: invalid before the damage: %v", c.name, err)
		}
		c.damage(&snapshot)
		machine, err := Restore(Config{}, snapshot)
		if err == nil || !strings.Contains(err.Error(), "invariant "+c.name+" ") {
			t.Errorf("%s: got %v, %v", c.name, machine, err)
		}
	}
	machineAfter(t, master)
	for _, name := range invariantNames(t) {
		if !tried[name] {
			t.Errorf("no case damages %s", name)
		}
	}
}

// invariantNames reads the names of all invariants from the source.
func invariantNames(t *testing.T) []string {
	t.Helper()
	source, err := os.ReadFile("machine_invariant.go")
	if err != nil {
		t.Fatal(err)
	}
	var names []string
	for _, match := range regexp.MustCompile(`test\("([a-z-]+)"`).FindAllStringSubmatch(string(source), -1) {
		names = append(names, match[1])
		if !strings.Contains(string(source), "//\t"+match[1]+" ") {
			t.Errorf("the doc of Check does not explain %s", match[1])
		}
	}
	if len(names) < 20 {
		t.Fatalf("found only %q", names)
	}

	return names
}

// TestCheckFindsWrongIndex damages one derived map per case.
func TestCheckFindsWrongIndex(t *testing.T) {
	t.Parallel()
	for name, damage := range map[string]func(*Machine){
		"busy":         func(m *Machine) { m.busyCount++ },
		"tag":          func(m *Machine) { clear(m.byTag) },
		"task":         func(m *Machine) { clear(m.byTask) },
		"registration": func(m *Machine) { m.callbacks.byKey[registrationKey{component: "x"}] = 1 },
	} {
		machine := busyMachine(t)
		if err := machine.Check(); err != nil {
			t.Fatal(err)
		}
		damage(machine)
		if err := machine.Check(); err == nil || !strings.Contains(err.Error(), "index-current") {
			t.Errorf("%s: got %v, want index-current", name, err)
		}
	}
}

// TestSaveAndViewReturnCopies checks that later steps do not change a snapshot or a view.
func TestSaveAndViewReturnCopies(t *testing.T) {
	t.Parallel()
	machine := busyMachine(t)
	snapshot, view := machine.Save(), machine.View()
	twin, err := Restore(Config{}, snapshot)
	if err != nil {
		t.Fatal(err)
	}
	before := twin.Describe()
	machine.Step(levels.Instant(time.Minute), CallbackDone{Tag: 101, Client: ":2", Message: "no"})
	machine.Step(levels.Instant(time.Minute), OperationRequested{Kind: levels.OperationShutdown, By: "uid 0"})
	machine.Step(levels.Instant(time.Minute), BusLost{})
	again, err := Restore(Config{}, snapshot)
	if err != nil {
		t.Fatal(err)
	}
	if got := again.Describe(); got != before || twin.Describe() != before {
		t.Errorf("the snapshot has changed:\n got %s\nwant %s", got, before)
	}
	if view.Run.Participants[0].Outcome != levels.OutcomeRunning || len(view.Registrations) != 2 {
		t.Errorf("the view has changed: %+v", view)
	}
}

// TestClientsAndStartedTargets checks both lists before and after events that change them.
func TestClientsAndStartedTargets(t *testing.T) {
	t.Parallel()
	machine := busyMachine(t)
	if got := machine.Clients(); !slices.Equal(got, []levels.ClientID{":1", ":2"}) {
		t.Errorf("got clients %q", got)
	}
	if got := machine.StartedTargets(); len(got) != 0 {
		t.Errorf("got the started targets %v, want none", got)
	}
	machine.Step(levels.Instant(time.Second), TaskFinished{Task: 1, Members: []levels.Member{{Unit: "m.service", Outcome: levels.OutcomeDone}}})
	if got := machine.StartedTargets(); !slices.Equal(got, []levels.Target{{Group: "init", Level: 1}}) {
		t.Errorf("got the started targets %v, want init-1", got)
	}
	machine.Step(levels.Instant(time.Second), BusLost{})
	if got := machine.Clients(); len(got) != 0 {
		t.Errorf("got clients %q after the bus was lost, want none", got)
	}
}

// TestViewSummaryEqualsViewWithoutLists compares both views of several machines.
func TestViewSummaryEqualsViewWithoutLists(t *testing.T) {
	t.Parallel()
	for name, machine := range map[string]*Machine{
		"busy":    busyMachine(t),
		"new":     machineAfter(t),
		"syncing": machineAfter(t, RoleChanged{Role: levels.RoleMaster, Term: 1, Master: "n1"}, MembersObserved{Members: map[levels.Target][]string{{Group: "init"}: {"a.service"}}}, SyncRequested{}),
	} {
		view, summary := machine.View(), machine.ViewSummary()
		if syncing := name == "syncing"; view.Syncing != syncing {
			t.Errorf("%s: got syncing %t", name, view.Syncing)
		}
		view.Registrations, view.Members, view.Pending = []levels.Registration{}, []levels.MemberView{}, []levels.InvocationView{}
		if view.Run != nil {
			view.Run.Participants = []levels.Participant{}
		}
		if !reflect.DeepEqual(view, summary) {
			t.Errorf("%s: got %+v, want %+v", name, summary, view)
		}
	}
}
