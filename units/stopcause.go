package units

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
)

// systemd does not record why a unit has stopped. The machine infers that from what is collected here.

func isStopped(member *levels.Member) bool {
	return member.Outcome == levels.OutcomeDone || member.IsRequested
}

// describeStops tells stops from failures, and describes the stops. A service that has announced its own stop, and then exits with
// an error, looks like one that was asked to stop. It has failed if it was seen stopping without a job. One that is stopped while it
// starts looks like one whose start has failed, but its start job was canceled.
func (d *Driver) describeStops(ctx context.Context, s *session, states map[string]*state, ended []levels.Member) {
	for i := range ended {
		member, st := &ended[i], states[ended[i].Unit]
		invocation, _ := d.ownStops.Load(member.Unit)
		switch {
		case member.Outcome == levels.OutcomeFailed && st.hasEnded() && d.interruptedAt(member.Unit, st) != 0:
			member.Outcome, member.Reason, member.ScriptTime = levels.OutcomeDone, stoppedOnRequest, 0
			d.describeStop(ctx, s, member, st)
		case st.activeState == "deactivating" && st.job == 0:
			d.ownStops.Store(member.Unit, st.invocation)
		case member.Outcome == levels.OutcomeDone && st.activeState == "failed" && invocation == st.invocation:
			member.Outcome, member.Reason = levels.OutcomeFailed, strings.TrimPrefix(member.Reason, stoppedOnRequest+": ")
		case isStopped(member):
			d.describeStop(ctx, s, member, st)
		}
	}
}

// interruptedAt returns when a stop has canceled the last start of the unit, which had begun or was still queued, or 0.
func (d *Driver) interruptedAt(unit string, st *state) monotonic {
	canceled, _ := d.cancellations.Load(unit)
	if at, _ := canceled.(monotonic); at > st.inactiveExit && (st.inactiveExit > st.activeEnter || st.inactive() && at > st.activeExit) {
		return at
	}

	return 0
}

// describeStop adds what may have caused a stop. The reason changes with the package manager, so that the caller notices its end.
func (d *Driver) describeStop(ctx context.Context, s *session, member *levels.Member, stopped *state) {
	d.describeNeeds(ctx, s, member, stopped)
	services := lists.Filter(stopped.needs, func(unit string) bool { return member.IsNeedAway && unitType(unit) == "service" })
	if member.Packages = d.packages(append(services, member.Unit)); member.Packages != levels.PackagesIdle {
		member.Reason += advice.PackageManagerRuns
	}
	if member.Packages != levels.PackagesIdle || member.IsNeedAway {
		d.watch.readAgain(d.pollInterval, d.notifyChanged)
	}
}

// describeNeeds looks at the units with which a unit stops. systemd passes on a stop, but no start.
func (d *Driver) describeNeeds(ctx context.Context, s *session, member *levels.Member, stopped *state) {
	needed, _ := s.readAll(ctx, stopped.needs) // without them, the unit stays stopped
	stoppedAt := max(stopped.activeExit, d.interruptedAt(member.Unit, stopped))
	for _, unit := range sortedUnits(needed) {
		st := needed[unit]
		switch leftAt := max(st.activeExit, d.interruptedAt(unit, st)); {
		case st.active() && st.job == 0:
			member.WasStoppedAlong = member.WasStoppedAlong || !stopped.active() && stoppedAt != 0 && st.activeEnter > stoppedAt
		case unitType(unit) == "device" || slices.Contains(stopped.bindsTo, unit): // it stops with that one, however that has ended
			if member.IsNeedAway = true; st.hasEnded() && s.isLost(ctx, unit, st) {
				member.LostNeed = unit
			}
		case st.job != 0 && st.activeState != "activating", leftAt != 0 && (leftAt > stoppedAt || stoppedAt.since(leftAt) < time.Second):
			member.IsNeedAway = true // one that has crashed earlier has not caused this stop
		}
	}
}

// isLost reports whether a unit has ended without a request.
func (s *session) isLost(ctx context.Context, unit string, st *state) bool {
	outcome, _ := classifyEnd(unit, st, s.endProperties(ctx, unit, st))

	return outcome == levels.OutcomeFailed || unitType(unit) == "device"
}
