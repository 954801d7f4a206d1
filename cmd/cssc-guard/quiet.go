package main

import (
	"path"
	"slices"

	"github.com/cssc-ha/cssc/agent/lease"
	"github.com/cssc-ha/cssc/internal/linux/watchdog"
	"github.com/cssc-ha/cssc/units"
)

// maxQuietAge is how long the finding that nothing runs stays valid. The guard repeats it at each tick, unless it hangs.
const maxQuietAge = 4 * defaultTick

// holdsNothing reports whether a member without processes has released all that it held. A mount that is being stopped has not:
// the attempt may fail.
func holdsNothing(m units.MasterMember) bool {
	return !m.IsActive && !m.IsDeactivating || m.IsIdle || slices.Contains([]string{".target", ".slice", ".device"}, path.Ext(m.Unit))
}

// noteQuiet records for the hardware watchdog whether all members have ended.
func (g *guard) noteQuiet(members []*memberState, list memberList, now int64) {
	isLeft := func(m *memberState) bool {
		return m.runningSince != 0 || m.dyingSince != 0 || !holdsNothing(m.MasterMember)
	}
	if list.since <= g.termination.startedAt || slices.ContainsFunc(members, isLeft) {
		now = 0
	}
	g.quietAt.Store(now)
}

// observeLease returns what decides about the hardware watchdog. quietAt is when all members were last found ended, or 0.
func observeLease(r lease.Record, quietAt, now int64) watchdog.Observation {
	seen := watchdog.Observation{Term: r.Term}
	switch {
	case r == lease.Record{}:
	case !r.Held:
		seen.Lease = watchdog.LeaseReleased
	case now < r.Until:
		seen.Lease = watchdog.LeaseValid
	default:
		seen.Lease = watchdog.LeaseEnded
		seen.IsQuiet = quietAt != 0 && quietAt >= r.KillAt && now-quietAt < int64(maxQuietAge)
	}

	return seen
}
