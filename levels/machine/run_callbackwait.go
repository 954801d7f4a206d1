package machine

import (
	"cmp"
	"slices"

	"github.com/cssc-ha/cssc/levels"
)

// A level waits for a callback whose program is restarting or catching up, and tells the tracker what it has gone on without.

// awaitAbsent adds the absent callbacks of the level as participants. A required one has had its wait.
func (m *Machine) awaitAbsent() {
	run := m.state.Run
	for _, a := range m.callbacks.Absent {
		isDue := a.Position == run.position() && !m.skipsCall(run, &a.Registration)
		if isDue && !slices.Contains(run.MissingComponents, a.Component) && !a.isGoneFor(run.point()) {
			m.await(m.addParticipant(ParticipantState{Participant: m.newCallbackParticipant(a.Component)}), a.Registration, reasonAbsent)
		}
	}
}

// await lets the level wait for a callback that cannot be invoked yet.
func (m *Machine) await(i int, r levels.Registration, reason string) {
	m.closeInvocation(i)
	p := &m.state.Run.Participants[i]
	p.Registration = r
	if m.state.Config.isOptionalCallback(&r) {
		p.Registration.OnFailure = levels.PolicyContinue
	}
	limit := cmp.Or(m.effectiveTimeout(p), defaultTimeout)
	if m.isForced(m.state.Run) {
		limit = min(limit, secondAttemptLimit)
	}
	m.startParticipant(i, limit)
	p.Reason = reason
	p.IsAwaited = true
	m.mayAwait = true
}

// followAwaited ends the waits that are over or in vain.
func (m *Machine) followAwaited() {
	run := m.state.Run
	for i := 0; m.mayAwait && run != nil && i < len(run.Participants); i++ {
		p := &run.Participants[i]
		if !p.IsAwaited || p.Outcome != levels.OutcomeRunning {
			continue
		}
		r, isRegistered := m.callbacks.registration(m.callbacks.byKey[keyOf(&p.Registration)])
		switch failure := m.callbacks.catchUpFailure(r.Client); {
		case !isRegistered:
			m.followAbsent(i)
		case !m.tracker().mustCatchUp(&r):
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
	a := m.callbacks.absent(keyOf(&p.Registration))
	unit := p.Registration.Unit
	isReturning := slices.Contains(m.callbacks.Returning, unit)
	_, isWanted := m.tracker().activeTarget(unit)
	switch {
	case a == nil, m.tracker().isSwitchedOff(unit):
		m.finishParticipant(i, levels.OutcomeSkipped, "it was stopped, or no longer registers this callback")
	case run.LostLease, m.unitsLeftToSystemd(), isReturning && !m.mayReturn():
		m.finishParticipant(i, levels.OutcomePassed, reasonAbsent)
	case a.Failure == "", isReturning:
	case !run.startsServices(), !isWanted:
		m.finishParticipant(i, levels.OutcomePassed, a.reason())
	case !p.HasStartedUnit && m.node().MayRestartUnits() && !m.state.IsPaused && !m.state.Config.isOptionalCallback(&a.Registration):
		p.HasStartedUnit = true
		m.callbacks.Returning = append(m.callbacks.Returning, unit)
	default:
		m.failParticipant(i, a.reason())
	}
}

// noteUncalled records the absent callbacks without which the level has ended.
func (m *Machine) noteUncalled() {
	run := m.state.Run
	for _, a := range m.callbacks.Absent {
		i, isParticipant := m.byComponent[a.Component]
		if a.Position == run.position() && run.LevelInvoked && !m.skipsCall(run, &a.Registration) &&
			(!isParticipant || run.Participants[i].IsAwaited) {
			m.callbacks.forgetMissed(keyOf(&a.Registration))
			m.tracker().miss(&a.Registration, a.reason())
		}
	}
}

// missFailed lets a program catch up a failed call that init or promote has passed. Until then, the program does not have the node's role.
// After an operator's skip, only a program that has asked for catch-up calls gets one.
func (m *Machine) missFailed() {
	run := m.state.Run
	for i := range run.Participants {
		p := &run.Participants[i]
		mayCatchUp := p.Registration.CatchUp || p.Policy == levels.PolicyContinue && catchesUp(&p.Registration, run.To)
		if mayCatchUp && run.startsServices() && p.Outcome == levels.OutcomePassed {
			m.tracker().retryFailed(&p.Registration, p.Reason)
		}
	}
}

// outdateCatchUps cancels the calls for the role that a new run ends.
func (m *Machine) outdateCatchUps(run *RunState) {
	if run.StopsClients && !m.state.Operation.Clients.HasCalled {
		return
	}
	m.tracker().outdateCatchUps(m.state.CancelSubscribers)
	m.endMasterCalls(func(c *MasterCall) bool { return c.CatchUp }, "")
}

func (m *Machine) advanceCatchUps() {
	programs := m.tracker()
	programs.forgetRestarted()
	if !programs.mayCatchUp() {
		return
	}
	gate := initGate{rank: noLevel, sparesRoles: m.state.Role == levels.RoleVice && !m.state.Config.GateVice}
	switch {
	case programs.run.Sequence == levels.Init: // the run has passed those gates
		gate.rank = levels.Last.Rank()
	case m.state.MasterKnown:
		gate.rank = m.masterRank() + 1
	}
	for _, id := range m.tracker().beginCatchUps(m.state.MasterCalls, gate) {
		registration, _ := m.callbacks.registration(id)
		m.openMasterCall(id, levels.InvocationView{CatchUp: true, IsOwed: registration.Position.Sequence == levels.Demote})
	}
}

// endPrimaries stops the units whose callback at this level of a demote has not succeeded, before the lower levels lose what those use. It
// reports whether there were any.
func (m *Machine) endPrimaries() bool {
	run := m.state.Run
	if run.Sequence != levels.Demote || !run.LevelInvoked || m.unitsLeftToSystemd() {
		return false
	}
	units := m.tracker().primariesOf(func(level levels.Level) bool {
		return level == run.level() || run.atLast() && level > run.LevelRange.Top
	})
	units = slices.DeleteFunc(units, func(unit string) bool {
		_, isTried := m.byMember[participantKey{levels.Target{}, unit, true}]

		return isTried
	})
	if len(units) > 0 {
		haveAllFailed := !slices.ContainsFunc(units, func(unit string) bool { return !m.callbacks.hasClientFailed(unit) })
		m.runStage(Stage{Kind: StageStopUnits, Units: units, Kill: run.LostLease || haveAllFailed})
	}

	return len(units) > 0
}
