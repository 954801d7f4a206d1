// Package clusterops runs the operations on all nodes of a cluster, and decides which operations need a permit.
// See cssc(1) for the rules and docs/internals/operations.md for their reasons.
//
// The package is pure: it has no clock, no goroutine, no log and no I/O.
//
// # Model
//
// Every node has a [Machine]. [Machine.Step] takes one [Event] and the time, and returns the [Action]
// values that the caller must perform. The machine of the master coordinates the cluster-wide
// operations.
//
// A permit is the right to run an operation that affects the cluster: a switchover, a lock, an unlock
// or a planned shutdown. The agent records it in the cluster state, see docs/internals/state.md.
//
// A cluster-wide operation is a [Plan]. Its items form groups, which run one after the other. The
// items of one group run in parallel. The plan holds the permit from its start to its end.
//
//	cluster shutdown   members and spares │ vice │ master
//	  with replicas    clients on the standbys │ members │ demote of the master │ spares │ vice │ master
//	rolling reboot     member │ … │ spare │ … │ vice │ switchover │ old master
//	  for each node    [lock │ unit] │ reboot │ [unlock] │ wait until it serves
//
// An item waits for its preconditions. Then the coordinator sends a [StartItem] to its node. The item
// is done when the node has left the cluster, has stopped but keeps voting, or is up in another boot.
//
// # Guarantees
//
//   - A rolling reboot restarts one node at a time, the master last. It restarts no node whose loss
//     would cost the majority.
//   - A cluster shutdown stops the master's clients before its services, and replicas after them. The master
//     keeps its term until the others have stopped, and enough voters keep voting for its majority.
//   - A forced cluster shutdown replaces any other operation, and needs no master.
//   - Every operation ends, unless its unit does not. A failed one lists the nodes that are done, in progress and not begun.
//   - A forced cancellation ends a rolling reboot at once. It interrupts no item, and unlocks no node.
//   - A rejection names the operation in progress, its node, who requested it, its age and its step.
//   - Equal machines that take equal steps return equal results.
//
// # What is not guaranteed
//
//   - A forced shutdown, and one that logind, a signal or systemd requests, needs no permit. If no
//     permit can be had, a planned shutdown and an unlock begin without one, see [MayBeginWithoutPermit].
//   - Operations of the same node are not ordered here. The machine of levels does that.
//   - A cluster-wide operation continues after a restart of the coordinator's agent. It fails if the
//     coordinator loses the mastership or reboots early. Items that have begun continue.
//
// # Concurrency
//
// A machine must be used by one goroutine at a time. Results are copies.
//
// # Errors
//
// Rejections wrap the sentinel errors of levels. Observations never fail.
//
// # Testing
//
// testdata/scenarios holds a case for every decision, with the events and the resulting actions. To
// update the results, run: go test ./levels/clusterops -rewrite. Package internal/simulation of the module
// runs whole clusters with random failures.
package clusterops
