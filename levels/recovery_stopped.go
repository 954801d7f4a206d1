package levels

import (
	"slices"
	"time"
)

// What somebody has stopped stays stopped, because its files may be in the middle of a restore. The recovery starts only what has stopped
// as a side effect: of a package upgrade, or of the stop of a unit that it requires. systemd does not say who has asked for a stop, so the
// machine goes by what else happens when it first sees the stop.

const (
	// stopWindow is how long a unit stays stopped with keep_stopped_units = false.
	stopWindow = 20 * time.Second
	// afterCause is the StartAt of a unit whose stop was a side effect of something that has ended.
	afterCause Instant = 1
)

// The rules for a unit that something else has stopped.
const (
	ruleStopped    Rule = "stopped"
	ruleUpgrade    Rule = "upgrade"
	ruleSideEffect Rule = "side effect"
	ruleStopWindow Rule = "stop window"
)

// observeStops plans the start of the members that something else has stopped. It returns the members, of which those have failed that
// the recovery itself has left stopped, or that no start keeps running.
func (m *Machine) observeStops(members []Member) []Member {
	recovery := m.state.Recovery
	if recovery == nil {
		return members
	}
	recovery.Interruption.HasJob, members = false, slices.Clone(members)
	for i := range members {
		member := &members[i]
		m.recallInterrupted(member)
		m.noteStop(member)
		restart := m.restartOf(member.Unit)
		isAgain := restart.StartAt == 0 && restart.WindowEnd != 0 && m.now < restart.WindowEnd.Add(steadyTime)
		isStopped := member.Outcome == OutcomeDone
		hasStopBegun := isStopped || restart.StoppingSince != 0 || restart.IsStuck
		switch {
		case restart.StopReason != "" && hasStopBegun:
			member.Outcome, member.Reason = OutcomeFailed, restart.StopReason
		case member.IsRequested:
			recovery.Interruption.HasJob = true
			m.noteInterruption(member.Unit)
		case !isStopped:
		case restart.StopsAlong && member.LostNeed != "":
			member.Outcome, member.Reason = OutcomeFailed, "it needs "+member.LostNeed
		case m.hasCauseEnded(member):
			m.ensureRestart(member.Unit).StartAt = afterCause
		case isAgain && m.hasStopWindow() && !restart.IsInUpgrade:
			member.Outcome, member.Reason = OutcomeFailed, "something keeps stopping it"
		}
	}

	return members
}

// noteStop records the circumstances of a stop that is new. Nobody has stopped a unit that still waits for its first start.
func (m *Machine) noteStop(member *Member) {
	before, isStop := m.restartOf(member.Unit), member.IsRequested || member.Outcome == OutcomeDone && !m.awaitsStart(member.Unit)
	if isStop && !before.IsStopped && before.StopReason == "" {
		restart := m.ensureRestart(member.Unit)
		restart.IsStopped, restart.StopsAlong = true, member.IsNeedAway || member.WasStoppedAlong
		restart.IsInUpgrade = member.Packages == PackagesChanging && !m.state.Config.Compat.Has(CompatKeepStoppedUnits)
		m.noteInterruption(member.Unit)
	}
	if m.restartOf(member.Unit).IsStopped {
		m.ensureRestart(member.Unit).IsStopping = member.IsStopping
	}
}

// hasCauseEnded reports whether the package manager has finished, or the unit is back with which the member has stopped. With
// keep_stopped_units, only a restart by the recovery brings back the units that it has stopped.
func (m *Machine) hasCauseEnded(member *Member) bool {
	restart := m.restartOf(member.Unit)
	startsDependents := !m.state.Config.Compat.Has(CompatKeepStoppedUnits) ||
		slices.ContainsFunc(m.state.Recovery.Restarts, func(r UnitRestart) bool { return r.WarmUps > 0 && m.now < r.At.Add(busyTime) })
	hasUpgradeEnded := restart.IsInUpgrade && member.Packages == PackagesIdle
	isDependencyBack := restart.StopsAlong && member.WasStoppedAlong && !member.IsNeedAway

	return hasUpgradeEnded || isDependencyBack && startsDependents
}

// hasStopWindow reports whether keep_stopped_units is set to false.
func (m *Machine) hasStopWindow() bool {
	return !m.state.Config.Recovery.KeepsStops && !m.state.Config.Compat.Has(CompatKeepStoppedUnits)
}

// planStarts opens the window for each member that has been stopped since the last step.
func (m *Machine) planStarts() {
	for _, member := range m.state.Ended {
		restart := m.restartOf(member.Unit)
		endsStops := m.state.Recovery != nil && m.hasStopWindow()
		hasNoPlannedStart := restart.StartAt == 0 && !restart.IsInUpgrade
		if member.Outcome == OutcomeDone && endsStops && hasNoPlannedStart {
			m.ensureRestart(member.Unit).StartAt = m.now.Add(stopWindow)
		}
	}
}

// staysStopped reports whether the recovery leaves a stopped unit to the operator.
func (m *Machine) staysStopped(unit string) bool {
	restart := m.restartOf(unit)

	return restart.StartAt != afterCause && !restart.IsInUpgrade && !m.hasStopWindow()
}

// isStopIgnored reports whether keep_stopped_units keeps even the address from leaving a stopped unit.
func (m *Machine) isStopIgnored(unit string) bool {
	return m.state.Config.Compat.Has(CompatKeepStoppedUnits) && m.staysStopped(unit)
}

// startTime returns when the recovery starts a stopped unit.
func (m *Machine) startTime(unit string) due {
	restart := m.restartOf(unit)
	d := due{}.unless(m.staysStopped(unit), ruleStopped).unless(restart.StartAt == 0 && restart.IsInUpgrade, ruleUpgrade).
		unless(restart.StartAt == 0, ruleStopWindow).unless(m.state.Recovery.Interruption.IsActive, ruleOtherJob)
	switch {
	case restart.StartAt != afterCause:
		return d.notBefore(restart.StartAt, ruleStopWindow)
	case restart.IsInUpgrade:
		return d.notBefore(m.now, ruleUpgrade)
	default:
		return d.notBefore(m.now, ruleSideEffect)
	}
}

// isAwaited reports whether the member is stopped, and the other services wait for it on this node: it will be started again, or no other
// node runs it.
func (m *Machine) isAwaited(member MemberView) bool {
	isRequiredAndStopped := member.Outcome == OutcomeDone && !m.isOptional(member.Target, member.Unit)

	return isRequiredAndStopped && (!m.staysStopped(member.Unit) || m.isOfMasterAlone(member.Target, member.Unit))
}

// keepsStop reports whether somebody is stopping or has stopped a unit that the next master would start.
func (m *Machine) keepsStop() bool {
	return slices.ContainsFunc(m.state.Ended, func(member MemberView) bool {
		isStopped := member.Outcome == OutcomeDone || member.Outcome == OutcomeWaiting && m.state.Recovery.Interruption.HasJob
		isRequiredOnMaster := m.isOfMasterAlone(member.Target, member.Unit) && !m.isOptional(member.Target, member.Unit)

		return isStopped && m.restartOf(member.Unit).IsStopped && isRequiredOnMaster
	})
}
