package operations

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/agent/internal/core"
	"github.com/cssc-ha/cssc/agent/internal/journal"
	"github.com/cssc-ha/cssc/agent/internal/peer"
	"github.com/cssc-ha/cssc/agent/internal/register"
	"github.com/cssc-ha/cssc/agent/internal/roster"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/decide/agreed"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/clusterops"
	"github.com/cssc-ha/cssc/levels/machine"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

const (
	// acquireTimeout bounds the whole request for a permit. It is below peer.ResponseTimeout, because another node may wait for it.
	acquireTimeout = 6 * time.Second
	// busyTimeout bounds the request to a node that may have an operation in progress.
	busyTimeout = time.Second
)

type busyResponse struct {
	// Text describes the operation. It is empty if there is none.
	Text string `json:"text,omitempty"`
}

// acquirePermit writes the permit of an operation into the cluster state, and then lets the operation begin.
func (f *Feature) acquirePermit(id clusterops.RequestID, request machine.OperationRequested) {
	f.Tasks.Run(acquireTimeout, func(ctx context.Context) tasks.Result {
		state, err := f.writePermit(ctx, request)

		return func() {
			switch {
			case err == nil && f.Election.Machine.Twin() != "": // after a boot it may serve alone, so its own disk must have the lock
				f.locks.noteWritten(request.Kind, state)
				f.beginSaved(id)
			case err == nil:
				f.locks.noteWritten(request.Kind, state)
				f.beginPermitted(id)
			case errors.Is(err, register.ErrCannotSave) && request.Kind == levels.OperationSwitchover && f.othersCanElect():
				f.beginWithoutRecord(id, "it has no permit: "+err.Error()) // else a master with a failed disk could never hand over
			case errors.Is(err, levels.ErrUnknownOutcome) && !changesLock(request.Kind) && !clusterops.MayBeginWithoutPermit(request.Kind):
				f.rejectRequest(id, fmt.Errorf(advice.PermitUnsaved, request.Kind, levels.ErrRefused))
			case errors.Is(err, levels.ErrOperationInProgress) || !clusterops.MayBeginWithoutPermit(request.Kind):
				f.rejectRequest(id, fmt.Errorf("%v: %w", request.Kind, err))
			default:
				f.beginWithoutRecord(id, "it has no permit: "+err.Error())
			}
		}
	})
}

// othersCanElect reports whether the reachable voters that can save a vote are a majority, or the other one of two could go on alone.
func (f *Feature) othersCanElect() bool {
	if f.Election.Machine.HasHeir() {
		return true
	}
	observed := f.Roster.Cluster().View
	for i := range observed.Nodes {
		node := &observed.Nodes[i]
		node.Alive = node.Alive && node.ReportedProblem().Kind != levels.ProblemCannotVote
	}
	able, all := levels.CountVotes(observed.Nodes)

	return 2*able > max(all, observed.Votes)
}

func (f *Feature) beginPermitted(id clusterops.RequestID) {
	next := f.permits.take(id)
	if request, _ := next.Event.(machine.OperationRequested); request.Kind.OfCluster() {
		f.startClusterOperation(f.Clock(), next, request)
	} else {
		f.Post(next.pack())
	}
}

// beginWithoutRecord begins an operation that the cluster state does not record.
func (f *Feature) beginWithoutRecord(id clusterops.RequestID, why string) {
	if why != "" {
		f.Journal.Log(journal.ClusterOperation, "topic", "no turn", "text", why)
	}
	f.beginSaved(id)
}

// beginSaved saves a lock on this node before it begins.
func (f *Feature) beginSaved(id clusterops.RequestID) {
	request, _ := f.permits.waiting[id].Event.(machine.OperationRequested)
	f.locks.saveAhead(request.Kind, func(err error) {
		if err != nil {
			f.rejectRequest(id, err)
		} else {
			f.beginPermitted(id)
		}
	})
}

func (f *Feature) rejectRequest(id clusterops.RequestID, err error) {
	next := f.permits.take(id)
	given := core.Response{Err: err}
	f.responses.add(next.idempotencyKey, given)
	next.Reply(given)
}

// writePermit returns the state in which the operation has the permit.
func (f *Feature) writePermit(ctx context.Context, request machine.OperationRequested) (agreed.State, error) {
	release, err := f.Register.AllowCaretaker(ctx)
	if err != nil {
		return agreed.State{}, err
	}
	defer release()
	state, err := f.Register.Read(ctx)
	if err == nil && (!request.Force || !request.Kind.OfCluster()) {
		err = f.requireOthersIdle(ctx, state.Operation, request.Kind == levels.OperationQualify)
	}
	if err != nil {
		return agreed.State{}, err
	}
	operation := agreed.Operation{Kind: request.Kind, Owner: f.Self(), By: peer.Clean(request.By)}
	endedPause, err := tasks.Get(ctx, f.Tasks, func() uint64 {
		_ = f.Election.Step(election.Ticked{})

		return f.Election.EndedPause()
	})
	if err != nil {
		return agreed.State{}, err
	}

	return f.Register.Update(ctx, func(next *agreed.State) error {
		if err := next.RequireUnpaused(endedPause); err != nil && request.Kind.MovesRoles() {
			return err
		}

		return next.Begin(operation, state.Operation)
	})
}

// RequireOthersIdle returns levels.ErrOperationInProgress if another node has an operation in progress, because two at once could leave no
// node in service. The cluster state shows operations with a permit, and gossip also those without, such as a forced shutdown. Both may be
// outdated, so the nodes that they name are asked.
func (f *Feature) RequireOthersIdle(ctx context.Context, recorded agreed.Operation) error {
	return f.requireOthersIdle(ctx, recorded, false)
}

// requireOthersIdle allows an unlock while another node is starting. That start may be waiting for a master that only the unlock can
// provide, so each would wait for the other.
func (f *Feature) requireOthersIdle(ctx context.Context, recorded agreed.Operation, isUnlock bool) error {
	cluster, err := f.Roster.Fetch(ctx)
	if err != nil {
		return err
	}
	suspects := cluster.Others(func(node *roster.Node) bool {
		isBusy := node.Operation() != levels.OperationUnknown
		isOwner := node.Node == recorded.Owner
		if isUnlock && node.Operation() == levels.OperationStart { // so its recorded shutdown has ended
			isBusy = false
			isOwner = isOwner && recorded.Kind != levels.OperationShutdown && recorded.Kind != levels.OperationClusterShutdown
		}

		return node.IsPresent() && (isOwner || isBusy)
	})
	for _, result := range f.busy.All(ctx, suspects, struct{}{}) {
		text := peer.Clean(result.Answer.Text)
		kind := recorded.Kind
		if result.Node != recorded.Owner {
			kind = cluster.Find(result.Node).Operation()
		}
		if result.Err != nil {
			text = fmt.Sprintf("%v of %s, which does not answer", kind, result.Node)
		}
		if text != "" {
			return fmt.Errorf("%w: %s; wait until it ends", levels.ErrOperationInProgress, text)
		}
	}

	return nil
}

func (f *Feature) handleBusy(ctx context.Context, _ levels.NodeID, _ struct{}) (busyResponse, error) {
	return tasks.Get(ctx, f.Tasks, func() busyResponse { return busyResponse{Text: f.OwnText()} })
}

// OwnText describes the operation that this node runs or is about to begin, or is empty. An operation that has outlasted the longest
// allowed shutdown does not count, so that a stuck node cannot block all other operations.
func (f *Feature) OwnText() string {
	c := f.Config()
	now := f.Clock()
	running := inProgress(f.View)
	if plan, isRunning := lists.Find(f.clusterOps.operations(), core.IsRunning); isRunning {
		running = plan
	}
	if run := f.View.Run; run != nil && run.Phase == levels.PhaseHeld && !running.Kind.OfCluster() {
		running.Step = fmt.Sprintf(advice.HeldOn, running.Step+", which is held", f.Self())
	}
	age := now.Sub(running.Started)
	if running.Kind.OfCluster() || running.ID != 0 && age < clusterOpsConfig(*c).Limits.MaxPermitAge {
		return fmt.Sprintf("%v of %s by %s, for %v, at %s", running.Kind, c.Levels.Node, running.By, age.Round(time.Second), running.Step)
	}
	if next, exists := f.requestedOperation(); exists {
		return fmt.Sprintf("%v of %s by %s, which is about to begin", next.Kind, c.Levels.Node, next.By)
	}

	return ""
}

// requestedOperation returns an operation that waits for a permit or for the next batch.
func (f *Feature) requestedOperation() (machine.OperationRequested, bool) {
	waiting := lists.Map(slices.Collect(maps.Values(f.permits.waiting)), queuedEvent.pack)
	for _, next := range slices.Concat(waiting, f.Queue) {
		if request, ok := next.Event.(machine.OperationRequested); ok && !request.DryRun {
			return request, true
		}
	}

	return machine.OperationRequested{}, false
}

// permitPart holds the requests of this node that wait for a permit.
type permitPart struct {
	waiting     map[clusterops.RequestID]queuedEvent
	lastRequest clusterops.RequestID
}

func (p *permitPart) nextID() clusterops.RequestID {
	p.lastRequest++

	return p.lastRequest
}

func (p *permitPart) take(id clusterops.RequestID) queuedEvent {
	defer delete(p.waiting, id)

	return p.waiting[id]
}

// joinWaitingRequest attaches a repeated request to the first one, which waits for a permit.
func (p *permitPart) joinWaitingRequest(r queuedEvent) bool {
	for id, first := range p.waiting {
		if first.idempotencyKey == r.idempotencyKey {
			first.Waiters = append(first.Waiters, r.Waiters...)
			p.waiting[id] = first

			return true
		}
	}

	return false
}
