package units

import (
	"context"
	"errors"
	"math"
	"strings"
	"testing"

	"github.com/godbus/dbus/v5"
	"golang.org/x/sys/unix"

	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// TestTasksFinishWithoutSignals drops all signals. Start and Stop must then find the results by
// polling.
func TestTasksFinishWithoutSignals(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	f.target("cssc-init-0.target", map[string]*fakeUnit{
		"ok.service": {hold: true}, "bad.service": {result: "failed", after: "failed", unitResult: "timeout"}, "never.service": {result: "dependency"},
	})
	d := newDriver(t, f)
	f.set(func() { f.mute = true })
	w := startInBackground(t, d, machine.StartUnits{Target: level(0)})
	f.called(t, "EnqueueUnitJob", 1)
	f.finish("ok.service")
	wantMembers(t, w.wait(t), map[string]string{
		"ok.service": "done", "bad.service": "failed run timed out",
		"never.service": "failed it was not started: a unit that it requires failed, or its job timed out",
	})
	stop := background(t, func(ctx context.Context, _ func(levels.Member)) ([]levels.Member, error) {
		return d.Stop(ctx, machine.StopUnits{Target: level(0)})
	})
	wantMembers(t, stop.wait(t), map[string]string{"ok.service": "done", "bad.service": "already", "never.service": "already"})
}

// TestStartFinishesAfterLosingSignals drops the signals after the first of two members has started.
func TestStartFinishesAfterLosingSignals(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	f.target("cssc-init-0.target", map[string]*fakeUnit{"one.service": {hold: true}, "other.service": {hold: true}})
	w := startInBackground(t, newDriver(t, f), machine.StartUnits{Target: level(0)})
	f.called(t, "ListUnitsByNames", 1)
	f.finish("one.service")
	<-w.reported
	f.set(func() { f.mute = true })
	f.finish("other.service")
	wantMembers(t, w.wait(t), map[string]string{"one.service": "done", "other.service": "done"})
}

// TestSignalsReplacePolling checks that a task finishes at the signal for its last job. Method: ten
// rounds of start and stop with a driver that never polls.
func TestSignalsReplacePolling(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	f.target("cssc-init-0.target", map[string]*fakeUnit{"a.service": {hold: true}})
	d := newDriver(t, f)
	d.pollInterval = math.MaxInt64
	for range 10 {
		f.set(func() { f.calls = nil })
		w := startInBackground(t, d, machine.StartUnits{Target: level(0)})
		f.called(t, "EnqueueUnitJob cssc-init-0.target start", 1)
		f.finish("a.service")
		w.wait(t)
		if _, err := d.Stop(limited(t), machine.StopUnits{Target: level(0)}); err != nil {
			t.Fatal(err)
		}
	}
}

// TestResumeStartsOnlyMissingUnits covers each state in which a restarted agent can find its level.
func TestResumeStartsOnlyMissingUnits(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name string
		// target and member say whether the unit was started since the order.
		target, member bool
		want           string
		outcome        string
	}{
		{"nothing was requested", false, false, "EnqueueUnitJob cssc-init-0.target start fail", "done"},
		{"one member was started, but not the target", false, true, "EnqueueUnitJob other.service start fail", "done"},
		{"everything was started", true, true, "", "failed it was not started: a unit that it requires failed, or its job timed out"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			f := newFake(t)
			f.target("cssc-init-0.target", map[string]*fakeUnit{"ran.service": {after: "inactive"}, "other.service": {}})
			since := levels.Instant(readClock(unix.CLOCK_BOOTTIME))
			f.set(func() {
				if c.target {
					u := f.units["cssc-init-0.target"]
					u.state.activeState, u.state.inactiveExit = "active", monotonicNow()
				}
				if c.member {
					f.units["ran.service"].state.inactiveExit = monotonicNow()
				}
			})
			action := machine.StartUnits{Target: level(0), Resume: true, Since: since}
			wantMembers(t, startInBackground(t, newDriver(t, f), action).wait(t), map[string]string{"ran.service": "done", "other.service": c.outcome})
			var requested []string
			for _, call := range f.log() {
				if strings.HasPrefix(call, "EnqueueUnitJob") && !strings.HasSuffix(call, "ignore-dependencies") {
					requested = append(requested, call)
				}
			}
			if got := strings.Join(requested, ", "); got != c.want {
				t.Errorf("requested %q, want %q", got, c.want)
			}
		})
	}
}

// TestOwnerSignalOverridesOlderReply checks that an older reply to GetNameOwner does not replace
// the owner from a signal. Signals with invalid arguments must be ignored.
func TestOwnerSignalOverridesOlderReply(t *testing.T) {
	t.Parallel()
	w := &watcher{peer: systemdName, ends: newEndWatch(), ownerChangedSignal: make(chan struct{}, 1)}
	w.setOwner(":1.1")
	w.DeliverSignal("", "", &dbus.Signal{Sender: busName, Name: busName + ".NameOwnerChanged", Body: []any{systemdName, ":1.1", ":1.2"}})
	w.setOwner(":1.1")
	if w.owner != ":1.2" || len(w.ownerChangedSignal) != 1 {
		t.Errorf("owner %s, want :1.2", w.owner)
	}
	for _, body := range [][]any{{systemdName, ":1.2"}, {"other", "", ":1.3"}, {systemdName, "", 4}, nil} {
		w.DeliverSignal("", "", &dbus.Signal{Sender: busName, Name: busName + ".NameOwnerChanged", Body: body})
	}
	if w.owner != ":1.2" {
		t.Errorf("owner %s after invalid signals, want :1.2", w.owner)
	}
}

// TestInvalidSignalsAreIgnored sends the failure of a job from another connection, and signals
// with wrong types from the owner of the name.
func TestInvalidSignalsAreIgnored(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	f.target("cssc-init-0.target", map[string]*fakeUnit{"slow.service": {hold: true}})
	d := newDriver(t, f)
	w := startInBackground(t, d, machine.StartUnits{Target: level(0)})
	f.called(t, "ListUnitsByNames", 1)
	s, err := d.link.session(limited(t))
	if err != nil {
		t.Fatal(err)
	}
	f.mu.Lock()
	job := f.jobsOf("slow.service")[0]
	f.mu.Unlock()
	forger := f.bus.Connect(t)
	forged := &dbus.Message{
		Type: dbus.TypeSignal,
		Headers: map[dbus.HeaderField]dbus.Variant{
			dbus.FieldDestination: dbus.MakeVariant(s.conn.Names()[0]),
			dbus.FieldPath:        dbus.MakeVariant(dbus.ObjectPath(systemdObject)),
			dbus.FieldInterface:   dbus.MakeVariant(systemdManager),
			dbus.FieldMember:      dbus.MakeVariant("JobRemoved"),
			dbus.FieldSignature:   dbus.MakeVariant(dbus.SignatureOf(uint32(0), dbus.ObjectPath("/"), "", "")),
		},
		Body: []any{job, dbus.ObjectPath("/job/1"), "slow.service", "failed"},
	}
	forger.Send(forged, nil)
	if err := forger.BusObject().Call("org.freedesktop.DBus.GetId", 0).Err; err != nil {
		t.Fatal(err)
	}
	for _, body := range [][]any{{}, {"x"}, {job, "slow.service", "failed", "x"}, {uint64(job), dbus.ObjectPath("/x"), "slow.service", "failed"}} {
		f.emit(systemdManager+".JobRemoved", body...)
		f.emit(systemdManager+".Reloading", body...)
	}
	if _, err := d.Members(limited(t)); err != nil { // the reply arrives after all signals
		t.Fatal(err)
	}
	if result, ok := d.jobs.result(job); ok {
		t.Errorf("job result %q was accepted", result)
	}
	f.finish("slow.service")
	wantMembers(t, w.wait(t), map[string]string{"slow.service": "done"})
}

// TestTaskSurvivesReexecAndBusRestart replaces the owner of systemd's name, or the bus, while
// members are activating. One job ends while the driver is disconnected.
func TestTaskSurvivesReexecAndBusRestart(t *testing.T) {
	t.Parallel()
	for name, interrupt := range map[string]func(t *testing.T, f *fake){
		"reexec": func(t *testing.T, f *fake) {
			t.Helper()
			f.mu.Lock()
			old := f.conn
			f.mu.Unlock()
			f.connect(t)
			_ = old.Close()
			f.called(t, "Subscribe", 2)
		},
		"bus restart": func(t *testing.T, f *fake) {
			t.Helper()
			f.bus.Stop()
			f.finish("missed.service")
			f.bus.Start(t)
			f.connect(t)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newFake(t)
			f.target("cssc-init-0.target", map[string]*fakeUnit{"slow.service": {hold: true}, "missed.service": {hold: true, result: "failed", after: "failed"}})
			w := startInBackground(t, newDriver(t, f), machine.StartUnits{Target: level(0)})
			f.called(t, "ListUnitsByNames", 1)
			interrupt(t, f)
			f.finish("missed.service")
			f.finish("slow.service")
			wantMembers(t, w.wait(t), map[string]string{"slow.service": "done", "missed.service": "failed it failed to start"})
			if got := f.count("EnqueueUnitJob"); got != 1 {
				t.Errorf("requests: got %d, want 1; %q", got, f.log())
			}
		})
	}
}

// TestLostReplyIsResolvedByPolling breaks the bus after systemd has created the job and
// before it replies.
func TestLostReplyIsResolvedByPolling(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	f.target("cssc-init-0.target", map[string]*fakeUnit{"gone.service": {after: "inactive"}})
	broken := make(chan struct{})
	loseReply := func(method string, args []any) ([]any, bool, error) {
		if method != "EnqueueUnitJob" {
			return nil, false, nil
		}
		f.answer = nil
		_, _ = f.enqueue(args[0].(string), args[1].(string), args[2].(string))
		f.bus.Stop()
		close(broken)

		return []any{}, true, errors.New("the reply is lost")
	}
	f.set(func() { f.answer = loseReply })
	w := startInBackground(t, newDriver(t, f), machine.StartUnits{Target: level(0)})
	<-broken
	f.bus.Start(t)
	f.connect(t)
	wantMembers(t, w.wait(t), map[string]string{"gone.service": "done"})
	if got := f.count("EnqueueUnitJob"); got != 1 {
		t.Errorf("requests: got %d, want 1; %q", got, f.log())
	}
}
