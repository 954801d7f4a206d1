// Command cssc shows and controls the cluster from any node.
//
// # Model
//
// cssc keeps no state. Most commands only send requests to the local agent over D-Bus (org.cssc.Agent1).
//
// Each family of commands is a package in commands, and each command is in the file of its name: cssc switchover is
// commands/operate/switchover.go. A family gets a cli.App and imports no other family; root.go lists them all. What several families
// need lies below them:
//
//	configure   plan a change of the configuration, make it, and follow its rollout
//	follow      request an operation and show its progress
//	render      read and format runs, nodes, services, events and the log
//	edit        the text changes of service, address, group, node and witness
//	setup       the files and the service of a machine that becomes a member
//	cli         streams, clocks and client; waiting, asking all nodes, printing, errors, flags and completion
//
// Package internal/explain/diagnose finds what needs attention and the reasons of explain; the agent uses it too.
// Package cmd/cssc/internal/wording rewords plans for a terminal and for Cockpit.
//
// Output has three forms: tables, colours and live progress on a terminal; plain lines elsewhere; and
// JSON with --json. The plain and the JSON form are stable; see cssc(1) and cssc-json(5).
//
// # Guarantees
//
// A command that changes something and cannot determine the result says so and fails. Every wait is
// limited by --timeout or by the default of the command. The exit status shows the kind of failure,
// see package cli. Control characters in texts from the agent never reach the terminal.
// Whatever can block runs within a cli.Wait, which says on standard error what it waits for. Calls on
// the bus and cli.Poll have one already.
//
// # What is not guaranteed
//
// A status may be outdated when it is printed. A shutdown of the operating system also ends the
// connection; cssc then reports that the node went down, not that it returned. Interrupting a command
// does not stop the operation that it follows.
//
// # Concurrency
//
// One goroutine runs the command, and the client of package dbusapi has its own. More are started by cli.AskAll,
// one per node, by run-callback, one per running callback, and by watch, migrate, doctor and report.
//
// # Errors
//
// A failure is one line on standard error, "cssc: operation object: cause". Lines that begin with
// "hint:" may follow and name commands that help.
//
// # Testing
//
// Read testdata/script first. Each file specifies a command and runs it against the real bus server
// with a scripted agent on a private bus.
package main
