package units

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"unsafe"

	"github.com/godbus/dbus/v5"

	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// play changes a.service and sends systemd's signals. Each step is an active state and the unit's job. After "=", it repeats the state.
// The step "fails" ends that job.
func (f *fake) play(t *testing.T, steps string) {
	t.Helper()
	const name = "a.service"
	f.mu.Lock()
	defer f.mu.Unlock()
	st := &f.units[name].state
	for step := range strings.SplitSeq(steps, ", ") {
		var next string
		var job uint32
		if _, err := fmt.Sscan(step, &next, &job); err != nil {
			t.Fatal(err)
		}
		if next == "fails" {
			f.remove(&fakeJob{id: job, unit: name}, "failed")

			continue
		}
		if was := *st; next != "=" {
			st.activeState, st.changedAt = next, max(monotonicNow(), was.changedAt)+1
			if next != "activating" {
				st.subState = ""
			}
			for at, isNow := range map[*monotonic]bool{
				&st.inactiveExit: was.inactive() && !st.inactive(), &st.inactiveEnter: !was.inactive() && st.inactive(),
				&st.activeExit: was.active() && !st.active(), &st.activeEnter: !was.active() && st.active(),
			} {
				if isNow {
					*at = st.changedAt
				}
			}
		}
		changed, _ := f.properties(unitObject(name).path)[0].(map[string]dbus.Variant)
		changed["Job"] = dbus.MakeVariant(struct {
			ID   uint32
			Path dbus.ObjectPath
		}{job, "/"})
		_ = f.conn.Emit(unitObject(name).path, propertiesChanged, unitInterface, changed, []string{})
	}
}

// withoutMainProcess returns a running service of which only the signals tell how it ends.
func withoutMainProcess() *fakeUnit {
	return &fakeUnit{
		state: state{activeState: "active", inactiveExit: 1, activeEnter: 2, changedAt: 2},
		typed: map[string]any{"ExecMainExitTimestampMonotonic": uint64(0), "ExecMainCode": int32(0)},
	}
}

func endOf(t *testing.T, d *Driver) string {
	t.Helper()
	d.watch.forget()
	members, err := d.Ended(limited(t), []string{"a.service"})
	if err != nil || len(members) > 1 {
		t.Fatalf("got %+v, %v", members, err)
	}
	switch {
	case len(members) == 0:
		return "runs"
	case members[0].IsEndUnseen:
		return "unknown"
	default:
		return members[0].Outcome.String()
	}
}

// TestOnlyAStopJobMakesAStop plays each end during a task, and reads the unit only when all its jobs are gone.
func TestOnlyAStopJobMakesAStop(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ steps, want string }{
		"stop":                     {"= 7, deactivating 7, inactive 7, = 0", "done"},
		"stop without a process":   {"inactive 7, = 0", "done"},
		"stop in a start":          {"inactive 0, activating 6, = 7, deactivating 7, inactive 7", "done"},
		"stop in a reload":         {"reloading 6, = 7, inactive 7", "done"},
		"stop before Restart=":     {"inactive 0, activating 0, = 7, inactive 7", "done"},
		"crash":                    {"deactivating 0, inactive 0", "failed"},
		"crash in a reload":        {"reloading 6, deactivating 6, inactive 6", "failed"},
		"crash after a restart":    {"deactivating 7, inactive 7, active 7, = 0, inactive 0", "failed"},
		"crash in a restart":       {"deactivating 7, inactive 7, activating 7, deactivating 7, inactive 7", "failed"},
		"crash, and a later job":   {"inactive 0, = 7, = 0", "failed"},
		"crash at the start limit": {"inactive 0, activating 0, = 7, inactive 7, fails 7", "failed"},
	} {
		f := newFake(t)
		f.target("cssc-init-0.target", map[string]*fakeUnit{
			"a.service": withoutMainProcess(), "b.service": {state: state{activeState: "active"}, stopHold: true},
		})
		d := newDriver(t, f)
		endOf(t, d)
		task := background(t, func(ctx context.Context, _ func(levels.Member)) ([]levels.Member, error) {
			return d.Stop(ctx, machine.StopUnits{Units: []string{"b.service"}})
		})
		f.called(t, "EnqueueUnitJob b.service stop", 1)
		f.play(t, c.steps)
		f.finish("b.service")
		task.wait(t)
		if got := endOf(t, d); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

// TestEndWithoutSignalsIsUnknown lets systemd leave the bus, as in a daemon-reexec. What was seen before stays known.
func TestEndWithoutSignalsIsUnknown(t *testing.T) {
	t.Parallel()
	for steps, want := range map[string]string{"= 0": "unknown", "inactive 7": "done", "inactive 0": "failed"} {
		f := newFake(t)
		f.target("cssc-init-0.target", map[string]*fakeUnit{"a.service": withoutMainProcess()})
		d := newDriver(t, f)
		endOf(t, d)
		f.play(t, steps)
		endOf(t, d)
		f.set(func() {
			if st := &f.units["a.service"].state; st.active() {
				st.activeState, st.activeExit = "inactive", monotonicNow()
			}
		})
		f.connect(t)
		f.called(t, "Subscribe", 2)
		f.play(t, "= 0")
		if got := endOf(t, d); got != want {
			t.Errorf("after %q: got %s, want %s", steps, got, want)
		}
	}
}

// TestRecordsOfOtherUnitsAreBounded stops one watched unit before many others come and go, and one that is not watched shortly before
// their end.
func TestRecordsOfOtherUnitsAreBounded(t *testing.T) {
	t.Parallel()
	const count = 20_000
	w := newEndWatch()
	w.isWatched = func(path dbus.ObjectPath) bool { return path == unitObject("watched.service").path }
	w.listenFrom(1)
	stop := func(unit string) {
		w.observe(unitObject(unit).path, &state{activeState: "deactivating", job: 7, inactiveExit: 2})
	}
	stop("watched.service")
	for i := range count {
		if i == count-foreignRecords {
			stop("new.service")
		}
		stop(fmt.Sprint("visit@", i, ".service"))
	}
	if len(w.records) > 3*foreignRecords {
		t.Errorf("%d records", len(w.records))
	}
	for _, unit := range []string{"watched.service", "new.service"} {
		if w.causeOf(&state{id: unit, inactiveExit: 2}) != endAsked {
			t.Errorf("the stop of %s is forgotten", unit)
		}
	}
}

func TestSignalSharesNoMemoryWithItsMessage(t *testing.T) {
	t.Parallel()
	buffer := strings.Repeat("/a", 2048)
	signal := &dbus.Signal{Sender: ":1.1", Path: dbus.ObjectPath(buffer[:2]), Body: []any{uint32(7), buffer[:4]}}
	(&watcher{owner: ":1.1", onSignal: func(*dbus.Signal) {}}).DeliverSignal("", "", signal)
	for _, text := range []string{string(signal.Path), signal.Body[1].(string)} {
		if !strings.HasPrefix(text, "/a") || unsafe.StringData(text) == unsafe.StringData(buffer) {
			t.Errorf("%q is no copy", text)
		}
	}
}
