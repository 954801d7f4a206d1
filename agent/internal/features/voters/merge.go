package voters

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/agent/internal/core"
	"github.com/cssc-ha/cssc/agent/internal/journal"
	"github.com/cssc-ha/cssc/agent/internal/peer"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/agent/store"
	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/explain/diagnose"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

const (
	// mergeStopTimeout limits the shutdown of a node that moves to another cluster, mergeJoinTimeout its wait for that cluster.
	mergeStopTimeout = 30 * time.Minute
	mergeJoinTimeout = time.Minute
	mergeInterval    = 50 * time.Millisecond
)

// mergeRequest asks a node to leave its cluster for that of the sender.
type mergeRequest struct {
	Cluster store.HexID `json:"cluster"`
	By      string      `json:"by"`
	DryRun  bool        `json:"dry_run,omitempty"`
}

// membership returns what this node publishes about its cluster.
func (f *Feature) membership(view *levels.View) levels.Membership {
	state := f.Election.Machine.State()
	cluster := uint32(state.Cluster)
	if cluster == 0 {
		return levels.Membership{}
	}

	return levels.Membership{
		Cluster: cluster, IsEligible: f.Config().Levels.Eligible, IsMaster: view.Role == levels.RoleMaster,
		HasServices: len(view.Members)+len(view.Registrations) > 0, IsReplaced: state.ReplacedBy != "",
	}
}

// begin moves this node once its shutdown has ended. The task outlives the request, whose sender it cannot reach meanwhile.
func (f *Feature) begin(target election.ClusterID, by string) {
	f.Election.Target = target
	f.Tasks.Run(mergeStopTimeout+mergeJoinTimeout, func(ctx context.Context) tasks.Result {
		err := f.moveAfterShutdown(ctx, by)

		return func() {
			f.Election.Target = 0
			if err != nil {
				f.Journal.Log(journal.Election, "topic", "merge", "text", "this node has not joined the other cluster", "error", err.Error())
			}
		}
	})
}

// MergeNode is agent.Agent.MergeNode.
func (f *Feature) MergeNode(ctx context.Context, request levels.MergeRequest) error {
	if isLocal, err := f.IsLocal(request.Node); err != nil || isLocal {
		return err
	}
	var seen election.View
	var isMoving bool
	if err := f.Tasks.Do(ctx, func() {
		seen = f.Election.Machine.View()
		isMoving = f.Election.Target != 0
	}); err != nil {
		return err
	}
	switch {
	case isMoving:
		return fmt.Errorf("%w: this node is moving to another cluster itself", levels.ErrOperationInProgress)
	case seen.Master == "":
		return fmt.Errorf(advice.MergeWithoutMaster, levels.ErrRefused)
	}
	if err := f.Election.RefuseInPause(ctx); err != nil {
		return err
	}
	body := mergeRequest{Cluster: store.HexID(seen.Cluster), By: request.By, DryRun: request.DryRun}
	_, err := f.merge.Call(ctx, request.Node, body)

	return err
}

// handleMerge begins to move this node. The sender gains nothing that a shutdown and a start by request would not give it.
func (f *Feature) handleMerge(ctx context.Context, from levels.NodeID, request mergeRequest) (none struct{}, _ error) {
	target := election.ClusterID(request.Cluster)
	by := fmt.Sprintf("%s on %s", peer.Clean(request.By), from)
	var own, current election.ClusterID
	var isPaused bool
	if err := f.Tasks.Do(ctx, func() {
		own = f.Election.Machine.State().Cluster
		current = f.Election.Target
		isPaused = f.Election.Machine.IsPaused()
	}); err != nil {
		return none, err
	}
	switch {
	case target == 0:
		return none, fmt.Errorf("%w: the request names no cluster", levels.ErrInvalid)
	case target == own, target == current:
		return none, nil
	case current != 0:
		return none, fmt.Errorf("%w: it is moving to another cluster already", levels.ErrOperationInProgress)
	case isPaused: // it could not forget its cluster
		return none, fmt.Errorf(advice.MergeInPause, levels.ErrRefused, f.Self())
	}
	_, _, err := f.Operations.Start(ctx, machine.OperationRequested{
		Kind: levels.OperationShutdown, Mode: levels.ModeNoboot, Force: true, DryRun: request.DryRun, By: by,
		Reason: "join the cluster of " + string(from),
	})
	if err != nil || request.DryRun {
		return none, err
	}

	return none, f.Tasks.Do(context.WithoutCancel(ctx), func() { f.begin(target, by) })
}

// moveAfterShutdown forgets the cluster when this node is down, starts the node, and waits until it follows a master.
func (f *Feature) moveAfterShutdown(ctx context.Context, by string) error {
	f.WaitPublished(ctx)
	if !f.awaitStatus(ctx, func(s *levels.Status) bool { return !slices.ContainsFunc(s.Operations, core.IsRunning) }) {
		return errors.New("its shutdown has not ended")
	}
	if state := f.Status().State; state != levels.StateDown {
		return fmt.Errorf("it is %s after its shutdown", state)
	}
	ctx, cancel := context.WithTimeout(ctx, mergeJoinTimeout)
	defer cancel()
	if !f.awaitStatus(ctx, func(s *levels.Status) bool { return s.Election == diagnose.ElectionAway }) {
		return errors.New("it has not left its cluster")
	}
	forgetErr := f.ForgetCluster(ctx, by)
	if forgetErr != nil && !errors.Is(forgetErr, levels.ErrRefused) { // after a refusal the node returns to its own cluster
		return forgetErr
	}
	start := machine.OperationRequested{Kind: levels.OperationStart, By: by, Reason: "join another cluster"}
	if _, _, err := f.Operations.Start(ctx, start); err != nil || forgetErr != nil {
		return errors.Join(forgetErr, err)
	}
	if !f.awaitStatus(ctx, func(s *levels.Status) bool { return s.Master != "" && s.State != levels.StateDown }) {
		return errors.New("no master of that cluster has answered")
	}

	return nil
}

// awaitStatus returns false if ctx ends before the status meets the condition.
func (f *Feature) awaitStatus(ctx context.Context, isMet func(*levels.Status) bool) bool {
	for status := f.Status(); status == nil || !isMet(status); status = f.Status() {
		if !async.Sleep(ctx, mergeInterval) {
			return false
		}
	}

	return true
}
