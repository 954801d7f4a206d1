package units

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/levels"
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
	_, err := newDriver(t, f).Stop(ctx, levels.StopUnits{Units: sortedUnits(members), Kill: true})
	if !errors.Is(err, context.Canceled) || !strings.HasPrefix(err.Error(), "stop a.service: ") {
		t.Errorf("got %v, want a canceled stop of a.service", err)
	}
	f.called(t, "KillUnit a.service all 9", 1)
}
