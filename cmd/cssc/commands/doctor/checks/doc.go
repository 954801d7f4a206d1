// Package checks a node and its cluster for problems and says how to fix them.
//
// # Model
//
// Facts describes the node, the cluster and the other nodes. The caller collects them; a missing fact
// carries its reason (Fact). A check is a function from facts to results. Examine runs all checks in a
// fixed order. Each result has a verdict, a sentence and, except for a pass, the steps to fix it.
//
//	pass  checked and good
//	warn  works now, but has a risk or an unexpected effect
//	fail  broken or unsafe
//	skip  not checked, with the reason
//
// # Guarantees
//
// Every check returns at least one result. Equal facts give equal results. Results contain texts of
// other processes unchanged, so the caller must remove control characters before printing.
//
// # What is not guaranteed
//
// A pass is not proof: facts may be outdated, and not everything is checked. Other nodes are checked only
// through what their agents report, so doctor should run on every node.
//
// # Concurrency, errors
//
// The package uses no clock, I/O or goroutines and returns no errors. A missing fact gives a skip.
//
// # Testing
//
// Read doctor_test.go first: it contains the facts of a healthy node, and a table of changes with the
// results that they must cause.
package checks
