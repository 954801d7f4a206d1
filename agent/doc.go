// Package agent runs one node. Its event loop steps the state machines of the levels and of the election, saves each event before its
// effects, and performs their actions through ports. Everything else is a feature, which the loop calls through hooks.
//
// # Model
//
// docs/internals/architecture.md has the picture. Read in this order:
//
//   - ports.go and internal/port of the module: what the agent needs from systemd, logind, the bus, the other nodes and the disk
//   - agent.go, requests.go, commands.go: the methods that clients call
//   - parts.go, features.go: how the agent is put together
//   - loop.go, batch.go, timers.go: one pass of the loop, and the order of its effects
//   - internal/host: what a feature sees
//
// # Guarantees
//
// An answered request survives kill -9 at any instruction. An event is in the boot log before its actions start; a
// term and the qualified attribute are saved before any other node receives them. An action that only a master may
// perform starts after the lease was compared with the clock. A client that calls WaitPublished reads everything
// that was answered before. A restart of the agent stops no service; the guard does if the lease then ends.
//
// # What is not guaranteed
//
// If /run is full or read-only, requests are refused and observations are only in memory. If /var is read-only, a
// term may repeat after a reboot. Both are problems in the status. Notices of a batch that kill -9 interrupts are
// not sent again; the state that they report is. A disk that hangs blocks the loop, and the watchdog ends it.
//
// # Concurrency
//
//   - One goroutine owns the loop and its parts. Nothing in it blocks but its select and its own writes.
//   - What may take long is a task: package tasks runs it, and the loop applies its result.
//   - A task reaches the state of the loop only by passing it a function.
//
// # Errors
//
// Requests return the sentinels of levels. The errors DamagedError and NewerError of package store describe saved
// state that cannot be used. Operating errors become problems in the status and never stop the agent. A broken
// invariant stops it, with the state of the machine in the journal.
//
// # Testing
//
// testenv_test.go and fakes_test.go run the whole agent with the real machines in fake time. Read crash_test.go
// first: it kills the agent right before and right after every write to the log. Package internal/simulation of the module
// draws whole clusters with all features.
package agent
