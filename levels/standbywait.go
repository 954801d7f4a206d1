package levels

import "github.com/cssc-ha/cssc/internal/advice"

// In a shutdown of all nodes, the master stops its services first, so that the standbys have every write. It then keeps its term, so
// that none of them is promoted, until a second request for a shutdown lets it continue.

// StandbyWait reports whether the shutdown in progress waits for the standbys after its demote, and whether it has reached that wait.
func (m *Machine) StandbyWait() (isPlanned, isReached bool) {
	op := m.state.Operation
	isPlanned = op != nil && op.AwaitsStandbys

	return isPlanned, isPlanned && m.state.Run == nil && m.state.Release == nil && m.nextStep().kind == stepAwaitStandbys
}

// abortStandbyWait ends a shutdown that waits for the standbys, and reports whether there was one. The node then takes its role again.
func (m *Machine) abortStandbyWait() bool {
	_, isReached := m.StandbyWait()
	if isReached {
		m.finishOperation(ResultFailed, advice.ShutdownEndedEarly)
	}

	return isReached
}
