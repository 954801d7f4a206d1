package machine

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/levels"
)

func (m *Machine) neverRegisteredReason() string {
	if limit := m.waitLimit(); limit > 0 {
		return fmt.Sprintf("did not register within %v", limit)
	}

	return "not registered"
}

// isWaiting reports whether the level must wait for a lower one, a required component or the gate. The time
// limit for components starts at the first call.
func (m *Machine) isWaiting() bool {
	run := m.state.Run
	missingComponents := m.missingComponents()
	stall := m.recovery().stallReason()
	if stall != "" {
		missingComponents = nil // their units may be deferred
	}
	if len(missingComponents) == 0 {
		run.WaitUntil = 0
		run.MissingComponents = nil
	} else if limit := m.waitLimit(); run.WaitUntil == 0 && len(run.MissingComponents) == 0 && limit > 0 {
		run.WaitUntil = m.now.Add(limit)
	}
	var reason string
	if len(missingComponents) > 0 && run.WaitUntil != 0 && m.now < run.WaitUntil {
		reason = fmt.Sprintf("component %s has not registered", missingComponents[0])
		if len(missingComponents) > 1 {
			reason += fmt.Sprintf(" (and %d more)", len(missingComponents)-1)
		}
	} else {
		run.WaitUntil = 0
		run.MissingComponents = missingComponents
		reason = cmp.Or(stall, m.tracker().catchUpReason(), m.gateReason())
	}

	return m.waitFor(reason)
}

// waitFor lets the run wait unless the reason is empty, and reports whether it does.
func (m *Machine) waitFor(reason string) bool {
	run := m.state.Run
	if reason == "" {
		return false
	}
	if run.Phase != levels.PhaseWaiting || run.Reason != reason {
		m.emit(ReportWaiting{Run: run.Number, Position: run.position(), Reason: reason})
	}
	m.enterPhase(levels.PhaseWaiting, reason)

	return true
}

// missingComponents lists the required components without a registration for this level.
func (m *Machine) missingComponents() []string {
	position := m.state.Run.position()
	var missing []string
	for _, name := range m.required[position] {
		_, registered := m.callbacks.byKey[registrationKey{name, position}]
		if !registered && !m.skipsCall(m.state.Run, &levels.Registration{Component: name, Position: position}) {
			missing = append(missing, name)
		}
	}

	return missing
}

// waitLimit returns how long a level waits for its required components.
func (m *Machine) waitLimit() time.Duration {
	run := m.state.Run
	switch {
	case run.LostLease || m.isForced(run):
		return 0
	case run.Sequence == levels.Shut:
		return min(m.state.Config.RegistrationTimeout, secondAttemptLimit)
	default:
		return m.state.Config.RegistrationTimeout
	}
}

// gateReason says why the gate is closed, or returns "" if it is open. A node enters an init level
// after the master has reached the level below. The master has no gate. Without GateVice, the vice has
// none at the levels that only its role uses.
func (m *Machine) gateReason() string {
	run := m.state.Run
	if run.Sequence != levels.Init || run.To == levels.RoleMaster {
		return ""
	}
	if !m.state.MasterKnown {
		return "no master is known"
	}
	if run.Index == 0 || run.To == levels.RoleVice && !m.state.Config.GateVice && !m.servesEveryRole() {
		return ""
	}
	progress := m.state.MasterProgress
	below := run.LevelRange.At(run.Index - 1)
	hasReached := progress.Complete || progress.Started && reachedAtLeast(run.LevelRange, progress.Reached, run.Index-1)
	if progress.Master == m.state.Master && hasReached {
		return ""
	}

	reason := fmt.Sprintf("the master %s has not reached init level %v", m.state.Master, below)
	if master := m.state.RoleHolders.Master; master.Node == m.state.Master && master.Problem != "" {
		reason += ": " + master.Problem
	}

	return reason
}

// reachedAtLeast reports whether the master's level is at or above an index of this node's range.
// The master's range may be longer.
func reachedAtLeast(levelRange levels.LevelRange, level levels.Level, index int) bool {
	at, inside := levelRange.Index(level)

	return !inside && level > levelRange.Top || inside && at >= index
}

// servesEveryRole reports whether the level has participants that are the same in every role.
func (m *Machine) servesEveryRole() bool {
	run := m.state.Run
	position := run.position()
	if len(m.targets.Members[levels.SequenceTarget(position)]) > 0 || run.atLast() && len(m.targets.Members[levels.ReadyTarget()]) > 0 {
		return true
	}

	return m.callbacks.hasAbsent(position) || slices.ContainsFunc(m.callbacks.byPosition[position], func(id levels.RegistrationID) bool {
		registration, _ := m.callbacks.registration(id)
		deciding := m.callbacks.decidingRegistration(registration.Client, registration.Component)

		return !servesRole(&deciding)
	})
}
