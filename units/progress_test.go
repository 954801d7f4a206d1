package units

import (
	"context"
	"math"
	"os/exec"
	"reflect"
	"syscall"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/levels"
)

// TestProgressIsReported checks that a start reports only services that can extend a finite timeout, and their new status texts.
func TestProgressIsReported(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	starting := func(access string, usec uint64, result string) *fakeUnit {
		return &fakeUnit{hold: true, state: state{subState: "start"}, unitResult: result, typed: map[string]any{
			"NotifyAccess": access, "TimeoutStartUSec": usec, "StatusText": "1 %",
		}}
	}
	members := map[string]*fakeUnit{
		"db.service": starting("main", 90e6, ""), "mute.service": starting("none", 90e6, ""),
		"endless.service": starting("main", math.MaxUint64, ""), "late.service": starting("main", 90e6, "timeout"),
	}
	f.target("cssc-init-0.target", members)
	d := newDriver(t, f)
	events := make(chan levels.TaskProgressed, 100)
	defer d.WatchProgress(7, func(event levels.TaskProgressed) {
		f.set(func() { members["db.service"].typed["StatusText"] = "2 %" })
		events <- event
	})()
	start := startInBackground(t, d, levels.StartUnits{Task: 7, Target: level(0)})
	for _, hasNewStatus := range []bool{false, true, false} {
		want := levels.TaskProgressed{Task: 7, Working: []levels.UnitProgress{{Unit: "db.service", Timeout: 90 * time.Second, HasNewStatus: hasNewStatus}}}
		select {
		case got := <-events:
			if !reflect.DeepEqual(got, want) {
				t.Errorf("got %+v, want %+v", got, want)
			}
		case <-limited(t).Done():
			t.Fatal("no progress is reported")
		}
	}
	for unit := range members {
		f.finish(unit)
	}
	start.wait(t)
}

// TestBusyStopsAreReported checks that CPU time counts for a stopping service and for the unit that it stops with, and so does an
// unknown one.
func TestBusyStopsAreReported(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	stopping := func(used, timeout uint64) *fakeUnit {
		return &fakeUnit{stopHold: true, state: state{activeState: "deactivating", subState: "stop-sigterm"}, typed: map[string]any{
			"NotifyAccess": "none", "CPUUsageNSec": used, "TimeoutStopUSec": timeout,
		}}
	}
	members := map[string]*fakeUnit{
		"db.service": stopping(1, 90e6), "endless.service": stopping(1, math.MaxUint64), "idle.service": stopping(1, 90e6),
		"uncounted.service": stopping(math.MaxUint64, 90e6), "whole.service": stopping(1, 90e6),
	}
	members["whole.service"].state.consistsOf = []string{"db.service"}
	f.target("cssc-init-0.target", members)
	d := newDriver(t, f)
	events := make(chan levels.TaskProgressed, 100)
	defer d.WatchProgress(7, func(event levels.TaskProgressed) {
		f.set(func() {
			members["db.service"].typed["CPUUsageNSec"], members["endless.service"].typed["CPUUsageNSec"] = uint64(2), uint64(2)
		})
		events <- event
	})()
	stop := background(t, func(ctx context.Context, _ func(levels.Member)) ([]levels.Member, error) {
		return d.Stop(ctx, levels.StopUnits{Task: 7, Target: level(0)})
	})
	for _, want := range [][]levels.BusyUnit{
		{{Unit: "uncounted.service"}},
		{{Unit: "db.service"}, {Unit: "endless.service", IsEndless: true}, {Unit: "uncounted.service"}, {Unit: "whole.service"}},
	} {
		select {
		case got := <-events:
			if !reflect.DeepEqual(got.Busy, want) {
				t.Errorf("got %+v, want %+v", got.Busy, want)
			}
		case <-limited(t).Done():
			t.Fatal("no work is reported")
		}
	}
	for unit := range members {
		f.finish(unit)
	}
	stop.wait(t)
}

// TestPollingStopCommandIsNoWork gives two services the same busy stop command. Only the one that is busy itself is at work.
func TestPollingStopCommandIsNoWork(t *testing.T) {
	t.Parallel()
	start := func(script string) unitProcess {
		process := exec.CommandContext(t.Context(), "sh", "-c", script)
		process.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
		if err := process.Start(); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = process.Wait() })

		return unitProcess{PID: uint32(process.Process.Pid)} //nolint:gosec // a process ID
	}
	const spin = "while :; do :; done"
	command, mains := start(spin), map[string]unitProcess{"hung.service": start("kill -STOP $$"), "saving.service": start(spin)}
	f, members := newFake(t), map[string]*fakeUnit{}
	f.answer = func(member string, args []any) ([]any, bool, error) {
		if member != "GetUnitProcesses" {
			return nil, false, nil
		}

		return []any{[]unitProcess{mains[args[0].(string)], command}}, true, nil
	}
	for name, main := range mains {
		members[name] = &fakeUnit{stopHold: true, state: state{activeState: "deactivating", subState: "stop"}, typed: map[string]any{
			"NotifyAccess": "none", "CPUUsageNSec": uint64(math.MaxUint64), "TimeoutStopUSec": uint64(90e6),
			"MainPID": main.PID, "ControlPID": command.PID,
		}}
	}
	f.target("cssc-init-0.target", members)
	d := newDriver(t, f)
	events := make(chan levels.TaskProgressed, 100)
	defer d.WatchProgress(7, func(event levels.TaskProgressed) { events <- event })()
	background(t, func(ctx context.Context, _ func(levels.Member)) ([]levels.Member, error) {
		return d.Stop(ctx, levels.StopUnits{Task: 7, Target: level(0)})
	})
	ctx, want := limited(t), []levels.BusyUnit{{Unit: "saving.service"}}
	for got := []levels.BusyUnit(nil); !reflect.DeepEqual(got, want); {
		select {
		case event := <-events:
			got = event.Busy
		case <-ctx.Done():
			t.Fatalf("got %+v, want %+v", got, want)
		}
	}
}
