package machine

import (
	"slices"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/levels"
)

// A service that is stopped or restarted, by whomever, may break others that need it. They would fail on any node, so their faults move
// no role until it is back, unless a standby shows that they work there.

// interruptionGrace is the time that the other services get to recover. It spans several restarts.
const interruptionGrace = 15 * time.Second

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
	// Until is the end of the grace. It is 0 without an interruption.
	Until levels.Instant `json:"until,omitempty"`
}

// noteInterruption begins an interruption, or its grace anew.
func (m *Machine) noteInterruption(units ...string) {
	i := &m.state.Recovery.Interruption
	i.Until = m.now.Add(interruptionGrace)
	i.Units = slices.Compact(slices.Sorted(slices.Values(slices.Concat(i.Units, units))))
}

func (m *Machine) observeInterruption(ev InterruptionObserved) {
	if interruption := &m.state.Recovery.Interruption; ev.Active || interruption.IsActive {
		interruption.IsActive = ev.Active
		m.noteInterruption(ev.Units...)
	}
}

// followInterruption keeps the grace from running until the units are back, and ends the interruption after it. It must precede each
// change that can end their start.
func (m *Machine) followInterruption() {
	interruption := &m.state.Recovery.Interruption
	isAway := func(unit string) bool {
		isStopped := slices.ContainsFunc(m.state.Ended, func(v levels.MemberView) bool { return v.Unit == unit && m.isAwaited(v) })
		hasJob := interruption.HasJob && m.hasEnded(unit) // nothing reports the end of a removed unit's job
		isStarting := m.isSyncing(unit) || slices.ContainsFunc(m.syncs(), func(s *SyncState) bool { return !s.FailedOnly })
		awaitsCheck := slices.ContainsFunc(m.state.Checks, func(c levels.CheckView) bool { return c.State == levels.CheckUnknown && c.Unit == unit })

		return isStopped || hasJob || isStarting || awaitsCheck
	}
	if kept := m.keptStopped(); len(kept) > 0 && m.mayLack(kept) {
		m.noteInterruption(kept...)
	}
	isProlongedByPause := m.state.IsPaused && interruption.Until != 0
	if interruption.IsActive || isProlongedByPause || slices.ContainsFunc(interruption.Units, isAway) {
		m.noteInterruption()
	}
	if m.now >= interruption.Until {
		*interruption = Interruption{}
	}
}

// keptStopped returns the services that the configuration keeps stopped, and that those of this master may need. Nothing needs a timer,
// an optional service, or one that has never run.
func (m *Machine) keptStopped() []string {
	if m.state.Role != levels.RoleMaster {
		return nil
	}

	return slices.DeleteFunc(slices.Clone(m.state.Config.Recovery.Stopped), func(unit string) bool {
		return strings.HasSuffix(unit, ".timer") || m.state.Config.Components[unit].OnFailure == levels.PolicyContinue || m.isNew(unit)
	})
}

// mayLack reports whether a service of the master has not worked since such a stop, here or on the last master. That prolongs
// the interruption for as long as the stop lasts. If all have gone on working, a service that is stopped for good ends no failover.
func (m *Machine) mayLack(kept []string) bool {
	isInGrace := slices.ContainsFunc(m.state.Recovery.Interruption.Units, func(unit string) bool { return slices.Contains(kept, unit) })
	isAwaited := func(c levels.CheckView) bool {
		target, _ := m.checkedTarget(c.Unit)

		return c.State == levels.CheckUnknown && m.isOfMasterAlone(target, c.Unit)
	}

	return isInGrace && slices.ContainsFunc(m.state.Checks, isAwaited) || slices.ContainsFunc(m.localFaults(), func(f localFault) bool {
		hasFollowed := slices.ContainsFunc(m.peers(), func(peer PeerState) bool { return peer.hasFailedWith(&f) })

		return f.unit != "" && isService(f.unit) && m.runsHereAlone(&f) && (isInGrace || hasFollowed)
	})
}

// isBesideStop reports whether a service other than this one is stopped or being restarted, or has just been.
func (m *Machine) isBesideStop(unit string) bool {
	interruption := &m.state.Recovery.Interruption

	return isService(unit) && interruption.Until != 0 && !slices.Equal(interruption.Units, []string{unit})
}

// forget ends the wait for a unit that has failed. Otherwise its restarts would prolong the grace forever.
func (i *Interruption) forget(unit string) {
	if slices.Equal(i.Units, []string{unit}) && !i.IsActive {
		*i = Interruption{}
	}
	i.Units = slices.DeleteFunc(i.Units, func(other string) bool { return other == unit })
}

// wouldUndoStop reports whether the next master would start a unit that somebody has stopped here. Only a fault of the whole node
// overrides such a stop.
func (m *Machine) wouldUndoStop(fault *localFault) bool {
	return fault.handicap < levels.HandicapAllServices && m.keepsStop()
}

// mayFollowFromStop reports whether a service may fail merely because another one is stopped or being restarted.
func (m *Machine) mayFollowFromStop(fault *localFault) bool {
	isOfUnit := (fault.Kind == levels.FaultUnit || fault.Kind == levels.FaultCheck) && fault.unit != ""
	deservesRestart := len(m.keptStopped()) > 0 && isService(fault.unit) && m.restartMayHelp(fault)

	return isOfUnit && !fault.isBlocking && (m.isBesideStop(fault.unit) || deservesRestart) && !m.isMeasuredElsewhere(fault)
}
