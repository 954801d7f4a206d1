package replica_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/cmd/cssc-postgresql/replica"
)

func TestDataThatCannotBeInspectedAreNotStarted(t *testing.T) {
	t.Parallel()
	d := newDriver(t, "n1", replica.Data{State: replica.DataMissing})
	for range 3 {
		d.finish(replica.Inspect, replica.Finished{Failure: "another server", Data: replica.Data{State: replica.DataPrimary}})
	}
	if task := d.next(); task.Kind != replica.Inspect {
		t.Errorf("task %+v, want another inspection", task)
	}
}

func TestPromotionKnowsWhetherCommitsMayBeMissing(t *testing.T) {
	t.Parallel()
	for origin, want := range map[replica.Origin]bool{{}: false, {IsAsynchronous: true}: true, {Overrides: 1}: true} {
		d := newDriver(t, "n1", replica.Data{State: replica.DataStandby, Origin: origin})
		d.finish(replica.StartStandby, replica.Finished{})
		d.show(replica.Sample{})
		d.finish(replica.Remove, replica.Finished{})
		if task := d.next(); task.Kind != replica.Promote || task.MayLackCommits != want || !slices.Equal(task.Nodes, []string{"n2"}) {
			t.Errorf("%+v: task %+v", origin, task)
		}
	}
}

func TestStandbyThatReplaysNothingLeavesOnlyIfCommitsWaitForThat(t *testing.T) {
	t.Parallel()
	for _, waitsForReplay := range []bool{false, true} {
		s := newSite("n1", "n1", "n2")
		s.sample.WaitsForReplay = waitsForReplay
		s.sample.Standbys = map[string]replica.Standby{"n2": {Flushed: 100, Replayed: 50}}
		s.pass(5*time.Second, sound())
		if hasLeft := s.count(replica.Remove) > 0; hasLeft != waitsForReplay {
			t.Errorf("commits wait for the replay: %t; it has left the set: %t", waitsForReplay, hasLeft)
		}
	}
}

func TestSlotsAreDroppedOnlyForAFullDisk(t *testing.T) {
	t.Parallel()
	s := newSite("n1", "n1", "n2")
	before := s.count(replica.FreeLog)
	s.sample.IsShortOfSpace = true
	s.pass(3*time.Second, sound())
	if after := s.count(replica.FreeLog); before != 0 || after < 2 || after > 3 {
		t.Errorf("%d attempts with room and %d without, want none and one a second", before, after)
	}
}

func TestSwitchoverWaitsForTheReplayOfTheSuccessor(t *testing.T) {
	t.Parallel()
	for replayed, want := range map[replica.LSN]string{99: "has not replayed the log", 100: ""} {
		s := newSite("n1", "n1", "n2")
		s.view.Successor = "n2"
		s.sample.Standbys = map[string]replica.Standby{"n2": {Flushed: 100, Replayed: replayed}}
		s.step(s.view)
		s.step(replica.Called{Call: replica.CallPrepare, Term: 2})
		for range 2 { // the first one is that of the join
			s.pass(time.Second, sound())
			s.step(replica.Finished{Kind: replica.Barrier, Position: 100})
		}
		s.pass(6*time.Second, sound())
		if s.count(replica.Answer) != 1 || !strings.Contains(s.answer, want) || (want == "") != (s.answer == "") {
			t.Errorf("replayed up to %d: the answer is %q, want %q", replayed, s.answer, want)
		}
	}
}

func TestPrimaryShowsTheLagAndTheStalledReplayOfAStandby(t *testing.T) {
	t.Parallel()
	s := newSite("n1", "n1", "n2")
	s.view.Peers = []string{"n2", "n3"}
	s.step(s.view)
	s.sample.Standbys = map[string]replica.Standby{"n2": {Flushed: 100, Replayed: 50}}
	s.pass(7*time.Second, sound())
	s.sample.Position = 130
	s.pass(300*time.Millisecond, sound())
	want := []replica.Row{
		{Node: "n1", State: "primary, synchronous"},
		{Node: "n2", State: "streaming", Lag: 30, Obstacle: "its replay is more than 5s behind: it is paused, delayed or slow"},
		{Node: "n3", State: "not connected", Lag: -1},
	}
	if got := s.Rows(); !slices.Equal(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
