package levels

import (
	"slices"

	"github.com/cssc-ha/cssc/internal/base/advice"
)

// In a shutdown of all nodes with replicas, each node stops in two parts. First the standbys stop the clients of the master, whose last
// requests it must still answer. Then the master stops its services, so that the replicas have every write. It keeps its term, so that
// no standby is promoted. Each node waits until a second request for a shutdown lets it continue.

func (op *OperationState) awaitsOthers() bool { return op.AwaitsStandbys || op.AwaitsMaster }

// AwaitsMaster reports whether this node is a standby in the first part of such a shutdown.
func (m *Machine) AwaitsMaster() bool {
	return m.state.Operation != nil && m.state.Operation.AwaitsMaster
}

// StandbyWait reports whether the shutdown in progress waits for other nodes after its first part, and whether it has reached that wait.
func (m *Machine) StandbyWait() (isPlanned, isReached bool) {
	op := m.state.Operation
	isPlanned = op != nil && op.awaitsOthers()

	return isPlanned, isPlanned && m.state.Run == nil && m.state.Release == nil && m.nextStep().kind == stepAwaitStandbys
}

// abortStandbyWait ends a shutdown that waits for other nodes, and reports whether there was one. The node then takes its role again.
func (m *Machine) abortStandbyWait() bool {
	_, isReached := m.StandbyWait()
	if isReached {
		m.finishOperation(ResultFailed, advice.ShutdownEndedEarly)
	}

	return isReached
}

// noteStoppedClients makes the clients new members, so that a sync starts them again if the shutdown fails.
func (m *Machine) noteStoppedClients(op *OperationState) {
	op.StoppedClients = true
	for target := range m.members {
		for _, unit := range m.clientsOf(target) {
			delete(m.outcomes, memberKey{target, unit})
		}
	}
}

func (m *Machine) mustStopClients(op *OperationState) bool {
	for target := range m.members {
		if op.AwaitsMaster && !op.StoppedClients && len(m.clientsOf(target)) > 0 {
			return true
		}
	}

	return false
}

// clientsOf returns the members of a target that can stop while the replicas run on. A replica may need the levels below its own, and
// the storage of its own. Level 0 and the units of a spare stay too, because a replica there need not be known as one.
func (m *Machine) clientsOf(target Target) []string {
	if !isOfAllRoles(target) && target.Group != RoleVice.String() || !m.mayBeActive(target) || height(target) == 0 {
		return nil
	}
	clients := slices.Clone(m.members[target])
	for other, units := range m.members {
		if !isOfAllRoles(other) && other.Group != RoleVice.String() || !slices.ContainsFunc(units, m.mayReplicate) {
			continue
		}
		if height(other) > height(target) {
			return nil
		}
		if height(other) == height(target) {
			clients = slices.DeleteFunc(clients, func(unit string) bool { return m.mayReplicate(unit) || !isService(unit) })
		}
	}

	return clients
}

// mayReplicate reports whether a unit runs in both roles, or has callbacks. Those must not stop before their callbacks anyway.
func (m *Machine) mayReplicate(unit string) bool {
	unitOf := m.unitsOfComponents()

	return m.wantedBy(RoleMaster, unit) && m.wantedBy(RoleVice, unit) && isService(unit) ||
		slices.ContainsFunc(slices.Collect(m.knownCallbacks()), func(r *Registration) bool {
			return unitOf[r.Component] == unit && !r.Position.Sequence.isNotification()
		})
}
