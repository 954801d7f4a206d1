package machine

import (
	"slices"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
)

// A shutdown stops the units of components, which no target starts. After a shutdown without a reboot, start must
// therefore start them again, as a boot would.

// recordStoppedUnits records which units of components a level of shut has stopped.
func (m *Machine) recordStoppedUnits() {
	run := m.state.Run
	for _, stop := range run.UnitStops {
		i, stopped := m.byMember[participantKey{levels.Target{}, stop.Unit, true}]
		if stopped && stop.Index == run.Index && run.Participants[i].Outcome != levels.OutcomeAlready {
			m.state.StoppedUnits = append(m.state.StoppedUnits, stop)
		}
	}
}

// startStoppedUnits starts them again. A failed start is left to systemd, as at boot.
func (m *Machine) startStoppedUnits() {
	if len(m.state.StoppedUnits) == 0 {
		return
	}
	m.state.RegisterUntil = m.now.Add(secondAttemptLimit)
	// Units are started for a target. This one stays inactive.
	m.emit(StartUnits{
		Task: m.nextTask(), Target: levels.SequenceTarget(levels.Position{Sequence: levels.Shut, Level: levels.Last}), Units: m.stoppedUnits(),
		Since: m.now,
	})
}

func (m *Machine) stoppedUnits() []string {
	return lists.Map(m.state.StoppedUnits, func(stop UnitStop) string { return stop.Unit })
}

// unregisteredComponent returns a component of a unit that was started again, if init must wait for its registration.
func (m *Machine) unregisteredComponent() string {
	if m.state.RegisterUntil == 0 {
		return ""
	}
	for _, stop := range m.state.StoppedUnits {
		i := slices.IndexFunc(stop.Registrations, func(r levels.Registration) bool {
			_, registered := m.callbacks.byKey[registrationKey{r.Component, r.Position}]

			return !registered
		})
		if i >= 0 {
			return stop.Registrations[i].Component
		}
	}

	return ""
}
