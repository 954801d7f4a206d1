// Package integration checks the source tree. Its folders test cssc on nodes with a real systemd, system bus and
// logind (package lab), one subject each; see docs/internals/testing.md.
//
// # Model
//
// A test creates a node of each suite, installs the files of "make install" and recorder services
// (integration/cmd/probe, and units that record their start and stop), boots it, and checks the order of the
// records.
//
// The tests of clusters (harness.Cluster) boot several nodes of both suites with
// recorders in the master's and the vice's targets, and apply one fault after the other. Package history then
// checks all records: two masters at the same time fail every test.
//
// # Guarantees
//
// The tests of this package need neither root nor the build tag: import rules, package docs, sizes,
// forbidden calls, documents against code. Those on nodes have the build tag integration and need root.
//
// # What is not guaranteed
//
// These tests do not measure speed; integration/cmd/bench does.
//
// # Concurrency
//
// Tests are parallel, each with its own lab. Those in the folder timing are not, because they measure times.
//
// # Errors
//
// A failed test prints the end of the journal of each of its nodes. A cluster test begins with the command
// that repeats it. CSSC_TRIALS tries each fault more often, and CSSC_KEEP names a folder for the history and
// the whole journals of a failed test.
//
// # Testing
//
// Start with node/boot_test.go. To inspect a node by hand: go run ./integration/cmd/lab up.
package integration
