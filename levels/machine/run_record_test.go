package machine

import (
	"encoding/json"
	"slices"
	"testing"

	"github.com/cssc-ha/cssc/levels"
)

// TestOldRecordsAreReadable reads a history record and a run as older agents wrote them. Fields
// that they did not have must be zero.
func TestOldRecordsAreReadable(t *testing.T) {
	t.Parallel()
	var record levels.RunRecord
	old := `{"run":7,"sequence":"demote","role":"master","term":4,"cause":"lease lost","outcome":"completed",
		"started":5,"ended":9,"levels":[{"level":"last","entered":5,"reached":9,"participants":[]}]}`
	if err := json.Unmarshal([]byte(old), &record); err != nil {
		t.Fatal(err)
	}
	if record.Run != 7 || record.Levels[0].Level != levels.Last || record.Levels[0].Waits != nil || record.To != levels.RoleUnknown ||
		record.OperationKind != levels.OperationUnknown {
		t.Errorf("got the record %+v", record)
	}
	var run RunState
	if err := json.Unmarshal([]byte(`{"number":7,"parts":[{"kind":"member","name":"a.service","stop":true,"busy":true}]}`), &run); err != nil {
		t.Fatal(err)
	}
	if participant := run.Participants[0]; !participant.Stop || !participant.Busy || participant.Name != "a.service" || run.Waits != nil {
		t.Errorf("got the run %+v", run)
	}
}

// TestWaitsAreBounded retries a failing callback many times. The record must keep maxWaits waits,
// the last of which covers the rest.
func TestWaitsAreBounded(t *testing.T) {
	t.Parallel()
	machine := machineAfter(t,
		Registered{levels.Registration{Component: "a", Client: ":1", Position: levels.Position{Sequence: levels.Init, Level: 0}}},
		RoleChanged{Role: levels.RoleMaster, Term: 1, Master: "n1"})
	now := levels.Instant(10)
	step := func(event Event) {
		t.Helper()
		now += 10
		result := machine.Step(now, event)
		if result.Err != nil || machine.Check() != nil {
			t.Fatal(result.Err, machine.Check())
		}
	}
	for range 3 * maxWaits {
		tag := machine.View().Pending[0].Tag
		step(CallbackDone{Tag: tag, Client: ":1", Message: "no"})
		step(RetryRequested{levels.Init})
	}
	waits := machine.Save().Run.Waits
	if len(waits) != maxWaits || waits[maxWaits-1].Until != now {
		t.Errorf("got %d waits, the last %+v, want %d, the last until %d", len(waits), waits[len(waits)-1], maxWaits, now)
	}
}

// TestUnstopped lists the members that a demote continued without. A later attempt on a unit replaces the earlier one, and
// failed callbacks and starts do not count.
func TestUnstopped(t *testing.T) {
	t.Parallel()
	member := func(name string, outcome levels.Outcome, ended levels.Instant) levels.Participant {
		return levels.Participant{Kind: levels.KindMember, Name: name, Stop: true, Outcome: outcome, Ended: ended}
	}
	record := levels.RunRecord{Levels: []levels.LevelRecord{
		{Participants: []levels.Participant{
			member("mount", levels.OutcomePassed, 1), member("slow", levels.OutcomePassed, 1), member("gone", levels.OutcomeDone, 1), member("shared", levels.OutcomeSkipped, 1),
			{Kind: levels.KindCallback, Name: "web", Outcome: levels.OutcomePassed},
			{Kind: levels.KindMember, Name: "job", Outcome: levels.OutcomePassed},
		}},
		{Participants: []levels.Participant{member("mount", levels.OutcomePassed, 2), member("slow", levels.OutcomeAlready, 2), member("late", levels.OutcomeFailed, 2)}},
	}}
	if got := record.Unstopped(); !slices.Equal(got, []string{"late", "mount"}) {
		t.Errorf("got %v, want late and mount", got)
	}
}
