package replica_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/cmd/cssc-postgresql/replica"
)

const hangTimeout = 15 * time.Second

// condition is how a server treats the tasks that need it.
type condition struct {
	// result, if it has a failure, is that of each sample. A timeout takes hangTimeout.
	result replica.Finished
	// writesHang lets only the heartbeats wait for the disk.
	writesHang bool
}

func sound() condition { return condition{} }

func stalled() condition {
	return condition{result: replica.Finished{Failure: "timeout", IsAtWork: true}}
}

func hung() condition { return condition{result: replica.Finished{Failure: "timeout"}} }

func recovering() condition {
	return condition{result: replica.Finished{Failure: "starting", IsBusy: true}}
}

// site is one machine with a server in some condition, and a standby that has everything.
type site struct {
	*replica.Machine

	view      replica.View
	condition condition
	sample    replica.Sample
	now       time.Duration
	// The record of a clean shutdown begins at 200, and the standby has the log up to confirmed.
	isClean   bool
	confirmed replica.LSN
	// end is that of the log after a kill. contact, if it has a failure, is the result of each Confirm. answer is the last one.
	end     replica.LSN
	contact replica.Finished
	answer  string
	// task ends at doneAt with result.
	task   replica.Kind
	doneAt time.Duration
	result replica.Finished
	begun  []replica.Kind
}

func newSite(master string, members ...string) *site {
	return newSiteIn(replica.Synchronous, master, members...)
}

func newSiteIn(mode replica.Mode, master string, members ...string) *site {
	s := &site{
		Machine: replica.New(replica.Config{Mode: mode, StandbyTimeout: 2 * time.Second, HangTimeout: hangTimeout}),
		view:    replica.View{Self: "n1", Master: master, Term: 2, IsMaster: master == "n1", IsReady: true, Members: members},
		sample:  replica.Sample{IsPrimary: master == "n1", Position: 100, Standbys: map[string]replica.Standby{"n2": {Flushed: 100, Replayed: 100}}},
		now:     time.Second,
	}
	s.step(s.view)
	s.pass(5*time.Second, sound())

	return s
}

func (s *site) step(event replica.Event) {
	for _, action := range s.Step(s.now, event) {
		s.begun = append(s.begun, action.Kind)
		switch action.Kind {
		case replica.Cancel:
			s.doneAt = s.now
		case replica.Answer:
			s.answer = action.Failure
		case replica.Barrier:
		default:
			s.task, s.doneAt, s.result = action.Kind, s.now+time.Millisecond, s.resultOf(action.Kind)
			if s.result.Failure == "timeout" {
				s.doneAt = s.now + hangTimeout
			}
		}
	}
}

func (s *site) resultOf(kind replica.Kind) replica.Finished {
	switch {
	case kind == replica.Heartbeat && s.condition.writesHang:
		return stalled().result
	case (kind == replica.Observe || kind == replica.Heartbeat) && s.condition.result.Failure != "":
		return s.condition.result
	case kind == replica.Confirm && s.contact.Failure != "":
		return s.contact
	case s.view.IsMaster:
		data := replica.Data{State: replica.DataPrimary, IsClean: s.isClean, End: s.end, Position: replica.Position{Timeline: 1, LSN: 200}}

		return replica.Finished{Sample: s.sample, Data: data, Position: s.confirmed}
	default:
		return replica.Finished{Sample: s.sample, Data: replica.Data{State: replica.DataStandby}}
	}
}

// pass lets time go by, and returns how often the server was stopped and killed in it.
func (s *site) pass(length time.Duration, c condition) (stops, kills int) {
	s.condition = c
	end := s.now + length
	for {
		switch {
		case s.task != 0 && s.doneAt <= min(end, s.Wake()):
			result := s.result
			s.now, result.Kind, s.task = s.doneAt, s.task, 0
			if result.Kind == replica.Stop || result.Kind == replica.Kill {
				s.step(replica.Exited{Request: replica.RequestStop})
			}
			s.step(result)
		case s.Wake() <= end:
			s.now = s.Wake()
			s.step(replica.Tick{})
		default:
			s.now = end

			return s.count(replica.Stop), s.count(replica.Kill)
		}
	}
}

func (s *site) count(kind replica.Kind) int {
	before := len(s.begun)
	s.begun = slices.DeleteFunc(s.begun, func(begun replica.Kind) bool { return begun == kind })

	return before - len(s.begun)
}

func (s *site) requireProblem(t *testing.T, want string) {
	t.Helper()
	if got := s.Problem(); !strings.Contains(got, want) || (want == "") != (got == "") {
		t.Fatalf("at %v: problem %q, want %q", s.now, got, want)
	}
}

// demote makes both calls, each of which must be answered at once.
func (s *site) demote(t *testing.T) (stops, kills int) {
	t.Helper()
	s.step(s.view)
	for _, call := range []replica.Call{replica.CallPrepare, replica.CallDemote} {
		s.step(replica.Called{Call: call, Term: 2})
		if stops, kills = s.pass(100*time.Millisecond, s.condition); s.count(replica.Answer) != 1 {
			t.Fatalf("call %d has no answer", call)
		}
	}

	return stops, kills
}

func TestPrimaryWithoutCommitsIsAnOutageAndYields(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]condition{"stalled": stalled(), "hung": hung(), "recovering": recovering(), "mute log": {writesHang: true}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newSite("n1", "n1", "n2")
			if c.result.IsBusy {
				s.step(replica.Exited{})
			}
			s.pass(hangTimeout-time.Second, c)
			s.requireProblem(t, "")
			if stops, kills := s.pass(2*time.Second, c); stops+kills != 0 {
				t.Fatalf("%d stops and %d kills before the role could move", stops, kills)
			}
			s.requireProblem(t, "no commit for 15s")
			s.view.Successor = "n2"
			if stops, kills := s.demote(t); stops != 0 || kills != 1 {
				t.Errorf("%d stops and %d kills, want a kill", stops, kills)
			}
		})
	}
}

func TestSlowServerIsReportedAndLeftAlone(t *testing.T) {
	t.Parallel()
	for name, s := range map[string]*site{"alone": newSite("n1", "n1"), "paused": newSite("n1", "n1", "n2"), "standby": newSite("n2", "n2")} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if stops, kills := s.pass(time.Hour, stalled()); stops+kills != 0 {
				t.Errorf("%d stops and %d kills, want none", stops, kills)
			}
			s.requireProblem(t, "for 15s")
			s.pass(hangTimeout+time.Second, sound())
			s.requireProblem(t, "")
		})
	}
}

func TestHungServerIsRestartedIfTheRoleStays(t *testing.T) {
	t.Parallel()
	for s, after := range map[*site]time.Duration{
		newSite("n1", "n1"): hangTimeout, newSite("n2", "n1", "n2"): hangTimeout, newSite("n1", "n1", "n2"): 2 * hangTimeout,
	} {
		if _, kills := s.pass(after+2*time.Second, hung()); kills != 1 {
			t.Errorf("%+v: %d kills after %v, want one", s.view, kills, after)
		}
	}
}

func TestSlowPrimaryShutsDownInOrderWithoutATakeover(t *testing.T) {
	t.Parallel()
	outOfSync, shutdown := newSite("n1", "n1"), newSite("n1", "n1", "n2")
	shutdown.view.IsShutdown = true
	for _, s := range []*site{outOfSync, shutdown} {
		s.pass(time.Minute, stalled())
		s.view.Successor = "n2"
		if stops, kills := s.demote(t); stops != 1 || kills != 0 {
			t.Errorf("%+v: %d stops and %d kills, want a stop", s.view, stops, kills)
		}
	}
}

func TestTimedArchiveGetsHeartbeatsOnlyInDoubt(t *testing.T) {
	t.Parallel()
	s := newSite("n1", "n1", "n2")
	s.sample.Archive = replica.Archive{IsOn: true, IsTimed: true}
	s.pass(time.Second, sound())
	s.count(replica.Heartbeat)
	if s.pass(time.Minute, sound()); s.count(replica.Heartbeat) != 0 {
		t.Error("an idle primary has written heartbeats")
	}
	s.sample.IsWaiting = true
	s.pass(time.Minute, sound())
	s.requireProblem(t, "")
	s.pass(hangTimeout+2*time.Second, condition{writesHang: true})
	s.requireProblem(t, "no commit")
}

func TestCommitsThatWaitForARemovedStandbyAreAnOutage(t *testing.T) {
	t.Parallel()
	s := newSite("n1", "n1")
	s.pass(time.Second, sound())
	s.sample.AwaitsNobody = true
	s.pass(hangTimeout+2*time.Second, sound())
	s.requireProblem(t, "no commit")
	s.sample.AwaitsNobody = false
	s.pass(2*time.Second, sound())
	s.requireProblem(t, "")
}

func TestRefusalNeitherBeginsNorEndsAnOutage(t *testing.T) {
	t.Parallel()
	full := condition{result: replica.Finished{Failure: "too many clients", IsRefused: true}}
	for wasStalled, wantKills := range map[bool]int{false: 0, true: 1} {
		s := newSite("n1", "n1", "n2")
		if wasStalled {
			s.pass(time.Minute, stalled())
		}
		s.pass(time.Minute, full)
		s.view.Successor = "n2"
		if _, kills := s.demote(t); kills != wantKills {
			t.Errorf("stalled before: %t; %d kills, want %d", wasStalled, kills, wantKills)
		}
	}
}

func TestFlushBeforeAStallDoesNotDelayTheOutage(t *testing.T) {
	t.Parallel()
	s := newSite("n1", "n1", "n2")
	s.pass(2*time.Second, condition{writesHang: true})
	s.sample.Position++ // only the sample after the heartbeat's timeout shows it
	s.pass(hangTimeout+time.Second, condition{writesHang: true})
	s.requireProblem(t, "no commit")
}

func locked(longestWait time.Duration) condition {
	return condition{result: replica.Finished{Failure: "lock", IsLocked: true, LongestWait: longestWait}}
}

func TestLockedCatalogIsAnOutageOnlyIfCommitsWait(t *testing.T) {
	t.Parallel()
	primary := newSite("n1", "n1", "n2")
	for _, s := range []*site{primary, newSite("n2", "n1", "n2")} {
		if stops, kills := s.pass(time.Hour, locked(time.Second)); stops+kills != 0 {
			t.Errorf("%d stops and %d kills, want none", stops, kills)
		}
		s.requireProblem(t, "")
	}
	primary.pass(hangTimeout+time.Second, locked(time.Minute))
	primary.requireProblem(t, "no commit")
}

func TestLockedCatalogDelaysNoChangeOfMaster(t *testing.T) {
	t.Parallel()
	primary, standby := newSite("n1", "n1", "n2"), newSite("n2", "n1", "n2")
	primary.pass(time.Second, locked(0))
	primary.view.Successor = "n2"
	if stops, kills := primary.demote(t); stops != 1 || kills != 0 {
		t.Errorf("%d stops and %d kills, want a stop", stops, kills)
	}
	standby.pass(time.Second, locked(0))
	standby.view.Master, standby.view.IsMaster, standby.view.Term = "n1", true, 3
	standby.step(standby.view)
	if standby.pass(time.Second, locked(0)); standby.count(replica.Promote) != 1 {
		t.Error("the standby was not promoted")
	}
}

func TestOnlyAStopByOthersLasts(t *testing.T) {
	t.Parallel()
	stopping := condition{result: replica.Finished{Failure: "stopping", IsBusy: true, IsStopRequested: true}}
	for name, c := range map[string]struct {
		play  func(*site)
		lasts bool
	}{
		"stop":      {func(s *site) { s.step(replica.Exited{Request: replica.RequestStop}) }, true},
		"slow stop": {func(s *site) { s.pass(time.Second, stopping); s.step(replica.Exited{}) }, true},
		"restart":   {func(s *site) { s.step(replica.Exited{Request: replica.RequestRestart}) }, false},
		"crash":     {func(s *site) { s.step(replica.Exited{}) }, false},
		"own kill":  {func(s *site) { s.pass(hangTimeout+time.Second, hung()) }, false},
	} {
		for _, s := range []*site{newSite("n1", "n1"), newSite("n2", "n2")} {
			s.begun = nil
			c.play(s)
			s.pass(time.Second, sound())
			starts, stops := s.count(replica.StartPrimary)+s.count(replica.StartStandby), s.count(replica.StopUnit)
			if (starts == 0) != c.lasts || (stops > 0) != c.lasts {
				t.Errorf("%s with the master %s: %d starts, and %d stops of the unit", name, s.view.Master, starts, stops)
			}
		}
	}
}

func TestPrimaryThatCannotReadItsTablesYields(t *testing.T) {
	t.Parallel()
	for _, isTimed := range []bool{false, true} {
		s := newSite("n1", "n1", "n2")
		s.sample.Archive = replica.Archive{IsOn: isTimed, IsTimed: isTimed}
		for s.sample.UnreadFor < hangTimeout+2*time.Second {
			s.sample.UnreadFor += time.Second
			if s.pass(time.Second, sound()); s.sample.UnreadFor < hangTimeout-time.Second {
				s.requireProblem(t, "")
			}
		}
		s.requireProblem(t, "read its tables")
		s.view.Successor = "n2"
		if stops, kills := s.demote(t); stops != 0 || kills != 1 {
			t.Errorf("%d stops and %d kills, want a kill", stops, kills)
		}
	}
}
