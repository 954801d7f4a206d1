package machine

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/shell"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/recovery"
)

// The callbacks of a service are remembered when its connection ends, and their levels wait for it. The state of its unit tells whether it
// will come back: one that was stopped on purpose is forgotten.

const reasonAbsent = "it has not registered again"

// ClientUnitsObserved reports the state of Units, which are the Machine.ClientUnits at the time of the reading. Unlike MembersEnded it
// also counts during a run. The owner sends none while it or the guard may be ending the units of a mastership.
type ClientUnitsObserved struct {
	Units []string
	// Ended are those that are not active, as in MembersEnded.
	Ended []levels.Member `json:",omitempty"`
	// EndedByGuard are the primaries that still ran when the guard last ended a mastership.
	EndedByGuard []string `json:",omitempty"`
	// WasGuardFirst means that the agent was stalled then, and so has ended none of the others itself.
	WasGuardFirst bool `json:",omitempty"`
}

func (ClientUnitsObserved) event() {}

// absentCallback is a registration whose connection has ended.
type absentCallback struct {
	levels.Registration

	// HasLostBus means that the process is not known to have ended.
	HasLostBus bool `json:"lost_bus,omitempty"`
	// WasUnwatched means that the connection ended while no agent ran, so perhaps with the bus.
	WasUnwatched bool `json:"unwatched,omitempty"`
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
	return fmt.Sprintf(advice.CallbackOverdue, shell.Quote(a.Unit))
}

func (m *Machine) absent(key registrationKey) *absentCallback {
	return lists.FindPointer(m.state.Callbacks.Absent, func(a *absentCallback) bool { return keyOf(&a.Registration) == key })
}

func (m *Machine) hasAbsent(position levels.Position) bool {
	return slices.ContainsFunc(m.state.Callbacks.Absent, func(a absentCallback) bool { return a.Position == position })
}

func (m *Machine) forgetAbsent(key registrationKey) {
	m.state.Callbacks.Absent = slices.DeleteFunc(m.state.Callbacks.Absent, func(a absentCallback) bool { return keyOf(&a.Registration) == key })
}

// mustReturn reports whether a lasting absence is a fault. A service may well close its connection after its init.
func (m *Machine) mustReturn(a *absentCallback) bool {
	return !a.IsReplaced && len(m.targets.LastingOf(a.Unit)) > 0 && (a.Position.Sequence != levels.Init || a.CatchUp || a.HasLostBus)
}

// rememberClients precedes the removal of the registrations whose connection has ended.
func (m *Machine) rememberClients(hasEnded func(levels.Registration) bool, hasLostBus, wasUnwatched bool) {
	for _, r := range m.state.Registrations {
		a := absentCallback{Registration: r, HasLostBus: hasLostBus, WasUnwatched: wasUnwatched, Until: m.now.Add(recovery.BlockedDelay)}
		switch {
		case !hasEnded(r), !isTracked(&r):
		case !a.HasLostBus && !isOwnService(r.Unit), len(m.state.Callbacks.Absent) >= m.state.Config.MaxRegistrations:
			m.forgetCallback(keyOf(&r))
		default:
			if m.mustReturn(&a) || isOwnService(r.Unit) && (a.HasLostBus || r.CatchUp) {
				a.Until = m.returnDeadline()
			}
			m.state.Callbacks.Absent = append(m.state.Callbacks.Absent, a)
		}
	}
}

func (m *Machine) returnDeadline() levels.Instant {
	return m.now.Add(max(m.state.Config.RegistrationTimeout, recovery.BlockedDelay))
}

// noteReturn ends the absence of a callback. Nothing says which registration is a program's last, so its others get recovery.BlockedDelay. But a
// new process with a new level is another version, for whose old levels of that sequence nothing needs to wait.
func (m *Machine) noteReturn(r *levels.Registration) {
	isNewLevel := m.absent(keyOf(r)) == nil
	m.forgetAbsent(keyOf(r))
	for i := len(m.state.Callbacks.Absent) - 1; i >= 0; i-- {
		switch a := &m.state.Callbacks.Absent[i]; {
		case isNewLevel && a.Component == r.Component && a.Position.Sequence == r.Position.Sequence && a.PID != r.PID:
			m.forgetCallback(keyOf(&a.Registration))
		case a.Component == r.Component, a.Unit == r.Unit && !a.HasLostBus:
			a.IsReplaced, a.IsOverdue, a.Failure, a.Until = true, false, "", m.now.Add(recovery.BlockedDelay)
		}
	}
}

// expireAbsent forgets the callbacks that need not come back. One that may have left a primary behind stays until its unit has stopped.
func (m *Machine) expireAbsent() {
	state := &m.state.Callbacks
	state.Returning = slices.DeleteFunc(state.Returning, m.isSwitchedOff)
	for i := len(state.Absent) - 1; i >= 0; i-- {
		a := &state.Absent[i]
		if a.Until != 0 && m.now >= a.Until {
			a.Until, a.IsOverdue = 0, true
		}
		isOver := a.IsOverdue && !m.mustReturn(a) || m.isSwitchedOff(a.Unit)
		if isOver && (a.IsReplaced || a.Unit == "" || m.undemotedIndex(keyOf(&a.Registration)) < 0) {
			m.forgetCallback(keyOf(&a.Registration))
		}
	}
}

// ClientUnits returns the units for which the machine needs ClientUnitsObserved, sorted.
func (m *Machine) ClientUnits() []string {
	state := &m.state.Callbacks
	units := slices.Concat(state.Stopped)
	for i := range state.Absent {
		if unit := state.Absent[i].Unit; unit != "" && !slices.Contains(state.Returning, unit) {
			units = append(units, unit)
		}
	}
	if m.state.Run == nil {
		units = append(units, m.outsidePrimaries()...)
	}
	if m.mayStartReturning() {
		units = append(units, state.Returning...)
	}

	return lists.Union(units)
}

func (m *Machine) observeClientUnits(ev ClientUnitsObserved) {
	ended := map[string]levels.Member{}
	for _, member := range ev.Ended {
		ended[member.Unit] = member
	}
	m.obeyUnwatchedStops(ev, ended)
	m.noteRestarting(func(unit string) bool { return slices.Contains(ev.Units, unit) }, ev.Ended)
	state := &m.state.Callbacks
	state.Stopped = slices.DeleteFunc(state.Stopped, func(unit string) bool {
		return slices.Contains(ev.Units, unit) && ended[unit].Outcome == levels.OutcomeWaiting && !ended[unit].IsStopping // it runs or starts again
	})
	for i := len(state.Absent) - 1; i >= 0; i-- {
		a := &state.Absent[i]
		switch member, hasEnded := ended[a.Unit]; {
		case !slices.Contains(ev.Units, a.Unit), slices.Contains(state.Returning, a.Unit):
		case hasEnded:
			m.noteEndedClient(a, member)
		case a.Until == 0 && !a.IsOverdue:
			a.Failure, a.Until = "", m.returnDeadline()
		}
	}
	m.noteStoppingPrimaries(ev.Units, ended)
	m.startReturning(ev.Units, ended)
}

// noteEndedClient applies the state of a unit that is not active. A restart by the agent looks like a stop for a moment.
func (m *Machine) noteEndedClient(a *absentCallback, member levels.Member) {
	isRestarted := m.state.Sync.units(m.targets)[a.Unit] || m.units.IsRestartedByOperator(a.Unit)
	isStopped := member.Outcome == levels.OutcomeDone && !m.units.HasBegunRestart(a.Unit) || m.IsFinishedScript(member)
	switch {
	case member.Outcome == levels.OutcomeWaiting || isRestarted:
		if !a.IsReplaced {
			*a = absentCallback{Registration: a.Registration}
		}
	case isStopped, len(m.targets.LastingOf(a.Unit)) == 0:
		m.keepStopped(&a.Registration)
		if i, isCalled := m.byComponent[a.Component]; isCalled {
			m.state.Run.Participants[i].WasStopped = member.Outcome == levels.OutcomeDone
		}
		m.forgetCallback(keyOf(&a.Registration))
	default:
		*a = absentCallback{Registration: a.Registration, Failure: member.FailureReason()}
		if !m.mayEnd(&a.Registration) { // else the demote makes sure that no process is left
			m.noteDemoted(keyOf(&a.Registration))
		}
	}
}

// awaitAbsent adds the absent callbacks of the level as participants. A required one has had its wait.
func (m *Machine) awaitAbsent() {
	run := m.state.Run
	for _, a := range m.state.Callbacks.Absent {
		isDue := a.Position == run.position() && !m.skipsCall(run, &a.Registration)
		if isDue && !slices.Contains(run.MissingComponents, a.Component) && !a.isGoneFor(run) {
			m.await(m.addParticipant(ParticipantState{Participant: m.newCallbackParticipant(a.Component)}), a.Registration, reasonAbsent)
		}
	}
}

// isGoneFor reports whether a run goes on without the callback. A broken program must not keep its node from giving up a role.
func (a *absentCallback) isGoneFor(run *RunState) bool {
	return !run.startsServices() && (a.IsOverdue || a.Failure != "")
}

func (r *RunState) startsServices() bool {
	return r.Sequence == levels.Init || r.Sequence == levels.Promote
}

// await lets the level wait for a callback that cannot be invoked yet.
func (m *Machine) await(i int, r levels.Registration, reason string) {
	m.closeInvocation(i)
	p := &m.state.Run.Participants[i]
	if p.Registration = r; m.state.Config.isOptionalCallback(&r) {
		p.Registration.OnFailure = levels.PolicyContinue
	}
	limit := cmp.Or(m.effectiveTimeout(p), defaultTimeout)
	if m.isForced(m.state.Run) {
		limit = min(limit, secondAttemptLimit)
	}
	m.startParticipant(i, limit)
	p.Reason, p.IsAwaited, m.mayAwait = reason, true, true
}

// followAwaited ends the waits that are over or in vain.
func (m *Machine) followAwaited() {
	run := m.state.Run
	for i := 0; m.mayAwait && run != nil && i < len(run.Participants); i++ {
		p := &run.Participants[i]
		if !p.IsAwaited || p.Outcome != levels.OutcomeRunning {
			continue
		}
		r, isRegistered := m.registration(m.registrationByKey[keyOf(&p.Registration)])
		switch failure := m.catchUpFailure(r.Client); {
		case !isRegistered:
			m.followAbsent(i)
		case !m.mustCatchUp(&r):
			m.invoke(i, r)
		case failure != "":
			m.failParticipant(i, failure)
		}
	}
}

// followAbsent decides about a callback for which the level waits. The recovery restarts no unit during a run, so each attempt does.
func (m *Machine) followAbsent(i int) {
	run := m.state.Run
	p := &run.Participants[i]
	a, unit := m.absent(keyOf(&p.Registration)), p.Registration.Unit
	isReturning := slices.Contains(m.state.Callbacks.Returning, unit)
	_, isWanted := m.activeTarget(unit)
	switch {
	case a == nil, m.isSwitchedOff(unit):
		m.finishParticipant(i, levels.OutcomeSkipped, "it was stopped, or no longer registers this callback")
	case run.LostLease, m.unitsLeftToSystemd(), isReturning && !m.mayReturn():
		m.finishParticipant(i, levels.OutcomePassed, reasonAbsent)
	case a.Failure == "", isReturning:
	case !run.startsServices(), !isWanted:
		m.finishParticipant(i, levels.OutcomePassed, a.reason())
	case !p.HasStartedUnit && m.node().MayRestartUnits() && !m.state.IsPaused && !m.state.Config.isOptionalCallback(&a.Registration):
		p.HasStartedUnit = true
		m.state.Callbacks.Returning = append(m.state.Callbacks.Returning, unit)
	default:
		m.failParticipant(i, a.reason())
	}
}

func (a *absentCallback) reason() string {
	if a.Failure != "" {
		return a.Unit + " has failed: " + a.Failure
	}

	return reasonAbsent
}

// noteUncalled records the absent callbacks without which the level has ended.
func (m *Machine) noteUncalled() {
	run := m.state.Run
	for _, a := range m.state.Callbacks.Absent {
		i, isParticipant := m.byComponent[a.Component]
		if a.Position == run.position() && run.LevelInvoked && !m.skipsCall(run, &a.Registration) &&
			(!isParticipant || run.Participants[i].IsAwaited) {
			m.forgetMissed(keyOf(&a.Registration))
			m.miss(&a.Registration, a.reason())
		}
	}
}
