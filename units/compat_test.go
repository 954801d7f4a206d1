package units

import (
	"testing"

	"github.com/cssc-ha/cssc/levels"
)

// TestStopWithCompat stops a oneshot service whose command fails, and a service that leaves a process behind.
func TestStopWithCompat(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	type process struct {
		Group   string
		PID     uint32
		Command string
	}
	left := map[string][]process{"leaves.service": {{"/", 7, "worker"}}, "database.service": {{"/", 8, "worker"}}}
	f.answer = func(member string, args []any) ([]any, bool, error) {
		if member == "KillUnit" {
			delete(left, args[0].(string))
		}
		if member != "GetUnitProcesses" {
			return nil, false, nil
		}

		return []any{left[args[0].(string)]}, true, nil
	}
	f.target("cssc-master-1.target", map[string]*fakeUnit{
		"leaves.service":   {state: state{activeState: "active"}},
		"database.service": {state: state{activeState: "active"}},
		"untidy.service": {
			state: state{activeState: "active"}, stopState: "failed",
			typed: map[string]any{"Type": "oneshot", "Result": "exit-code", "ExecMainStatus": int32(0)},
		},
	})
	d := newDriver(t, f)
	d.SetCompat(levels.Compat{levels.CompatIgnoreFailedStops, levels.CompatLeaveProcesses})
	stopped, err := d.Stop(limited(t), levels.StopUnits{Target: levels.RoleTarget(levels.RoleMaster, 1), NotKept: []string{"database.service"}})
	if err != nil || len(stopped) != 3 {
		t.Fatalf("got %v, %v", stopped, err)
	}
	for _, member := range stopped {
		if member.Outcome != levels.OutcomeDone {
			t.Errorf("got %+v, want it stopped", member)
		}
	}
	if f.count("KillUnit") != 1 || f.count("KillUnit database.service all 15") != 1 {
		t.Errorf("want a signal only for the unit with restart_on_demote, got the requests %q", f.log())
	}
}

func TestRestartLoopWithCompat(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	f.target("cssc-init-0.target", map[string]*fakeUnit{"a.service": {state: state{activeState: "activating", subState: "auto-restart"}}})
	for want, keys := range map[levels.Outcome]levels.Compat{levels.OutcomeFailed: nil, levels.OutcomeWaiting: {levels.CompatIgnoreRestartLoops}} {
		d := newDriver(t, f)
		d.SetCompat(keys)
		d.restarts.mu.Lock()
		d.restarts.histories[busPath("a.service")] = &restartHistory{exits: loopExits}
		d.restarts.mu.Unlock()
		if got, err := d.Ended(limited(t), []string{"a.service"}); err != nil || len(got) != 1 || got[0].Outcome != want {
			t.Errorf("with %v: got %+v, %v, want %v", keys, got, err, want)
		}
	}
}
