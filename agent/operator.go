package agent

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// operatorRequest is a request of an operator to the election.
type operatorRequest struct {
	event election.Event
	// what and by are logged.
	what, by string
	answer   chan error // capacity 1
}

// Keys changes the keys of all nodes, if the request says so, and returns them.
func (a *Agent) Keys(ctx context.Context, request levels.KeyRequest) ([]levels.KeyView, error) {
	peers := a.sharedPeers.Load()
	if c := a.config.Load(); c == nil || c.ClusterOfOne() || peers == nil {
		return nil, fmt.Errorf("keys %s: %w", request.Verb, errNoCluster())
	}
	a.journal.log(ctx, msgElection, "topic", "keys", "text", fmt.Sprintf("keys %s, asked by %s", request.Verb, request.By))

	return (*peers).Keys(ctx, request)
}

// ResetVoter founds the cluster without the unreachable nodes, which the caller declares off.
func (a *Agent) ResetVoter(ctx context.Context, by string) error {
	return a.requestElection(ctx, operatorRequest{event: election.ResetRequested{Leap: leap(), Time: time.Now()}, what: "reset voter", by: by})
}

// Failover records an operator's statement that nodes are off and stay off.
func (a *Agent) Failover(ctx context.Context, request levels.FailoverRequest) error {
	event := election.FencingConfirmed{Leap: leap(), Time: time.Now()}
	for node := range strings.SplitSeq(string(request.Fenced), ",") {
		event.Nodes = append(event.Nodes, election.NodeID(strings.TrimSpace(node)))
	}

	return a.requestElection(ctx, operatorRequest{
		event: event,
		what:  fmt.Sprintf("failover from %s (%s)", request.Fenced, request.Reason), by: request.By,
	})
}

// leap returns a random increase of the term, for a node whose wall clock is implausible.
func leap() election.Term { return election.Term(1 + rand.Uint32N(1<<30)) }

// ForgetCluster makes this node a new one, which may join another cluster.
func (a *Agent) ForgetCluster(ctx context.Context, by string) error {
	return a.requestElection(ctx, operatorRequest{event: forgetRequest(), what: "forget the cluster", by: by})
}

func forgetRequest() election.ForgetRequested {
	return election.ForgetRequested{Voter: election.VoterID(rand.Uint64() | 1), Cluster: election.ClusterID(rand.Uint64() | 1)}
}

func (a *Agent) requestElection(ctx context.Context, request operatorRequest) error {
	if c := a.config.Load(); c == nil || c.ClusterOfOne() {
		return fmt.Errorf("%s: %w", request.what, errNoCluster())
	}
	request.answer = make(chan error, 1)
	if err := a.call(ctx, func(ctx context.Context, l *loop) { l.handleOperatorRequest(ctx, request) }); err != nil {
		return fmt.Errorf("%s: %w", request.what, err)
	}
	select {
	case err := <-request.answer:
		return toLevelsError(err)
	case <-ctx.Done():
		return fmt.Errorf("%s: wait for the agent: %w", request.what, context.Cause(ctx))
	case <-a.done:
		return errStopped
	}
}

// toLevelsError converts the sentinel errors of the election to those of levels, which have names on the bus.
func toLevelsError(err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, election.ErrUnknownNode):
		return fmt.Errorf("%w: %s", levels.ErrInvalid, err.Error())
	default:
		return fmt.Errorf("%w: %s", levels.ErrRefused, err.Error())
	}
}

// handleOperatorRequest performs an operator's request to the election.
func (l *loop) handleOperatorRequest(ctx context.Context, request operatorRequest) {
	err := l.stepElection(ctx, request.event)
	l.journal.log(ctx, msgElection, "topic", "operator", "text", fmt.Sprintf("%s, asked by %s", request.what, request.by), "error", errorText(err))
	request.answer <- err
}

// errNoCluster refuses a request that needs other nodes.
func errNoCluster() error {
	return fmt.Errorf("%w: this node is not a member of a cluster of several nodes", levels.ErrRefused)
}
