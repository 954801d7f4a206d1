package operations

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/core"
	"github.com/cssc-ha/cssc/agent/internal/host"
	"github.com/cssc-ha/cssc/agent/internal/peer"
	"github.com/cssc-ha/cssc/agent/internal/problems"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/agent/internal/timers"
	"github.com/cssc-ha/cssc/agent/store"
	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/shell"
	"github.com/cssc-ha/cssc/internal/decide/mastership"
	"github.com/cssc-ha/cssc/internal/explain/diagnose"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/clusterops"
)

// patchPart runs the unit of a rolling reboot. systemd alone knows the state of that run, because the unit may restart any agent.
type patchPart struct {
	*Feature

	method peer.Method[unitRequest, unitResponse]
	// stoppedUnit is the unit of a rolling reboot that has ended and left this node locked, or "". decideAt is when that is known, or 0.
	stoppedUnit string
	decideAt    levels.Instant
	// failedLock is the lock during which the unit has failed.
	failedLock levels.OperationID
	upSince    levels.Instant
}

// unitRequest asks for the result of a run, or without a Key whether the node could run the unit.
type unitRequest struct {
	Unit   string `json:"unit"`
	Key    string `json:"key,omitempty"`
	Starts bool   `json:"starts,omitempty"`
}

type unitResponse struct {
	IsOver  bool   `json:"over,omitempty"`
	Failure string `json:"failure,omitempty"`
}

// register asks for every permission of the operation, so that no node refuses in the middle of it.
func (p *patchPart) register(f *Feature) {
	access := peer.Needs(config.RemoteApply, levels.OperationDisqualify.String(), levels.OperationQualify.String(),
		levels.OperationShutdown.String())
	p.Feature = f
	p.method = peer.Register(f.Peers, peer.Spec{Name: "run-unit", Access: access, Timeout: peer.RequestTimeout}, p.handle)
}

func (p *patchPart) obstacles(ctx context.Context, nodes []levels.NodeID, unit string) (found []levels.Problem) {
	if unit == "" {
		return nil
	}
	for _, result := range p.method.All(ctx, nodes, unitRequest{Unit: unit}) {
		switch {
		case result.Err != nil:
			found = append(found, problems.Of(advice.NodeCannotRun, result.Node, unit, peer.Reason(result.Err)).WithNode(result.Node))
		case result.Answer.Failure != "":
			why := "it " + peer.Clean(result.Answer.Failure)
			found = append(found, problems.Of(advice.NodeCannotRun, result.Node, unit, why).WithNode(result.Node))
		}
	}

	return found
}

func (p *patchPart) handle(ctx context.Context, _ levels.NodeID, request unitRequest) (answer unitResponse, err error) {
	if request.Key == "" {
		if unit, _ := tasks.Get(ctx, p.Tasks, func() string { return p.stoppedUnit }); unit != "" {
			return answer, fmt.Errorf(advice.LockedByEarlierRun, p.Self()) // it would stay locked, as if by an operator
		}
		answer.Failure, err = p.system.OneshotObstacle(ctx, request.Unit)

		return answer, err
	}
	if request.Starts {
		if err = p.Tasks.Try(ctx, p.requireNoRole); err != nil {
			return answer, err
		}
		p.LogRun(ctx, request.Unit)

		return answer, p.system.RunOneshot(ctx, request.Unit, request.Key)
	}
	if answer.IsOver, answer.Failure, err = p.system.OneshotResult(ctx, request.Unit, request.Key); answer.Failure != "" {
		err = p.Tasks.Do(ctx, func() { p.failedLock = p.lastLock().ID })
	}

	return answer, err
}

// requireNoRole checks what the coordinator knows only from gossip. The lock of a machine ends when its groups have handed over.
func (p *patchPart) requireNoRole() error {
	if p.Config().Levels.Eligible && p.View.Qualified || inProgress(p.View).ID != 0 {
		return fmt.Errorf("%w: it is not locked", levels.ErrTryAgain)
	}

	return nil
}

// run starts the unit on a node, and follows it to its end.
func (p *patchPart) run(order clusterops.RunUnit) {
	request := unitRequest{Unit: order.Unit, Key: order.Key}
	patience := clusterOpsConfig(*p.Config()).Limits.PreconditionTimeout
	p.Tasks.Run(followLimit, func(ctx context.Context) tasks.Result {
		var err error
		if start := request; !order.HasBegun {
			start.Starts = true
			_, err = p.method.Call(ctx, order.Node, start)
		}
		p.Tasks.Send(ctx, func() { p.step(itemReply(order.ID, operationResponse{}, err)) })
		if err != nil {
			return nil
		}
		ended := clusterops.ItemEnded{ID: order.ID, Result: levels.ResultDone}
		if ended.Error = p.await(ctx, order.Node, request, patience); ended.Error != "" {
			ended.Result = levels.ResultFailed
			ended.Error += "; " + diagnose.JournalHint(order.Node, order.Unit)
		}
		if errors.Is(ctx.Err(), context.Canceled) { // the next agent follows it
			return nil
		}

		return func() { p.step(ended) }
	})
}

// await returns why the unit has not succeeded, or "". The node may be silent for a while, because its agent or its network is upgraded.
func (p *patchPart) await(ctx context.Context, node levels.NodeID, request unitRequest, patience time.Duration) string {
	for answeredAt := time.Now(); time.Since(answeredAt) < patience && async.Sleep(ctx, pollLast); {
		switch answer, err := p.method.Call(ctx, node, request); {
		case err != nil:
		case answer.Failure != "":
			return request.Unit + " has failed: " + peer.Clean(answer.Failure)
		case answer.IsOver:
			return ""
		default:
			answeredAt = time.Now()
		}
	}

	return "the result of " + request.Unit + " is not known, and it may still run"
}

func (p *patchPart) lastLock() levels.OperationView {
	locks := lists.Filter(p.View.Operations, func(o levels.OperationView) bool { return changesLock(o.Kind) })

	return append([]levels.OperationView{{}}, locks...)[len(locks)]
}

// follow notices the end of the rolling reboot also if its coordinator is lost. Gossip needs some time to show that one runs.
func (p *patchPart) follow(now levels.Instant) {
	defer func(before string) {
		if p.stoppedUnit != before {
			p.Publisher.NoteChange(false)
		}
	}(p.stoppedUnit)
	p.stoppedUnit = ""
	p.decideAt = 0
	lock := p.lastLock()
	unit := p.Disk.Durable().LockedFor
	if lock.ID != 0 && unit != lock.Unit { // a boot forgets the operations
		unit = lock.Unit
		p.Disk.ChangeDurable(func(s *store.DurableState) { s.LockedFor = unit })
	}
	if p.upSince == 0 && p.View.State == levels.StateUp {
		p.upSince = now
	}
	switch knownAt := max(lock.Ended, p.upSince).Add(host.AbandonDelay); {
	case unit == "" || p.View.Qualified || lock.ID != 0 && core.IsRunning(lock) || p.upSince == 0:
	case lock.ID != 0 && lock.ID == p.failedLock:
		p.stoppedUnit = unit
	case now < knownAt:
		p.decideAt = knownAt
	case p.rollingCoordinator() == "":
		p.stoppedUnit = unit
	}
}

func (p *patchPart) deadline() levels.Instant { return timers.IfSet(p.decideAt) }

// hold blocks nothing, because the lock does. It tells the other nodes.
func (p *patchPart) hold() (hold mastership.Hold) {
	if p.stoppedUnit != "" {
		hold.Problem = levels.NewProblem(levels.ProblemRollingStopped, "see there: journalctl -u "+shell.Quote(p.stoppedUnit))
	}

	return hold
}

func (p *patchPart) describe(report *host.Report) {
	for i := range report.Nodes {
		node := &report.Nodes[i]
		problem := node.ReportedProblem()
		if node.Self {
			problem = p.hold().Problem
		}
		if problem.Kind == levels.ProblemRollingStopped {
			report.Found.Put("rolling "+string(node.Node), problems.Of(advice.RollingStopped, node.Node, problem.Text).WithNode(node.Node))
		}
	}
}

// rollingCoordinator returns the node whose gossip shows a rolling reboot, or "". That is no longer the master after its switchover.
func (f *Feature) rollingCoordinator() levels.NodeID {
	state, _ := lists.Find(f.GossipStates(), func(s levels.GossipState) bool {
		return s.Alive && s.Operation == levels.OperationRollingReboot
	})

	return state.Node
}
