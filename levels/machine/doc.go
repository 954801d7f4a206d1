// Package machine decides, for one node, which level of which sequence runs, what a failure does
// and what an operator may do about it. See cssc-units(7) for the rules.
//
// The package is pure: it has no clock, no goroutine, no log and no I/O.
//
// # Files
//
// Begin with these five:
//
//   - machine.go applies an event.
//   - run_plan.go chooses the next sequence.
//   - run.go takes it from level to level.
//   - run_stage.go says which targets belong to a level.
//   - machine_facts.go has all that the recovery and the callbacks learn of the machine.
//
// The first word of a file's name is its part:
//
//	api        the events, actions and configuration
//	machine    the state, view, invariants and restart
//	run        sequences and levels, with their units, callbacks, time limits and failures
//	callback   what is known of the programs that have registered; it sees neither the machine nor a run
//	operation  shutdown, switchover, lock and start
//	notify     the calls that belong to no run
//	recovery   performs what package recovery decides; run_recovery.go lists what a sequence asks of it
//
// # Model
//
// [Machine.Step] takes one [Event] and the time, and returns the [Action] values that the caller
// must perform. The node passes through these states:
//
//	joining ──RoleChanged──▶ initializing ──init──▶ up ◀─▶ promote, demote, qualify, disqualify
//	                                                 │
//	down ◀──noboot── shutting-down ◀──operation──────┘      (from joining and initializing too)
//	                        └──other endings──▶ leaving
//
// At most one run and at most one operation are in progress. When no run is in progress, run_plan.go
// compares the actual state with the desired one and selects the next run. Only run_plan.go knows the
// table of role changes, and only run_stage.go knows which targets belong to which level. run.go begins
// the next stage or level when no participant is busy.
//
// A level consists of stages. Each stage begins when the previous one has finished:
//
//  1. Wait for required components and, in init, for the gate.
//  2. Invoke the callbacks of the level and start the target of the sequence, all in parallel.
//  3. In init and promote, start the role's target of this level. The last level also starts the
//     plain target of the role and, in init, "ready". In demote and shut, stop the mirror level.
//     The last level stops everything that remains, highest level first.
//  4. In shut, stop the units of the components whose last shut level this is.
//
// The role changes at the start of init and promote, and at the end of demote, disqualify and
// qualify. The runs of a shutdown start no role targets.
//
// Calls for [MasterChange], [Reconnect] and [NodeChange] belong to no run, see notify.go. Nor does the demote of a primary that an
// operator stops or restarts, see notify_demote.go. callback.go says what the machine knows of a program beyond its registrations.
//
// The machine also performs the recovery, which package recovery decides. That package keeps the record
// of each unit, so a run reports its results there, and asks it which units may start.
//
// # Guarantees
//
//   - The invariants of [Machine.Check] hold after every step.
//   - A rejected request changes nothing.
//   - Every wait ends with a result or at a time limit, or the run is held with a reason.
//   - Equal machines that take equal steps return equal results, also after [Machine.Save] and
//     [Restore].
//
// # What is not guaranteed
//
//   - A callback may be invoked more than once for the same term, sequence and level: after a
//     retry, after a new registration, and when init or demote starts again. It must be idempotent.
//   - A registration for a level that has already passed takes effect in the next run, unless it asks to catch up.
//   - An empty level is not reported, and its targets are not started. Exceptions are the plain
//     targets, which show the node's state in systemd. They start after the run, without a wait for
//     the result.
//   - Units that a switchover retains (run_retained.go) are stopped without a wait for the result. If
//     the agent fails at that moment, they keep running.
//   - A unit that survives SIGKILL for ten seconds is reported and no longer waited for. It is the
//     task of the guard to end the node.
//   - In a forced shutdown, and in one that the operating system requests, the policies hold and
//     abort count as continue.
//   - Where a run cannot be undone, abort counts as continue, or as fence after a lost lease.
//   - After its last shut level, only a component's service is stopped: no user manager, no scope
//     and no member of a target. Registrations made during shut are not considered.
//   - After an aborted init the node stays initializing until a retry or a change of its role.
//   - The readiness of another vice is known from gossip, so it may be outdated. It only ends waits.
//   - A new configuration applies its time limits to participants that start later, its policies to
//     later failures, and its level ranges to later runs.
//
// # Concurrency
//
// A machine must be used by one goroutine at a time. [Machine.View], [Machine.Save] and the
// [Result] are copies. The caller must not change a [Config] after passing it.
//
// # Errors
//
// Step rejects a request with one of the errors of package levels. Observations never fail: late and
// repeated ones are ignored, and unexpected ones are reported by [ReportDropped]. Step panics only
// if it cannot reach a stable state, which is a bug in this package.
//
// # Testing
//
// testdata/scenarios holds a case for every decision, with the events and the resulting actions.
// To update the results, run: go test ./levels/machine -rewrite. history_test.go generates random
// histories, and explore_test.go covers all interleavings of a small system.
package machine
