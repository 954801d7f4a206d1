package agent

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cssc-ha/cssc/agent/internal/journal"
	"github.com/cssc-ha/cssc/agent/internal/resync"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// TestEmptyNodeComesUpAsMaster checks that a node without services becomes master, sends READY=1 before any sequence,
// and saves its term.
func TestEmptyNodeComesUpAsMaster(t *testing.T) {
	runTest(t, func(w *testEnv) {
		t := w.t
		r := w.startAgent()
		status := w.waitUp()
		if status.Role != levels.RoleMaster || status.Term != 1 || !status.MasterReady || len(status.Problems) != 0 {
			t.Errorf("status = %+v, want master of term 1 without problems", status)
		}
		if len(w.notified) == 0 || w.notified[0] != "WATCHDOG=1" && w.notified[0] != "READY=1" || !slices.Contains(w.notified, "READY=1") {
			t.Errorf("notified %q, want READY=1 first", w.notified)
		}
		if !slices.Contains(w.notified, "STATUS=up, master of term 1, init complete") {
			t.Errorf("notified %q, want a STATUS= of the end", w.notified)
		}
		r.end()
		durable, err := w.newStore().LoadDurable()
		if err != nil || durable.Term != 1 || durable.Run != 1 || durable.Boots != 1 || !durable.Qualified {
			t.Errorf("durable = %+v, %v; want term 1, run 1, boot 1, qualified", durable, err)
		}
	})
}

// TestInitRunsLevelByLevel checks the order of units and callbacks at several levels.
func TestInitRunsLevelByLevel(t *testing.T) {
	runTest(t, func(w *testEnv) {
		t := w.t
		w.addMember("init-0", "a.service")
		w.addMember("init-2", "c.service")
		w.addMember("master-2", "m.service")
		w.addMember("init-last", "z.service")
		w.config.Levels.Components = map[string]machine.ComponentConfig{"naming": {Required: []levels.Position{at("init:1")}}}
		r := w.startAgent()
		w.waitStatus("waiting for naming", func(s *levels.Status) bool { return s.Run != nil && s.Run.Phase == levels.PhaseWaiting })
		w.register(":1.5", &component{name: "naming", takes: time.Second}, "init:1", "init:last")
		w.waitUp()
		want := "start a.service, call naming init:1, start c.service, start m.service, call naming init:last, start z.service"
		if got := w.serviceLog(); sorted(got) != sorted(want) || strings.Index(got, "naming init:1") > strings.Index(got, "c.service") {
			t.Errorf("services saw %s\nwant %s", got, want)
		}
		r.end()
	})
}

func sorted(text string) string {
	words := strings.Split(text, ", ")
	slices.Sort(words)

	return strings.Join(words, ", ")
}

// TestFailedMemberHoldsUntilRetry checks that a unit that fails once holds init with a reason, and that a retry resumes
// it.
func TestFailedMemberHoldsUntilRetry(t *testing.T) {
	runTest(t, func(w *testEnv) {
		t := w.t
		w.addMember("init-1", "bad.service")
		w.failing["bad.service"] = 1
		r := w.startAgent()
		held := w.waitStatus("held", func(s *levels.Status) bool { return s.Run != nil && s.Run.Phase == levels.PhaseHeld })
		if !strings.Contains(held.Run.Reason, "bad.service") {
			t.Errorf("reason = %q, want it to name bad.service", held.Run.Reason)
		}
		if err := r.agent.Retry(t.Context(), levels.Shut); !errors.Is(err, levels.ErrNotHeld) {
			t.Errorf("Retry(shut) = %v, want ErrNotHeld", err)
		}
		if err := r.agent.Retry(t.Context(), levels.Init); err != nil {
			t.Errorf("Retry(init) = %v", err)
		}
		w.waitUp()
		for _, kind := range []journal.Message{journal.ComponentFailed, journal.SequenceHeld, journal.SequenceCompleted, journal.MasterReady} {
			if !strings.Contains(strings.Join(w.journal, "\n"), kind.ID) {
				t.Errorf("journal lacks %q:\n%s", kind.ID, strings.Join(w.journal, "\n"))
			}
		}
		r.end()
	})
}

// TestShutdownEndsAsAsked checks for each mode that a shutdown stops services in reverse order and then requests that
// mode.
func TestShutdownEndsAsAsked(t *testing.T) {
	for mode, want := range map[levels.Mode]string{
		levels.ModeReboot: "end reboot", levels.ModePoweroff: "end poweroff", levels.ModeHalt: "end halt", levels.ModeStandalone: "end reboot",
	} {
		t.Run(mode.String(), func(t *testing.T) {
			runTest(t, func(w *testEnv) {
				t := w.t
				w.addMember("init-0", "a.service")
				w.addMember("init-2", "c.service")
				r := w.startAgent()
				w.register(":1.5", &component{name: "naming"}, "shut:0")
				w.waitUp()
				if _, _, err := r.agent.Operation(t.Context(), machine.OperationRequested{Kind: levels.OperationShutdown, Mode: mode, By: "uid 0"}); err != nil {
					t.Fatal(err)
				}
				w.waitStatus("the ending", func(*levels.Status) bool { return strings.Contains(w.serviceLog(), "end ") })
				got := w.serviceLog()
				if want := "start a.service, start c.service, call naming shut:0, stop c.service, stop a.service, release inhibitor, " + want; got != want {
					t.Errorf("services saw %s\nwant %s", got, want)
				}
				if _, err := w.newStore().History(0); err != nil {
					t.Error(err)
				}
				r.end()
			})
		})
	}
}

// TestNobootAndBack checks that noboot stops the services but not the agent, and that start brings them back.
func TestNobootAndBack(t *testing.T) {
	runTest(t, func(w *testEnv) {
		t := w.t
		w.addMember("init-1", "a.service")
		r := w.startAgent()
		w.waitUp()
		if _, _, err := r.agent.Operation(t.Context(), machine.OperationRequested{Kind: levels.OperationShutdown, Mode: levels.ModeNoboot, By: "uid 0"}); err != nil {
			t.Fatal(err)
		}
		w.waitStatus("down", func(s *levels.Status) bool { return s.State == levels.StateDown })
		time.Sleep(5 * time.Minute)
		if got := r.agent.Status(); got.State != levels.StateDown || got.Role == levels.RoleMaster {
			t.Errorf("state %s role %s five minutes later, want down and no role", got.State, got.Role)
		}
		if _, _, err := r.agent.Operation(t.Context(), machine.OperationRequested{Kind: levels.OperationStart, By: "uid 0"}); err != nil {
			t.Fatal(err)
		}
		status := w.waitUp()
		if status.Role != levels.RoleMaster || status.Term != 2 {
			t.Errorf("role %s term %d, want master of term 2", status.Role, status.Term)
		}
		if got, want := w.serviceLog(), "start a.service, stop a.service, start a.service"; got != want {
			t.Errorf("services saw %s, want %s", got, want)
		}
		if len(w.endings) != 0 {
			t.Errorf("endings %v, want none", w.endings)
		}
		r.end()
	})
}

// TestAnnouncedShutdownRunsTheSequences checks that a shutdown that logind announces stops the services, then releases
// the inhibitor, and leaves the end of the node to logind.
func TestAnnouncedShutdownRunsTheSequences(t *testing.T) {
	runTest(t, func(w *testEnv) {
		t := w.t
		w.addMember("init-1", "a.service")
		r := w.startAgent()
		w.waitUp()
		w.announce(levels.ModePoweroff)
		w.waitStatus("leaving", func(s *levels.Status) bool {
			return s.State == levels.StateLeaving && strings.Contains(w.serviceLog(), "release")
		})
		if got, want := w.serviceLog(), "start a.service, stop a.service, release inhibitor"; got != want {
			t.Errorf("services saw %s, want %s", got, want)
		}
		r.end()
	})
}

// TestAnnouncedShutdownCancelsInit checks that an announced shutdown cancels a waiting init and starts nothing more.
func TestAnnouncedShutdownCancelsInit(t *testing.T) {
	runTest(t, func(w *testEnv) {
		t := w.t
		w.addMember("init-0", "a.service")
		w.addMember("init-2", "c.service")
		w.config.Levels.Components = map[string]machine.ComponentConfig{"naming": {Required: []levels.Position{at("init:1")}}}
		r := w.startAgent()
		w.waitStatus("waiting", func(s *levels.Status) bool { return s.Run != nil && s.Run.Phase == levels.PhaseWaiting })
		w.announce(levels.ModeReboot)
		w.waitStatus("leaving", func(s *levels.Status) bool { return s.State == levels.StateLeaving })
		time.Sleep(time.Minute)
		if got, want := w.serviceLog(), "start a.service, stop a.service, release inhibitor"; got != want {
			t.Errorf("services saw %s, want %s", got, want)
		}
		r.end()
	})
}

// TestInhibitorIsReleasedInTime checks that the inhibitor is released before logind's time limit, and that the journal
// names the unfinished level. A callback hangs for longer than the limit.
func TestInhibitorIsReleasedInTime(t *testing.T) {
	runTest(t, func(w *testEnv) {
		t := w.t
		w.window = 20 * time.Second
		r := w.startAgent()
		w.register(":1.5", &component{name: "slow", hangs: true}, "shut:1")
		up := w.waitUp()
		if !slices.ContainsFunc(up.Problems, func(p string) bool { return strings.Contains(p, "InhibitDelayMaxSec") }) {
			t.Errorf("problems %q, want one that names InhibitDelayMaxSec", up.Problems)
		}
		begin := time.Now()
		w.announce(levels.ModeReboot)
		w.waitStatus("released", func(*levels.Status) bool { return strings.Contains(w.serviceLog(), "release inhibitor") })
		if took := time.Since(begin); took < 14*time.Second || took > 16*time.Second {
			t.Errorf("inhibitor given back after %s, want 15s (window 20s − margin 5s)", took)
		}
		synctest.Wait()
		if logged := strings.Join(w.journal, "\n"); !strings.Contains(logged, "shut level 1") || !strings.Contains(logged, journal.ShutdownTruncated.ID) {
			t.Errorf("journal does not say which level was cut:\n%s", logged)
		}
		r.end()
	})
}

// TestNothingStartsDuringSystemShutdown starts an agent while logind prepares for shutdown.
func TestNothingStartsDuringSystemShutdown(t *testing.T) {
	runTest(t, func(w *testEnv) {
		t := w.t
		w.addMember("init-0", "a.service")
		w.set(func() { w.preparing = true })
		r := w.startAgent()
		time.Sleep(5 * time.Minute)
		synctest.Wait()
		status := r.agent.Status()
		if w.serviceLog() != "" || status.State != levels.StateJoining || len(status.Problems) != 1 {
			t.Errorf("saw %q, state %s, problems %q; want nothing, joining and the reason", w.serviceLog(), status.State, status.Problems)
		}
		w.set(func() { w.preparing = false }) // the shutdown was canceled
		w.waitUp()
		r.end()
	})
}

// TestNodeWithoutLogindStarts checks that a node starts and reports a problem if logind never responds.
func TestNodeWithoutLogindStarts(t *testing.T) {
	runTest(t, func(w *testEnv) {
		t := w.t
		w.noLogind = true
		r := w.startAgent()
		status := w.waitUp()
		if len(status.Problems) != 1 || !strings.Contains(status.Problems[0], "logind") {
			t.Errorf("problems %q, want one about logind", status.Problems)
		}
		r.end()
	})
}

// TestFailedEndingIsAProblem checks that a refused reboot stays visible as a problem.
func TestFailedEndingIsAProblem(t *testing.T) {
	runTest(t, func(w *testEnv) {
		t := w.t
		w.endingFails = errors.New("nobody answers")
		r := w.startAgent()
		w.waitUp()
		if _, _, err := r.agent.Operation(t.Context(), machine.OperationRequested{Kind: levels.OperationShutdown, Mode: levels.ModeReboot, By: "uid 0"}); err != nil {
			t.Fatal(err)
		}
		w.waitStatus("the problem", func(s *levels.Status) bool {
			return slices.ContainsFunc(s.Problems, func(p string) bool { return strings.Contains(p, "systemctl reboot --force") })
		})
		r.end()
	})
}

// TestLockAndUnlockOfASingleNode checks that a locked master gets no role until it is unlocked.
func TestLockAndUnlockOfASingleNode(t *testing.T) {
	runTest(t, func(w *testEnv) {
		t := w.t
		r := w.startAgent()
		w.waitUp()
		if _, _, err := r.agent.Operation(t.Context(), machine.OperationRequested{Kind: levels.OperationDisqualify, By: "uid 0"}); !errors.Is(err, levels.ErrRefused) {
			t.Errorf("lock of the only node = %v, want ErrRefused", err)
		}
		if _, _, err := r.agent.Operation(t.Context(), machine.OperationRequested{Kind: levels.OperationDisqualify, Force: true, By: "uid 0"}); err != nil {
			t.Fatal(err)
		}
		w.waitStatus("offline", func(s *levels.Status) bool { return s.Role == levels.RoleOffline && s.Run == nil })
		time.Sleep(10 * time.Minute)
		if status := r.agent.Status(); status.Role != levels.RoleOffline || !status.Headless || status.Qualified {
			t.Errorf("role %s headless %v ten minutes later, want offline and headless", status.Role, status.Headless)
		}
		if durable, err := w.newStore().LoadDurable(); err != nil || durable.Qualified {
			t.Errorf("durable = %+v, %v; want it disqualified", durable, err)
		}
		if _, _, err := r.agent.Operation(t.Context(), machine.OperationRequested{Kind: levels.OperationQualify, By: "uid 0"}); err != nil {
			t.Fatal(err)
		}
		w.waitStatus("master again", func(s *levels.Status) bool { return s.Role == levels.RoleMaster && s.Term == 2 && s.Run == nil })
		r.end()
	})
}

// TestSingleNodeBeginsAtOnce checks that a node that elects itself begins its init with the election. Method: no request
// wakes the loop, and the fake systemd tells what was started.
func TestSingleNodeBeginsAtOnce(t *testing.T) {
	runTest(t, func(w *testEnv) {
		w.addMember("init-1", "a.service")
		w.config.Mastership.Lease = 2 * time.Second
		w.memberTime = 100 * time.Millisecond // the status is published meanwhile
		r := w.startAgent()
		time.Sleep(resync.BusyInterval / 2)
		if log := w.serviceLog(); log != "start a.service" {
			t.Errorf("%v after the start of the agent the log is %q, want the start of a.service", resync.BusyInterval/2, log)
		}
		r.end()
	})
}

// TestLostTargetsAndLateMembers checks that a target that another program has stopped is reported, and that a unit that
// was enabled later is started.
func TestLostTargetsAndLateMembers(t *testing.T) {
	runTest(t, func(w *testEnv) {
		w.addMember("init-1", "a.service")
		r := w.startAgent()
		w.waitUp()
		w.mu.Lock()
		w.lost = []levels.Target{{Group: "init", Level: 1}}
		w.mu.Unlock()
		w.waitStatus("the loss", func(s *levels.Status) bool { return len(s.LostTargets) == 1 })
		w.mu.Lock()
		w.members[levels.Target{Group: "init", Level: 2}] = []string{"late.service"}
		w.mu.Unlock()
		w.changed <- struct{}{}
		w.waitStatus("the late member", func(*levels.Status) bool { return strings.Contains(w.serviceLog(), "start late.service") })
		w.mu.Lock()
		w.members[levels.Target{Group: "init", Level: 2}] = []string{"late.service", "later.service"}
		w.mu.Unlock()
		if err := r.agent.Sync(w.t.Context()); err != nil { // without waiting for a resync
			w.t.Fatal(err)
		}
		w.waitStatus("the later member", func(*levels.Status) bool { return strings.Contains(w.serviceLog(), "start later.service") })
		r.end()
	})
}

// TestChangesDuringARunShareAReading checks that the units that a run starts do not cause a reading of systemd each, which
// would take processor time from their start. Method: 40 changes within 0.8 s of a run, with a count of the calls.
func TestChangesDuringARunShareAReading(t *testing.T) {
	runTest(t, func(w *testEnv) {
		r := w.startAgent()
		w.register(":1.5", &component{name: "slow", takes: time.Second}, "shut:1")
		w.waitUp()
		time.Sleep(2 * resync.BusyInterval)
		if _, _, err := r.agent.Operation(w.t.Context(), machine.OperationRequested{Kind: levels.OperationShutdown, Mode: levels.ModeNoboot, By: "uid 0"}); err != nil {
			t.Fatal(err)
		}
		w.waitStatus("the run", func(s *levels.Status) bool { return s.Run != nil && s.Run.Sequence == levels.Shut })
		reads := func() int {
			w.mu.Lock()
			defer w.mu.Unlock()

			return w.memberReads
		}
		before := reads()
		for range 40 {
			w.changed <- struct{}{}
			time.Sleep(20 * time.Millisecond)
		}
		if got := reads() - before; got > 1 {
			t.Errorf("40 changes caused %d readings, want at most 1", got)
		}
		time.Sleep(2 * resync.BusyInterval)
		if reads() == before {
			t.Error("the changes caused no reading")
		}
		r.end()
	})
}

// TestClientsVanishedDuringRestart checks that the agent removes a client that has disconnected while the agent did not
// run.
func TestClientsVanishedDuringRestart(t *testing.T) {
	runTest(t, func(w *testEnv) {
		r := w.startAgent()
		w.register(":1.5", &component{name: "stays"}, "shut:1")
		w.register(":1.6", &component{name: "goes"}, "shut:1")
		w.waitUp()
		r.end()
		delete(w.components, ":1.6")
		r = w.startAgent()
		w.waitStatus("one registration", func(s *levels.Status) bool {
			return len(s.Registrations) == 1 && s.Registrations[0].Component == "stays"
		})
		r.end()
	})
}

// TestFailedMemberIsReportedAndRestarted checks that a service that fails after its start is a problem at once, that an
// automatic sync leaves it alone, and that a requested one starts it. The failure is only reported.
func TestFailedMemberIsReportedAndRestarted(t *testing.T) {
	runTest(t, func(w *testEnv) {
		w.config.Levels.OnMemberFailure = nil
		w.addMember("master-1", "db.service")
		w.addMember("master-1", "web.service")
		r := w.startAgent()
		w.waitUp()
		w.mu.Lock()
		w.ended["db.service"], w.ended["web.service"] = "killed by signal 9", "stopped"
		w.mu.Unlock()
		since := w.now() // without a signal, because the units are observed only after the run
		w.waitStatus("the failure", func(s *levels.Status) bool {
			return len(s.EndedMembers) == 2 && len(s.Problems) == 1 && strings.HasPrefix(s.Problems[0], "db.service of master-1 failed after its start: killed by signal 9")
		})
		if took := w.now().Sub(since); took > 2*resync.BusyInterval {
			t.Errorf("the failure was reported after %v, want soon after the run", took)
		}
		w.mu.Lock()
		reported := slices.ContainsFunc(w.notices, func(action machine.Action) bool {
			failed, ok := action.(machine.ReportFailed)

			return ok && failed.Run == 0 && failed.Participant.Name == "db.service"
		})
		w.members[levels.Target{Group: "master", Level: 2}] = []string{"late.service"}
		w.mu.Unlock()
		if !reported {
			t.Error("no signal reports the failure")
		}
		w.changed <- struct{}{}
		w.waitStatus("the late member", func(*levels.Status) bool { return strings.Contains(w.serviceLog(), "start late.service") })
		if w.starts["db.service"] != 1 {
			t.Errorf("db.service was started %d times, want once before a sync is requested", w.starts["db.service"])
		}
		w.waitStatus("the end of the sync", func(s *levels.Status) bool { return !s.Syncing })
		if err := r.agent.Sync(w.t.Context()); err != nil {
			t.Fatal(err)
		}
		w.waitStatus("both services", func(s *levels.Status) bool { return len(s.EndedMembers) == 0 && len(s.Problems) == 0 })
		if w.starts["db.service"] != 2 || w.starts["web.service"] != 2 {
			t.Errorf("starts: got %v, want two of db.service and web.service", w.starts)
		}
		r.end()
	})
}

// TestSkippedMemberIsDownUntilItRuns checks that the status follows a skipped service that systemctl starts, and that the agent
// restarts it only from then on.
func TestSkippedMemberIsDownUntilItRuns(t *testing.T) {
	runTest(t, func(w *testEnv) {
		w.config.Levels.Sequences[levels.Init].OnFailure = levels.PolicyHold
		w.config.Levels.Sequences[levels.Promote].OnFailure = levels.PolicyHold
		w.addMember("master-1", "web.service")
		w.failing["web.service"] = 1
		w.ended["web.service"] = "exit status 1"
		r := w.startAgent()
		w.waitStatus("the hold", func(s *levels.Status) bool { return s.Run != nil && s.Run.Phase == levels.PhaseHeld })
		if err := r.agent.Skip(w.t.Context(), levels.Init); err != nil {
			t.Fatal(err)
		}
		w.waitUp()
		synctest.Sleep(3 * resync.IdleInterval)
		w.waitStatus("the outage", func(s *levels.Status) bool { return s.Impairment() == "web.service did not start, and was skipped" })
		if w.starts["web.service"] != 1 {
			t.Errorf("web.service was started %d times, want no start after the skip", w.starts["web.service"])
		}
		w.set(func() { delete(w.ended, "web.service") }) // an on-demand service that is starting has neither ended nor become active
		w.changed <- struct{}{}
		synctest.Sleep(resync.IdleInterval)
		w.waitStatus("the outage during the start", func(s *levels.Status) bool { return s.Impairment() != "" })
		w.set(func() { w.active["web.service"] = w.now() })
		w.changed <- struct{}{}
		w.waitStatus("the end of the outage", func(s *levels.Status) bool { return s.Impairment() == "" })
		w.set(func() { w.ended["web.service"] = "killed by signal 9" })
		w.changed <- struct{}{}
		w.waitStatus("the restart", func(*levels.Status) bool { return strings.Contains(w.serviceLog(), "start web.service") })
		r.end()
	})
}

// TestSyncStartsAUnitThatHasJustStopped checks that a sync does not depend on the signal of a stop.
func TestSyncStartsAUnitThatHasJustStopped(t *testing.T) {
	runTest(t, func(w *testEnv) {
		w.addMember("master-1", "web.service")
		r := w.startAgent()
		w.waitUp()
		w.set(func() { w.ended["web.service"] = "stopped" })
		if err := r.agent.Sync(w.t.Context()); err != nil {
			w.t.Fatal(err)
		}
		w.waitStatus("the second start", func(*levels.Status) bool { return strings.Count(w.serviceLog(), "start web.service") == 2 })
		r.end()
	})
}
