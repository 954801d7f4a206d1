// Package lease implements the lease record: one page of shared memory in which the agent writes for its
// guard how long this node may act as master. See docs/internals/systemd.md for the guard.
//
// # Model
//
//	agent ── Writer.Write ──▶ /run/cssc/lease ──▶ Reader.Inspect ── guard
//	  ▲                            │
//	  └── Writer.Last ─────────────┘  after a restart of the agent within the lease
//
// The page has two slots, and every Write replaces the older record. A slot has no stamp while it is
// written, so readers use the other one. If the writer is killed during a Write, the slot never gets a
// stamp, and the previous record stays active. A checksum detects any other damage.
//
// Mutual exclusion depends on three rules for the writer:
//
//   - Write a longer lease before acting on it. Otherwise the guard kills members of a valid master, or a
//     restarted agent does not know a lease that it has used.
//   - Write Held = false after all members have ended and before the role is released. Otherwise a
//     restarted agent resumes a lease that another node may have by then.
//   - After the end of a lease, keep Held = true until all members have ended. Otherwise the guard stops
//     killing them.
//
// # Guarantees
//
//   - A read returns one complete record. It is at least as new as the last Write that had returned when
//     the read began.
//   - The record survives the death of the writer at any instruction.
//   - Watch reports a new, shortened or released lease at once. Readers poll for renewals.
//   - Only one process can write. The kernel releases its lock when the process ends.
//   - Write allocates no memory and takes about a microsecond. It repairs a file that was removed or truncated. The page is locked
//     in memory if the limits of the process allow it.
//
// # What is not guaranteed
//
//   - The record does not survive a reboot. It survives a soft reboot, so the reader must compare
//     Record.Boot.
//   - A process that can write the file can forge the record. The file belongs to root and has mode 0600.
//   - After a removal, readers see later writers only when they open the path again, see Reader.IsRemoved.
//
// # Concurrency
//
// One goroutine must own a Writer, and one a Reader. Any number of readers in any number of processes may
// use the file.
//
// # Errors
//
// ErrNone means that no record was ever written. ErrDamaged means that the content is not valid: Open then
// starts with an empty page, and a reader keeps the last record that it has read. ErrInUse means that
// another process writes the file.
//
// # Testing
//
// lease_test.go reads during continuous writes, kills the writer at each step and flips each bit.
package lease
