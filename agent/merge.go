package agent

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/agent/internal/journal"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/agent/store"
	"github.com/cssc-ha/cssc/internal/diagnose"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

const (
	methodMerge = "merge"
	callMerge   = "merge"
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

// mergePart moves this node to another cluster of the listed nodes.
type mergePart struct {
	*common
	election *electionPart

	// target is the cluster to join, or 0.
	target election.ClusterID
}

// membership returns what this node publishes about its cluster.
func (p *mergePart) membership(view *levels.View) levels.Membership {
	cluster := uint32(p.election.machine.State().Cluster)
	if cluster == 0 {
		return levels.Membership{}
	}

	return levels.Membership{
		Cluster: cluster, IsEligible: p.config.Load().Levels.Eligible, IsMaster: view.Role == levels.RoleMaster,
		HasServices: len(view.Members)+len(view.Registrations) > 0,
	}
}

// ignores reports whether the event is a message of another cluster than the target. A node without a cluster would
// follow the first master that it hears.
func (p *mergePart) ignores(event election.Event) bool {
	if p.target == 0 {
		return false
	}
	received, isMessage := event.(election.Received)

	return isMessage && received.Message.Cluster != p.target && p.election.machine.State().Cluster == 0
}

// begin moves this node once its shutdown has ended. The task outlives the request, whose sender it cannot reach meanwhile.
func (p *mergePart) begin(target election.ClusterID, by string) {
	p.target = target
	p.tasks.Run(mergeStopTimeout+mergeJoinTimeout, func(ctx context.Context) tasks.Result {
		err := p.agent.moveAfterShutdown(ctx, by)

		return func() { p.end(err) }
	})
}

func (p *mergePart) end(err error) {
	p.target = 0
	if err != nil {
		p.journal.Log(journal.Election, "topic", callMerge, "text", "this node has not joined the other cluster", "error", err.Error())
	}
}

// forgetTerms lets this node follow a master whose term is not above those of the cluster that it has forgotten.
func (l *loop) forgetTerms() {
	l.push(levels.RoleChanged{Forgotten: true})
	l.roleFiles.forgetTerm()
	l.leftovers.forgetTerm()
}

func (r *roleFilePart) forgetTerm() { r.killedTerm = 0 }

func (p *leftoverPart) forgetTerm() { p.lostTerm = 0 }

// MergeNode makes a node of another cluster stop its services, forget that cluster, and join the one of this node. It returns when
// the node has begun. A node of this cluster does nothing.
func (a *Agent) MergeNode(ctx context.Context, request levels.MergeRequest) error {
	if isLocal, err := a.isLocal(request.Node); err != nil || isLocal {
		return err
	}
	var seen election.View
	var isMoving bool
	if err := a.callAndWait(ctx, func(l *loop) { seen, isMoving = l.election.machine.View(), l.merge.target != 0 }); err != nil {
		return err
	}
	switch {
	case isMoving:
		return fmt.Errorf("%w: this node is moving to another cluster itself", levels.ErrOperationInProgress)
	case seen.Master == "":
		return fmt.Errorf("%w: the cluster of this node has no master; to find the cause: cssc explain", levels.ErrRefused)
	}
	if err := a.refuseInPause(ctx); err != nil {
		return err
	}
	body := mergeRequest{Cluster: store.HexID(seen.Cluster), By: request.By, DryRun: request.DryRun}
	_, err := callNode[struct{}](ctx, a, outgoingCall{request.Node, methodMerge, body, requestTimeout})
	if isUnknownRequest(err) {
		return fmt.Errorf("%w: %s runs an earlier release; upgrade it first", levels.ErrRefused, request.Node)
	}

	return err
}

// handleMerge begins to move this node. The sender gains nothing that a shutdown and a start by request would not give it.
func (a *Agent) handleMerge(ctx context.Context, from levels.NodeID, request mergeRequest) (any, error) {
	target, by := election.ClusterID(request.Cluster), fmt.Sprintf("%s on %s", clean(request.By), from)
	var own, current election.ClusterID
	if err := a.callAndWait(ctx, func(l *loop) { own, current = l.election.machine.State().Cluster, l.merge.target }); err != nil {
		return nil, err
	}
	switch {
	case target == 0:
		return nil, fmt.Errorf("%w: the request names no cluster", levels.ErrInvalid)
	case target == own, target == current:
		return struct{}{}, nil
	case current != 0:
		return nil, fmt.Errorf("%w: it is moving to another cluster already", levels.ErrOperationInProgress)
	}
	_, _, err := a.Operation(ctx, levels.OperationRequested{
		Kind: levels.OperationShutdown, Mode: levels.ModeNoboot, Force: true, DryRun: request.DryRun, By: by,
		Reason: "join the cluster of " + string(from),
	})
	if err != nil || request.DryRun {
		return struct{}{}, err
	}

	return struct{}{}, a.callAndWait(context.WithoutCancel(ctx), func(l *loop) { l.merge.begin(target, by) })
}

// moveAfterShutdown forgets the cluster when this node is down, starts the node, and waits until it follows a master.
func (a *Agent) moveAfterShutdown(ctx context.Context, by string) error {
	a.WaitPublished(ctx)
	if !a.awaitStatus(ctx, func(s *levels.Status) bool { return !slices.ContainsFunc(s.Operations, isRunning) }) {
		return errors.New("its shutdown has not ended")
	}
	if state := a.Status().State; state != levels.StateDown {
		return fmt.Errorf("it is %s after its shutdown", state)
	}
	ctx, cancel := context.WithTimeout(ctx, mergeJoinTimeout)
	defer cancel()
	if !a.awaitStatus(ctx, func(s *levels.Status) bool { return s.Election == diagnose.ElectionAway }) {
		return errors.New("it has not left its cluster")
	}
	if err := a.ForgetCluster(ctx, by); err != nil {
		return err
	}
	start := levels.OperationRequested{Kind: levels.OperationStart, By: by, Reason: "join another cluster"}
	if _, _, err := a.Operation(ctx, start); err != nil {
		return err
	}
	if !a.awaitStatus(ctx, func(s *levels.Status) bool { return s.Master != "" && s.State != levels.StateDown }) {
		return errors.New("no master of that cluster has answered")
	}

	return nil
}

// awaitStatus returns false if ctx ends before the status meets the condition.
func (a *Agent) awaitStatus(ctx context.Context, isMet func(*levels.Status) bool) bool {
	for status := a.Status(); status == nil || !isMet(status); status = a.Status() {
		if !sleep(ctx, mergeInterval) {
			return false
		}
	}

	return true
}
