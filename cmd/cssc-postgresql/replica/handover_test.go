package replica_test

import (
	"slices"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/cmd/cssc-postgresql/replica"
)

func TestStopOfTheUnitLeavesOnlyCompleteMembers(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		isClean   bool
		confirmed replica.LSN
		removals  int
	}{"complete": {true, 300, 0}, "behind": {true, 100, 1}, "crash": {false, 100, 0}} {
		s := newSite("n1", "n1", "n2")
		s.isClean, s.confirmed, s.task, s.begun = c.isClean, c.confirmed, 0, nil
		s.step(replica.Terminated{})
		s.pass(6*time.Second, sound())
		begun := s.begun[:slices.Index(s.begun, replica.Answer)+1]
		if s.begun = begun; s.count(replica.Answer) != 1 || s.count(replica.Remove) != c.removals {
			t.Errorf("%s: tasks %v, want %d removals and an answer", name, begun, c.removals)
		}
	}
}

func TestAsynchronousStandbyLeavesOnlyBehindAnother(t *testing.T) {
	t.Parallel()
	for isOtherCurrent, want := range map[bool]bool{true: true, false: false} {
		s := &site{
			Machine: replica.New(replica.Config{Mode: replica.Asynchronous, MaxLag: 1e6, StandbyTimeout: 2 * time.Second, HangTimeout: hangTimeout}),
			view:    replica.View{Self: "n1", Master: "n1", Term: 2, IsMaster: true, IsReady: true, Members: []string{"n1", "n2", "n3"}},
			now:     time.Second,
		}
		s.step(s.view)
		for round := range replica.LSN(100) {
			position, slow := 100+10*round, replica.Standby{Flushed: 100 + 10*min(round, 20) + round}
			slow.Flushed = min(slow.Flushed, position)
			other := map[bool]replica.Standby{true: {Flushed: position}, false: slow}[isOtherCurrent]
			s.sample = replica.Sample{IsPrimary: true, Position: position, Standbys: map[string]replica.Standby{"n2": slow, "n3": other}}
			s.pass(100*time.Millisecond, sound())
		}
		if hasLeft := s.count(replica.Remove) > 0; hasLeft != want {
			t.Errorf("beside a current standby: %t; it has left the set: %t", isOtherCurrent, hasLeft)
		}
	}
}
