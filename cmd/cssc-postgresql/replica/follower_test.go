package replica_test

import (
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/cmd/cssc-postgresql/replica"
)

func TestFormerPrimaryFollowsOnlyIfTheNewOneHasItsLastRecord(t *testing.T) {
	t.Parallel()
	source := replica.Source{Term: 2, Position: replica.Position{Timeline: 2, LSN: 300}, Ends: map[uint32]replica.LSN{1: 200}}
	for name, c := range map[string]struct {
		isClean    bool
		checkpoint replica.LSN
		want       replica.Kind
	}{
		"a shutdown before the fork": {true, 199, replica.StartStandby},
		"a shutdown at the fork":     {true, 200, replica.Rewind},
		"a shutdown after the fork":  {true, 201, replica.Rewind},
		"a crash":                    {false, 199, replica.Rewind},
	} {
		last := replica.Position{Timeline: 1, LSN: c.checkpoint}
		d := newDriver(t, "n2", replica.Data{State: replica.DataPrimary, IsClean: c.isClean, Position: last})
		d.finish(replica.Probe, replica.Finished{Source: source})
		if task := d.next(); task.Kind != c.want {
			t.Errorf("%s: task %+v, want one of kind %d", name, task, c.want)
		}
	}
}

func TestStandbyThatAnotherProgramPromotesIsKilled(t *testing.T) {
	t.Parallel()
	d := newDriver(t, "", replica.Data{State: replica.DataStandby})
	d.finish(replica.StartStandby, replica.Finished{})
	d.show(replica.Sample{IsPrimary: true})
	if d.task.Kind != replica.Kill || !strings.Contains(d.task.Reason, "promoted by another program") {
		t.Errorf("task %+v, want a kill", d.task)
	}
}

// show answers the next task, which must be a sample.
func (d *driver) show(sample replica.Sample) {
	d.t.Helper()
	for d.task.Kind == 0 {
		d.now = d.Wake()
		d.step(replica.Tick{})
	}
	if d.task.Kind != replica.Observe {
		d.t.Fatalf("task %+v, want a sample", d.task)
	}
	d.task = replica.Action{}
	d.step(replica.Finished{Kind: replica.Observe, Sample: sample})
}

func TestStandbyRestartsForHigherSettings(t *testing.T) {
	t.Parallel()
	for _, master := range []string{"", "n1"} {
		d := newDriver(t, master, replica.Data{State: replica.DataStandby})
		d.finish(replica.StartStandby, replica.Finished{})
		d.show(replica.Sample{NeedsRestart: true})
		d.finish(replica.Stop, replica.Finished{})
	}
}

func TestOtherDatabaseIsNeitherStartedNorReplaced(t *testing.T) {
	t.Parallel()
	foreign := replica.Data{State: replica.DataForeign}
	for _, master := range []string{"n1", "n2"} {
		d := newDriver(t, master, foreign)
		for range 3 {
			d.finish(replica.Inspect, replica.Finished{Data: foreign})
		}
		if problem := d.Problem(); !strings.Contains(problem, "another database") {
			t.Errorf("under %s: problem %q, want the other database", master, problem)
		}
	}
}

// failStarts lets each start of a standby fail for a minute, and returns their number and the first repair.
func (d *driver) failStarts(data replica.Data, start replica.Finished, exit replica.Exited) (starts int, repair replica.Action) {
	for end := d.now + time.Minute; d.now < end; {
		switch task := d.next(); task.Kind {
		case replica.StartStandby:
			starts++
			if start.Failure == "" {
				d.step(exit)
			}
			d.finish(task.Kind, start)
		case replica.Inspect, replica.Probe:
			d.finish(task.Kind, replica.Finished{Data: data, Source: replica.Source{Term: 2, Position: at(2, 900), Ends: ends{1: 100}}})
		default:
			return starts, task
		}
	}

	return starts, replica.Action{}
}

func TestStandbyIsCopiedOnlyIfItsRecoveryKeepsFailing(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		start          replica.Finished
		exit           replica.Exited
		isAsynchronous bool
		want           replica.Kind
	}{
		"in the recovery":     {want: replica.Copy},
		"asynchronous":        {isAsynchronous: true, want: replica.Copy},
		"before the recovery": {exit: replica.Exited{IsBeforeRecovery: true}},
		"in the preparation":  {start: replica.Finished{Failure: "syntax error"}},
	} {
		data := replica.Data{State: replica.DataStandby, Position: at(1, 50), Origin: replica.Origin{IsAsynchronous: c.isAsynchronous}}
		starts, task := newDriver(t, "n2", data).failStarts(data, c.start, c.exit)
		if task.Kind != c.want || task.Keep != c.isAsynchronous || starts < 4 {
			t.Errorf("%s: task %+v after %d starts, want one of kind %d", name, task, starts, c.want)
		}
	}
}

func TestRepairThatDoesNotHelpIsFollowedByACopy(t *testing.T) {
	t.Parallel()
	data := replica.Data{State: replica.DataPrimary, Position: at(1, 100)}
	source := replica.Source{Term: 2, Position: at(2, 900), Ends: ends{1: 90}}
	for failure, rewinds := range map[string]int{"": 1, "no access": 4} {
		d := newDriver(t, "n2", data)
		for range rewinds {
			d.finish(replica.Probe, replica.Finished{Source: source})
			d.finish(replica.Rewind, replica.Finished{Failure: failure})
			d.finish(replica.Inspect, replica.Finished{Data: data})
		}
		d.finish(replica.Probe, replica.Finished{Source: source})
		if task := d.next(); task.Kind != replica.Copy || task.Keep || task.Fork != at(1, 90) || task.Timeline != 2 {
			t.Errorf("after %d rewinds: task %+v, want a copy", rewinds, task)
		}
	}
}
