package levels

import (
	"cmp"
	"slices"
	"time"
)

// A service that is stopped or restarted, by whomever, may break others that need it. They would fail on any node, so their faults move
// no role for a moment. Only the configuration and a pause keep a service stopped.

const (
	// stopWindow is how long a unit stays stopped, so that a package upgrade can start it itself.
	stopWindow = 20 * time.Second
	// interruptionGrace is the time that the other services get to recover. It spans several restarts.
	interruptionGrace = 15 * time.Second
	// maxInterruption ends one whose stop hangs, or that is renewed again and again.
	maxInterruption = 90 * time.Second
	// withRequiredUnit is the StartAt of a unit that has stopped with one that it requires. That one is back, so the time has passed.
	withRequiredUnit Instant = 1
)

// InterruptionObserved reports that the owner begins to stop or restart units for an operator, if Active is set, or has ended that.
type InterruptionObserved struct {
	Active bool     `json:",omitempty"`
	Units  []string `json:",omitempty"`
}

func (InterruptionObserved) event() {}

// Interruption is a stop, restart or start of services, with the grace after it.
type Interruption struct {
	// IsActive is that of the last InterruptionObserved. HasJob means that systemd is stopping or restarting a unit on request.
	IsActive bool `json:"active,omitempty"`
	HasJob   bool `json:"has_job,omitempty"`
	// Units have not started until their checks have a verdict.
	Units []string `json:"units,omitempty"`
	// Until is the end of the grace. Both are 0 without an interruption.
	Since Instant `json:"since,omitempty"`
	Until Instant `json:"until,omitempty"`
}

// noteInterruption begins an interruption, or its grace anew.
func (m *Machine) noteInterruption(units ...string) {
	if recovery := m.state.Recovery; recovery != nil {
		i := &recovery.Interruption
		if i.Since == 0 || i.IsActive || m.state.IsPaused { // an operator takes the time that the work needs
			i.Since = m.now
		}
		i.Until = min(m.now.Add(interruptionGrace), i.Since.Add(maxInterruption))
		i.Units = slices.Compact(slices.Sorted(slices.Values(slices.Concat(i.Units, units))))
	}
}

func (m *Machine) observeInterruption(ev InterruptionObserved) {
	if recovery := m.state.Recovery; recovery != nil && (ev.Active || recovery.Interruption.IsActive) {
		recovery.Interruption.IsActive = ev.Active
		m.noteInterruption(ev.Units...)
	}
}

// observeStops plans the start of the members that something else has stopped. It returns the members, of which those that the recovery
// itself has left stopped have failed, like those that are stopped again: one window is enough.
func (m *Machine) observeStops(members []Member) []Member {
	recovery := m.state.Recovery
	if recovery == nil {
		return members
	}
	startsDependents := !m.state.Config.Compat.Has(CompatKeepStoppedUnits) || // or the recovery has just restarted what they need
		slices.ContainsFunc(recovery.Restarts, func(r UnitRestart) bool { return r.WarmUps > 0 && m.now < r.At.Add(busyTime) })
	recovery.Interruption.HasJob, members = false, slices.Clone(members)
	for i := range members {
		member, restart := &members[i], m.restartOf(members[i].Unit)
		isAgain := restart.StartAt == 0 && restart.WindowEnd != 0 && m.now < restart.WindowEnd.Add(steadyTime)
		switch isStopped := member.Outcome == OutcomeDone; {
		case restart.StopReason != "" && (isStopped || restart.StoppingSince != 0 || restart.IsStuck):
			member.Outcome, member.Reason = OutcomeFailed, restart.StopReason
		case member.IsRequested:
			recovery.Interruption.HasJob = true
			m.noteInterruption(member.Unit)
		case isStopped && member.WasStoppedAlong && startsDependents && (!isAgain || restart.Attempts < vainRestarts):
			m.ensureRestart(member.Unit).StartAt = withRequiredUnit
		case isStopped && isAgain:
			member.Outcome, member.Reason = OutcomeFailed, "something keeps stopping it"
		}
	}

	return members
}

// planStarts opens the window for each member that has been stopped since the last step.
func (m *Machine) planStarts() {
	for _, member := range m.state.Ended {
		if member.Outcome == OutcomeDone && m.state.Recovery != nil && m.restartOf(member.Unit).StartAt == 0 {
			m.ensureRestart(member.Unit).StartAt = m.now.Add(stopWindow)
			m.noteInterruption(member.Unit)
		}
	}
}

// staysStopped reports whether keep_stopped_units applies to a unit that something else has stopped.
func (m *Machine) staysStopped(unit string) bool {
	return m.state.Config.Compat.Has(CompatKeepStoppedUnits) && m.restartOf(unit).StartAt != withRequiredUnit
}

// followInterruption keeps the grace from running until the units are back, and ends the interruption after it. It must precede each
// change that can end their start.
func (m *Machine) followInterruption() {
	interruption := &cmp.Or(m.state.Recovery, &RecoveryState{}).Interruption
	isAway := func(unit string) bool {
		isInWindow := m.now < m.restartOf(unit).StartAt && !m.staysStopped(unit)
		hasJob := interruption.HasJob && m.hasEnded(unit) // nothing reports the end of a removed unit's job

		return isInWindow || hasJob || m.isSyncing(unit) || slices.ContainsFunc(m.syncs(), func(s *SyncState) bool { return !s.FailedOnly }) ||
			slices.ContainsFunc(m.state.Checks, func(c CheckView) bool { return c.State == CheckUnknown && c.Unit == unit })
	}
	if interruption.IsActive || m.state.IsPaused && interruption.Until != 0 || slices.ContainsFunc(interruption.Units, isAway) {
		m.noteInterruption()
	}
	if m.now >= interruption.Until {
		*interruption = Interruption{}
	}
}

// forget ends the wait for a unit that has failed. Otherwise its restarts would prolong the grace forever.
func (i *Interruption) forget(unit string) {
	if slices.Equal(i.Units, []string{unit}) && !i.IsActive {
		*i = Interruption{}
	}
	i.Units = slices.DeleteFunc(i.Units, func(other string) bool { return other == unit })
}

// mayFollowFromStop reports whether the fault is one of a service, and another one is or was just interrupted. A restart in
// place shows whether that was the cause.
func (m *Machine) mayFollowFromStop(fault *localFault) bool {
	interruption := &m.state.Recovery.Interruption
	isOfService := (fault.Kind == FaultUnit || fault.Kind == FaultCheck) && fault.unit != "" && isService(fault.unit) && !fault.isBlocking
	outlastsRestart := fault.check.SinceStart && m.restartOf(fault.unit).WarmUps > 0

	return isOfService && !outlastsRestart && interruption.Until != 0 && !slices.Equal(interruption.Units, []string{fault.unit})
}
