package machine

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/shell"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/recovery"
)

// The callbacks of a service are remembered when its connection ends, and their levels wait for it. The state of its unit tells whether it
// will come back: one that was stopped on purpose is forgotten, and so is one that runs on without a restart.

// exitTime is how long a unit may outlast a connection that its exit has closed.
const exitTime = time.Second

const reasonAbsent = "it has not registered again"

// absentCallback is a registration whose connection has ended.
type absentCallback struct {
	levels.Registration

	// HasLostBus means that the process is not known to have ended.
	HasLostBus bool `json:"lost_bus,omitempty"`
	// WasUnwatched means that the connection ended while no agent ran, so perhaps with the bus.
	WasUnwatched bool `json:"unwatched,omitempty"`
	// ClosedAt is when the program itself has ended the connection. It is 0 once its unit has been seen to end.
	ClosedAt levels.Instant `json:"closed_at,omitempty"`
	// Failure is why its unit is down, if systemd does not restart it.
	Failure string `json:"failure,omitempty"`
	// IsReplaced means that its unit has registered other callbacks since, as a new version with other levels would.
	IsReplaced bool `json:"replaced,omitempty"`
	// Until is when it is forgotten or becomes overdue. That time runs only while its unit is active.
	Until     levels.Instant `json:"until,omitempty"`
	IsOverdue bool           `json:"overdue,omitempty"`
}

// hasReconnectedAs reports whether r comes from the same program. The PID alone does not tell, because it survives an exec.
func (a *absentCallback) hasReconnectedAs(r *levels.Registration) bool {
	return a.PID == r.PID && (a.HasLostBus || a.WasUnwatched && r.PID != 0)
}

func overdueReason(a *absentCallback) string {
	return fmt.Sprintf(advice.CallbackOverdue, shell.Quote(a.home()))
}

// home returns the unit that would register the callback again.
func (a *absentCallback) home() string { return cmp.Or(a.Caller, a.Unit) }

func (s *callbacks) absent(key registrationKey) *absentCallback {
	return lists.FindPointer(s.Absent, func(a *absentCallback) bool { return keyOf(&a.Registration) == key })
}

func (s *callbacks) hasAbsent(position levels.Position) bool {
	return slices.ContainsFunc(s.Absent, func(a absentCallback) bool { return a.Position == position })
}

func (s *callbacks) forgetAbsent(key registrationKey) {
	s.Absent = slices.DeleteFunc(s.Absent, func(a absentCallback) bool { return keyOf(&a.Registration) == key })
}

// mustReturn reports whether a lasting absence is a fault. A service may well close its connection after its init.
func (t *tracker) mustReturn(a *absentCallback) bool {
	return !a.IsReplaced && len(t.targets.LastingOf(a.home())) > 0 && (a.Position.Sequence != levels.Init || a.CatchUp || a.HasLostBus)
}

// absence says how the status counts a callback that is away. The reason is empty if it does not count.
func (t *tracker) absence(a *absentCallback) (_ levels.Outcome, reason string) {
	switch {
	case !a.CatchUp && !servesRole(&a.Registration):
	case a.IsOverdue && t.mustReturn(a):
		return levels.OutcomeFailed, overdueReason(a)
	case !a.IsOverdue && !a.HasLostBus && (catchesUp(&a.Registration, t.role) || t.mustReturn(a)):
		return levels.OutcomeWaiting, reasonAbsent
	}

	return levels.OutcomeWaiting, ""
}

// rememberClients removes the registrations whose connection has ended.
func (t *tracker) rememberClients(hasEnded func(levels.Registration) bool, hasLostBus, wasUnwatched bool) {
	for _, r := range t.Registrations {
		a := absentCallback{Registration: r, HasLostBus: hasLostBus, WasUnwatched: wasUnwatched, Until: t.now.Add(recovery.BlockedDelay)}
		if !hasLostBus && !wasUnwatched && r.Caller == "" { // a named unit stays primary without its script
			a.ClosedAt = t.now
		}
		switch {
		case !hasEnded(r), !isTracked(&r):
		case !a.HasLostBus && !isOwnService(r.Unit), len(t.Absent) >= t.config.MaxRegistrations, t.hasDemotedItsUnit(&r):
			t.forgetCallback(keyOf(&r))
		case a.HasLostBus && isOwnService(r.Unit): // it cannot return before the bus does, which the next state of its unit shows
			a.Until = 0
			t.Absent = append(t.Absent, a)
		default:
			if t.mustReturn(&a) || isOwnService(r.Unit) && r.CatchUp {
				a.Until = t.returnDeadline()
			}
			t.Absent = append(t.Absent, a)
		}
	}
	t.removeRegistrations(hasEnded)
}

func (t *tracker) returnDeadline() levels.Instant {
	return t.now.Add(max(t.config.RegistrationTimeout, recovery.BlockedDelay))
}

// noteReturn ends the absence of a callback. Nothing says which registration is a program's last, so its others get a short wait. But a
// new process with a new level is another version, for whose old levels of that sequence nothing needs to wait.
func (t *tracker) noteReturn(r *levels.Registration) {
	isNewLevel := t.absent(keyOf(r)) == nil
	t.forgetAbsent(keyOf(r))
	for i := len(t.Absent) - 1; i >= 0; i-- {
		switch a := &t.Absent[i]; {
		case isNewLevel && a.Component == r.Component && a.Position.Sequence == r.Position.Sequence && a.PID != r.PID:
			t.forgetCallback(keyOf(&a.Registration))
		case a.Component == r.Component, a.Unit == r.Unit && !a.HasLostBus:
			a.IsReplaced = true
			a.IsOverdue = false
			a.Failure = ""
			a.Until = t.now.Add(recovery.BlockedDelay)
		}
	}
}

// expireAbsent forgets the callbacks that need not come back. One that may have left a primary behind stays until its unit has stopped.
func (t *tracker) expireAbsent() {
	t.Returning = slices.DeleteFunc(t.Returning, t.isSwitchedOff)
	for i := len(t.Absent) - 1; i >= 0; i-- {
		a := &t.Absent[i]
		if a.Until != 0 && t.now >= a.Until {
			a.Until = 0
			a.IsOverdue = true
		}
		isOver := a.IsOverdue && !t.mustReturn(a) || t.isSwitchedOff(a.Unit) || t.isSwitchedOff(a.home())
		if isOver && (a.IsReplaced || a.Unit == "" || t.undemotedIndex(keyOf(&a.Registration)) < 0) {
			t.forgetCallback(keyOf(&a.Registration))
		}
	}
}

// clientUnits returns the units whose state it must learn, sorted. Those that return count only once they may be started.
func (t *tracker) clientUnits(mayStartReturning bool) []string {
	units := slices.Concat(t.Stopped)
	for i := range t.Absent {
		if a := &t.Absent[i]; a.Unit != "" && !slices.Contains(t.Returning, a.Unit) {
			units = append(units, a.Unit, a.home())
		}
	}
	if !t.run.exists() {
		units = append(units, t.outsidePrimaries()...)
	}
	if mayStartReturning {
		units = append(units, t.Returning...)
	}

	return lists.Union(units)
}

// clientEnd is the state of a program's unit that is not active.
type clientEnd struct {
	levels.Member

	// isRestarted means that the agent restarts it, which looks like a stop for a moment.
	isRestarted bool
	// isStopped means that somebody else has stopped it, or that it is a script which has done its work.
	isStopped bool
}

func (e clientEnd) staysDown() bool { return e.Outcome != levels.OutcomeWaiting && !e.isRestarted }

// observeUnits applies the state of the units. It returns the components that it has forgotten, each with whether that was for a stop.
func (t *tracker) observeUnits(ev ClientUnitsObserved, ended map[string]clientEnd) (wasStopped map[string]bool) {
	wasStopped = map[string]bool{}
	t.obeyUnwatchedStops(ev, ended)
	t.noteRestarting(func(unit string) bool { return slices.Contains(ev.Units, unit) }, ev.Ended)
	t.Stopped = slices.DeleteFunc(t.Stopped, func(unit string) bool {
		// it runs or starts again
		return slices.Contains(ev.Units, unit) && ended[unit].Outcome == levels.OutcomeWaiting && !ended[unit].IsStopping
	})
	for i := len(t.Absent) - 1; i >= 0; i-- {
		a := &t.Absent[i]
		switch member, hasEnded := ended[a.Unit]; {
		case !slices.Contains(ev.Units, a.Unit), slices.Contains(t.Returning, a.Unit):
		case a.ClosedAt != 0 && runsOn(a, ev.Starts[a.Unit], member, hasEnded):
			if t.now >= a.ClosedAt.Add(exitTime) {
				t.forgetCallback(keyOf(&a.Registration))
			}
		case hasEnded:
			a.ClosedAt = 0
			t.noteEndedClient(a, member, wasStopped)
		case ended[a.Caller].staysDown() && !slices.Contains(t.Returning, a.Caller): // what the script has promoted runs on
			a.Until = 0
			a.IsOverdue = true
		case a.ClosedAt != 0:
			a.ClosedAt = 0
		case a.Until == 0 && !a.IsOverdue:
			a.Failure = ""
			a.Until = t.returnDeadline()
		}
	}
	t.noteStoppingPrimaries(ev.Units, ended)

	return wasStopped
}

// runsOn reports whether the unit is still in the invocation in which the callback was registered. A oneshot job is never active.
func runsOn(a *absentCallback, start levels.UnitStart, member clientEnd, hasEnded bool) bool {
	isAtWork := start.IsOneshot && member.Outcome == levels.OutcomeWaiting && !member.IsStopping

	return start.At != 0 && start.At <= a.Since && (!hasEnded || isAtWork)
}

func (t *tracker) noteEndedClient(a *absentCallback, member clientEnd, wasStopped map[string]bool) {
	switch {
	case !member.staysDown():
		if !a.IsReplaced {
			*a = absentCallback{Registration: a.Registration}
		}
	case member.isStopped, len(t.targets.LastingOf(a.Unit)) == 0:
		t.keepStopped(&a.Registration)
		wasStopped[a.Component] = member.Outcome == levels.OutcomeDone
		t.forgetCallback(keyOf(&a.Registration))
	default:
		*a = absentCallback{Registration: a.Registration, Failure: member.FailureReason()}
		if !t.mayEnd(&a.Registration) { // else the demote makes sure that no process is left
			t.noteDemoted(keyOf(&a.Registration))
		}
	}
}

// isGoneFor reports whether a run goes on without the callback. A broken program must not keep its node from giving up a role.
func (a *absentCallback) isGoneFor(run runPoint) bool {
	return !run.startsServices() && (a.IsOverdue || a.Failure != "")
}

func (a *absentCallback) reason() string {
	if a.Failure != "" {
		return a.Unit + " has failed: " + a.Failure
	}

	return reasonAbsent
}
