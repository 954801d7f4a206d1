package units

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/godbus/dbus/v5"

	"github.com/cssc-ha/cssc/levels"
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
	const byItself, onRequest = 9, 11
	for _, c := range []struct {
		name   string
		unit   string
		state  *state
		kind   string
		result string
		exit   uint64
		limit  uint64
		want   string
	}{
		{"killed", "a.service", ended("failed"), "exec", "signal", byItself, 0, "failed killed by signal 9"},
		{"killed while it started again", "a.service", restarted, "notify", "signal", 12, 0, "failed killed by signal 9"},
		{"too many restarts", "a.service", ended("failed"), "exec", "start-limit-hit", byItself, 0, "failed started too often: see StartLimitBurst="},
		{"watchdog", "a.service", ended("failed"), "notify", "watchdog", onRequest, 0, "failed watchdog timed out"},
		{"runtime limit", "a.service", ended("failed"), "exec", "timeout", onRequest, 8, "failed stop timed out"},
		{"stop timed out", "a.service", ended("failed"), "exec", "timeout", onRequest, 0, "done stopped on request: stop timed out"},
		{"stopped with an error", "a.service", ended("failed"), "exec", "signal", onRequest, 0, "done stopped on request: killed by signal 9"},
		{"stopped address", "cssc-address@192.0.2.100.service", ended("inactive"), "oneshot", "success", 2, 0, "done stopped on request"},
		{"stopped", "a.service", ended("inactive"), "exec", "success", onRequest, 0, "done stopped on request"},
		{"stopped during the delay of a restart", "a.service", ended("inactive"), "exec", "signal", byItself, 0, "done stopped on request"},
		{"skipped in a restart", "a.service", ended("inactive"), "exec", "exec-condition", onRequest, 0, "failed a condition for its start is not met"},
		{"skipped by a path", "a.service", unmet, "exec", "success", onRequest, 0, "failed a condition for its start is not met"},
		{"reset after a failed start", "a.service", down(11, 13), "forking", "success", 0, 0, "failed its last start has failed"},
		{"reset after a failed script", "a.service", down(11, 13), "oneshot", "success", 12, 0, "failed its last start has failed"},
		{"reset after a failed mount", "a.mount", down(11, 13), "", "success", 0, 0, "failed its last start has failed"},
		{"reset after a failed stop", "a.service", down(1, 13), "exec", "success", onRequest, 0, "done stopped on request"},
		{"stopped in its start", "a.service", down(11, 12), "forking", "success", 0, 0, "done stopped on request"},
		{"no main process", "a.service", ended("inactive"), "forking", "success", 0, 0, "done stopped on request"},
		{"exited by itself", "a.service", ended("inactive"), "simple", "success", byItself, 0, "failed ended by signal 9, and Restart= does not start it again"},
		{"finished", "a.service", ended("inactive"), "oneshot", "success", byItself, 0, "waiting"},
		{"idle behind a socket", "a.service", triggered, "simple", "success", byItself, 0, "waiting"},
		{"unmounted", "a.mount", ended("inactive"), "", "success", 0, 0, "done stopped on request"},
		{"mount failed", "a.mount", ended("failed"), "", "exit-code", 0, 0, "failed one of its commands exited with an error"},
	} {
		outcome, reason := classifyEnd(c.unit, c.state, map[string]dbus.Variant{
			"Type": dbus.MakeVariant(c.kind), "Result": dbus.MakeVariant(c.result), "RuntimeMaxUSec": dbus.MakeVariant(c.limit),
			"ExecMainExitTimestampMonotonic": dbus.MakeVariant(c.exit), "ExecMainCode": dbus.MakeVariant(int32(codeKilled)), "ExecMainStatus": dbus.MakeVariant(int32(9)),
		})
		if got := strings.TrimSpace(outcome.String() + " " + reason); got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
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
		return d.Stop(ctx, levels.StopUnits{Units: []string{"b.service"}})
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

// TestMaskedAddressWasStopped checks the end after "systemctl mask --now". A restart would be skipped, and the unit no longer observed.
func TestMaskedAddressWasStopped(t *testing.T) {
	t.Parallel()
	properties := map[string]dbus.Variant{
		"Result": dbus.MakeVariant("success"), "ExecMainExitTimestampMonotonic": dbus.MakeVariant(uint64(20)),
	}
	masked := &state{activeState: "inactive", loadState: "masked", inactiveExit: 10, activeExit: 30}
	if outcome, reason := classifyEnd(testAddressUnit, masked, properties); outcome != levels.OutcomeDone {
		t.Errorf("got %v: %s, want it stopped on request", outcome, reason)
	}
}

func TestSkippedRestartIsAStopWhereStopsAreKept(t *testing.T) {
	t.Parallel()
	for key, want := range map[levels.CompatKey]levels.Outcome{"": levels.OutcomeFailed, levels.CompatKeepStoppedUnits: levels.OutcomeDone} {
		f := newFake(t)
		f.target("cssc-init-0.target", map[string]*fakeUnit{
			"a.service": {state: state{activeState: "inactive", inactiveExit: 1, activeExit: 10}, unitResult: "exec-condition"},
		})
		d := newDriver(t, f)
		d.SetCompat(levels.Compat{key})
		if members, err := d.Ended(limited(t), []string{"a.service"}); err != nil || len(members) != 1 || members[0].Outcome != want {
			t.Errorf("with %q: got %+v, %v; want %v", key, members, err, want)
		}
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
		return d.Stop(ctx, levels.StopUnits{Units: []string{"stopped.service"}})
	})
	f.called(t, "EnqueueUnitJob stopped.service stop", 1)
	f.change("stopped.service", "deactivating")
	members, err := d.Ended(limited(t), []string{"crashed.service", "stopped.service"})
	if err != nil || len(members) != 2 || members[0].IsRequested || !members[1].IsRequested || !members[1].IsStopping {
		t.Errorf("got %+v, %v", members, err)
	}
	f.change("stopped.service", "inactive")
	f.finish("stopped.service")
	stop.wait(t)
}
