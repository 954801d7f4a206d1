package units

import (
	"context"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
)

// systemd does not record who has asked for a stop. The machine infers that from what is collected here.

func isStopped(member *levels.Member) bool {
	return member.Outcome == levels.OutcomeDone || member.IsRequested
}

// describeStops describes the stops. They include a start that a stop has canceled, which may not even have begun.
func (d *Driver) describeStops(ctx context.Context, s *session, states map[string]*state, ended []levels.Member) {
	for i := range ended {
		member := &ended[i]
		st := states[ended[i].Unit]
		switch {
		case member.Outcome == levels.OutcomeFailed && st.hasEnded() && d.interruptedAt(member.Unit, st) != 0:
			member.Outcome = levels.OutcomeDone
			member.Reason = stoppedOnRequest
			member.ScriptTime = 0
			d.describeStop(ctx, s, member, st)
		case isStopped(member):
			d.describeStop(ctx, s, member, st)
		}
	}
}

// interruptedAt returns when a stop has canceled the last start of the unit, which had begun or was still queued, or 0.
func (d *Driver) interruptedAt(unit string, st *state) monotonic {
	if at := d.link.ends.canceledAt(unit); at > st.inactiveExit && (st.inactiveExit > st.activeEnter || st.inactive() && at > st.activeExit) {
		return at
	}

	return 0
}

// describeStop adds what may have caused a stop. The reason changes with the package manager, so that the caller notices its end.
func (d *Driver) describeStop(ctx context.Context, s *session, member *levels.Member, stopped *state) {
	d.describeNeeds(ctx, s, member, stopped)
	services := lists.Filter(stopped.needs, func(unit string) bool { return member.IsNeedAway && isService(unit) })
	if awaitsPackage := d.describePackages(ctx, s, member, append(services, member.Unit)); awaitsPackage || member.IsNeedAway {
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
			member.IsNeedAway = true
			if st.hasEnded() && s.isLost(ctx, unit, st) {
				member.LostNeed = unit
			}
		case st.job != 0 && st.activeState != "activating", leftAt != 0 && (leftAt > stoppedAt || stoppedAt.since(leftAt) < time.Second):
			member.IsNeedAway = true // one that has crashed earlier has not caused this stop
		}
	}
}

// isLost reports whether a unit has ended without a request.
func (s *session) isLost(ctx context.Context, unit string, st *state) bool {
	outcome, _ := classifyEnd(unit, st, s.endProperties(ctx, unit, st), s.ends.causeOf(st))

	return outcome == levels.OutcomeFailed || unitType(unit) == "device"
}
