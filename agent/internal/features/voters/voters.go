// Package voters has the commands that change to which cluster a node belongs: reset, forget and merge.
package voters

import (
	"context"
	"fmt"
	"time"

	"github.com/cssc-ha/cssc/agent/internal/host"
	"github.com/cssc-ha/cssc/agent/internal/peer"
	"github.com/cssc-ha/cssc/agent/internal/problems"
	"github.com/cssc-ha/cssc/agent/internal/voting"
	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// Feature has exported methods for tasks.
type Feature struct {
	*host.Host

	merge peer.Method[mergeRequest, struct{}]
}

// New adds the feature.
func New(h *host.Host) *Feature {
	f := &Feature{Host: h}
	access := peer.Needs(levels.OperationShutdown.String(), levels.OperationStart.String()).WithAdvice(advice.JoinFromOther)
	f.merge = peer.Register(h.Peers, peer.Spec{Name: "merge", Access: access, Timeout: peer.RequestTimeout}, f.handleMerge)
	h.Add(host.Hooks{Gossip: func(state *levels.GossipState) { state.Membership = f.membership(f.View) }})
	h.Add(host.Hooks{Hold: f.restoreHold, Describe: f.describeRestore})

	return f
}

// ResetVoter is agent.Agent.ResetVoter.
func (f *Feature) ResetVoter(ctx context.Context, by string) error {
	return f.Election.Request(ctx, election.ResetRequested{Leap: voting.Leap(), Time: time.Now()}, "reset voter", by)
}

// ForgetCluster is agent.Agent.ForgetCluster.
func (f *Feature) ForgetCluster(ctx context.Context, by string) error {
	if err := f.Election.RefuseInPause(ctx); err != nil {
		return fmt.Errorf("forget the cluster: %w", err)
	}

	if err := f.Election.Request(ctx, voting.ForgetRequest(), "forget the cluster", by); err != nil {
		return err
	}
	if f.Group == "" {
		if err := f.Family.Forget(ctx, by); err != nil {
			return fmt.Errorf("forget the cluster: %w", err)
		}
	}

	return problems.Wrap(f.Election.WaitSaved(ctx), "forget the cluster")
}
