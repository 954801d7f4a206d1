package levels

// RecoveryAction is something that a node does about a fault. Later versions may add actions.
type RecoveryAction string

// The actions of the recovery.
const (
	RecoveryRestart  RecoveryAction = "restart"  // restart Unit in place
	RecoveryMove     RecoveryAction = "move"     // hand the master role over to To, which is fitter
	RecoveryFailback RecoveryAction = "failback" // hand the master role back to To, which is preferred
	RecoveryPromote  RecoveryAction = "promote"  // take a role again after a failed promote
	RecoveryWait     RecoveryAction = "wait"     // do nothing about any fault; only a Decision has it
)

// RecoveryItem is an action that a node has planned.
type RecoveryItem struct {
	Action RecoveryAction `json:"action"`
	Unit   string         `json:"unit,omitempty"`
	To     NodeID         `json:"to,omitempty"`
	// At is the earliest time of the action, or 0 if it is due or in progress. Attempt counts from 1.
	At      Instant `json:"at,omitempty"`
	Attempt int     `json:"attempt,omitempty"`
	// Damped means that the move waits because the node has reached its limit of moves.
	Damped bool `json:"damped,omitempty"`
	// InUpgrade means that the start waits until the package manager has finished.
	InUpgrade bool `json:"in_upgrade,omitempty"`
}

// KeepsFailing returns a unit that fails again after each restart or move, or "". Between the failures it is no fault. It counts until
// it has worked twice as long as the last time.
func (m *Machine) KeepsFailing(now Instant) (unit string, until Instant) {
	if m.state.Recovery == nil {
		return "", 0
	}
	for _, restart := range m.state.Recovery.Restarts {
		if end := restart.At.Add(2 * restart.Lasted); restart.Lasted > 0 && now < end {
			return restart.Unit, end
		}
	}

	return "", 0
}

// noteLasted precedes a restart or a move for the fault. It records how long the unit has worked, if it has failed often enough here and
// on earlier masters.
func (m *Machine) noteLasted(fault *localFault) {
	restart, failures := m.restartOf(fault.unit), 1
	if m.now < restart.At.Add(repairedTime) {
		failures += restart.Attempts
	}
	for _, peer := range m.peers() {
		if peer.Standing.Failed&fault.bits() == fault.bits() {
			failures++
		}
	}
	lasted := fault.since.Sub(max(restart.At, m.state.Recovery.MasterSince))
	hasWorked := lasted > 0 && !restart.HasFailed && !fault.check.SinceStart && fault.Kind != FaultStopped
	if fault.unit != "" && hasWorked && failures >= vainRestarts && lasted < repairedTime {
		entry := m.ensureRestart(fault.unit)
		entry.Lasted, entry.At = lasted, m.now
	} else if restart.Lasted != 0 {
		m.ensureRestart(fault.unit).Lasted = 0
	}
}
