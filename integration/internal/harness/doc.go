// Package harness has what the tests on real nodes share, on top of package lab.
//
// A [Node] has services that record their start and stop in a service log, whose order the test checks. A [Cluster] has recorders in
// the master's and the vice's targets. Package history checks their records at the end of the test, so two masters at the same time
// fail every test.
//
// A helper that the tests of only one folder use belongs into that folder.
package harness
