package nodelock

import (
	"reflect"
	"testing"

	"github.com/cssc-ha/cssc/internal/decide/agreed"
	"github.com/cssc-ha/cssc/internal/decide/mastership"
	"github.com/cssc-ha/cssc/levels"
)

func TestHold(t *testing.T) {
	t.Parallel()
	locked := agreed.Lock{IsLocked: true, Version: 7}
	for name, c := range map[string]struct {
		facts Facts
		want  mastership.Steps
	}{
		"forgotten lock":      {Facts{State: levels.StateInitializing, Entry: locked}, mastership.Stand | mastership.Init},
		"joins without state": {Facts{State: levels.StateJoining}, mastership.Init},
		"joins with state":    {Facts{State: levels.StateJoining, IsCurrent: true}, 0},
		"joins as master":     {Facts{State: levels.StateJoining, IsMaster: true}, 0},
		"late lock":           {Facts{State: levels.StateUp, Entry: locked}, mastership.Stand | mastership.Promote},
		"unlocked since":      {Facts{State: levels.StateUp, Entry: locked, Local: agreed.LocalLock{Seen: 7}}, 0},
		"awaits the state":    {Facts{State: levels.StateUp, LagsBehindMaster: true, ReachesMaster: true}, mastership.Stand | mastership.Promote},
		"deaf master":         {Facts{State: levels.StateUp, LagsBehindMaster: true}, 0},
		"lags later":          {Facts{State: levels.StateUp, LagsBehindMaster: true, ReachesMaster: true, WasCurrent: true}, 0},
	} {
		if got := c.facts.Hold().Blocks; !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}

func TestNext(t *testing.T) {
	t.Parallel()
	locked := agreed.Lock{IsLocked: true, Version: 7}
	for name, c := range map[string]struct {
		facts Facts
		want  Step
	}{
		"in line":             {Facts{HasWriter: true, IsCurrent: true}, Wait},
		"missed lock":         {Facts{Entry: locked}, Exchange},
		"missed lock in init": {Facts{Entry: locked, State: levels.StateInitializing}, Wait},
		"unpublished lock":    {Facts{Local: agreed.LocalLock{IsLocked: true}, HasWriter: true}, Exchange},
		"no master":           {Facts{Local: agreed.LocalLock{IsLocked: true}}, Wait},
		"operation has ended": {Facts{HasPermit: true}, Exchange},
		"new version":         {Facts{Entry: agreed.Lock{Version: 8}, HasWriter: true, IsCurrent: true}, SaveVersion},
		"uncommitted version": {Facts{Entry: agreed.Lock{Version: 8}, HasWriter: true}, Wait},
	} {
		if got := c.facts.Next(); !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}
