// Package reach decides from the tests of other nodes whether clients reach a port on the master's address, and whether a failure is
// the master's. It is a pure machine.
package reach

import (
	"slices"

	"github.com/cssc-ha/cssc/levels"
)

// fall is the number of failed rounds in a row that make a verdict.
const fall = 3

// Test is one connection of one node to one port. A node that is not on the network of the address makes none.
type Test struct {
	Node levels.NodeID `json:"-"`
	// Failure is empty if the connection was accepted.
	Failure string `json:"failure,omitempty"`
	// HasEcho means that the address has answered a ping after the failure, so the network of the node works.
	HasEcho bool `json:"echo,omitempty"`
	// HasPassed is [Record.HasPassed] of the node.
	HasPassed bool `json:"passed,omitempty"`
	// IsRefusal marks the master's own test for a [Refusal]. It has no echo, so it moves nothing: the next master would start alike.
	IsRefusal bool `json:"-"`
}

// Refusal is what the master knows about a port that one of its addresses refuses to the master itself.
type Refusal struct {
	// WasOpen is [Record.WasOpen].
	WasOpen bool
	// The port accepts connections now at the target of its check, and on the node's own address in that network.
	IsOnChecked, IsOnNode bool
	// HasOpenNeighbor means that this port on another address of the master, or another checked port on this address, is or was open.
	HasOpenNeighbor bool
}

// ShutsOutClients reports whether a running service is meant to listen there. That is not so for a health port on the loopback interface,
// a service that has chosen another address of the master, or a backend behind a proxy.
// The check itself reports a service that listens nowhere.
func (r Refusal) ShutsOutClients() bool {
	return r.IsOnChecked && (r.WasOpen || r.IsOnNode && !r.HasOpenNeighbor)
}

// Passes reports whether the connection was accepted.
func (t Test) Passes() bool { return t.Failure == "" }

// Record is what a node remembers of a port across masters.
type Record struct {
	hasPassed bool
	// failedIn is the term of the first failure since the last pass, or 0.
	failedIn levels.Term
}

// Note records a test under the master of a term.
func (r *Record) Note(term levels.Term, test Test) {
	if test.Passes() {
		*r = Record{hasPassed: true}
	} else if r.failedIn == 0 && test.HasEcho {
		r.failedIn = term
	}
}

// WasOpen reports whether the port was ever reached.
func (r *Record) WasOpen() bool { return r.hasPassed }

// HasPassed reports whether the port was reached, and has not failed under another master since. So a port that is closed on all nodes
// moves the role only once.
func (r *Record) HasPassed(term levels.Term) bool {
	return r.hasPassed && (r.failedIn == 0 || r.failedIn == term)
}

// Verdict is the state of a port under one master. The zero value is that before the first round.
type Verdict struct {
	// State is empty without a verdict, and idle if no node can test the port.
	State levels.CheckState
	// Failed is the test that a failing verdict rests on.
	Failed Test
	// failures counts the failed rounds in a row, and faults the last of them that point to the master.
	failures, faults int
}

// Step takes the tests of one round, and adds them to the master's own record.
func (v *Verdict) Step(term levels.Term, tests []Test, record *Record) {
	if len(tests) == 0 {
		*v = Verdict{State: levels.CheckIdle}

		return
	}
	if slices.ContainsFunc(tests, Test.Passes) { // the others have a fault of their own
		*v = Verdict{State: levels.CheckPassing}
		record.Note(term, Test{})

		return
	}
	v.Failed = tests[max(0, slices.IndexFunc(tests, func(t Test) bool { return t.HasEcho }))]
	record.Note(term, v.Failed)
	hasPassed := record.HasPassed(term) || slices.ContainsFunc(tests, func(t Test) bool { return t.HasPassed })
	v.faults++
	if !v.Failed.HasEcho || !hasPassed {
		v.faults = 0
	}
	v.failures++
	if v.failures >= fall {
		v.State = levels.CheckFailing
	}
}

// IsMastersFault reports whether the port has worked, and is now closed to nodes that do reach the address.
func (v *Verdict) IsMastersFault() bool { return v.faults >= fall }

// IsCounting reports whether rounds have failed, but too few for a verdict.
func (v *Verdict) IsCounting() bool {
	return v.failures > 0 && v.failures < fall || v.faults > 0 && v.faults < fall
}

// IsSettled reports whether another round with the same tests would change nothing.
func (v *Verdict) IsSettled() bool { return v.State != "" && !v.IsCounting() }
