package units

import (
	"context"
	"math"
	"reflect"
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
