package machine

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/levels"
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
	running := []levels.Member{{Unit: "a.service", Outcome: levels.OutcomeDone}}
	snapshot := machineAfter(t,
		MembersObserved{Members: map[levels.Target][]string{levels.RoleTarget(levels.RoleMaster, 0): {"a.service"}}},
		RoleChanged{Role: levels.RoleMaster, Term: 1, Master: "n1"},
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
	now, start := levels.Instant(time.Minute), snapshot.NextTask
	if actions := machine.Step(now, Ticked{}).Actions; len(actions) > 0 {
		t.Errorf("got %+v for a unit that must stay stopped", actions)
	}
	machine.Step(now, TaskFinished{Task: start, Members: running})
	actions := machine.Step(now, RoleChanged{Role: levels.RoleSpare, Term: 2, Master: "n2"}).Actions
	var stops []levels.TaskID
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
