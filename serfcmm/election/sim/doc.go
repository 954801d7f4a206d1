// Package sim simulates clusters of election machines with random faults, in virtual time.
//
// # Model
//
// A [Plan] describes a cluster, its clock errors, its network and a list of faults with their times.
// [Generate] creates a plan from a seed, and [Runner.Run] executes it. Each node has a clock with an error
// of up to ρ.
//
// Around each machine, the simulation does the work of the agent: it performs Result.Persist in the background,
// and saves the lease before the node acts. Members run from the election until the end of the
// demote. A guard kills them at the end of the saved lease. Clients read and write the register (client.go).
//
// At Plan.Heal all faults end. A minority may stay absent until the others have elected a master and committed a write
// (calm.go). Then all nodes must agree on the master and the value.
//
// Faults also change node tables and timing settings, lose disks and restart agents. A cluster begins without state, with a
// record, or with nodes of version 0.2.
//
// After every event the invariants of check.go are checked. If no quorum is left after the faults, for one of the
// reasons that calm.go names, a simulated operator founds the cluster again (agreement.go).
//
// The features of the agent are left to internal/simulation, which runs their real code. Only the pause (pause.go), the takeover
// of two voters (fencing.go) and the resignation (retirement.go) are here too, because the machine itself times them, and their safety
// depends on wrong clock rates and replayed messages, which that simulation lacks.
//
// # Guarantees
//
//   - The same plan always gives the same history.
//   - Each link and each node has its own random generator. So removing a fault from a plan changes only its effects.
//
// # What is not guaranteed
//
//   - No disk returns to an older state file, because package election does not tolerate that.
//   - A statement of an operator may be wrong. Then two masters are tolerated until they learn of each other
//     (groundtruth.go).
//   - Version 0.2 is simulated by this machine without the fields of the register.
//   - All nodes have the same keys, and no master waits for a suspect. A statement on a master is always true.
//   - What a process has read from its state file survives a power failure.
//   - When a frozen node continues, its guard runs before its members.
//   - Messages are lost, delayed, repeated and replayed, but not forged.
//
// # Concurrency
//
// A Runner must be used by one goroutine at a time. Plans must not be modified.
//
// # Errors
//
// A violated invariant and a panic of a machine are reported as [ViolationError].
//
// # Testing
//
// sim_test.go runs thousands of histories and requires every rare state of coverage.go. "make sim SEEDS=n"
// runs more, and "make mutants" shows which planted bugs are found.
package sim
