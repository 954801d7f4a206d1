package replica_test

import (
	"testing"
	"time"

	"github.com/cssc-ha/cssc/cmd/cssc-postgresql/replica"
)

type ends = map[uint32]replica.LSN

func at(timeline uint32, lsn replica.LSN) replica.Position {
	return replica.Position{Timeline: timeline, LSN: lsn}
}

func TestCopyDeletesOnlyWhatThePrimaryHas(t *testing.T) {
	t.Parallel()
	const missing, primary = replica.DataMissing, replica.DataPrimary
	asynchronous := replica.Origin{IsAsynchronous: true}
	for name, c := range map[string]struct {
		data replica.Data
		keep bool
	}{
		"standby":                       {replica.Data{State: missing, Position: at(3, 250), Ends: ends{1: 100, 2: 200}}, false},
		"standby of an ancestor":        {replica.Data{State: missing, Position: at(2, 150), Ends: ends{1: 100}}, false},
		"asynchronous standby":          {replica.Data{State: missing, Position: at(3, 250), Origin: asynchronous}, false},
		"asynchronous, of an ancestor":  {replica.Data{State: missing, Position: at(2, 150), Origin: asynchronous}, true},
		"other adoption":                {replica.Data{State: missing, Origin: replica.Origin{Adoption: "abcde"}}, true},
		"other timeline":                {replica.Data{State: missing, Position: at(4, 250)}, true},
		"interrupted":                   {replica.Data{State: missing, KeepReason: "an earlier reason"}, true},
		"same number, other fork":       {replica.Data{State: primary, IsClean: true, Position: at(2, 150), Ends: ends{1: 90}}, true},
		"same number, promoted by hand": {replica.Data{State: primary, IsClean: true, Position: at(2, 150), KeepReason: "by hand"}, true},
		"same timeline, other primary":  {replica.Data{State: primary, Position: at(3, 250), Ends: ends{1: 100, 2: 200}}, true},
	} {
		d := newDriver(t, "n2", c.data)
		d.finish(replica.Probe, replica.Finished{Source: replica.Source{Term: 2, Position: at(3, 300), Ends: ends{1: 100, 2: 200}}})
		if task := d.next(); task.Kind != replica.Copy || task.Keep != c.keep {
			t.Errorf("%s: task %+v, want a copy that keeps the data: %t", name, task, c.keep)
		}
	}
}

func TestStandbyTakesTheHistoryOnlyWithoutALogBeyondTheFork(t *testing.T) {
	t.Parallel()
	source := replica.Source{Term: 2, Position: at(2, 200), Ends: ends{1: 100}, History: "text", Local: at(1, 90), Received: 120}
	d := newDriver(t, "n2", replica.Data{State: replica.DataStandby, Position: at(1, 50)})
	d.finish(replica.StartStandby, replica.Finished{})
	d.finish(replica.Probe, replica.Finished{Source: source})
	d.finish(replica.Configure, replica.Finished{})
	source.Received = 100
	d.finish(replica.Probe, replica.Finished{Source: source})
	if task := d.next(); task.History != (replica.History{Timeline: 2, Text: "text"}) || task.Fork.Timeline != 1 {
		t.Errorf("task %+v, want the history of the primary", task)
	}
	d.finish(replica.TakeHistory, replica.Finished{WasMisled: true})
	d.finish(replica.Stop, replica.Finished{})
}

func TestEachAcceptedLossHasAnIdentity(t *testing.T) {
	t.Parallel()
	originOn := func(node string, data replica.Origin) replica.Origin {
		d := &driver{Machine: replica.New(replica.Config{HangTimeout: hangTimeout}), t: t, now: hangTimeout}
		d.step(replica.View{Self: node, Master: node, Term: 2, IsMaster: true, IsReady: true, Members: []string{node}, Overrides: 1})
		d.finish(replica.Inspect, replica.Finished{Data: replica.Data{State: replica.DataPrimary, Origin: data}})
		d.finish(replica.StartPrimary, replica.Finished{})
		d.step(replica.Finished{Kind: replica.Observe, Sample: replica.Sample{IsPrimary: true, Position: 100}})

		return d.task.Settings.Origin
	}
	first, second := originOn("n1", replica.Origin{}), originOn("n2", replica.Origin{})
	if first == second || first.Overrides != 1 || second.Overrides != 1 {
		t.Errorf("the origins are %+v and %+v, want two with the count 1", first, second)
	}
	if later := originOn("n2", first); later != first {
		t.Errorf("a later primary has the origin %+v, want %+v", later, first)
	}
}

func TestStandbyThatWasPromotedByHandIsComparedAgain(t *testing.T) {
	t.Parallel()
	source := replica.Source{Term: 2, Position: at(1, 200)}
	d := newDriver(t, "n2", replica.Data{State: replica.DataStandby, Position: at(1, 50)})
	d.finish(replica.StartStandby, replica.Finished{})
	d.finish(replica.Probe, replica.Finished{Source: source})
	d.step(replica.Exited{})
	d.finish(replica.Configure, replica.Finished{})
	d.finish(replica.Inspect, replica.Finished{Data: replica.Data{State: replica.DataPrimary, Position: at(1, 50), KeepReason: "by hand"}})
	d.finish(replica.Probe, replica.Finished{Source: source})
	d.finish(replica.Copy, replica.Finished{})
}

func TestOnlyALostLogCostsACopy(t *testing.T) {
	t.Parallel()
	source := replica.Source{Term: 2, Position: at(2, 900), Ends: ends{1: 100}, History: "text", Local: at(1, 100), IsLogLost: true}
	d := newDriver(t, "n2", replica.Data{State: replica.DataStandby, Position: at(1, 100)})
	d.finish(replica.StartStandby, replica.Finished{})
	d.finish(replica.Probe, replica.Finished{Source: source}) // without the history, it has asked for the wrong files
	d.finish(replica.Configure, replica.Finished{})
	d.finish(replica.TakeHistory, replica.Finished{})
	source.IsLogLost = false
	for begin := d.now; d.now < begin+time.Minute; d.next() { // the replay stands still
		d.finish(replica.Probe, replica.Finished{Source: source})
	}
	source.IsLogLost = true
	d.finish(replica.Probe, replica.Finished{Source: source})
	d.finish(replica.Stop, replica.Finished{})
}

func TestRestoredBackupFollowsOnlyFromTheHistoryAndOutsideTheSet(t *testing.T) {
	t.Parallel()
	source := replica.Source{Term: 2, Position: at(3, 900), Ends: ends{1: 100}}
	for name, c := range map[string]struct {
		backup   replica.Position
		isMember bool
		want     replica.Kind
	}{
		"same timeline":   {at(3, 900), false, replica.Accept},
		"ancestor":        {at(1, 99), false, replica.Accept},
		"member":          {at(3, 500), true, replica.Copy},
		"beyond the fork": {at(1, 100), false, replica.Copy},
		"ahead":           {at(3, 901), false, replica.Copy},
		"other timeline":  {at(2, 50), false, replica.Copy},
		"no backup":       {replica.Position{}, false, replica.Copy},
	} {
		d := newDriver(t, "n2", replica.Data{State: replica.DataMissing, Backup: c.backup, KeepReason: "another copy"})
		if !c.isMember {
			d.step(replica.View{Self: "n1", Master: "n2", Term: 2, Peers: []string{"n2"}, Members: []string{"n2"}})
		}
		d.finish(replica.Probe, replica.Finished{Source: source})
		if got := d.next(); got.Kind != c.want || got.Kind == replica.Copy && !got.Keep {
			t.Errorf("%s: task %+v, want one of kind %d that deletes nothing", name, got, c.want)
		}
	}
}

func TestRewindsOnAFullDiskDoNotCount(t *testing.T) {
	t.Parallel()
	data := replica.Data{State: replica.DataPrimary, Position: at(1, 100)}
	source := replica.Source{Term: 2, Position: at(2, 900), Ends: ends{1: 90}}
	full := source
	full.Obstacle = "the file system is full"
	d := newDriver(t, "n2", data)
	for range 6 {
		d.finish(replica.Probe, replica.Finished{Source: full})
		d.finish(replica.Probe, replica.Finished{Source: source})
		d.finish(replica.Rewind, replica.Finished{Failure: "no space"})
		d.finish(replica.Inspect, replica.Finished{Data: data})
	}
}
