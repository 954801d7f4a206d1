package agreed

import (
	"maps"
	"slices"
	"time"
)

// RecordTimerRuns adds the runs that a master has seen to TimerRuns, and removes the units that are not among its timers. An earlier
// run replaces only an entry after now, which a wrong clock has made.
func (s *State) RecordTimerRuns(runs map[string]time.Time, timers []string, now time.Time) error {
	next := map[string]time.Time{}
	maps.Copy(next, s.TimerRuns)
	for timer, at := range runs {
		if known := next[timer]; at.After(known) || known.After(now) {
			next[timer] = at
		}
	}
	maps.DeleteFunc(next, func(timer string, _ time.Time) bool { return !slices.Contains(timers, timer) })
	if maps.EqualFunc(next, s.TimerRuns, time.Time.Equal) {
		return ErrUnchanged
	}
	s.TimerRuns = next

	return nil
}
