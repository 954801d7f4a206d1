package units

import (
	"context"
	"errors"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/godbus/dbus/v5"

	"github.com/cssc-ha/cssc/levels"
)

// fakeLogin adds logind to the fake. It hands out pipes as inhibitors and counts those that are
// held.
type fakeLogin struct {
	*fake
	taken    atomic.Int32
	released chan struct{}
	// writers are the fake's own ends of the pipes. waitInhibitor closes them when System has its
	// copy.
	writers []*os.File
	// refuse maps a method to the error that it returns.
	refuse map[string]error
	values map[string]any
}

func newFakeLogin(t *testing.T) *fakeLogin {
	t.Helper()
	f := &fakeLogin{
		fake: newFake(t), released: make(chan struct{}, 64), refuse: map[string]error{},
		values: map[string]any{"PreparingForShutdown": false, "InhibitDelayMaxUSec": uint64(5_000_000)},
	}
	f.set(func() { f.answer = f.login })

	return f
}

func (f *fakeLogin) login(method string, args []any) ([]any, bool, error) {
	if err := f.refuse[method]; err != nil {
		return nil, true, err
	}
	switch method {
	case "Inhibit":
		reader, writer, err := os.Pipe()
		if err != nil {
			return nil, true, err
		}
		f.taken.Add(1)
		f.writers = append(f.writers, writer)
		go func() {
			_, _ = reader.Read(make([]byte, 1))
			_ = reader.Close()
			f.taken.Add(-1)
			f.released <- struct{}{}
		}()
		return []any{dbus.UnixFD(writer.Fd())}, true, nil
	case "Get":
		value, ok := f.values[args[1].(string)]
		if !ok {
			return nil, true, dbus.NewError(busName+".Error.UnknownProperty", []any{"no"})
		}

		return []any{dbus.MakeVariant(value)}, true, nil
	case "RebootWithFlags", "PowerOffWithFlags", "HaltWithFlags", "StartUnit", "Reboot", "PowerOff", "Halt":
		return nil, true, nil
	default:
		return nil, false, nil
	}
}

// waitInhibitor waits until System holds a current inhibitor, and closes the fake's copies.
func (f *fakeLogin) waitInhibitor(t *testing.T, s *System) {
	t.Helper()
	ticker := time.NewTicker(time.Millisecond)
	defer ticker.Stop()
	for ctx := limited(t); s.missing(); {
		select {
		case <-ticker.C:
		case <-ctx.Done():
			t.Fatalf("no inhibitor; calls %q", f.log())
		}
	}
	f.set(func() {
		for _, writer := range f.writers {
			_ = writer.Close()
		}
		f.writers = nil
	})
}

func last(values []string) string { return values[len(values)-1] }

func (f *fakeLogin) announce(member string, body ...any) {
	f.mu.Lock()
	defer f.mu.Unlock()
	_ = f.conn.Emit("/org/freedesktop/login1", loginManager+"."+member, body...)
}

func newSystem(t *testing.T, f *fakeLogin) *System {
	t.Helper()
	s := NewSystem(Options{Address: f.bus.Address()})
	running(t, s.Run)

	return s
}

// TestInhibitorSurvivesRestarts checks that the inhibitor is held until Release, also after a
// restart of logind or of the bus.
func TestInhibitorSurvivesRestarts(t *testing.T) {
	t.Parallel()
	f := newFakeLogin(t)
	s := newSystem(t, f)
	if err := errors.Join(s.Inhibit(limited(t)), s.Inhibit(limited(t))); err != nil {
		t.Fatal(err)
	}
	if f.count("Inhibit") != 1 {
		t.Errorf("taken %d times, want once", f.count("Inhibit"))
	}
	f.waitInhibitor(t, s)
	// A restarted logind gets a new inhibitor before the old one is released.
	f.connect(t)
	f.called(t, "Inhibit shutdown cssc", 2)
	f.waitInhibitor(t, s)
	<-f.released
	// While logind does not answer, the old inhibitor is kept and the request is repeated.
	f.set(func() { f.refuse["Inhibit"] = dbus.NewError(busName+".Error.NoReply", []any{"no"}) })
	f.bus.Stop()
	f.bus.Start(t)
	f.connect(t)
	f.called(t, "Inhibit", 3)
	if f.taken.Load() != 1 {
		t.Errorf("held: %d, want the old one", f.taken.Load())
	}
	f.set(func() { clear(f.refuse) })
	f.waitInhibitor(t, s)
	<-f.released
	if err := errors.Join(s.Release(), s.Release()); err != nil {
		t.Fatal(err)
	}
	<-f.released
	if f.taken.Load() != 0 {
		t.Errorf("held after release: %d", f.taken.Load())
	}
}

// A reply that nobody takes would leave a descriptor open, and logind would wait for it.
func TestLateInhibitorIsKeptAndReleased(t *testing.T) {
	t.Parallel()
	f := newFakeLogin(t)
	ctx, giveUp := context.WithCancel(limited(t))
	gaveUp := make(chan struct{})
	f.set(func() {
		f.answer = func(method string, args []any) ([]any, bool, error) {
			if method == "Inhibit" {
				giveUp()
				<-gaveUp
			}

			return f.login(method, args)
		}
	})
	s := newSystem(t, f)
	err := s.Inhibit(ctx)
	if close(gaveUp); !errors.Is(err, context.Canceled) {
		t.Fatalf("got %v, want the end of the context", err)
	}
	if f.waitInhibitor(t, s); f.count("Inhibit") != 1 {
		t.Errorf("taken %d times, want the late reply to count", f.count("Inhibit"))
	}
	if err := s.Release(); err != nil {
		t.Fatal(err)
	}
	if <-f.released; f.taken.Load() != 0 {
		t.Errorf("held after release: %d", f.taken.Load())
	}
}

// TestShutdownAnnouncedHasTheMode covers signals with and without metadata. The end of a shutdown
// and signals with invalid arguments must not be announced.
func TestShutdownAnnouncedHasTheMode(t *testing.T) {
	t.Parallel()
	f := newFakeLogin(t)
	f.set(func() {
		f.values["ScheduledShutdown"] = struct {
			Kind string
			When uint64
		}{"halt", 0}
	})
	s := newSystem(t, f)
	if _, err := s.PreparingForShutdown(limited(t)); err != nil {
		t.Fatal(err)
	}
	kind := func(name string) map[string]dbus.Variant {
		return map[string]dbus.Variant{"type": dbus.MakeVariant(name)}
	}
	for _, c := range []struct {
		kind string
		want levels.Mode
	}{{"poweroff", levels.ModePoweroff}, {"reboot", levels.ModeReboot}, {"soft-reboot", levels.ModeReboot}, {"kexec", levels.ModeReboot}, {"", levels.ModeHalt}} {
		f.announce("PrepareForShutdown", "true")
		f.announce("PrepareForShutdown")
		f.announce("PrepareForShutdownWithMetadata", true)
		f.announce("PrepareForShutdownWithMetadata", true, kind(c.kind))
		f.announce("PrepareForShutdown", true)
		select {
		case got := <-s.ShutdownAnnounced():
			if got != c.want {
				t.Errorf("%q: got %v, want %v", c.kind, got, c.want)
			}
		case <-limited(t).Done():
			t.Fatalf("%q: not announced", c.kind)
		}
		f.announce("PrepareForShutdown", false)
	}
	if _, err := s.PreparingForShutdown(limited(t)); err != nil {
		t.Fatal(err)
	}
	if len(s.ShutdownAnnounced()) != 0 {
		t.Error("announced the end of a shutdown")
	}
}

// TestEndTriesEachStep checks the order logind, target, forced end, and that each attempt is
// reported.
func TestEndTriesEachStep(t *testing.T) {
	t.Parallel()
	denied := dbus.NewError(busName+".Error.AccessDenied", []any{"block inhibitor"})
	for _, c := range []struct {
		name   string
		mode   levels.Mode
		refuse map[string]error
		want   string
		called string
	}{
		{"reboot", levels.ModeReboot, nil, "login1", "RebootWithFlags 0"},
		{"standalone", levels.ModeStandalone, nil, "login1", "RebootWithFlags 0"},
		{"soft-reboot", levels.ModeSoftReboot, nil, "login1", "RebootWithFlags 4"},
		{"in progress", levels.ModeReboot, map[string]error{"RebootWithFlags": dbus.NewError(loginName+".OperationInProgress", nil)}, "login1", "RebootWithFlags 0"},
		{"blocked", levels.ModePoweroff, map[string]error{"PowerOffWithFlags": denied}, "login1! target", "StartUnit poweroff.target replace-irreversibly"},
		{"force", levels.ModeHalt, map[string]error{"HaltWithFlags": denied, "StartUnit": denied}, "login1! target! force", "Halt"},
		{"nothing", levels.ModeReboot, map[string]error{"RebootWithFlags": denied, "StartUnit": denied, "Reboot": denied}, "login1! target! force!", "Reboot"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			f := newFakeLogin(t)
			f.set(func() { f.refuse = c.refuse })
			s := newSystem(t, f)
			var steps []string
			err := s.End(limited(t), c.mode, func(step string, err error) {
				if err != nil {
					step += "!"
				}
				steps = append(steps, step)
			})
			if got := strings.Join(steps, " "); got != c.want || (err != nil) != (c.name == "nothing") || last(f.log()) != c.called {
				t.Errorf("steps %q, error %v, calls %q; want %q and %q", got, err, f.log(), c.want, c.called)
			}
		})
	}
	for _, mode := range []levels.Mode{levels.ModeNone, levels.ModeNoboot, 99} {
		if err := NewSystem(Options{}).End(limited(t), mode, nil); !errors.Is(err, levels.ErrInvalid) {
			t.Errorf("%v: got %v, want ErrInvalid", mode, err)
		}
	}
}

// TestSystemProperties covers values, missing properties and values of other types.
func TestSystemProperties(t *testing.T) {
	t.Parallel()
	f := newFakeLogin(t)
	s := newSystem(t, f)
	if inhibitDelay, err := s.InhibitDelay(limited(t)); err != nil || inhibitDelay != 5*time.Second {
		t.Errorf("inhibit delay: %v, %v", inhibitDelay, err)
	}
	if count, counted, err := s.SoftReboots(limited(t)); err != nil || count != 0 || counted {
		t.Errorf("soft-reboots without the property: %v, %v, %v", count, counted, err)
	}
	f.set(func() {
		f.values["SoftRebootsCount"], f.values["SystemState"] = uint32(2), "stopping"
		f.values["UserspaceTimestampMonotonic"] = uint64(3_500_000)
		f.values["TimeoutStopUSec"], f.values["InhibitDelayMaxUSec"] = ^uint64(0), ^uint64(0)
		f.values["PreparingForShutdown"] = "yes"
	})
	count, _, err := s.SoftReboots(limited(t))
	if booted, err := s.Booted(limited(t)); err != nil || booted != 3500*time.Millisecond {
		t.Errorf("booted: %v, %v", booted, err)
	}
	stopping, stoppingErr := s.Stopping(limited(t))
	limit, limitErr := s.StopTimeout(limited(t), "x.service")
	inhibitDelay, delayErr := s.InhibitDelay(limited(t))
	if count != 2 || !stopping || limit != 0 || inhibitDelay < 1e6*time.Second || errors.Join(err, stoppingErr, limitErr, delayErr) != nil {
		t.Errorf("got %v, %v, %v, %v; %v", count, stopping, limit, inhibitDelay, errors.Join(err, stoppingErr, limitErr, delayErr))
	}
	for state, want := range map[string]bool{"active": true, "activating": false, "reloading": true, "inactive": false, "failed": false} {
		f.set(func() { f.values["ActiveState"] = state })
		if running, err := s.Running(limited(t), "x.service"); err != nil || running != want {
			t.Errorf("a service that is %s: running %t, %v; want %t", state, running, err, want)
		}
	}
	if _, err := s.PreparingForShutdown(limited(t)); err == nil || !strings.Contains(err.Error(), "value of type s, want bool") {
		t.Errorf("wrong type: got %v", err)
	}
}
