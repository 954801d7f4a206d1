package units

import (
	"slices"
	"testing"

	"github.com/cssc-ha/cssc/levels/machine"
)

// TestOwnAttemptGivesBackTheStartLimit fails three units. Only one was started by the driver, and then restarted by systemd.
func TestOwnAttemptGivesBackTheStartLimit(t *testing.T) {
	t.Parallel()
	f, units := newFake(t), []string{"byhand.service", "loop.service", "once.service"}
	broken := func(activeState string, restarts uint32) *fakeUnit {
		return &fakeUnit{
			state: state{activeState: activeState}, result: "failed", after: "failed", unitResult: "exit-code",
			typed: map[string]any{"NRestarts": restarts},
		}
	}
	loop := broken("", 5)
	f.target("cssc-init-0.target", map[string]*fakeUnit{units[0]: broken("failed", 5), units[1]: loop, units[2]: broken("", 0)})
	f.set(func() { f.units[units[0]].state.inactiveExit = 1 })
	d := newDriver(t, f)
	if _, err := d.Start(limited(t), machine.StartUnits{Target: level(0), Units: units[1:]}, nil); err != nil {
		t.Fatal(err)
	}
	before, err := d.Ended(limited(t), units)
	if err != nil {
		t.Fatal(err)
	}
	f.called(t, "ResetFailedUnit loop.service", 2)
	f.set(func() { loop.state.activeState, loop.unitResult = "inactive", "success" })
	d.watch.forget()
	after, err := d.Ended(limited(t), units)
	if got := outcomes(after)[units[1]]; err != nil || got != "failed exit status 4" || len(after) != len(before) {
		t.Errorf("after the reset: got %+v, %v; want %+v", after, err, before)
	}
	resets := []int{f.count("ResetFailedUnit " + units[0]), f.count("ResetFailedUnit " + units[1]), f.count("ResetFailedUnit " + units[2])}
	if !slices.Equal(resets, []int{0, 2, 1}) {
		t.Errorf("resets of %v: got %v", units, resets)
	}
}
