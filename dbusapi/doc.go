// Package dbusapi implements the bus interface org.cssc.Agent1: the server in the agent, and the
// client for services and commands. See docs/levels.md for the rules, docs/internals/bus.md for the design
// and org.cssc.Agent1(5) for the interface.
//
// A service with a primary calls [Connect] and [Client.RegisterPrimary]. For other work at a level there is [Client.Register],
// whose [Handler] gets each invocation and answers with [Client.Done]. A service that needs only the master
// calls [Client.MasterReady] and [Client.Events]. The examples of this package are complete services;
// docs/levels.md explains how to write one.
//
// # Stability
//
// Only [Client] is stable, with [Connect] and with all that they take and return, including those types and errors of package levels.
// [Server], [Options] and [Backend] exist for cssc-agent, and may change in any release.
//
// # Model
//
//	bus ─▶ reader ─▶ call queue (one for each connection) ─▶ workers ─▶ Backend
//	                                        ▲                    │
//	                                        └── polkit allows ◀──┤
//	bus ◀─ sender ◀─ send queue ◀── replies, signals ◀───────────┴── Publish, Invoke, NotifyCanceled
//
// The XML files in contrib/dist/dbus-1/interfaces define the interface. They are embedded and served by
// Introspect. A test compares them with the tables of methods and properties in this package and with
// the manual.
//
// The agent publishes a snapshot of its state ([Status]). Methods that read use only the snapshot, and
// objects of nodes, operations and registrations are looked up in it. Methods that change something call
// the [Backend].
//
// # Guarantees
//
//   - Calls of one connection reach the Backend in the order in which they were sent. The end of the
//     connection follows the last of them.
//   - Connections take turns, so a flood of calls on one delays another by one call at most.
//   - Queues are limited. A call beyond the limit gets the error Busy at once.
//   - No client can make the agent read a call beyond MaxCall, keep a file descriptor open, or panic.
//     A call or signal that cannot be decoded is dropped, by the client too.
//   - Publish, Invoke and NotifyCanceled never block. Changed properties are signalled before the
//     notices of the same publication.
//   - BusLost follows the last call of the lost connection. Clients of a bus that stops are not reported
//     as vanished.
//   - Only root and callers that polkit allows can change anything. If polkit does not answer, all
//     others are denied. Arguments are checked before polkit is asked.
//   - The client accepts signals only from the owner of the agent's name. It delivers an invocation once
//     for each tag, keeps registrations over restarts of agent and bus, and repeats Done until the agent
//     has received it.
//
// # What is not guaranteed
//
//   - Signals are lost without a bus or if the bus does not read. Properties stay correct.
//   - After a restart of the bus, a callback may be invoked again under another tag. It must be
//     idempotent by term, sequence and level.
//   - After ErrTimeout the request may have been performed.
//   - A local user who sends millions of calls and reads no reply can make dbus-daemon stop reading from
//     the agent. After writeTimeout the agent opens a new connection.
//   - Every local user can read the events.
//
// # Concurrency
//
// Server and Client are safe for concurrent use. Each connection has one reader, which waits for nothing but the bus. The
// server has one sender and several workers for it. The client calls all handlers on one goroutine, in the
// order of the invocations. Run and Close return when every goroutine has ended.
//
// # Errors
//
// errors.go maps the sentinel errors of this package and of package levels to D-Bus names and back, so
// errors.Is works on both sides of the bus. The text is that of the agent, without control characters.
//
// # Testing
//
// The tests use a private dbus-daemon and need no root. manager_test.go covers each method with valid and
// invalid arguments, flood_test.go order, limits and fairness, polkit_test.go and policy_test.go the
// authorization, and restart_test.go and session_test.go restarts and forged messages.
package dbusapi
