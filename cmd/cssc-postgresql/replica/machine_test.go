package replica_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/cmd/cssc-postgresql/replica"
)

// driver steps one machine through cases that the simulator's model does not have.
type driver struct {
	*replica.Machine

	t    *testing.T
	now  time.Duration
	task replica.Action
}

func newDriver(t *testing.T, master string, data replica.Data) *driver {
	t.Helper()
	config := replica.Config{Mode: replica.Synchronous, StandbyTimeout: 2 * time.Second, HangTimeout: 15 * time.Second}
	d := &driver{Machine: replica.New(config), t: t, now: time.Second}
	d.step(replica.View{
		Self: "n1", Master: master, Term: 2, IsMaster: master == "n1", IsReady: true, Peers: []string{"n2"}, Members: []string{"n1", "n2"},
	})
	d.finish(replica.Inspect, replica.Finished{Data: data})

	return d
}

func (d *driver) step(event replica.Event) {
	if actions := d.Step(d.now, event); len(actions) > 0 {
		d.task = actions[0]
	}
}

// next waits for a task. It lets samples fail as those of a starting server do.
func (d *driver) next() replica.Action {
	for d.task.Kind == 0 || d.task.Kind == replica.Observe {
		if d.task.Kind == 0 {
			d.now = d.Wake()
			d.step(replica.Tick{})
		} else {
			d.task = replica.Action{}
			d.step(replica.Finished{Kind: replica.Observe, Failure: "starting", IsBusy: true})
		}
	}

	return d.task
}

func (d *driver) finish(kind replica.Kind, result replica.Finished) {
	d.t.Helper()
	if task := d.next(); task.Kind != kind {
		d.t.Fatalf("at %v: task %+v, want one of kind %d", d.now, task, kind)
	}
	d.task, result.Kind = replica.Action{}, kind
	d.step(result)
}

func TestMembersLeaveBeforeAnUnprotectedPrimaryStarts(t *testing.T) {
	t.Parallel()
	d := newDriver(t, "n1", replica.Data{State: replica.DataPrimary, Origin: replica.Origin{IsAsynchronous: true}})
	if task := d.next(); !slices.Equal(task.Nodes, []string{"n2"}) {
		t.Errorf("first task %+v, want the removal of n2", task)
	}
	d.finish(replica.Remove, replica.Finished{Failure: "no quorum"})
	d.finish(replica.Remove, replica.Finished{})
	d.finish(replica.StartPrimary, replica.Finished{})
}

func TestStartingStandbyThatIsAheadIsRewound(t *testing.T) {
	t.Parallel()
	ahead := replica.Position{Timeline: 1, LSN: 120}
	source := replica.Source{Term: 2, Position: replica.Position{Timeline: 2, LSN: 200}, Ends: map[uint32]replica.LSN{1: 100}}
	d := newDriver(t, "n2", replica.Data{State: replica.DataStandby, Position: ahead})
	d.finish(replica.StartStandby, replica.Finished{})
	d.finish(replica.Probe, replica.Finished{Source: source})
	source.Local = ahead
	d.finish(replica.Probe, replica.Finished{Source: source})
	d.step(replica.Exited{})
	d.finish(replica.Stop, replica.Finished{})
	d.finish(replica.Inspect, replica.Finished{Data: replica.Data{State: replica.DataStandby, Position: ahead}})
	if task := d.next(); task.Kind != replica.Rewind || task.Fork != (replica.Position{Timeline: 1, LSN: 100}) {
		t.Errorf("task %+v, want a rewind to the fork", task)
	}
}

func TestFailingCopyIsShownAndBacksOff(t *testing.T) {
	t.Parallel()
	missing := replica.Data{State: replica.DataMissing}
	d := newDriver(t, "n2", missing)
	var starts []time.Duration
	for range 7 {
		d.finish(replica.Probe, replica.Finished{Source: replica.Source{Term: 2}})
		starts = append(starts, d.now)
		d.finish(replica.Copy, replica.Finished{Failure: "no space left"})
		d.finish(replica.Inspect, replica.Finished{Data: missing})
		if state := d.Rows()[0].State; !strings.Contains(state, "no space left") {
			t.Errorf("state %q, want the failure of the copy", state)
		}
	}
	for i, seconds := range []float64{2, 4, 8, 16, 32, 32} {
		if got := starts[i+1] - starts[i]; got.Seconds() != seconds {
			t.Errorf("delay %d is %v, want %v s", i, got, seconds)
		}
	}
}

func TestServerThatRefusesIsNotKilled(t *testing.T) {
	t.Parallel()
	d := newDriver(t, "n1", replica.Data{State: replica.DataPrimary})
	d.finish(replica.StartPrimary, replica.Finished{})
	for d.now < time.Minute {
		if d.task.Kind == 0 {
			d.now = d.Wake()
			d.step(replica.Tick{})

			continue
		}
		if d.task.Kind != replica.Observe {
			t.Fatalf("at %v: task %+v, want only samples", d.now, d.task)
		}
		d.task = replica.Action{}
		d.step(replica.Finished{Kind: replica.Observe, Failure: "no entry in pg_hba.conf", IsRefused: true})
	}
	if problem := d.Problem(); !strings.Contains(problem, "no entry in pg_hba.conf") {
		t.Errorf("problem %q, want the refusal", problem)
	}
}

func TestStandbyKeepsItsDataAfterAnAdoption(t *testing.T) {
	t.Parallel()
	at := replica.Position{Timeline: 1, LSN: 100}
	d := newDriver(t, "n2", replica.Data{State: replica.DataPrimary, IsClean: true, Position: at})
	d.finish(replica.Probe, replica.Finished{Source: replica.Source{Term: 2, Position: at, Origin: replica.Origin{Adoption: "abcde"}}})
	if task := d.next(); task.Kind != replica.Copy || !task.Keep || task.Settings.Origin.Adoption != "abcde" {
		t.Errorf("task %+v, want a copy that keeps the data and inherits the adoption", task)
	}
}

// callHealthyPrimary lets each task succeed until the call is answered, and returns its failure. The standby n2 has the log up to
// confirmed, and the record of the shutdown begins at 200.
func (d *driver) callHealthyPrimary(call replica.Call, confirmed replica.LSN) string {
	events := []replica.Event{replica.Called{Call: call, Term: 2}}
	if d.task.Kind != 0 {
		events, d.task = append(events, replica.Finished{Kind: d.task.Kind}), replica.Action{}
	}
	for failure, isAnswered := "", false; ; events = events[1:] {
		if len(events) == 0 && isAnswered {
			return failure
		}
		if len(events) == 0 {
			d.now, events = d.Wake(), append(events, replica.Tick{})
		}
		for _, action := range d.Step(d.now, events[0]) {
			result := replica.Finished{
				Kind: action.Kind, Position: confirmed,
				Data:   replica.Data{State: replica.DataPrimary, IsClean: true, Position: replica.Position{Timeline: 1, LSN: 200}},
				Sample: replica.Sample{IsPrimary: true, Position: 100, Standbys: map[string]replica.Standby{"n2": {Flushed: 100, Replayed: 100}}},
			}
			switch action.Kind {
			case replica.Answer:
				failure, isAnswered = action.Failure, true

				continue
			case replica.Barrier:
				result.Position = 100
			case replica.Stop:
				events = append(events, replica.Exited{})
			}
			events = append(events, result)
		}
	}
}

func TestSynchronousHandoverNeedsTheLastRecord(t *testing.T) {
	t.Parallel()
	for confirmed, want := range map[replica.LSN]bool{100: false, 300: true} {
		d := newDriver(t, "n1", replica.Data{State: replica.DataPrimary})
		d.step(replica.View{
			Self: "n1", Master: "n1", Term: 2, IsMaster: true, IsReady: true, Peers: []string{"n2"}, Members: []string{"n1", "n2"}, Successor: "n2",
		})
		failure := d.callHealthyPrimary(replica.CallPromote, confirmed) + d.callHealthyPrimary(replica.CallPrepare, confirmed)
		if failure != "" {
			t.Fatal(failure)
		}
		if failure := d.callHealthyPrimary(replica.CallDemote, confirmed); (failure == "") != want {
			t.Errorf("with the log up to %d: the failure is %q", confirmed, failure)
		}
	}
}

func TestLostSetIsReplacedOnlyOnAnOperatorsWord(t *testing.T) {
	t.Parallel()
	starts := map[replica.DataState]replica.Kind{replica.DataPrimary: replica.StartPrimary, replica.DataStandby: replica.StartStandby}
	for state, start := range starts {
		d := &driver{Machine: replica.New(replica.Config{HangTimeout: time.Minute}), t: t, now: time.Second}
		view, found := replica.View{Self: "n1", Master: "n1", Term: 2, IsMaster: true, IsReady: true}, replica.Data{State: state}
		d.step(view)
		d.finish(replica.Inspect, replica.Finished{Data: found})
		d.now = d.Wake()
		if d.step(replica.Tick{}); d.task.Kind != 0 || !strings.Contains(d.Problem(), "--last-resort") {
			t.Fatalf("task %+v and problem %q, want only the way out", d.task, d.Problem())
		}
		view.IsDataChosen, view.Members = true, []string{"n2"}
		if d.step(view); d.task.Kind != 0 {
			t.Fatalf("task %+v beside a set that lacks this node", d.task)
		}
		view.Members = nil
		if d.step(view); d.task.Kind != replica.Adopt || d.task.MustBranch != (state == replica.DataPrimary) {
			t.Fatalf("task %+v, want an adoption", d.task)
		}
		d.finish(replica.Adopt, replica.Finished{})
		view.Members = []string{"n1"}
		d.step(view)
		d.finish(replica.Inspect, replica.Finished{Data: found})
		d.finish(start, replica.Finished{})
	}
}

func TestPrimaryOfAFormerVoterKeepsItsData(t *testing.T) {
	t.Parallel()
	source := replica.Source{Term: 2, Position: replica.Position{Timeline: 2, LSN: 300}, Ends: map[uint32]replica.LSN{1: 200}}
	data := replica.Data{State: replica.DataPrimary, IsClean: true, Position: replica.Position{Timeline: 1, LSN: 100}, Voter: "old"}
	for voter, want := range map[string]bool{"old": false, "": false, "new": true} {
		d := newDriver(t, "n2", data)
		d.step(replica.View{Self: "n1", Master: "n2", Term: 2})
		d.finish(replica.Probe, replica.Finished{Source: source})
		d.step(replica.View{Self: "n1", Master: "n2", Term: 2, Members: []string{"n2"}, Voter: voter})
		d.finish(replica.Probe, replica.Finished{Source: source})
		if task := d.next(); task.Keep != want {
			t.Errorf("as the voter %q: task %+v", voter, task)
		}
	}
}

func TestSilentPrimaryIsNoFaultOfTheStandby(t *testing.T) {
	t.Parallel()
	d := newDriver(t, "n2", replica.Data{State: replica.DataPrimary})
	d.finish(replica.Probe, replica.Finished{Failure: "timeout"})
	for master, want := range map[string]string{"n2": "waiting for the primary on n2: timeout", "": "waiting for a primary"} {
		if d.step(replica.View{Self: "n1", Master: master, Term: 2}); d.Rows()[0].State != want {
			t.Errorf("state %q, want %q", d.Rows()[0].State, want)
		}
	}
}
