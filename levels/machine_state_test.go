package levels

import (
	"encoding/json"
	"strings"
	"testing"
	"time"
)

// TestSnapshotHasWhatRelease07Needs checks the fields without which 0.7 would resume by the rules of an earlier release.
func TestSnapshotHasWhatRelease07Needs(t *testing.T) {
	t.Parallel()
	text, err := json.Marshal(New(Options{}).Save())
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{`"TracksCallbacks":true`, `"KeepsStops":true`, `"recovery":{`} {
		if !strings.Contains(string(text), want) {
			t.Errorf("%s is missing in %s", want, text)
		}
	}
}

// TestReplayOfRelease07KeepsTheTaskNumbers replays an agent with keep_stopped_units = false, which has started a stopped unit. This
// machine leaves the unit alone, and must still match the results of the later tasks.
func TestReplayOfRelease07KeepsTheTaskNumbers(t *testing.T) {
	t.Parallel()
	running := []Member{{Unit: "a.service", Outcome: OutcomeDone}}
	snapshot := machineAfter(t,
		MembersObserved{Members: map[Target][]string{RoleTarget(RoleMaster, 0): {"a.service"}}},
		RoleChanged{Role: RoleMaster, Term: 1, Master: "n1"},
		TaskFinished{Task: 1, Members: running},
		MembersEnded{Members: running}).Save()
	saved := `{"config":{"Compat":["delay_moves"],"TracksCallbacks":true,"Recovery":{"KeepsPolicies":true,"HasStopTimeout":true}},
		"recovery":{"restarts":[{"unit":"a.service","attempts":0,"at":0,"stopped":true,"start_at":21000000000}]}}`
	if err := json.Unmarshal([]byte(saved), &snapshot); err != nil {
		t.Fatal(err)
	}
	machine, err := Restore(Config{}, snapshot)
	if err != nil {
		t.Fatal(err)
	}
	now, start := Instant(time.Minute), snapshot.NextTask
	if actions := machine.Step(now, Ticked{}).Actions; len(actions) > 0 {
		t.Errorf("got %+v for a unit that must stay stopped", actions)
	}
	machine.Step(now, TaskFinished{Task: start, Members: running})
	actions := machine.Step(now, RoleChanged{Role: RoleSpare, Term: 2, Master: "n2"}).Actions
	var stops []TaskID
	for _, action := range actions {
		if stop, isStop := action.(StopUnits); isStop {
			stops = append(stops, stop.Task)
		}
	}
	if len(stops) == 0 || stops[0] != start+1 {
		t.Errorf("got %+v, want a stop as task %d", actions, start+1)
	}
	if err := machine.Check(); err != nil {
		t.Error(err)
	}
}
