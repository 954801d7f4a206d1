// Package watchdog decides when cssc-guard arms, feeds and disarms a hardware watchdog. See docs/fencing.md.
//
// # Model
//
//	agent ── Client.Ask ──▶ /run/cssc/guard.socket ──▶ Keeper.Handle ──▶ Device
//	  └──── lease record ──▶ Host.Observe ───────────▶ Keeper.Step ────▶ Device
//
// The guard holds the device open and stopped from the time that it is configured, so that its faults show early and no other
// program takes it. A request with a term arms it. The release of the lease disarms it.
//
// # Guarantees
//
//   - After a [Report] with a [State.ResetTime] T for a term, the device is fed only after an [Observation] of a valid lease, or
//     of a role of which nothing runs. Opening the device and setting its timeout count as feeding. T stays the same until the term
//     is released.
//   - That holds if the guard is killed at any instruction, because the [State] is saved around each change of the device.
//   - A device that cannot be stopped is always fed while it is not armed.
//
// # What is not guaranteed
//
//   - One feed may be late by up to T: the guard stalls between the observation and the feed, or systemd closes the descriptor of a
//     stopped guard. The next master therefore waits 2 T. Both at the end of the same lease can take longer.
//
// # Concurrency
//
// One goroutine must own a Keeper. It reads no clock; all its effects go through the [Host].
//
// # Testing
//
// keeper_test.go runs a Keeper against a model of the kernel's driver, and kills it at each effect. driver_test.go runs it
// against models of the drivers that deviate.
package watchdog
