package units

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/internal/linux/process"
)

// defaultStopTime is the DefaultTimeoutStopSec= with which systemd is built.
const defaultStopTime = 90 * time.Second

// Activity is the state of a unit in systemd's words.
type Activity struct {
	LoadState, ActiveState, SubState string
	// Age is the time since the unit last became active.
	Age time.Duration
	// CPUTime is that of the processes of a service, or 0 if systemd does not count it.
	CPUTime time.Duration
	// IsOccupied means that one of their threads is running, or waits for a disk. Such a wait uses no CPU time.
	IsOccupied bool
	// IsDormant means that a service has itself ended its start, and that all its processes are dormant. No warm-up can follow.
	IsDormant bool
	// StartTime and StopTime are the time limits that it asks for, or 0. The longest duration stands for infinity.
	StartTime, StopTime time.Duration
}

// Activity reads the state of a unit. The start, the reload, the work and the time limits of an active subunit count as those of the unit.
func (s *System) Activity(ctx context.Context, unit string) (Activity, error) {
	found, subunits, err := s.readActivity(ctx, unit)
	for i := 0; i < len(subunits) && found.ActiveState == "active"; i++ {
		if part, _, _ := s.readActivity(ctx, subunits[i]); (&state{activeState: part.ActiveState}).active() {
			found.ActiveState = part.ActiveState
			found.Age = min(found.Age, part.Age)
			found.CPUTime += part.CPUTime
			found.IsOccupied = found.IsOccupied || part.IsOccupied
			found.IsDormant = found.IsDormant && part.IsDormant
			found.StartTime = max(found.StartTime, part.StartTime)
			found.StopTime = max(found.StopTime, part.StopTime)
		}
	}

	return found, err
}

// readActivity reads the states in one call, so that they belong together.
func (s *System) readActivity(ctx context.Context, unit string) (found Activity, subunits []string, err error) {
	session, err := s.link.session(ctx)
	var all propertyValues
	if err == nil {
		err = session.call(ctx, unitObject(unit), propertiesGetAll, unitInterface).Store(&all)
	}
	if err != nil {
		return Activity{}, nil, fmt.Errorf("read the state of %s: %w", unit, err)
	}
	st := parseState(all)
	found = Activity{LoadState: st.loadState, ActiveState: st.activeState, SubState: st.subState, Age: monotonicNow().since(st.activeEnter)}
	properties := session.typeProperties(ctx, unit, "CPUUsageNSec", "TimeoutStartUSec", "TimeoutStopUSec", "SendSIGKILL", "Type")
	if used := value[uint64](properties, "CPUUsageNSec"); used <= math.MaxInt64 {
		found.CPUTime = time.Duration(used)
	}
	stated, unknown := session.statedKeys(ctx, unit)
	limit := func(verb string) (_ time.Duration, isStated bool) {
		return cmp.Or(limitOf(value[uint64](properties, "Timeout"+verb+"USec")), math.MaxInt64),
			unknown != nil || stated["TimeoutSec"] || stated["Timeout"+verb+"Sec"]
	}
	if start, isStated := limit("Start"); isStated {
		found.StartTime = start
	}
	if stop, isStated := limit("Stop"); properties["SendSIGKILL"].Value() == false {
		found.StopTime = max(stop, defaultStopTime)
	} else if isStated || stop > defaultStopTime && isService(unit) {
		found.StopTime = stop
	}
	processes, _ := session.listProcesses(ctx, unit) // an unloaded unit has none
	found.IsOccupied = slices.ContainsFunc(processes, func(p unitProcess) bool { return process.IsAtWork(int(p.PID)) })
	reportsReadiness := slices.Contains([]string{"forking", "notify", "notify-reload"}, value[string](properties, "Type"))
	isAwake := func(p unitProcess) bool { return !process.IsDormant(int(p.PID)) }
	found.IsDormant = reportsReadiness && len(processes) > 0 && !slices.ContainsFunc(processes, isAwake)

	return found, st.consistsOf, nil
}
