package units

import (
	"context"
	"fmt"
	"math"
	"time"

	"github.com/godbus/dbus/v5"
)

// Activity is the state of a unit in systemd's words.
type Activity struct {
	LoadState, ActiveState, SubState string
	// Age is the time since the unit last became active.
	Age time.Duration
	// CPUTime is that of the processes of a service, or 0 if systemd does not count it.
	CPUTime time.Duration
}

// Activity reads the state of a unit. The start, the reload and the CPU time of an active subunit count as those of the unit.
func (s *System) Activity(ctx context.Context, unit string) (Activity, error) {
	found, subunits, err := s.readActivity(ctx, unit)
	for i := 0; i < len(subunits) && found.ActiveState == "active"; i++ {
		if part, _, _ := s.readActivity(ctx, subunits[i]); (&state{activeState: part.ActiveState}).active() {
			found.ActiveState, found.Age, found.CPUTime = part.ActiveState, min(found.Age, part.Age), found.CPUTime+part.CPUTime
		}
	}

	return found, err
}

// readActivity reads the states in one call, so that they belong together.
func (s *System) readActivity(ctx context.Context, unit string) (found Activity, subunits []string, err error) {
	session, err := s.link.session(ctx)
	var all map[string]dbus.Variant
	if err == nil {
		err = session.call(ctx, unitObject(unit), propertiesGetAll, unitInterface).Store(&all)
	}
	if err != nil {
		return Activity{}, nil, fmt.Errorf("read the state of %s: %w", unit, err)
	}
	st := parseState(all)
	found = Activity{LoadState: st.loadState, ActiveState: st.activeState, SubState: st.subState, Age: monotonicNow().since(st.activeEnter)}
	if used := value[uint64](session.typeProperties(ctx, unit, "CPUUsageNSec"), "CPUUsageNSec"); used <= math.MaxInt64 {
		found.CPUTime = time.Duration(used)
	}

	return found, st.consistsOf, nil
}
