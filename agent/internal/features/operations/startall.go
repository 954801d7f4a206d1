package operations

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/peer"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/agent/internal/timers"
	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/explain/diagnose"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// startPart undoes a shutdown of all nodes that has left them running. A node that is down has closed its port, and nothing can reach
// it. So it asks the others in turn whether one of them is starting all nodes.
type startPart struct {
	*Feature

	method peer.Method[struct{}, invitationResponse]
	// invited are the nodes that have yet to follow the start of all that by has requested here.
	invited []levels.NodeID
	by      string
	// askAt is the time of this node's next question, or 0 if it asks none.
	askAt    levels.Instant
	isAsking bool
}

type invitationResponse struct {
	// By is empty if the node must stay down.
	By string `json:"by,omitempty"`
}

func (p *startPart) register(f *Feature) {
	p.Feature = f
	p.method = peer.Register(f.Peers, peer.Spec{Name: "invitation", Access: peer.KeyHolders(), Timeout: pollLimit}, p.handle)
}

func (p *startPart) handle(ctx context.Context, from levels.NodeID, _ struct{}) (invitationResponse, error) {
	return tasks.Get(ctx, p.Tasks, func() (answer invitationResponse) {
		if at := slices.Index(p.invited, from); at >= 0 && p.View.State != levels.StateShuttingDown && !p.View.State.HasLeft() {
			answer.By = p.by
			p.invited = slices.Delete(p.invited, at, at+1) // it must not undo the next shutdown
		}

		return answer
	})
}

// startAll starts this node if it is down. The operation that it returns lasts until all nodes are up.
func (p *startPart) startAll(ctx context.Context, operation machine.OperationRequested) (id levels.OperationID, plan []string, err error) {
	status := p.Status()
	operation.IsOfAll = false
	if status == nil || p.Config().ClusterOfOne() {
		return p.Start(ctx, operation)
	}
	if status.State == levels.StateDown {
		if _, plan, err = p.Start(ctx, operation); err != nil {
			return 0, nil, err
		}
	}
	if operation.DryRun {
		return 0, append(plan, "start the other nodes that a shutdown of all has left down, and wait until all are up"), nil
	}
	id, err = tasks.Get(ctx, p.Tasks, func() levels.OperationID {
		p.by = operation.By
		p.invited = diagnose.NodeNames(status.Nodes, func(n levels.NodeView) bool { return !n.Self && !n.Witness })
		view := levels.OperationView{Kind: operation.Kind, Node: p.Self(), By: operation.By, Reason: operation.Reason}

		return p.remotes.track(view, p.await, func(levels.OperationView) { p.invited = nil })
	})

	return id, nil, err
}

// await compares the terms, because gossip may still show a node as it was before the shutdown.
func (p *startPart) await(ctx context.Context, view *levels.OperationView, report func()) (levels.OperationResult, string) {
	for began := time.Now(); async.Sleep(ctx, pollLast); {
		status := p.Status()
		nodes := lists.Filter(status.Nodes, func(n levels.NodeView) bool { return !n.Witness })
		down := diagnose.NodeNames(nodes, func(n levels.NodeView) bool { return !n.Alive || n.State.HasLeft() })
		pending := diagnose.NodeNames(nodes, func(n levels.NodeView) bool {
			return !n.Alive || n.State != levels.StateUp || n.Term < status.Term
		})
		switch step := "waiting for " + lists.Join(pending, ", "); {
		case len(pending) == 0:
			return levels.ResultDone, ""
		case len(down) > 0 && time.Since(began) >= lostAfter:
			return levels.ResultFailed, fmt.Sprintf(advice.NotStarted, lists.Join(down, ", "))
		case step != view.Step:
			view.Step = step
			view.Waiting = true
			report()
		}
	}

	return levels.ResultRunning, ""
}

func (p *startPart) deadline() levels.Instant { return timers.If(p.askAt != 0 && !p.isAsking, p.askAt) }

func (p *startPart) isDownWithAll() bool {
	last := len(p.View.Operations) - 1

	return p.View.State == levels.StateDown && p.Group == "" && last >= 0 && p.Peers.CanCallAt() &&
		(&levels.RunRecord{OperationReason: p.View.Operations[last].Reason}).ClusterOperation() == levels.OperationClusterShutdown &&
		p.Config().Security.Allows(levels.OperationStart.String())
}

func (p *startPart) follow(now levels.Instant) {
	switch {
	case !p.isDownWithAll():
		p.askAt = 0
	case p.askAt == 0:
		p.askAt = now.Add(clusterOpsInterval)
	case now >= p.deadline():
		p.ask(p.Config())
	}
}

func (p *startPart) ask(c *config.Config) {
	p.isAsking = true
	others := lists.Filter(c.Nodes, func(node config.Node) bool { return node.Name != c.Levels.Node })
	p.Tasks.Run(followLimit, func(ctx context.Context) tasks.Result {
		by, _ := lists.Find(async.MapParallel(others, peer.MaxConcurrentCalls, func(node config.Node) string {
			answer, _ := p.method.CallAt(ctx, c.Security.Keyring, node.Address, struct{}{}) // most are down
			if answer.By == "" {
				return ""
			}

			return peer.Clean(answer.By + " on " + string(node.Name))
		}), func(by string) bool { return by != "" })

		return func() {
			p.isAsking = false
			p.askAt = 0
			if by != "" && p.isDownWithAll() {
				p.Push(machine.OperationRequested{Kind: levels.OperationStart, By: by})
			}
		}
	})
}
