package units

import (
	"testing"

	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

func TestOnlyALongWaitAfterSIGKILLIsAFailure(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		subState  string
		changedAt monotonic
		want      levels.Outcome
	}{
		"it hangs in the kernel": {"stop-sigkill", 1, levels.OutcomeFailed},
		"it was just killed":     {"stop-sigkill", 2 * monotonicNow(), levels.OutcomeWaiting},
		"it saves its data":      {"stop-sigterm", 1, levels.OutcomeWaiting},
	} {
		f := newFake(t)
		unit := &fakeUnit{state: state{activeState: "deactivating", subState: c.subState, changedAt: c.changedAt}, stopHold: true}
		f.target("cssc-init-0.target", map[string]*fakeUnit{"a.service": unit})
		driver := newDriver(t, f)
		members, err := driver.Ended(limited(t), []string{"a.service"})
		if err != nil || len(members) != 1 || members[0].Outcome != c.want {
			t.Errorf("%s: got %+v, %v; want %v", name, members, err, c.want)
		}
		if c.want != levels.OutcomeFailed {
			continue
		}
		members, err = driver.Stop(limited(t), machine.StopUnits{Units: []string{"a.service"}})
		if err != nil || len(members) != 1 || !members[0].IsStuck {
			t.Errorf("%s: its stop returns %+v, %v; want a failure without a wait", name, members, err)
		}
	}
}
