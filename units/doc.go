// Package units connects package levels with systemd. It generates the level targets, starts and
// stops their members, and shuts the system down. See docs/internals/systemd.md for the reasons.
//
// # Model
//
// A levels.Target is a systemd target unit. Its members are the units that it wants, by Wants=,
// Requires=, BindsTo= or Upholds= in any unit file.
//
//	Generate      renders the targets; cssc-generator writes them
//	CheckGraph    finds ordering cycles and members that something else starts (cssc verify)
//	Driver        performs levels.StartUnits and levels.StopUnits, and reports each levels.Member
//	System        holds logind's delay inhibitor, reports a shutdown, and shuts the system down
//	Attacher      makes an existing unit a member
//	PrivateConn   finds and stops the master's members without the system bus (cssc-guard)
//
// Each start or stop is a task with one job of PID 1 for each unit. Neither the result of the job
// nor the state of the unit alone shows the outcome of a member, so classify.go combines them. While
// a task runs, the states are read at least every second. Signals only make the result faster.
//
// # Guarantees
//
//   - A member is reported once, when its start or stop has finished.
//   - A stopped member is inactive.
//   - With Resume, a unit that was started at or after Since is not started again.
//   - A task continues from the units' states after a lost bus, a daemon-reload or a daemon-reexec.
//   - Signals count only if they come from the owner of the peer's name and have the right types.
//
// # What is not guaranteed
//
//   - A unit that a member pulls in, but that is neither a member nor PartOf= one, is not waited for.
//   - If the bus was lost when a job ended, a failed assertion, a failed dependency and a job timeout
//     look the same. The reason then names the alternatives.
//   - Two tasks on one unit cancel each other's jobs, like two calls of systemctl.
//   - After a suspend, a resumed task may accept a start from shortly before Since as its own.
//
// # Concurrency
//
// One goroutine must own a PrivateConn. Driver and System are safe for concurrent use. Each has one
// connection, and its Run method must be running for any other method to succeed. To list the members, Driver also uses a
// PrivateConn.
//
// # Errors
//
// ErrNoBus means that the bus did not answer before the context ended, and *UnitError that PID 1
// refused the request. A failed member is not an error but an Outcome.
//
// # Testing
//
// The tests of this package use a fake systemd on a private bus (fake_test.go). Those in integration/units
// check the same outcomes against a real systemd.
package units
