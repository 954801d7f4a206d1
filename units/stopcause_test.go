package units

import (
	"slices"
	"testing"
	"time"

	"github.com/godbus/dbus/v5"

	"github.com/cssc-ha/cssc/internal/linux/packagelock"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

func TestUnitThatWasStoppedWithAnotherOne(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		unit   string
		needed state
		want   levels.Member
	}{
		"which is back":          {"db.service", state{activeState: "active", activeEnter: 20e6}, levels.Member{WasStoppedAlong: true}},
		"which is still stopped": {"db.service", state{activeState: "inactive", activeEnter: 2, activeExit: 11e6}, levels.Member{IsNeedAway: true}},
		"which has kept running": {"db.service", state{activeState: "active", activeEnter: 2}, levels.Member{}},
		"which is never active":  {"setup.service", state{activeState: "inactive"}, levels.Member{}},
		"which has crashed": {
			"bound.service", state{activeState: "failed", activeExit: 9}, levels.Member{IsNeedAway: true, LostNeed: "bound.service"},
		},
		"which has crashed long before": {"db.service", state{activeState: "failed", activeExit: 9}, levels.Member{}},
		"which is a lost disk":          {"sdb.device", state{activeState: "inactive"}, levels.Member{IsNeedAway: true, LostNeed: "sdb.device"}},
	} {
		f := newFake(t)
		stopped := state{activeState: "inactive", activeEnter: 3, activeExit: 10e6, needs: []string{c.unit}, bindsTo: []string{"bound.service"}}
		stopped.bindsTo = slices.DeleteFunc(stopped.bindsTo, func(unit string) bool { return unit != c.unit })
		f.target("cssc-init-0.target", map[string]*fakeUnit{"app.socket": {state: stopped}, c.unit: {state: c.needed}})
		members, err := newDriver(t, f).Ended(limited(t), []string{"app.socket"})
		c.want.Unit, c.want.Outcome, c.want.Reason = "app.socket", levels.OutcomeDone, stoppedOnRequest
		if err != nil || !slices.Equal(members, []levels.Member{c.want}) {
			t.Errorf("%s: got %+v, %v; want %+v", name, members, err, c.want)
		}
	}
}

// TestEndOfThePackageManagerIsNoticed changes no unit, so only the driver's own polling can report it.
func TestEndOfThePackageManagerIsNoticed(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	f.target("cssc-init-0.target", map[string]*fakeUnit{"a.socket": {state: state{activeState: "inactive", activeExit: 10}}})
	d, ctx, reasons := newDriver(t, f), limited(t), map[string]bool{}
	for _, activity := range []levels.PackageActivity{levels.PackagesChanging, levels.PackagesUnconfigured, levels.PackagesIdle} {
		d.packages = func([]packagelock.Unit) levels.PackageActivity { return activity }
		d.watch.forget()
		members, err := d.Ended(ctx, []string{"a.socket"})
		if err != nil || len(members) != 1 || members[0].Packages != activity || reasons[members[0].Reason] {
			t.Fatalf("got %+v, %v; want %q and a new reason", members, err, activity)
		}
		reasons[members[0].Reason] = true
		for i := 0; i < 3 && activity != levels.PackagesIdle; i++ { // one change may be that of the connection
			_, _ = d.Ended(ctx, []string{"a.socket"})
			select {
			case <-d.Changed():
			case <-ctx.Done():
				t.Fatal("the driver does not look again")
			}
		}
	}
}

// TestStopOfAStartIsNoFailure lets two starts end with the same signal. A stop has canceled the job of one.
func TestStopOfAStartIsNoFailure(t *testing.T) {
	t.Parallel()
	f, units := newFake(t), []string{"killed.service", "stopped.service"}
	ended := func() *fakeUnit {
		return &fakeUnit{state: state{activeState: "failed", activeEnter: 1, activeExit: 2, inactiveExit: 3e6}, unitResult: "signal"}
	}
	f.target("cssc-init-0.target", map[string]*fakeUnit{"killed.service": ended(), "stopped.service": ended()})
	d := newDriver(t, f)
	if _, err := d.Ended(limited(t), units); err != nil {
		t.Fatal(err)
	}
	for unit, result := range map[string]string{"killed.service": "failed", "stopped.service": "canceled"} {
		d.handleSignal(&dbus.Signal{Name: systemdManager + ".JobRemoved", Body: []any{uint32(1), dbus.ObjectPath("/job"), unit, result}})
	}
	d.watch.forget()
	members, err := d.Ended(limited(t), units)
	if err != nil || len(members) != 2 || members[0].Outcome != levels.OutcomeFailed || members[1].Outcome != levels.OutcomeDone {
		t.Errorf("got %+v, %v; want the first failed and the second stopped", members, err)
	} else if at := monotonicOf(members[0].StartedAt); at.since(3e6) > time.Second || at < 2e6 {
		t.Errorf("the failed start began at %v µs, want 3 s", at)
	}
}

func TestStartSparesAStoppedUnit(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	f.target("cssc-init-0.target", map[string]*fakeUnit{
		"app.service": {state: state{wants: []string{"db.service"}}}, "web.service": {state: state{wants: []string{"up.service"}}},
	})
	f.target("cssc-init-1.target", map[string]*fakeUnit{"db.service": {}, "up.service": {state: state{activeState: "active"}}})
	order := machine.StartUnits{Target: level(0), Spared: []string{"db.service", "up.service"}}
	members, err := newDriver(t, f).Start(limited(t), order, nil)
	want := []levels.Member{
		{Unit: "app.service", Outcome: levels.OutcomeFailed, Reason: "its start would start db.service, which is stopped", StoppedNeed: "db.service"},
		{Unit: "web.service", Outcome: levels.OutcomeDone},
	}
	if err != nil || !slices.Equal(members, want) {
		t.Errorf("got %+v, %v; want %+v", members, err, want)
	}
	f.set(func() {
		if state := f.units["app.service"].state.activeState; state != "inactive" {
			t.Errorf("app.service is %s", state)
		}
	})
}

// TestCanceledStartNamesItsCause cancels the start of a database, and with it that of an application which has never run.
func TestCanceledStartNamesItsCause(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	f.target("cssc-init-0.target", map[string]*fakeUnit{
		"app.service": {result: "canceled", after: "inactive", state: state{needs: []string{"db.service"}}},
		"db.service":  {result: "canceled", after: "inactive"},
	})
	d := newDriver(t, f)
	for _, want := range []levels.Member{{Unit: "db.service"}, {Unit: "app.service", IsNeedAway: true}} {
		want.Outcome, want.Reason, want.IsRequested = levels.OutcomeFailed, "its start job was canceled", true
		members, err := d.Start(limited(t), machine.StartUnits{Target: level(0), Units: []string{want.Unit}}, nil)
		if err != nil || !slices.Equal(members, []levels.Member{want}) {
			t.Errorf("got %+v, %v; want %+v", members, err, want)
		}
	}
}
