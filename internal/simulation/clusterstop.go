package simulation

import (
	"fmt"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/levels"
)

// shutdown returns the shutdown that has stopped the standby of the database, if there is one.
func (m *machine) shutdown() (operation levels.OperationView, exists bool) {
	if m.system == nil || m.system.process == nil {
		return operation, false
	}
	status := m.system.process.agent.Status()
	if status == nil || status.State != levels.StateShuttingDown && !status.State.HasLeft() {
		return operation, false
	}
	for _, operation := range slices.Backward(status.Operations) {
		if operation.Kind == levels.OperationShutdown && operation.Node == m.id() {
			return operation, !keepsReplica(status, &operation)
		}
	}

	return operation, false
}

// keepsReplica reports whether a shutdown has yet to take the role of a standby, with which its database stops.
// A run that began earlier has another cause.
func keepsReplica(status *levels.Status, shutdown *levels.OperationView) bool {
	if run := status.Run; run != nil {
		isBeforeReplica := run.StopsClients || run.Sequence == levels.Shut && (status.Role != levels.RoleOffline || !status.Qualified)

		return isBeforeReplica || run.Started < shutdown.Started
	}

	return shutdown.Step == "waiting for the services of the master to stop"
}

// checkRemoval follows the removal of standbys from the in-sync set. A shutdown of all nodes must end the primary before it stops one.
// A primary that has started since serves because that shutdown has failed. A forced one keeps its order only while the master's agent
// answers the node where it was typed. A standby leaves at once if the operator wipes its state, or shuts it down by a later command.
func (j *judge) checkRemoval(primary *unit, removed []levels.NodeID) {
	master := primary.system.agent()
	isSilent := master == nil || master.begunAt > j.ledger.allStoppedAt || slices.Contains(j.ledger.cutFromStop, primary.system.name)
	if j.ledger.isStopForced && isSilent {
		return
	}
	for _, node := range removed {
		standby := j.world.machine(string(node))
		operation, exists := standby.shutdown()
		isOfAll := strings.HasPrefix(operation.Reason, levels.ClusterReason(levels.OperationClusterShutdown, ""))
		isWiped := j.node(standby).blankAt != 0
		isTold := slices.ContainsFunc(j.world.operator.nodes[standby.index].shutdowns, func(o *order) bool {
			return o.begin > j.ledger.allStoppedAt
		})
		if exists && isOfAll && primary.startedAt < j.ledger.allStoppedAt && !isWiped && !isTold {
			text := fmt.Sprintf("the shutdown of all nodes stops %s before the primary on %s, so its copy is stale", node, primary.system.name)
			j.report(InvariantNothingLost, primary.system.machine, text, "lost:copy")
		}
	}
}
