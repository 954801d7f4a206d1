// Package holder decides when an elected node may start the master's role under require_stopped. It is pure: the owner passes
// the time and what it knows, and gets a [Plan].
//
// # Model
//
// The cluster state names the holder: the last machine that was allowed to start the role, with its term. A new master
// inherits that [Entry]. It replaces the entry by its own when the election has retired the holder, and starts when a
// quorum has saved that. Without an entry, every other eligible node may have been master, and each must be retired,
// unless [Situation.TrustsMissingEntry] is set.
//
// # Guarantees
//
// Units of the role never run on two machines, however long a stop takes. That covers each master from the moment at which its
// entry is committed.
//
// # What is not guaranteed
//
// A proof may be false: a statement of an operator, a device that is wired to another machine, a watchdog that stands still.
// Proofs are kept in memory only, so a restarted agent collects them again.
//
// # Testing
//
// machine_test.go has one case for each rule. Package simulation runs the machine in whole agents, with services that outlive
// their lease, and "make mutants" plants bugs in it.
package holder
