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

// Activity reads the state of a unit in one call, so that its parts belong together.
func (s *System) Activity(ctx context.Context, unit string) (Activity, error) {
	session, err := s.link.session(ctx)
	var all map[string]dbus.Variant
	if err == nil {
		err = session.call(ctx, unitObject(unit), busName+".Properties.GetAll", unitInterface).Store(&all)
	}
	if err != nil {
		return Activity{}, fmt.Errorf("read the state of %s: %w", unit, err)
	}
	var found Activity
	found.LoadState, _ = all["LoadState"].Value().(string)
	found.ActiveState, _ = all["ActiveState"].Value().(string)
	found.SubState, _ = all["SubState"].Value().(string)
	since, _ := all["ActiveEnterTimestampMonotonic"].Value().(uint64)
	now := uint64(monotonicNow())
	found.Age = time.Duration(now-min(since, now)) * time.Microsecond //nolint:gosec // at most the uptime
	if used := value[uint64](session.typeProperties(ctx, unit, "CPUUsageNSec"), "CPUUsageNSec"); used <= math.MaxInt64 {
		found.CPUTime = time.Duration(used)
	}

	return found, nil
}
