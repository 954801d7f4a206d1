package replica_test

import (
	"slices"
	"strings"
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

func TestKilledAsynchronousPrimaryKeepsAStandbyWithItsWholeLog(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		end, confirmed replica.LSN
		removals       int
	}{"complete": {300, 300, 0}, "behind": {300, 299, 1}, "unknown end": {0, 300, 1}} {
		s := newSiteIn(replica.Asynchronous, "n1", "n1", "n2")
		s.end, s.confirmed, s.task, s.begun = c.end, c.confirmed, 0, nil
		s.step(replica.Terminated{})
		s.pass(6*time.Second, sound())
		if s.begun = s.begun[:slices.Index(s.begun, replica.Answer)+1]; s.count(replica.Answer) != 1 || s.count(replica.Remove) != c.removals {
			t.Errorf("%s: want %d removals and an answer", name, c.removals)
		}
	}
}

func TestSwitchoverAsksTheSuccessorBeforeTheStop(t *testing.T) {
	t.Parallel()
	for want, contact := range map[string]replica.Finished{
		"certificate has expired": {Failure: "certificate has expired"},
		"":                        {Failure: "locked", IsTimeout: true},
	} {
		s := newSite("n1", "n1", "n2")
		s.view.Successor, s.contact, s.begun = "n2", contact, nil
		s.step(s.view)
		s.step(replica.Called{Call: replica.CallPrepare, Term: 2})
		for range 2 { // the first one is that of the join
			s.pass(time.Second, sound())
			s.step(replica.Finished{Kind: replica.Barrier, Position: 100})
		}
		stops, _ := s.pass(time.Second, sound())
		if stops != 0 || s.count(replica.Confirm) != 1 || s.count(replica.Answer) != 1 || !strings.Contains(s.answer, want) ||
			(want == "") != (s.answer == "") {
			t.Errorf("%d stops and the answer %q, want one question and the answer %q", stops, s.answer, want)
		}
	}
}
