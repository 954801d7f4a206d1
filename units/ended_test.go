package units

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/godbus/dbus/v5"

	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

func TestClassifyEnd(t *testing.T) {
	t.Parallel()
	// The unit was started at 1 and active from 2 to 10.
	ended := func(activeState string) *state {
		return &state{activeState: activeState, inactiveExit: 1, activeEnter: 2, activeExit: 10}
	}
	restarted := &state{activeState: "failed", inactiveExit: 11, activeEnter: 2, activeExit: 10}
	triggered := ended("inactive")
	triggered.triggeredBy = []string{"a.socket"}
	unmet := ended("inactive")
	unmet.conditionAt = 12
	// The unit was last started at that time, and went down at 12.
	down := func(startedAt, changedAt monotonic) *state {
		return &state{activeState: "inactive", inactiveExit: startedAt, activeEnter: 2, activeExit: 10, inactiveEnter: 12, changedAt: changedAt}
	}
	const byItself, later = 9, 11
	const stopped, unknown, unrestarted = "done " + stoppedOnRequest, "done " + advice.EndUnseen, ", and Restart= does not start it again"
	const killed, hidden = "failed killed by signal 9", "failed its last start has failed"
	inactive, failed := ended("inactive"), ended("failed")
	// kind is a Type=, or the type of a unit that is no service, followed by words for further properties.
	for _, c := range []struct {
		name   string
		state  *state
		kind   string
		result string
		exit   uint64
		// The outcomes for each cause. An empty one repeats the one before it.
		asked, unasked, unseen string
	}{
		{"killed", failed, "exec", "signal", byItself, killed, "", ""},
		{"killed in its start", restarted, "notify", "signal", 12, stopped + ": killed by signal 9", killed, ""},
		{"killed in its stop", failed, "notify", "signal", later, stopped + ": killed by signal 9", killed, unknown + ": killed by signal 9"},
		{"too many restarts", failed, "exec", "start-limit-hit", byItself, "failed started too often: see StartLimitBurst=", "", ""},
		{"watchdog", failed, "notify", "watchdog", later, "failed watchdog timed out", "", ""},
		{"runtime limit", failed, "exec limited", "timeout", later, "failed stop timed out", "", ""},
		{"remained after its exit", inactive, "oneshot remains", "success", 2, stopped, "", ""},
		{"masked, so without its Type=", inactive, "", "success", 2, stopped, "failed ended by signal 9" + unrestarted, unknown},
		{"announced its exit", inactive, "notify clean", "success", later, stopped, "", ""},
		{"announced it, and was killed", inactive, "notify", "success", later, stopped, "failed ended by signal 9" + unrestarted, unknown},
		{"did not announce it", inactive, "notify clean", "success", byItself, stopped, "failed exited with status 0" + unrestarted, ""},
		{"lost its name", inactive, "dbus clean", "success", later, stopped, "failed exited with status 0" + unrestarted, unknown},
		{"no main process", inactive, "forking", "success", 0, stopped, "failed its processes have ended" + unrestarted, unknown},
		{"skipped in a restart", inactive, "exec", "exec-condition", later, "failed " + conditionUnmet, "", ""},
		{"skipped by a path", unmet, "exec", "success", later, "failed " + conditionUnmet, "", ""},
		{"reset after a failed start", down(11, 13), "forking", "success", 0, stopped, hidden, ""},
		{"reset after a failed script", down(11, 13), "oneshot remains", "success", 12, stopped, hidden, ""},
		{"reset after a failed mount", down(11, 13), "mount", "success", 0, stopped, hidden, ""},
		{"lost address", failed, "oneshot address", "exit-code", 2, "failed one of its commands exited with an error", "", ""},
		{"stopped address", inactive, "oneshot address", "success", 2, stopped, "", ""},
		{"finished", inactive, "oneshot", "success", byItself, "waiting", "", ""},
		{"idle behind a socket", triggered, "simple", "success", byItself, stopped, "waiting", ""},
		{"unmounted", inactive, "mount", "success", 0, stopped, "", ""},
	} {
		kind, more, _ := strings.Cut(c.kind, " ")
		remains := more == "remains" || more == "address"
		code, status := map[bool]int32{false: codeKilled}[c.exit == 0], int32(9)
		if more == "clean" {
			code, status = codeExited, 0
		}
		properties := map[string]dbus.Variant{
			"Type": dbus.MakeVariant(kind), "Result": dbus.MakeVariant(c.result), "RemainAfterExit": dbus.MakeVariant(remains),
			"RuntimeMaxUSec": dbus.MakeVariant(map[string]uint64{"limited": 8}[more]), "ExecMainExitTimestampMonotonic": dbus.MakeVariant(c.exit),
			"NotifyAccess": dbus.MakeVariant("main"), "ExecMainCode": dbus.MakeVariant(code), "ExecMainStatus": dbus.MakeVariant(status),
		}
		unit := cmp.Or(map[string]string{"mount": "a.mount"}[kind], map[string]string{"address": "cssc-address@192.0.2.9.service"}[more],
			"a.service")
		for cause, want := range map[endCause]string{
			endAsked: c.asked, endUnasked: cmp.Or(c.unasked, c.asked), endUnseen: cmp.Or(c.unseen, c.unasked, c.asked),
		} {
			outcome, reason := classifyEnd(unit, c.state, properties, cause)
			if got := strings.TrimSpace(outcome.String() + " " + reason); got != want {
				t.Errorf("%s, with cause %d: got %q, want %q", c.name, cause, got, want)
			}
		}
	}
}

// TestDriverWatchesUnits checks that systemd is asked only after a signal, and that only the end of a watched unit, its
// return, and the end of a task cause a notification.
func TestDriverWatchesUnits(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	running := func() *fakeUnit { return &fakeUnit{state: state{activeState: "active"}} }
	f.target("cssc-init-0.target", map[string]*fakeUnit{"a.service": running(), "b.service": running(), "other.service": running()})
	d := newDriver(t, f)
	<-d.Changed() // the connection
	ended := func() string {
		t.Helper()
		members, err := d.Ended(limited(t), []string{"a.service", "b.service"})
		if err != nil {
			t.Fatal(err)
		}
		var text []string
		for _, member := range members {
			text = append(text, member.Unit+" "+member.Outcome.String())
		}

		return strings.Join(text, ", ")
	}
	notified := func() {
		t.Helper()
		select {
		case <-d.Changed():
		case <-limited(t).Done():
			t.Fatal("no notification")
		}
	}
	if got := ended() + ended(); got != "" || f.count("ListUnitsByNames") != 1 {
		t.Errorf("got %q after %d readings, want nothing after one", got, f.count("ListUnitsByNames"))
	}
	f.change("other.service", "failed")
	f.change("b.service", "reloading")
	f.change("a.service", "failed")
	notified()
	if got := ended(); got != "a.service failed" {
		t.Errorf("after the failure: got %q", got)
	}
	f.change("a.service", "active")
	notified()
	if got := ended(); got != "" || f.count("ListUnitsByNames") != 3 {
		t.Errorf("after the return: got %q after %d readings, want nothing after 3", got, f.count("ListUnitsByNames"))
	}

	f.set(func() { f.units["b.service"].stopHold = true })
	stop := background(t, func(ctx context.Context, _ func(levels.Member)) ([]levels.Member, error) {
		return d.Stop(ctx, machine.StopUnits{Units: []string{"b.service"}})
	})
	f.called(t, "EnqueueUnitJob b.service stop", 1)
	f.change("b.service", "inactive")
	f.finish("b.service")
	stop.wait(t)
	notified() // what happened to other units during the task was not received
	if got := ended(); !slices.Contains([]string{"b.service failed", "b.service done"}, got) {
		t.Errorf("after the stop: got %q", got)
	}
}

func TestSkippedRestartIsAFailure(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	f.target("cssc-init-0.target", map[string]*fakeUnit{
		"a.service": {state: state{activeState: "inactive", inactiveExit: 1, activeExit: 10}, unitResult: "exec-condition"},
	})
	members, err := newDriver(t, f).Ended(limited(t), []string{"a.service"})
	if err != nil || len(members) != 1 || members[0].Outcome != levels.OutcomeFailed {
		t.Errorf("got %+v, %v; want a failure", members, err)
	}
}

func TestRestartLoopIsAFailure(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	f.target("cssc-init-0.target", map[string]*fakeUnit{"a.service": {state: state{activeState: "activating", subState: "auto-restart"}}})
	d := newDriver(t, f)
	d.restarts.mu.Lock()
	d.restarts.histories[busPath("a.service")] = &restartHistory{exits: loopExits}
	d.restarts.mu.Unlock()
	members, err := d.Ended(limited(t), []string{"a.service"})
	if err != nil || len(members) != 1 || members[0].Outcome != levels.OutcomeFailed {
		t.Errorf("got %+v, %v; want a failure", members, err)
	}
}

func TestOnlyAJobMakesAStopRequested(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	f.target("cssc-init-0.target", map[string]*fakeUnit{
		"crashed.service": {state: state{activeState: "deactivating"}},
		"stopped.service": {state: state{activeState: "active"}, stopHold: true},
	})
	d := newDriver(t, f)
	stop := background(t, func(ctx context.Context, _ func(levels.Member)) ([]levels.Member, error) {
		return d.Stop(ctx, machine.StopUnits{Units: []string{"stopped.service"}})
	})
	f.called(t, "EnqueueUnitJob stopped.service stop", 1)
	f.change("stopped.service", "deactivating")
	members, err := d.Ended(limited(t), []string{"crashed.service", "stopped.service"})
	if err != nil || len(members) != 2 || members[0].IsRequested || !members[1].IsRequested || !members[1].IsStopping ||
		members[1].IsRestarting {
		t.Errorf("got %+v, %v", members, err)
	}
	f.change("stopped.service", "inactive")
	f.finish("stopped.service")
	stop.wait(t)
}

func TestStartJobCountsAsARestart(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	f.target("cssc-init-0.target", map[string]*fakeUnit{"db.service": {hold: true}})
	d := newDriver(t, f)
	start := background(t, func(ctx context.Context, report func(levels.Member)) ([]levels.Member, error) {
		target := levels.SequenceTarget(levels.Position{Sequence: levels.Init})

		return d.Start(ctx, machine.StartUnits{Target: target, Units: []string{"db.service"}}, report)
	})
	f.called(t, "EnqueueUnitJob db.service start", 1)
	f.change("db.service", "activating")
	if members, err := d.Ended(limited(t), []string{"db.service"}); err != nil || len(members) != 1 || !members[0].IsRestarting {
		t.Errorf("got %+v, %v", members, err)
	}
	f.finish("db.service")
	start.wait(t)
}

func TestFastRestartIsReportedOnce(t *testing.T) {
	t.Parallel()
	for steps, want := range map[string]int{"deactivating 7, inactive 7, active 7, = 0": 1, "reloading 7, active 7, = 0": 0} {
		f := newFake(t)
		f.target("cssc-init-0.target", map[string]*fakeUnit{"a.service": withoutMainProcess()})
		d := newDriver(t, f)
		endOf(t, d)
		f.play(t, steps)
		got := 0
		for range 3 {
			if endOf(t, d) == levels.OutcomeWaiting.String() {
				got++
			}
		}
		if got != want {
			t.Errorf("%s: %d restarts, want %d", steps, got, want)
		}
	}
}

// TestOwnRestartIsNotReported is for "cssc service restart", which judges the unit by the next reading.
func TestOwnRestartIsNotReported(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	f.target("cssc-init-0.target", map[string]*fakeUnit{"a.service": withoutMainProcess()})
	d := newDriver(t, f)
	running := endOf(t, d)
	f.play(t, "deactivating 7, inactive 7, active 7, = 0")
	if err := d.Restart(limited(t), "a.service"); err != nil {
		t.Fatal(err)
	}
	if got := endOf(t, d); got != running {
		t.Errorf("after the restart it is %q, want %q", got, running)
	}
}

// TestStopDuringAReadingIsNoRestart lets a job stop a unit after the reading has found it active.
func TestStopDuringAReadingIsNoRestart(t *testing.T) {
	t.Parallel()
	const unit = "web.service"
	active := map[string]*state{unit: {activeState: "active"}}
	var w unitWatch
	w.watch(nil, []string{unit})
	w.store(active, nil)
	w.forget()
	w.watch(nil, []string{unit})
	w.unitChanged(busPath(unit), &state{activeState: "deactivating", job: 1})
	w.store(active, nil)
	if got := w.takeRestarts(active); len(got) > 0 {
		t.Errorf("the outdated reading shows %+v, want no restart", got)
	}
	w.watch(nil, []string{unit})
	w.store(active, nil)
	if got := w.takeRestarts(active); len(got) != 1 {
		t.Errorf("the next reading finds it active, and shows %+v, want its restart", got)
	}
}
