package units

import (
	"context"
	"math"
	"reflect"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// TestProgressIsReported checks that a start reports all its services, and the status texts of those that can extend a finite timeout.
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
	events := make(chan machine.TaskProgressed, 100)
	defer d.WatchProgress(7, func(event machine.TaskProgressed) {
		f.set(func() { members["db.service"].typed["StatusText"] = "2 %" })
		events <- event
	})()
	start := startInBackground(t, d, machine.StartUnits{Task: 7, Target: level(0)})
	for _, hasNewStatus := range []bool{false, true, false} {
		want := machine.TaskProgressed{Task: 7, Working: []machine.UnitProgress{{Unit: "db.service", Timeout: 90 * time.Second, HasNewStatus: hasNewStatus}}}
		want.InTime = sortedUnits(members)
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

// TestOverdueStopsAreReported checks that a stop is overdue only where systemd will not end it, however long it has taken.
func TestOverdueStopsAreReported(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	f.answer = func(member string, _ []any) ([]any, bool, error) {
		return []any{[]unitProcess{{PID: 2}}}, member == "GetUnitProcesses", nil
	}
	stopping := func(subState, status string) *fakeUnit {
		return &fakeUnit{stopHold: true, state: state{activeState: "deactivating", subState: subState, changedAt: 1}, typed: map[string]any{
			"NotifyAccess": "none", "StatusText": status,
		}}
	}
	leaving := func(usec uint64) *fakeUnit {
		return &fakeUnit{state: state{activeState: "active"}, typed: map[string]any{"TimeoutStopUSec": usec}}
	}
	members := map[string]*fakeUnit{
		"saving.service": stopping("stop-sigterm", ""), "stuck.service": stopping("stop-sigterm", ""),
		"cssc-resource@slow.service": stopping("stop", ""), "cssc-resource@busy.service": stopping("stop", "stop failed, retrying in 1s"),
		"orphans.service": leaving(1), "patient-orphans.service": leaving(math.MaxUint64),
		"queued.service": {stopHold: true, state: state{activeState: "active"}},
	}
	f.target("cssc-master-0.target", members)
	d := newDriver(t, f)
	events := make(chan machine.TaskProgressed, 1000)
	defer d.WatchProgress(7, func(event machine.TaskProgressed) {
		f.set(func() {
			members["stuck.service"].state.subState, members["queued.service"].state.activeState = "stop-sigkill", "active"
		})
		events <- event
	})()
	background(t, func(ctx context.Context, _ func(levels.Member)) ([]levels.Member, error) {
		return d.Stop(ctx, machine.StopUnits{Task: 7, Target: levels.RoleTarget(levels.RoleMaster, 0)})
	})
	ctx, want := limited(t), machine.TaskProgressed{
		Task: 7, InTime: []string{"cssc-resource@slow.service", "patient-orphans.service", "saving.service"},
		Overdue: []string{"cssc-resource@busy.service", "orphans.service", "stuck.service"}, Queued: []string{"queued.service"},
	}
	for got := (machine.TaskProgressed{}); !reflect.DeepEqual(got, want); {
		select {
		case got = <-events:
		case <-ctx.Done():
			t.Fatalf("got %+v, want %+v", got, want)
		}
	}
}
