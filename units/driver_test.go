package units

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/godbus/dbus/v5"
	"go.uber.org/goleak"

	"github.com/cssc-ha/cssc/internal/linux/packagelock"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

func level(n levels.Level) levels.Target {
	return levels.SequenceTarget(levels.Position{Sequence: levels.Init, Level: n})
}

func newDriver(t *testing.T, f *fake) *Driver {
	t.Helper()
	d := NewDriver(Options{Address: f.bus.Address()})
	d.packages = func([]packagelock.Unit) levels.PackageActivity { return levels.PackagesIdle } // whatever this machine installs
	running(t, d.Run)

	return d
}

// backgroundTask is a Start or Stop in the background.
type backgroundTask struct {
	reported chan levels.Member
	done     chan struct{}
	got      map[string]string
	err      error
}

func background(t *testing.T, do func(ctx context.Context, report func(levels.Member)) ([]levels.Member, error)) *backgroundTask {
	t.Helper()
	w := &backgroundTask{reported: make(chan levels.Member, 64), done: make(chan struct{})}
	ctx := limited(t)
	go func() {
		defer close(w.done)
		members, err := do(ctx, func(m levels.Member) { w.reported <- m })
		w.got, w.err = outcomes(members), err
	}()

	return w
}

func startInBackground(t *testing.T, d *Driver, action machine.StartUnits) *backgroundTask {
	t.Helper()

	return background(t, func(ctx context.Context, report func(levels.Member)) ([]levels.Member, error) {
		return d.Start(ctx, action, report)
	})
}

func (w *backgroundTask) wait(t *testing.T) map[string]string {
	t.Helper()
	<-w.done // bounded by the context of the task
	if w.err != nil {
		t.Fatalf("got %v, error %v", w.got, w.err)
	}

	return w.got
}

func outcomes(members []levels.Member) map[string]string {
	out := map[string]string{}
	for _, m := range members {
		out[m.Unit] = strings.TrimSpace(m.Outcome.String() + " " + m.Reason)
	}

	return out
}

func wantMembers(t *testing.T, got, want map[string]string) {
	t.Helper()
	if !maps.Equal(got, want) {
		t.Errorf("members:\n got %v\nwant %v", got, want)
	}
}

// called waits until the fake has received a call the given number of times.
func (f *fake) called(t *testing.T, call string, times int) {
	t.Helper()
	for ctx := limited(t); ; {
		f.mu.Lock()
		newCall := f.newCall
		f.mu.Unlock()
		if f.count(call) >= times {
			return
		}
		select {
		case <-newCall:
		case <-ctx.Done():
			t.Fatalf("%s: called %d times, want %d; all: %q", call, f.count(call), times, f.log())
		}
	}
}

// TestStartReportsEveryJobResult has one member for each result that a job can have. The outcomes
// must be the same in the early reports and in the result.
func TestStartReportsEveryJobResult(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	members := map[string]*fakeUnit{
		"gone.service": {after: "inactive"}, "bad.service": {result: "failed", after: "failed", unitResult: "exit-code"},
		"there.service": {state: state{activeState: "active"}},
	}
	want := map[string]string{
		"gone.service": "done", "bad.service": "failed exit status 4", "there.service": "already",
		"done.service": "done", "canceled.service": "failed its start job was canceled", "timeout.service": "failed its job timed out (JobTimeoutSec=)",
		"dependency.service": "failed a unit that it requires did not start", "assert.service": "failed an assertion is not met",
		"skipped.service": "skipped not needed", "unsupported.service": "failed its job ended with unsupported",
		"collected.service": "failed its job ended with collected", "once.service": "failed its job ended with once",
	}
	for _, result := range []string{"done", "canceled", "timeout", "dependency", "assert", "skipped", "unsupported", "collected", "once"} {
		members[result+".service"] = &fakeUnit{result: result}
	}
	f.target("cssc-init-3.target", members)
	w := startInBackground(t, newDriver(t, f), machine.StartUnits{Target: level(3)})
	wantMembers(t, w.wait(t), want)
	close(w.reported)
	if reported := outcomes(slices.Collect(channel(w.reported))); !maps.Equal(reported, want) {
		t.Errorf("early reports: %v, want %v", reported, want)
	}
	if f.count("EnqueueUnitJob") != 1 {
		t.Errorf("requests: %q, want one", f.log())
	}
}

// TestCauseComesBeforeItsEffects
//
// Goal: of units that end together, one that only misses another one is reported after that one, because the first failure
// is shown as the cause of all.
// Method: the units in alphabetical order, with the results of their jobs.
func TestCauseComesBeforeItsEffects(t *testing.T) {
	t.Parallel()
	w := &task{driver: &Driver{jobs: newJobTracker()}, wake: make(chan struct{}, 1)}
	w.driver.jobs.open(w)
	parts := []*part{{unit: "monitor", job: 1}, {unit: "other"}, {unit: "resource", job: 2}}
	w.driver.jobs.removed(1, "monitor", "dependency")
	w.driver.jobs.removed(2, "resource", "failed")
	slices.SortStableFunc(parts, w.compareCauses)
	if got := parts[0].unit + " " + parts[1].unit + " " + parts[2].unit; got != "other resource monitor" {
		t.Errorf("got %s", got)
	}
}

func channel[T any](c <-chan T) func(yield func(T) bool) {
	return func(yield func(T) bool) {
		for v := range c {
			if !yield(v) {
				return
			}
		}
	}
}

// TestMembersAreReportedEarly checks that a finished member is reported while another one still
// starts.
func TestMembersAreReportedEarly(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	f.target("cssc-init-0.target", map[string]*fakeUnit{"quick.service": {}, "slow.service": {hold: true}})
	w := startInBackground(t, newDriver(t, f), machine.StartUnits{Target: level(0)})
	if got := <-w.reported; got.Unit != "quick.service" {
		t.Errorf("first report: %v, want quick.service", got)
	}
	select {
	case <-w.done:
		t.Error("start returned before slow.service had started")
	default:
	}
	f.finish("slow.service")
	wantMembers(t, w.wait(t), map[string]string{"quick.service": "done", "slow.service": "done"})
}

// TestStartExplainsRefusals checks the result if PID 1 refuses the job. A member that explains the
// refusal is reported as failed; otherwise the refusal is returned.
func TestStartExplainsRefusals(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	f.target("cssc-init-0.target", map[string]*fakeUnit{"ok.service": {}, "none.service": {state: state{loadState: "not-found"}}})
	f.target("cssc-init-1.target", map[string]*fakeUnit{"fine.service": {}})
	refuse := func(method string, _ []any) ([]any, bool, error) {
		return nil, method == "EnqueueUnitJob", dbus.NewError(systemdName+".OnlyByDependency", []any{"Refused."})
	}
	f.set(func() { f.answer = refuse })
	d := newDriver(t, f)
	got, err := d.Start(limited(t), machine.StartUnits{Target: level(0)}, nil)
	if err != nil {
		t.Fatal(err)
	}
	wantMembers(t, outcomes(got), map[string]string{
		"ok.service": "failed not started: Refused.", "none.service": "skipped it has no unit file; install it, or run: cssc detach none.service",
	})
	_, err = d.Start(limited(t), machine.StartUnits{Target: level(1)}, nil)
	if refusal, ok := errors.AsType[*UnitError](err); !ok || refusal.Name != systemdName+".OnlyByDependency" || !strings.HasPrefix(err.Error(), "start cssc-init-1.target: unit cssc-init-1.target: Refused") {
		t.Errorf("refusal that no member explains: got %v", err)
	}
	got, err = d.Start(limited(t), machine.StartUnits{Target: level(1), Units: []string{"fine.service"}}, nil)
	if err != nil {
		t.Fatal(err)
	}
	wantMembers(t, outcomes(got), map[string]string{"fine.service": "failed not started: Refused."})
	_, err = d.Start(limited(t), machine.StartUnits{Target: level(77)}, nil)
	if err == nil || !strings.Contains(err.Error(), "not loaded (not-found)") {
		t.Errorf("target that does not exist: got %v", err)
	}
}

// TestStartReplacesJobsButNotAShutdown checks that a start replaces a conflicting job, except while
// the system shuts down.
func TestStartReplacesJobsButNotAShutdown(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	f.target("cssc-init-0.target", map[string]*fakeUnit{"a.service": {}})
	f.set(func() {
		f.add("shutdown.target", &fakeUnit{})
		f.answer = func(method string, args []any) ([]any, bool, error) {
			return nil, method == "EnqueueUnitJob" && args[2] == "fail", dbus.NewError(errDestructive, []any{"Transaction is destructive."})
		}
	})
	d := newDriver(t, f)
	got, err := d.Start(limited(t), machine.StartUnits{Target: level(0)}, nil)
	if err != nil || f.count("EnqueueUnitJob cssc-init-0.target start replace") != 1 {
		t.Fatalf("with a conflicting job: %v, %v; %q", got, err, f.log())
	}
	wantMembers(t, outcomes(got), map[string]string{"a.service": "done"})

	f.set(func() {
		f.calls = nil
		f.jobs[1] = &fakeJob{1, "shutdown.target", "start"}
	})
	_, err = d.Start(limited(t), machine.StartUnits{Target: level(0)}, nil)
	if refusal, ok := errors.AsType[*UnitError](err); !ok || refusal.Name != errDestructive || !strings.Contains(err.Error(), "shutting down") {
		t.Errorf("while the system shuts down: %v", err)
	}
	got, err = d.Start(limited(t), machine.StartUnits{Target: level(0), Units: []string{"b.service"}}, nil)
	if err != nil {
		t.Error(err)
	}
	wantMembers(t, outcomes(got), map[string]string{"b.service": "skipped it has no unit file; install it, or run: cssc detach b.service"})
	if f.count("EnqueueUnitJob") != 2 { // in mode fail
		t.Errorf("requests: %q", f.log())
	}
}

// TestTimeLimit cancels a start while a member is activating, and a stop while
// the bus is down.
func TestTimeLimit(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	f.target("cssc-init-0.target", map[string]*fakeUnit{"quick.service": {}, "slow.service": {hold: true}})
	d := newDriver(t, f)
	ctx, cancel := context.WithCancel(limited(t))
	members, err := d.Start(ctx, machine.StartUnits{Target: level(0)}, func(levels.Member) { cancel() })
	if !errors.Is(err, context.Canceled) || !strings.Contains(err.Error(), "slow.service") || len(members) != 1 {
		t.Errorf("start: got %v, %v, want quick.service and an error that names slow.service", members, err)
	}
	s, err := d.link.session(limited(t))
	if err != nil {
		t.Fatal(err)
	}
	f.bus.Stop()
	<-s.done()
	ctx, cancel = context.WithCancel(limited(t))
	cancel()
	_, err = d.Stop(ctx, machine.StopUnits{Target: level(0)})
	if !errors.Is(err, ErrNoBus) {
		t.Errorf("stop without a bus: got %v, want ErrNoBus", err)
	}
}

// TestStopOfInactiveUnitQueuesNoJob checks that inactive and retained members get no job, and
// that the target is stopped last.
func TestStopOfInactiveUnitQueuesNoJob(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	up := state{activeState: "active"}
	f.target("cssc-master-1.target", map[string]*fakeUnit{"a.service": {state: up}, "b.service": {stopHold: true, state: up}, "off.service": {}, "both.service": {state: up}})
	f.target("cssc-vice-1.target", map[string]*fakeUnit{"both.service": {state: up}})
	f.set(func() { f.units["cssc-master-1.target"].state.activeState = "active" })
	d := newDriver(t, f)
	action := machine.StopUnits{Target: levels.RoleTarget(levels.RoleMaster, 1), Keep: []levels.Target{levels.RoleTarget(levels.RoleVice, 1)}}
	w := background(t, func(ctx context.Context, _ func(levels.Member)) ([]levels.Member, error) { return d.Stop(ctx, action) })
	f.called(t, "EnqueueUnitJob b.service stop", 1)
	if f.count("EnqueueUnitJob cssc-master-1.target") != 0 {
		t.Error("the target was stopped before its members were inactive")
	}
	f.finish("b.service")
	wantMembers(t, w.wait(t), map[string]string{
		"a.service": "done", "b.service": "done", "off.service": "already", "both.service": "skipped retained: cssc-vice-1.target wants it too",
	})
	f.called(t, "EnqueueUnitJob cssc-master-1.target stop", 1)
	if f.count("EnqueueUnitJob") != 3 || f.count("EnqueueUnitJob cssc-master-1.target stop") != 1 || f.count("KillUnit") != 0 {
		t.Errorf("requests: %q, want a, b and the target", f.log())
	}
	d.jobs.waitTargetStop(limited(t), "cssc-master-1.target")
	f.set(func() { f.calls = nil })
	if got, err := d.Stop(limited(t), machine.StopUnits{Target: action.Target, Keep: action.Keep}); err != nil || f.count("EnqueueUnitJob") != 0 {
		t.Errorf("stop of inactive units: got %v, %v, requests %q, want none", got, err, f.log())
	}
}

// TestStopIncludesWhatMembersHaveStarted stops a level with triggers, and then one of them by name. It leaves alone what is
// inactive, what takes part in another level, and what a retained member has started. systemd has forgotten one connection.
func TestStopIncludesWhatMembersHaveStarted(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	up := state{activeState: "active"}
	trigger := func(units ...string) *fakeUnit {
		return &fakeUnit{state: state{activeState: "active", triggers: units}}
	}
	f.target("cssc-master-1.target", map[string]*fakeUnit{
		"each.socket": trigger("each@1-7-0.service"), "job.timer": trigger("job.service"), "idle.path": trigger("idle.service"),
		"own.socket": trigger("own.service"), "both.timer": trigger("kept.service"),
	})
	f.target("cssc-vice-1.target", map[string]*fakeUnit{"both.timer": trigger("kept.service")})
	f.target("cssc-init-1.target", map[string]*fakeUnit{"own.service": {state: up}})
	for _, name := range []string{"each@1-7-0.service", "each@2-8-0.service", "each@own.service", "job.service", "kept.service"} {
		f.set(func() { f.add(name, &fakeUnit{state: up}) })
	}
	f.set(func() { f.add("idle.service", &fakeUnit{}) })
	f.set(func() { f.loaded = 1 })
	d := newDriver(t, f)
	if _, err := d.Members(limited(t)); err != nil {
		t.Fatal(err)
	}
	action := machine.StopUnits{Target: levels.RoleTarget(levels.RoleMaster, 1), Units: []string{"job.timer"}}
	got, err := d.Stop(limited(t), action)
	if err != nil {
		t.Fatal(err)
	}
	wantMembers(t, outcomes(got), map[string]string{"job.timer": "done", "job.service": "done"})
	action.Units, action.Keep = nil, []levels.Target{levels.RoleTarget(levels.RoleVice, 1)}
	if got, err = d.Stop(limited(t), action); err != nil {
		t.Fatal(err)
	}
	wantMembers(t, outcomes(got), map[string]string{
		"job.timer": "already", "each.socket": "done", "each@1-7-0.service": "done", "each@2-8-0.service": "done", "idle.path": "done", "own.socket": "done",
		"both.timer": "skipped retained: cssc-vice-1.target wants it too",
	})
}

// TestKillRepeatsUntilAllProcessesEnd checks that SIGKILL is repeated while the unit is active.
func TestKillRepeatsUntilAllProcessesEnd(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	f.target("cssc-master-1.target", map[string]*fakeUnit{"hang.service": {stopHold: true, state: state{activeState: "active"}}})
	d := newDriver(t, f)
	action := machine.StopUnits{Target: levels.RoleTarget(levels.RoleMaster, 1), Kill: true}
	w := background(t, func(ctx context.Context, _ func(levels.Member)) ([]levels.Member, error) { return d.Stop(ctx, action) })
	f.called(t, "KillUnit hang.service main 9", 3)
	f.called(t, "KillUnit hang.service all 9", 2)
	f.finish("hang.service")
	wantMembers(t, w.wait(t), map[string]string{"hang.service": "done"})
}

// TestProcessesOfAnInactiveUnitCount checks that a failed unit whose processes are left, as SendSIGKILL=no leaves them, does not
// count as stopped. With Kill they are killed, also when the unit was inactive before. The command that unmounts is spared.
func TestProcessesOfAnInactiveUnitCount(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	left := 2 // reads that find a process
	f.answer = func(member string, args []any) ([]any, bool, error) {
		type process struct {
			Group   string
			PID     uint32
			Command string
		}
		if member != "GetUnitProcesses" || args[0] != "stubborn.service" || left == 0 {
			return nil, false, nil
		}
		left--

		return []any{[]process{{"/stubborn.service", 7, "stubborn"}}}, true, nil
	}
	f.target("cssc-master-1.target", map[string]*fakeUnit{
		"stubborn.service": {state: state{activeState: "active"}, stopState: "failed"}, "data.mount": {state: state{activeState: "active"}},
	})
	d := newDriver(t, f)
	action := machine.StopUnits{Target: levels.RoleTarget(levels.RoleMaster, 1)}
	stop := func(action machine.StopUnits) map[string]string {
		return background(t, func(ctx context.Context, _ func(levels.Member)) ([]levels.Member, error) { return d.Stop(ctx, action) }).wait(t)
	}
	wantMembers(t, stop(action), map[string]string{"stubborn.service": "failed 1 processes survive the stop", "data.mount": "done"})
	action.Kill, action.Units = true, []string{"stubborn.service", "data.mount"}
	wantMembers(t, stop(action), map[string]string{"stubborn.service": "done", "data.mount": "already"})
	if f.count("KillUnit stubborn.service") == 0 || f.count("KillUnit data.mount") != 0 {
		t.Errorf("requests: %q", f.log())
	}
}

// TestDriverReportsMembersAndLostTargets also checks which signals cause a notification by Changed.
func TestDriverReportsMembersAndLostTargets(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	f.target("cssc-init-0.target", map[string]*fakeUnit{"b.service": {}, "a.service": {}, "cssc-agent.service": {}})
	f.target("cssc-init-1.target", nil)
	f.target("cssc-other.target", map[string]*fakeUnit{"c.service": {}})
	f.set(func() { f.units["cssc-init-1.target"].state.activeState = "active" })
	d := newDriver(t, f)
	<-d.Changed() // the connection
	members, err := d.Members(limited(t))
	if got := strings.Join(members[level(0)], " "); err != nil || got != "a.service b.service" || len(members) != 1 {
		t.Errorf("members: got %v, %v", members, err)
	}
	momentary := levels.SequenceTarget(levels.Position{Sequence: levels.Shut, Level: 0})
	lost, err := d.Lost(limited(t), []levels.Target{level(1), momentary, level(0)})
	if err != nil || !slices.Equal(lost, []levels.Target{level(0)}) {
		t.Errorf("lost: got %v, %v, want init-0", lost, err)
	}
	for _, signal := range []func(){
		func() { f.emit(systemdManager+".Reloading", false) },
		func() { f.emit(systemdManager + ".UnitFilesChanged") },
		func() {
			f.emit(systemdManager+".JobRemoved", uint32(7), dbus.ObjectPath("/job/7"), "cssc-init-1.target", "done")
		},
	} {
		signal()
		select {
		case <-d.Changed():
		case <-limited(t).Done():
			t.Fatal("no notification")
		}
	}
	f.emit(systemdManager+".Reloading", true)
	for active := false; !active; { // the end of the earlier reload comes first, if at all
		select {
		case active = <-d.Reloads():
		case <-limited(t).Done():
			t.Fatal("a reload was not reported")
		}
	}
	f.emit(systemdManager+".JobRemoved", uint32(7), dbus.ObjectPath("/job/7"), "cssc-shut-1.target", "done")
	f.emit(systemdManager+".JobRemoved", uint32(7), dbus.ObjectPath("/job/7"), "other.service", "done")
	if _, err := d.Members(limited(t)); err != nil {
		t.Fatal(err)
	}
	if len(d.Changed()) != 0 {
		t.Error("notification without a change")
	}
}

func TestRunLeavesNoGoroutines(t *testing.T) {
	f := newFake(t)
	before := goleak.IgnoreCurrent()
	d := NewDriver(Options{Address: f.bus.Address()})
	ctx, cancel := context.WithCancel(limited(t))
	done := make(chan error, 1)
	go func() { done <- d.Run(ctx) }()
	if _, err := d.Members(limited(t)); err != nil {
		t.Fatal(err)
	}
	cancel()
	if err := <-done; err != nil {
		t.Errorf("run: %v", err)
	}
	goleak.VerifyNone(t, before)
}

// TestStartRespectsTheCallLimitOfTheBus starts three targets in parallel, each with more members than the bus allows open calls.
func TestStartRespectsTheCallLimitOfTheBus(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	want := map[string]string{}
	const each = 300
	for number := range levels.Level(3) {
		members := map[string]*fakeUnit{}
		for i := range each {
			members[fmt.Sprintf("m%d-%d.service", number, i)] = &fakeUnit{after: "inactive"}
		}
		f.target(TargetUnit(level(number)), members)
	}
	d := newDriver(t, f)
	tasks := make([]chan map[string]string, 3)
	for number := range tasks {
		tasks[number] = make(chan map[string]string, 1)
		go func() {
			members, err := d.Start(limited(t), machine.StartUnits{Target: level(levels.Level(number))}, nil)
			if err != nil {
				t.Errorf("start: %v", err)
			}
			tasks[number] <- outcomes(members)
		}()
	}
	for number, task := range tasks {
		clear(want)
		for i := range each {
			want[fmt.Sprintf("m%d-%d.service", number, i)] = "done"
		}
		wantMembers(t, <-task, want)
	}
}
