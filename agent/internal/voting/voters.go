package voting

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/core"
	"github.com/cssc-ha/cssc/agent/internal/journal"
	"github.com/cssc-ha/cssc/agent/internal/problems"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// A request for which the election is not ready is repeated every pendingInterval, for pendingTimeout.
const (
	pendingInterval = 50 * time.Millisecond
	pendingTimeout  = 8 * time.Second
)

// HasVote reports whether the voter record lists the node.
func (e *Election) HasVote(node levels.NodeID) bool {
	return slices.ContainsFunc(e.Machine.Summary().Record.Voters, func(v election.Voter) bool { return v.Node == election.NodeID(node) })
}

// RemoveVoters takes the votes of other nodes, if this one is the master.
func (e *Election) RemoveVoters(nodes []levels.NodeID) error {
	others := lists.Filter(nodes, func(node levels.NodeID) bool { return node != e.Self() })

	return e.Step(election.RemovalRequested{Nodes: lists.Convert[election.NodeID](others)})
}

// KeepVoters adds the nodes of the active configuration that still vote.
func (e *Election) KeepVoters(next config.Config) config.Config {
	return WithVoters(next, *e.Config(), &election.State{Record: e.Machine.Summary().Record})
}

// WithVoters keeps unlisted nodes that still vote.
func WithVoters(c, before config.Config, vote *election.State) config.Config {
	return c.WithVoters(before, func(node levels.NodeID) bool {
		return vote != nil && slices.ContainsFunc(vote.Record.Voters, func(v election.Voter) bool { return v.Node == election.NodeID(node) })
	})
}

// ForgetRequest returns the event that makes this node a new voter without a cluster.
func ForgetRequest() election.ForgetRequested {
	return election.ForgetRequested{Voter: election.VoterID(rand.Uint64() | 1), Cluster: election.ClusterID(rand.Uint64() | 1)}
}

// Forget steps ForgetRequest, also in a cluster of one, and returns when the result is saved. It is for tasks.
func (e *Election) Forget(ctx context.Context, by string) error {
	err := e.Tasks.Try(ctx, func() error {
		refusal := e.Step(ForgetRequest())
		e.LogRequest("forget the cluster", by, refusal)

		return ToLevelsError(refusal)
	})
	if err != nil {
		return err
	}

	return e.WaitSaved(ctx)
}

// Leap returns a random increase of the term, for a node whose wall clock is implausible.
func Leap() election.Term { return election.Term(1 + rand.Uint32N(1<<30)) }

// Request passes an operator's request to the election, and logs what it was and who made it. It is for tasks.
func (e *Election) Request(ctx context.Context, event election.Event, what, by string) error {
	if c := e.Config(); c == nil || c.ClusterOfOne() {
		return fmt.Errorf("%s: %w", what, core.ErrNoCluster)
	}
	for end := time.Now().Add(pendingTimeout); ; {
		var refusal error
		isFinal := false
		if err := e.Tasks.Do(ctx, func() {
			refusal = e.Step(event)
			isEarly := errors.Is(refusal, election.ErrSilent) && e.Now < e.acquaintedAt // the refusal would call running nodes silent
			isPending := isEarly || errors.Is(refusal, election.ErrPending)
			if isFinal = !isPending || time.Now().After(end); isFinal {
				e.LogRequest(what, by, refusal)
			}
		}); err != nil {
			return fmt.Errorf("%s: %w", what, err)
		}
		if isFinal || !async.Sleep(ctx, pendingInterval) {
			return ToLevelsError(refusal)
		}
	}
}

// LogRequest records an operator's request with its result.
func (e *Election) LogRequest(what, by string, refusal error) {
	e.Journal.Log(journal.Election, "topic", "operator", "text", what+", asked by "+by, "error", problems.Text(refusal))
	if refusal == nil {
		e.Journal.NoteCommand(by, strings.TrimSuffix(what, " ()"))
	}
}

// WaitSaved returns when the vote is on the disk. It is for tasks.
func (e *Election) WaitSaved(ctx context.Context) error {
	saved := make(chan bool, 1)
	if err := e.Tasks.Do(ctx, func() {
		if e.isSaving {
			e.afterSave = append(e.afterSave, saved)
		} else {
			saved <- !e.isUnsaved
		}
	}); err != nil {
		return err
	}
	select {
	case isSaved := <-saved:
		if !isSaved {
			return fmt.Errorf("%w: this node cannot save its vote; make %s writable, and repeat the command",
				levels.ErrUnknownOutcome, names.StateDir)
		}

		return nil
	case <-ctx.Done():
		return fmt.Errorf("%w: the vote is not saved yet: %w", levels.ErrUnknownOutcome, context.Cause(ctx))
	}
}

// ToLevelsError converts the sentinel errors of the election to those of levels, which have names on the bus.
func ToLevelsError(err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, election.ErrUnknownNode):
		return fmt.Errorf("%w: %s", levels.ErrInvalid, err.Error())
	default:
		return fmt.Errorf("%w: %s", levels.ErrRefused, err.Error())
	}
}

// RefuseInPause refuses a change of the voters by this node. It is for tasks.
func (e *Election) RefuseInPause(ctx context.Context) error {
	isPaused, err := tasks.Get(ctx, e.Tasks, func() bool {
		_ = e.Step(election.Ticked{})

		return e.Machine.IsPaused()
	})
	if isPaused {
		return fmt.Errorf(advice.VotersInPause, levels.ErrRefused)
	}

	return err
}

// Seen returns the view of the machine. It is for tasks.
func (e *Election) Seen(ctx context.Context) (election.View, error) {
	return tasks.Get(ctx, e.Tasks, func() election.View { return e.Machine.View() })
}
