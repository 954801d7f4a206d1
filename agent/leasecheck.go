package agent

import (
	"context"
	"time"

	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// Endpoints serves health checks and metrics. All methods return at once.
type Endpoints interface {
	// Listen changes the address, host:port. An empty address closes the endpoints.
	Listen(address string)
	// Problem returns why the address cannot be used, and what to do. It is empty without a problem.
	Problem() string
}

// Endless is the remaining time of a lease that does not end.
const Endless = election.Endless

// CheckLease reports whether this node has the lease of a term, and for how long without a renewal. It does not wait for
// the loop. Callers must check again before each action that only a master may perform.
func (a *Agent) CheckLease(term levels.Term) (remains time.Duration, held bool) {
	first := a.activeLease.Load()
	now := a.options.Ports.LeaseClock()
	second := a.activeLease.Load()
	if first == nil || second == nil || !first.Valid(now) || levels.Term(first.Term) != term || second.Term != first.Term {
		return 0, false
	}
	if first.Until == election.Forever {
		return Endless, true
	}

	return first.Until.Sub(now), true
}

// Heartbeat returns nil when the loop has responded, between two batches. It returns an error if ctx ends first.
func (a *Agent) Heartbeat(ctx context.Context) error {
	return a.call(ctx, func(*loop) {})
}
