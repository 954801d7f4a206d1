// Command cssc shows and controls the cluster from any node.
//
// # Model
//
// Every command except init, join, token, attach, detach, verify, doctor, report and "keys generate" only
// sends requests to the local agent over D-Bus (org.cssc.Agent1). cssc keeps no state. Commands are
// methods of app, one file per family. They reach the agent through a connection, which wraps the
// client of package dbusapi.
//
//	status nodes registrations members operations history   read once, print
//	explain                                                   read once, find the reasons
//	plot blame                                                read and combine the history of every node
//	events watch                                              follow until interrupted
//	shutdown reboot start switchover lock unlock apply join   follow until the end
//	sequence sync reload keys voter failover version          send one request, print the result
//	run-callback                                              a service's side of the interface
//	attach detach verify                                      local files and systemd
//	doctor report                                             all of these sources, as far as available
//
// The packages below belong to this command alone: setup (init, join and token), edit (the text changes
// of service, address and node), doctor (checks of facts), screen (the terminal of watch) and bundle (the
// archive of report); cli and nodeaddr have what they share. Package internal/diagnose finds what needs
// attention and the reasons of explain; the agent uses it too. compat.go deals with agents of earlier releases.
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
// the bus and cli.PollStatus have one already.
//
// # What is not guaranteed
//
// A status may be outdated when it is printed. A shutdown of the operating system also ends the
// connection; cssc then reports that the node went down, not that it returned. Interrupting a command
// does not stop the operation that it follows.
//
// # Concurrency
//
// One goroutine runs the command, and the client of package dbusapi has its own. Only these commands
// start more: run-callback one per running callback, watch one for the screen, doctor and report some
// readers with time limits.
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
