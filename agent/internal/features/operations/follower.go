package operations

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/agent/internal/core"
	"github.com/cssc-ha/cssc/agent/internal/host"
	"github.com/cssc-ha/cssc/agent/internal/peer"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/explain/eventlog"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

const (
	// remoteBase is the first number of operations on other nodes, to which the seconds since the boot are added.
	// The machine's own numbers are far below.
	remoteBase = 1_000_000
	// maxFinishedRemote bounds the finished operations in the status.
	maxFinishedRemote = 32
	// maxRemote bounds the operations that are followed at a time.
	maxRemote = 64

	// pollFirst is the interval after a change. It doubles up to pollLast. pollLimit bounds one request.
	pollFirst = 50 * time.Millisecond
	pollLast  = 400 * time.Millisecond
	pollLimit = 3 * time.Second
	// lostAfter is the time after which a silent node counts as lost. A restart of its agent is shorter.
	lostAfter = 15 * time.Second
	// followLimit bounds how long an operation is followed.
	followLimit = 24 * time.Hour
)

// remotePart holds the operations on other nodes that were requested here. They are not in the boot log, so a
// restarted agent does not follow them.
type remotePart struct {
	*Feature

	list []levels.OperationView // in the order of their numbers
}

// tracker returns the result of an operation, or levels.ResultRunning if ctx ends first. It calls report after it has changed the view.
type tracker func(ctx context.Context, view *levels.OperationView, report func()) (levels.OperationResult, string)

// followRemote returns the tracker of an operation that another node has accepted.
func (f *Feature) followRemote(there operationResponse) tracker {
	return func(ctx context.Context, view *levels.OperationView, report func()) (levels.OperationResult, string) {
		return (&remoteFollower{feature: f, shown: view, there: there}).follow(ctx, report)
	}
}

// track gives a local number to an operation that the levels do not know, and follows it. onEnd can be nil.
func (r *remotePart) track(view levels.OperationView, follow tracker, onEnd func(levels.OperationView)) levels.OperationID {
	now := r.Clock()
	view.ID = r.clusterOps.nextNumber(now)
	view.Started = now
	view.Step = "about to begin"
	r.list = append(r.list, view)
	r.Publisher.AddUrgent(machine.ReportOperationStarted{Operation: view})
	r.Journal.Note(eventlog.OfOperation(view.Node, view, view.By+" on "+string(r.Self())))
	id := view.ID
	r.Tasks.Run(followLimit, func(ctx context.Context) tasks.Result {
		result, reason := follow(ctx, &view, func() {
			progress := view
			r.Tasks.Send(ctx, func() { r.update(progress) })
		})
		if result == levels.ResultRunning {
			return nil
		}

		return func() {
			view.Step = "ended"
			view.Waiting = false
			view.Result = result
			view.Error = reason
			view.Ended = r.Clock()
			r.update(view)
			if onEnd != nil {
				onEnd(view)
			}
		}
	})

	return id
}

// followUntilWaiting follows the first part of a shutdown. The status shows that operation only with its second part.
func (r *remotePart) followUntilWaiting(view levels.OperationView, there operationResponse, onEnd func(levels.OperationResult, string)) {
	follower := &remoteFollower{feature: r.Feature, shown: &view, there: there, endsAtWait: true}
	r.Tasks.Run(followLimit, func(ctx context.Context) tasks.Result {
		result, reason := follower.follow(ctx, func() {})
		if result == levels.ResultRunning {
			return nil
		}

		return func() { onEnd(result, reason) }
	})
}

// update updates an operation that is followed, and drops the oldest finished one if there are too many.
func (r *remotePart) update(view levels.OperationView) {
	at := slices.IndexFunc(r.list, func(o levels.OperationView) bool { return o.ID == view.ID })
	view.To = cmp.Or(view.To, r.list[at].To)
	r.list[at] = view
	r.Publisher.NoteChange(true)
	if core.IsRunning(view) {
		return
	}
	r.Publisher.AddUrgent(machine.ReportOperationFinished{Operation: view})
	if len(r.list)-openRemoteOperations(r.list) > maxFinishedRemote {
		first := slices.IndexFunc(r.list, func(o levels.OperationView) bool { return !core.IsRunning(o) })
		r.list = slices.Delete(r.list, first, first+1)
	}
}

// describe adds the operations of other nodes and of the whole cluster to those of this node, by their start.
func (r *remotePart) describe(report *host.Report) {
	ofCluster := r.clusterOps.operations()
	if len(r.list)+len(ofCluster) == 0 {
		return
	}
	all := slices.Concat(report.Operations, r.list, ofCluster)
	slices.SortStableFunc(all, func(a, b levels.OperationView) int {
		return cmp.Or(cmp.Compare(a.Started, b.Started), cmp.Compare(a.ID, b.ID))
	})

	report.Operations = all
}

// remoteFollower polls the state of an operation on another node. One goroutine owns it.
type remoteFollower struct {
	feature *Feature
	shown   *levels.OperationView
	// there is the response of the node that has accepted the operation.
	there operationResponse
	// endsAtWait counts the operation as done once it waits for another node.
	endsAtWait bool
	// silentSince is the time since which the node does not respond, or zero.
	silentSince time.Time
}

// follow returns the result of the operation, or levels.ResultRunning if ctx ends first.
func (r *remoteFollower) follow(ctx context.Context, report func()) (result levels.OperationResult, reason string) {
	pause := pollFirst
	request := stateRequest{ID: r.there.ID, Incarnation: r.there.Incarnation}
	for {
		if !async.Sleep(ctx, pause) {
			if errors.Is(ctx.Err(), context.DeadlineExceeded) {
				return levels.ResultFailed, fmt.Sprintf("it was not over after %v and is not followed any longer", followLimit)
			}

			return levels.ResultRunning, ""
		}
		pause = min(2*pause, pollLast)
		answer, err := r.feature.state.Call(ctx, r.shown.Node, request)
		if failures := peer.Clean(answer.Operation.Failures); failures != "" && failures != r.shown.Failures {
			r.shown.Failures = failures
			report()
		}
		switch {
		case ctx.Err() != nil:
		case err != nil, !answer.Known && r.shown.Kind.OfCluster():
			if result, reason := r.unanswered(cmp.Or(err, errors.New("it does not know the operation"))); result != levels.ResultRunning {
				return result, reason
			}
		case !answer.Known:
			return levels.ResultFailed, r.lost("started again")
		case answer.Operation.Result != levels.ResultRunning:
			r.shown.To = levels.NodeID(peer.Clean(string(answer.Operation.To)))

			return answer.Operation.Result, peer.Clean(answer.Operation.Error)
		case r.endsAtWait && answer.Operation.IsWaiting():
			return levels.ResultDone, ""
		default:
			r.silentSince = time.Time{}
			step := peer.Clean(answer.Operation.Step)
			to := levels.NodeID(peer.Clean(string(answer.Operation.To)))
			if r.shown.Step != step || r.shown.To != to {
				r.shown.Step = step
				r.shown.To = to
				r.shown.Waiting = answer.Operation.IsWaiting()
				pause = pollFirst
				report()
			}
		}
	}
}

// unanswered returns the result if the node does not respond any more, or levels.ResultRunning if it still may. The coordinator of a
// rolling reboot reboots last, after this node, so that no follower waits for it then.
func (r *remoteFollower) unanswered(err error) (result levels.OperationResult, reason string) {
	if r.silentSince.IsZero() {
		r.silentSince = time.Now()
	}
	isOffline := slices.ContainsFunc(r.feature.GossipStates(), func(state levels.GossipState) bool {
		return state.Node == r.feature.Self() && !state.Alive
	})
	switch left := r.hasLeft(); {
	case left && isOffline && r.shown.Kind == levels.OperationClusterShutdown && r.feature.Group == "":
		return levels.ResultDone, fmt.Sprintf("this node has done its part and left; only %s has the result for all nodes", r.shown.Node)
	case left && (r.shown.Kind == levels.OperationShutdown || r.shown.Kind == levels.OperationClusterShutdown):
		if r.shown.Kind == levels.OperationShutdown {
			r.shown.Failures = cmp.Or(r.shown.Failures, r.feature.GossipState(r.shown.Node).Failures)
		}

		return levels.ResultDone, ""
	case left && !isOffline: // to a node without gossip, all others seem to have left
		return levels.ResultFailed, r.lost("left the cluster")
	case time.Since(r.silentSince) < lostAfter:
		return levels.ResultRunning, ""
	case isOffline:
		return levels.ResultFailed, "this node is out of the cluster itself and follows it no more; it may go on there"
	default:
		return levels.ResultFailed, r.lost("was lost") + "; " + err.Error()
	}
}

// hasLeft reports whether the node has left the cluster gracefully. A state from before the operation does not count: this node may
// not have learned that the other one had returned.
func (r *remoteFollower) hasLeft() bool {
	state := r.feature.GossipState(r.shown.Node)
	before := r.there.before
	before.Alive = state.Alive
	before.Left = state.Left

	return (state.Left || !state.Alive && state.State.HasLeft()) && state != before
}

func (r *remoteFollower) lost(how string) string {
	return fmt.Sprintf("%s %s while it did this: %s; what it did so far stays", r.shown.Node, how, r.shown.Step)
}
