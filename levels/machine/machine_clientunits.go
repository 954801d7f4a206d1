package machine

import (
	"cmp"
	"slices"

	"github.com/cssc-ha/cssc/levels"
)

// The machine observes the units of the programs with callbacks, and starts those again that it has ended as primaries.

// ClientUnits returns the units for which the machine needs ClientUnitsObserved, sorted.
func (m *Machine) ClientUnits() []string { return m.tracker().clientUnits(m.mayStartReturning()) }

// HasClosedClients reports whether those units must be observed again soon: no signal tells that one has outlasted its connection.
func (m *Machine) HasClosedClients() bool {
	return slices.ContainsFunc(m.callbacks.Absent, func(a absentCallback) bool { return a.ClosedAt != 0 })
}

// Primaries returns the units that count as the master's because their demote callbacks have not succeeded yet, sorted.
func (m *Machine) Primaries() []string { return m.tracker().primaries() }

func (m *Machine) observeClientUnits(ev ClientUnitsObserved) {
	synced := m.state.Sync.units(m.targets)
	ended := map[string]clientEnd{}
	for _, member := range ev.Ended {
		ended[member.Unit] = clientEnd{
			Member:      member,
			isRestarted: synced[member.Unit] || m.units.IsRestartedByOperator(member.Unit),
			isStopped:   member.Outcome == levels.OutcomeDone && !m.units.HasBegunRestart(member.Unit) || m.IsFinishedScript(member),
		}
	}
	for component, wasStopped := range m.tracker().observeUnits(ev, ended) {
		if i, isCalled := m.byComponent[component]; isCalled {
			m.state.Run.Participants[i].WasStopped = wasStopped
		}
	}
	// A job that the node has ended as a primary must not run twice.
	m.callbacks.dropReturning(func(unit string) bool { return ev.Starts[unit].IsOneshot && !m.targets.IsMember(unit) && m.mayReturn() })
	m.startReturning(ev.Units, ended)
}

// isLeftDown reports whether a unit would stay down even if nobody ended it as a primary.
func (m *Machine) isLeftDown(unit string) bool {
	return m.units.IsStopped(unit) || m.units.HasEnded(unit) && !m.node().MayRestartUnits()
}

// mayReturn reports whether the node stays in the cluster, and is done with a mastership that has ended.
func (m *Machine) mayReturn() bool {
	run := m.state.Run
	isDemoting := run != nil && run.Sequence == levels.Demote || m.state.Role == levels.RoleMaster && m.desiredRole() != levels.RoleMaster

	return !isDemoting && (m.state.State == levels.StateUp || m.state.State == levels.StateInitializing)
}

func (m *Machine) mayStartReturning() bool { return m.callbacks.Start == nil && m.mayReturn() }

// startReturning forgets the observed units that have kept running, and starts those of the lowest level that are down.
func (m *Machine) startReturning(observed []string, ended map[string]clientEnd) {
	if !m.mayStartReturning() {
		return
	}
	programs := m.tracker()
	programs.dropReturning(func(unit string) bool { return slices.Contains(observed, unit) && ended[unit].Unit == "" })
	var units []string
	var lowest levels.Target
	for _, unit := range programs.Returning {
		switch target, _ := programs.activeTarget(unit); {
		case ended[unit].Outcome == levels.OutcomeWaiting, m.supervision().Blocker(target, unit, m.work()) != "":
		case len(units) == 0 || target.Height() < lowest.Height():
			lowest = target
			units = []string{unit}
		case target.Height() == lowest.Height():
			units = append(units, unit)
		}
	}
	if len(units) == 0 {
		return
	}
	for _, unit := range units {
		m.emit(ReportRestart{Unit: unit, Attempt: 1, Reason: "the role of the node needs its callbacks"})
	}
	// Units are started for a target. This one stays inactive.
	programs.Start = &Task{
		ID: m.nextTask(), Target: levels.SequenceTarget(levels.Position{Sequence: levels.Shut, Level: levels.Last}), Units: units, Since: m.now,
	}
	spared := m.units.SparedInRestart()
	spared = slices.DeleteFunc(spared, func(unit string) bool { return slices.Contains(units, unit) })
	m.emit(StartUnits{Task: programs.Start.ID, Target: programs.Start.Target, Units: units, Since: m.now, Spared: spared})
}

// finishReturn applies the result of that start. A member that has failed is left to the recovery.
func (m *Machine) finishReturn(ev TaskFinished) {
	programs := m.tracker()
	for _, member := range ev.Members {
		programs.dropReturning(func(unit string) bool { return unit == member.Unit })
		target, isWanted := programs.activeTarget(member.Unit)
		if !member.Outcome.Succeeded() {
			m.recovery().reportEnded(levels.MemberView{
				Unit: member.Unit, Target: cmp.Or(target, levels.ReadyTarget()), Reason: member.FailureReason(),
			})

			continue
		}
		if isWanted {
			m.setMemberOutcome(target, member)
		}
		programs.awaitAnew(member.Unit)
	}
	programs.Start = nil
}
