// Package endpoints serves health checks and metrics over HTTP, for load balancers and monitoring.
//
// # Model
//
//	GET, HEAD ── connLimiter ── handler ──▶ levels.Status, as published by the agent ──▶ 200 or 503, and why
//	                   ▲           └──────▶ CheckLease, by the clock ──┐
//	                   └── checks the lease again before it sends ─────┘
//
// checks.go has the rules. /master needs a valid lease and a master whose services are ready. The lease is
// checked in the same way as before every action that only a master may perform. The other checks use
// only the published status. /live checks that the agent's event loop responds.
//
// ?group=NAME makes a check use the status, lease and loop of that group. /metrics has all groups.
//
// [Server.Run] listens on the address given by [Server.Listen]. If the address is not available, the server
// retries and reports a problem.
//
// # Guarantees
//
//   - A 200 of /master was true when it was passed to the kernel. An agent that was stopped, hangs or has lost
//     its lease does not send one.
//   - Once a term was observed, no node returns 200 for a lower one.
//   - Requests cannot delay the agent. Only /live uses the event loop, for a limited number of requests at a time.
//   - Number and rate of connections, size of requests and all waits are limited. Excess connections and requests
//     are refused and counted.
//
// # What is not guaranteed
//
// A response may be delayed in the network and then be outdated, so health checks need a time limit. /vice reports a
// role, not a lease. There is no encryption and no authentication; use a proxy or a separate network.
//
// # Concurrency
//
// The methods of Server are safe for concurrent use. Run may be called once.
//
// # Errors
//
// Run returns nil. [Server.Problem] describes the current problem.
//
// # Testing
//
// checks_test.go covers the rules. server_test.go sends requests over real connections, also while the lease ends.
package endpoints
