package levels

import (
	"encoding/json"
	"slices"
	"testing"
)

// TestOldRecordsAreReadable reads a history record and a run as older agents wrote them. Fields
// that they did not have must be zero.
func TestOldRecordsAreReadable(t *testing.T) {
	t.Parallel()
	var record RunRecord
	old := `{"run":7,"sequence":"demote","role":"master","term":4,"cause":"lease lost","outcome":"completed",
		"started":5,"ended":9,"levels":[{"level":"last","entered":5,"reached":9,"participants":[]}]}`
	if err := json.Unmarshal([]byte(old), &record); err != nil {
		t.Fatal(err)
	}
	if record.Run != 7 || record.Levels[0].Level != Last || record.Levels[0].Waits != nil || record.To != RoleUnknown ||
		record.OperationKind != OperationUnknown {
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
		Registered{Registration{Component: "a", Client: ":1", Position: Position{Init, 0}}},
		RoleChanged{Role: RoleMaster, Term: 1, Master: "n1"})
	now := Instant(10)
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
		step(RetryRequested{Init})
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
	member := func(name string, outcome Outcome, ended Instant) Participant {
		return Participant{Kind: KindMember, Name: name, Stop: true, Outcome: outcome, Ended: ended}
	}
	record := RunRecord{Levels: []LevelRecord{
		{Participants: []Participant{
			member("mount", OutcomePassed, 1), member("slow", OutcomePassed, 1), member("gone", OutcomeDone, 1), member("shared", OutcomeSkipped, 1),
			{Kind: KindCallback, Name: "web", Outcome: OutcomePassed},
			{Kind: KindMember, Name: "job", Outcome: OutcomePassed},
		}},
		{Participants: []Participant{member("mount", OutcomePassed, 2), member("slow", OutcomeAlready, 2), member("late", OutcomeFailed, 2)}},
	}}
	if got := record.Unstopped(); !slices.Equal(got, []string{"late", "mount"}) {
		t.Errorf("got %v, want late and mount", got)
	}
}
