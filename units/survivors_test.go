package units

import (
	"testing"

	"github.com/cssc-ha/cssc/levels"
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
		members, err = driver.Stop(limited(t), levels.StopUnits{Units: []string{"a.service"}})
		if err != nil || len(members) != 1 || !members[0].IsStuck {
			t.Errorf("%s: its stop returns %+v, %v; want a failure without a wait", name, members, err)
		}
	}
}

func TestFailedRestartEndsOnlyTheOrphansOfAMaster(t *testing.T) {
	t.Parallel()
	type command struct {
		Path               string
		Arguments          []string
		MayFail            bool
		StartedOn, Started uint64
	}
	master := levels.RoleTarget(levels.RoleMaster, 0)
	for name, c := range map[string]struct {
		target  levels.Target
		started uint64
		want    levels.Outcome
	}{
		"its main command fails": {master, 5, levels.OutcomeDone},
		"its test fails":         {master, 0, levels.OutcomeFailed},
		"all nodes run it":       {level(0), 5, levels.OutcomeFailed},
	} {
		f, orphans := newFake(t), []unitProcess{{PID: 7}}
		unit := &fakeUnit{result: "failed", after: "failed", typed: map[string]any{"ExecStart": []command{{Started: c.started}}}}
		f.target(TargetUnit(c.target), map[string]*fakeUnit{"a.service": unit})
		f.set(func() {
			f.answer = func(method string, _ []any) ([]any, bool, error) {
				if method == "KillUnit" {
					orphans, unit.result, unit.after = orphans[:0], "", ""
				}

				return []any{orphans}, method == "GetUnitProcesses", nil
			}
		})
		members, err := newDriver(t, f).Start(limited(t), levels.StartUnits{Target: c.target, Units: []string{"a.service"}}, nil)
		if err != nil || len(members) != 1 || members[0].Outcome != c.want {
			t.Errorf("%s: got %+v, %v; want %v", name, members, err, c.want)
		}
	}
}
