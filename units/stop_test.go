package units

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// TestKillSparesAStopUnderWay also checks that the error of a stop without a target names a unit.
func TestKillSparesAStopUnderWay(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	stopping := func(main uint32) *fakeUnit {
		return &fakeUnit{stopHold: true, state: state{activeState: "deactivating", subState: "stop"}, typed: map[string]any{"MainPID": main}}
	}
	members := map[string]*fakeUnit{"a.service": stopping(7), "b.service": stopping(0), "cssc-resource@c.service": stopping(0)}
	f.target("cssc-master-1.target", members)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	f.set(func() {
		f.answer = func(member string, args []any) ([]any, bool, error) {
			switch {
			case member != "KillUnit":
			case args[1] == "main": // the second round
				cancel()
			case args[0] != "a.service":
				t.Errorf("the stop command of %s is killed", args[0])
			}

			return nil, false, nil
		}
	})
	_, err := newDriver(t, f).Stop(ctx, machine.StopUnits{Units: sortedUnits(members), Kill: true})
	if !errors.Is(err, context.Canceled) || !strings.HasPrefix(err.Error(), "stop a.service: ") {
		t.Errorf("got %v, want a canceled stop of a.service", err)
	}
	f.called(t, "KillUnit a.service all 9", 1)
}

func TestKillSparesTheStopOfAddressesAndRoutes(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	spared := []string{"cssc-address@192.0.2.9.service", "cssc-addresses@master.service", "cssc-routes.service"}
	s, err := newDriver(t, f).link.session(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	s.killServing(t.Context(), append([]string{"a.service"}, spared...))
	f.called(t, "KillUnit a.service all 9", 1)
	for _, unit := range spared {
		f.called(t, "KillUnit "+unit+" main 9", 1)
	}
}

// TestStopEndsProcessesOfAnInactiveService covers KillMode=process, which leaves processes in the unit after a successful stop.
func TestStopEndsProcessesOfAnInactiveService(t *testing.T) {
	t.Parallel()
	master := levels.RoleTarget(levels.RoleMaster, 1)
	for name, test := range map[string]struct {
		target  levels.Target
		action  machine.StopUnits
		state   string
		signals int
	}{
		"demote":         {master, machine.StopUnits{Target: master}, "active", 1},
		"stopped before": {master, machine.StopUnits{Target: master}, "inactive", 1},
		"stray":          {master, machine.StopUnits{Units: []string{"a.service"}}, "active", 1},
		"init":           {level(1), machine.StopUnits{Target: level(1)}, "active", 0},
		"init by name":   {level(1), machine.StopUnits{Units: []string{"a.service"}}, "active", 0},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newFake(t)
			f.loaded = 1 // the members are cached
			type process struct {
				Group   string
				PID     uint32
				Command string
			}
			left, isTerminated := []process{{"/a.service", 7, "worker"}}, false
			f.answer = func(member string, _ []any) ([]any, bool, error) {
				isTerminated = isTerminated || member == "KillUnit"
				if member == "GetUnitProcesses" && isTerminated {
					left = left[:0]
				}

				return []any{left}, member == "GetUnitProcesses", nil
			}
			f.target(TargetUnit(test.target), map[string]*fakeUnit{"a.service": {state: state{activeState: test.state}}})
			d := newDriver(t, f)
			if _, err := d.Members(limited(t)); err != nil {
				t.Fatal(err)
			}
			members, err := d.Stop(limited(t), test.action)
			if err != nil || len(members) != 1 || members[0].Outcome != levels.OutcomeDone {
				t.Errorf("got %v, %v, want a stopped unit", members, err)
			}
			f.set(func() {
				if hasEnded := len(left) == 0; hasEnded != (test.signals > 0) {
					t.Errorf("processes after the stop: %v", left)
				}
			})
			if got := f.count("KillUnit"); got != test.signals || f.count("KillUnit a.service all 15") != got {
				t.Errorf("want %d times SIGTERM, got the requests %q", test.signals, f.log())
			}
		})
	}
}

// TestFailedStopCommandOfAOneshotService checks each way in which the command can fail. A service with a main process has stopped.
func TestFailedStopCommandOfAOneshotService(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	members, want := map[string]*fakeUnit{}, map[string]levels.Outcome{}
	for _, result := range []string{"exit-code", "timeout", "signal", "core-dump", "oom-kill"} {
		for kind, outcome := range map[string]levels.Outcome{"oneshot": levels.OutcomeFailed, "simple": levels.OutcomeDone} {
			unit := kind + "-" + result + ".service"
			want[unit] = outcome
			members[unit] = &fakeUnit{
				state: state{activeState: "active"}, stopState: "failed",
				typed: map[string]any{"Type": kind, "Result": result, "ExecMainStatus": int32(0)},
			}
		}
	}
	f.target("cssc-master-1.target", members)
	stopped, err := newDriver(t, f).Stop(limited(t), machine.StopUnits{Target: levels.RoleTarget(levels.RoleMaster, 1)})
	if err != nil || len(stopped) != len(want) {
		t.Fatalf("got %v, %v", stopped, err)
	}
	for _, member := range stopped {
		if member.Outcome != want[member.Unit] {
			t.Errorf("%s: got %v, want %v", member.Unit, member.Outcome, want[member.Unit])
		}
	}
}

func TestStopReportsTheRestartThatItReplaces(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	f.target(TargetUnit(level(1)), map[string]*fakeUnit{
		"restarted.service": {state: state{activeState: "deactivating"}},
		"stopped.service":   {state: state{activeState: "deactivating"}},
	})
	f.set(func() {
		f.jobs[1] = &fakeJob{1, "restarted.service", "restart"}
		f.jobs[2] = &fakeJob{2, "stopped.service", "stop"}
	})
	members, err := newDriver(t, f).Stop(limited(t), machine.StopUnits{Units: []string{"restarted.service", "stopped.service"}})
	if err != nil || len(members) != 2 || !members[0].IsRestarting || members[1].IsRestarting {
		t.Errorf("got %+v, %v, want that only the first was restarting", members, err)
	}
}
