package agent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/levels"
)

const (
	// remoteBase is the first number of operations on other nodes, to which the seconds since the boot are added.
	// The machine's own numbers are far below.
	remoteBase = 1_000_000
	// maxFinishedRemote bounds the finished operations in the status.
	maxFinishedRemote = 32
	// maxRemote bounds the operations that are followed at a time.
	maxRemote = 64

	// pollFirst after news, doubled up to pollLast without.
	pollFirst = 50 * time.Millisecond
	pollLast  = 400 * time.Millisecond
	pollLimit = 3 * time.Second
	// lostAfter is the time after which a silent node counts as lost. A restart of its agent is shorter.
	lostAfter = 15 * time.Second
	// followLimit bounds how long an operation is followed.
	followLimit = 24 * time.Hour
)

type (
	// remoteStarted is an operation on another node that the loop must follow.
	remoteStarted struct {
		view   levels.OperationView
		there  operationResponse
		answer chan levels.OperationID // capacity 1
	}
	// remoteProgress is a change of such an operation. It has ended if result is set.
	remoteProgress struct {
		id     levels.OperationID
		step   string
		waits  bool
		to     levels.NodeID
		result levels.OperationResult
		reason string
	}
)

func (remoteProgress) message() {}

// remotePart holds the operations on other nodes that were requested here. They are not in the boot log, so nobody
// follows them after a restart of the agent.
type remotePart struct {
	list []levels.OperationView // in the order of their numbers
}

// startRemote follows an operation that was requested here.
func (l *loop) startRemote(ctx context.Context, started remoteStarted) {
	started.answer <- l.followRemote(ctx, started.view, started.there)
}

// followRemote gives an operation on another node a local number and follows it.
func (l *loop) followRemote(ctx context.Context, view levels.OperationView, there operationResponse) levels.OperationID {
	now := l.ports.Clock()
	view.ID, view.Started = l.clusterOps.nextNumber(now), now
	l.remotes.list = append(l.remotes.list, view)
	l.publisher.report(ctx, levels.ReportOperationStarted{Operation: view})
	l.tasks.runWithAgent(followLimit, func(ctx context.Context, a *Agent) taskResult {
		follower := &remoteFollower{
			agent: a, peers: l.gossip.peers, view: view, remote: stateRequest{ID: there.ID, Incarnation: there.Incarnation}, before: there.before,
		}

		return follower.follow(ctx, func(progress remoteProgress) {
			select {
			case l.tasks.results <- progress:
			case <-ctx.Done():
			}
		})
	})

	return view.ID
}

// updateRemote updates an operation that is followed.
func (l *loop) updateRemote(ctx context.Context, progress remoteProgress) {
	at := slices.IndexFunc(l.remotes.list, func(o levels.OperationView) bool { return o.ID == progress.id })
	if at < 0 {
		return
	}
	view := &l.remotes.list[at]
	view.Step, view.To = progress.step, cmp.Or(progress.to, view.To)
	view.Waiting = progress.waits && progress.result == levels.ResultRunning
	l.publisher.eventsUnpublished = true
	l.publisher.stale.Store(true)
	if progress.result == levels.ResultRunning {
		return
	}
	view.Step, view.Result, view.Error, view.Ended = "ended", progress.result, progress.reason, l.ports.Clock()
	l.publisher.report(ctx, levels.ReportOperationFinished{Operation: *view})
	l.reportItemEnd(ctx, *view)
	ended := 0
	for i := range l.remotes.list {
		if l.remotes.list[i].Result != levels.ResultRunning {
			ended++
		}
	}
	if first := slices.IndexFunc(l.remotes.list, func(o levels.OperationView) bool { return o.Result != levels.ResultRunning }); ended > maxFinishedRemote {
		l.remotes.list = slices.Delete(l.remotes.list, first, first+1)
	}
}

// allOperations returns the operations of this node, of other nodes and of the whole cluster, by their start.
func (r *remotePart) allOperations(own, ofCluster []levels.OperationView) []levels.OperationView {
	if len(r.list)+len(ofCluster) == 0 {
		return own
	}
	all := slices.Concat(own, r.list, ofCluster)
	slices.SortStableFunc(all, byStart)

	return all
}

// remoteFollower polls the state of an operation on another node. One goroutine owns it.
type remoteFollower struct {
	agent  *Agent
	peers  Peers
	view   levels.OperationView
	remote stateRequest
	// before is what gossip showed of the node before the operation.
	before levels.GossipState
	// silentSince is the time since which the node does not respond, or zero.
	silentSince time.Time
}

// follow returns the result of the operation, or nil if ctx ends first.
func (r *remoteFollower) follow(ctx context.Context, report func(remoteProgress)) taskResult {
	pause := pollFirst
	for {
		if !sleep(ctx, pause) {
			if errors.Is(ctx.Err(), context.DeadlineExceeded) {
				return r.ended(levels.ResultFailed, fmt.Sprintf("it was not over after %v and is not followed any longer", followLimit))
			}

			return nil
		}
		pause = min(2*pause, pollLast)
		answer, err := callNode[stateResponse](ctx, r.agent, outgoingCall{r.view.Node, methodOperationState, r.remote, pollLimit})
		switch {
		case ctx.Err() != nil:
		case err != nil:
			if end := r.unanswered(err); end != nil {
				return end
			}
		case !answer.Known && r.view.Kind.OfCluster():
			if end := r.unanswered(errors.New("it does not know the operation")); end != nil {
				return end
			}
		case !answer.Known:
			return r.ended(levels.ResultFailed, r.lost("started again"))
		case answer.Operation.Result != levels.ResultRunning:
			r.view.To = levels.NodeID(clean(string(answer.Operation.To)))

			return r.ended(answer.Operation.Result, clean(answer.Operation.Error))
		default:
			r.silentSince = time.Time{}
			if r.hasNews(&answer.Operation) {
				pause = pollFirst
				report(r.news())
			}
		}
	}
}

// hasNews reports whether the operation has changed.
func (r *remoteFollower) hasNews(operation *levels.OperationView) bool {
	step, to := clean(operation.Step), levels.NodeID(clean(string(operation.To)))
	if r.view.Step == step && r.view.To == to {
		return false
	}
	r.view.Step, r.view.To, r.view.Waiting = step, to, operation.IsWaiting()

	return true
}

// sleep returns false if ctx ends first.
func sleep(ctx context.Context, pause time.Duration) bool {
	timer := time.NewTimer(pause)
	defer timer.Stop()
	select {
	case <-timer.C:
		return true
	case <-ctx.Done():
		return false
	}
}

// unanswered returns the result if the node does not respond any more, or nil if it still may. The coordinator of a
// rolling reboot reboots last, after this node, so that no follower waits for it then.
func (r *remoteFollower) unanswered(err error) taskResult {
	if r.silentSince.IsZero() {
		r.silentSince = time.Now()
	}
	switch left := r.hasLeft(); {
	case left && (r.view.Kind == levels.OperationShutdown || r.view.Kind == levels.OperationClusterShutdown):
		return r.ended(levels.ResultDone, "")
	case left:
		return r.ended(levels.ResultFailed, r.lost("left the cluster"))
	case time.Since(r.silentSince) < lostAfter:
		return nil
	case r.isOffline():
		return r.ended(levels.ResultFailed, "this node is out of the cluster itself and follows it no more; it may go on there")
	default:
		return r.ended(levels.ResultFailed, r.lost("was lost")+"; "+err.Error())
	}
}

// isOffline reports whether this node itself has left the cluster, so that it knows nothing about others.
func (r *remoteFollower) isOffline() bool {
	self := r.agent.config.Load().Levels.Node
	at := slices.IndexFunc(r.peers.GossipStates(), func(state levels.GossipState) bool { return state.Node == self && !state.Alive })

	return at >= 0
}

// hasLeft reports whether the node has left the cluster in order. A state from before the operation does not count: this node may
// not have learned that the other one had returned.
func (r *remoteFollower) hasLeft() bool {
	state, before := gossipState(r.peers, r.view.Node), r.before
	before.Alive, before.Left = state.Alive, state.Left

	return (state.Left || !state.Alive && state.State.HasLeft()) && state != before
}

func gossipState(peers Peers, node levels.NodeID) levels.GossipState {
	for _, state := range peers.GossipStates() {
		if state.Node == node {
			return state
		}
	}

	return levels.GossipState{}
}

func (r *remoteFollower) lost(how string) string {
	return fmt.Sprintf("%s %s while it did this: %s; what it did so far stays", r.view.Node, how, r.view.Step)
}

func (r *remoteFollower) news() remoteProgress {
	return remoteProgress{id: r.view.ID, step: r.view.Step, waits: r.view.Waiting, to: r.view.To}
}

func (r *remoteFollower) ended(result levels.OperationResult, reason string) taskResult {
	progress := r.news()
	progress.result, progress.reason = result, reason

	return progress
}
