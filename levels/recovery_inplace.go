package levels

import (
	"slices"
	"time"
)

// An operator who stops or restarts one service may break others that need it. They would fail on any node, so their faults move no role
// meanwhile: the recovery treats them as with on_member_failure = "restart".

// interruptionGrace is the time that the other services get to recover. It exceeds the longest retryDelay.
const interruptionGrace = 15 * time.Second

// InterruptionObserved reports that the owner begins to stop or restart units for an operator, if Active is set, or has ended that.
type InterruptionObserved struct {
	Active bool     `json:",omitempty"`
	Units  []string `json:",omitempty"`
}

func (InterruptionObserved) event() {}

// Interruption is a stop, restart or start of services by an operator, with the grace after it.
type Interruption struct {
	// IsActive is that of the last InterruptionObserved.
	IsActive bool `json:"active,omitempty"`
	// Units have not started until their checks have a verdict.
	Units []string `json:"units,omitempty"`
	// Until is the end of the grace, or 0 without an interruption.
	Until Instant `json:"until,omitempty"`
}

// noteInterruption begins an interruption, or its grace anew.
func (m *Machine) noteInterruption(units ...string) {
	if recovery := m.state.Recovery; recovery != nil {
		recovery.Interruption.Until = m.now.Add(interruptionGrace)
		recovery.Interruption.Units = slices.Compact(slices.Sorted(slices.Values(slices.Concat(recovery.Interruption.Units, units))))
	}
}

func (m *Machine) observeInterruption(ev InterruptionObserved) {
	if recovery := m.state.Recovery; recovery != nil && (ev.Active || recovery.Interruption.IsActive) {
		recovery.Interruption.IsActive = ev.Active
		m.noteInterruption(ev.Units...)
	}
}

// noteReleasedServices begins the interruption of the services that the next configuration no longer keeps stopped.
func (m *Machine) noteReleasedServices(next *RecoveryConfig) {
	for _, unit := range m.state.Config.Recovery.Stopped {
		if !slices.Contains(next.Stopped, unit) {
			m.noteInterruption(unit)
		}
	}
}

// prolongInterruption keeps the grace from running while the units are starting. It must precede each change that can end their start.
func (m *Machine) prolongInterruption() {
	if m.state.Recovery == nil || m.state.Recovery.Interruption.Until == 0 {
		return
	}
	interruption, sync := &m.state.Recovery.Interruption, m.state.Sync
	isRequested := func(unit string) bool { return slices.Contains(interruption.Units, unit) }
	if interruption.IsActive || sync != nil && !sync.FailedOnly && len(interruption.Units) > 0 ||
		slices.ContainsFunc(m.state.Checks, func(c CheckView) bool { return c.State == CheckUnknown && isRequested(c.Unit) }) {
		interruption.Until = m.now.Add(interruptionGrace)
	}
}

// expireInterruption ends an interruption whose grace is over.
func (m *Machine) expireInterruption() {
	if m.prolongInterruption(); m.now >= m.state.Recovery.Interruption.Until {
		m.state.Recovery.Interruption = Interruption{}
	}
}

// forget ends the wait for a unit that the recovery restarts. Otherwise its attempts would prolong the grace forever.
func (i *Interruption) forget(unit string) {
	i.Units = slices.DeleteFunc(i.Units, func(other string) bool { return other == unit })
}

// isInterrupted reports whether an operator keeps a service stopped, or has just stopped, restarted or started one.
func (m *Machine) isInterrupted() bool {
	return len(m.state.Config.Recovery.Stopped) > 0 || m.state.Recovery != nil && m.state.Recovery.Interruption.Until != 0
}

// staysInPlace reports whether the fault is one of a service of the master, and may follow from an interruption.
func (m *Machine) staysInPlace(fault *localFault) bool {
	isOfUnit := fault.Kind == FaultUnit || fault.Kind == FaultCheck && !fault.check.isOfReach() && fault.check.Kind != checkAsClient

	return m.isInterrupted() && m.state.Role == RoleMaster && isOfUnit && isService(fault.unit) && runsOnMaster(fault.target)
}
