package operations

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/core"
	"github.com/cssc-ha/cssc/agent/internal/host"
	"github.com/cssc-ha/cssc/agent/internal/journal"
	"github.com/cssc-ha/cssc/agent/internal/peer"
	"github.com/cssc-ha/cssc/agent/internal/problems"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/agent/internal/timers"
	"github.com/cssc-ha/cssc/agent/store"
	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/explain/eventlog"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/clusterops"
	"github.com/cssc-ha/cssc/levels/machine"
)

const (
	// clusterOpsInterval is the interval at which the machine receives the state of the cluster during an operation.
	clusterOpsInterval = time.Second
	// itemTimeout bounds the request that starts an operation on another node.
	itemTimeout = requestTries*peer.RequestTimeout + time.Second
)

// clusterOpsPart steps the machine of the cluster-wide operations and starts the operations that it orders.
type clusterOpsPart struct {
	*Feature

	// machine is nil in a cluster of one.
	machine *clusterops.Machine
	wake    levels.Instant
	// sentLocalState is the local part of the newest cluster state that the machine received, at sentAt.
	sentLocalState localState
	sentAt         levels.Instant
	// lastID is the newest result of nextNumber.
	lastID    levels.OperationID
	successor successorState
	// abortAt is the time of the next attempt of abortOrphanedShutdown, or 0.
	abortAt levels.Instant
}

// start creates the machine, with the saved plan of an earlier process.
func (c *clusterOpsPart) start() {
	if active := c.Config(); !active.ClusterOfOne() {
		plan := c.Disk.Durable().Plan
		c.machine = clusterops.New(clusterops.Options{Config: clusterOpsConfig(*active), Incarnation: c.Incarnation, Plan: plan})
	}
}

func (c *clusterOpsPart) deadline() levels.Instant {
	return min(timers.IfSet(c.wake), timers.IfSet(c.abortAt), c.refreshDeadline())
}

func (f *Feature) followClusterOps(now levels.Instant) {
	if wake := f.clusterOps.wake; wake != 0 && now >= wake {
		f.stepClusterOps(now, clusterops.Ticked{})
	}
	f.refreshClusterState(now)
	f.clusterOps.abortOrphanedShutdown(now)
}

// abortOrphanedShutdown ends the wait of a node for the others if the shutdown of all nodes has ended without it.
func (c *clusterOpsPart) abortOrphanedShutdown(now levels.Instant) {
	_, isWaiting := c.Levels.StandbyWait()
	switch {
	case !isWaiting, c.machine != nil && c.machine.HasPlan(), c.Levels.AwaitsMaster() && c.MasterStopsAll():
		c.abortAt = 0
	case c.abortAt == 0 && c.Levels.AwaitsMaster():
		c.abortAt = now.Add(host.AbandonDelay)
	case now >= c.abortAt:
		c.abortAt = now.Add(clusterOpsInterval) // the request is refused while the boot log cannot be written
		c.Push(machine.AbortRequested{Sequence: levels.Shut})
	}
}

func (f *Feature) configureClusterOps() {
	f.stepClusterOps(f.Clock(), clusterops.Configured{Config: clusterOpsConfig(*f.Config())})
}

// refreshDeadline is the time at which the machine receives the state of the cluster even if nothing has changed.
func (c *clusterOpsPart) refreshDeadline() levels.Instant {
	return timers.If(c.wake != 0, c.sentAt.Add(clusterOpsInterval))
}

func clusterOpsConfig(c config.Config) clusterops.Config {
	return clusterops.Config{
		Self: c.Levels.Node, Hold: c.Mastership.TwoNode != "", Limits: clusterops.DefaultLimits(c.Shutdown.Timeout),
	}
}

// requestPermit requests a permit for an operation, unless this node would refuse the operation.
func (f *Feature) requestPermit(now levels.Instant, next queuedEvent, request machine.OperationRequested) {
	next.permitRequestID = f.permits.nextID()
	try := request
	try.DryRun = true
	try.ClusterSummary = f.clusterSummary(request, next.obstacles)
	if f.Levels.Step(now, try).Err != nil {
		f.Post(next.pack()) // to be refused in its place

		return
	}
	f.permits.waiting[next.permitRequestID] = next
	if f.clusterOps.machine == nil {
		f.beginWithoutRecord(next.permitRequestID, "")

		return
	}
	f.sendClusterState(now)
	f.stepClusterOps(now, clusterops.OperationRequested{RequestID: next.permitRequestID, Request: request, Coordinator: next.coordinator})
}

// requestClusterOperation gets the permit for an operation on the whole cluster, unless that would be refused or needs none.
func (f *Feature) requestClusterOperation(now levels.Instant, next queuedEvent, request machine.OperationRequested) {
	needsPermit := !request.DryRun && !request.Cancels && !isForcedShutdownOfAll(request)
	if f.clusterOps.machine != nil && needsPermit && f.checkLastSwitchover(now, next) == nil {
		try := request
		try.DryRun = true
		f.sendClusterState(now)
		if f.stepClusterOps(now, clusterops.ClusterOperationRequested{Request: try, Survey: next.survey}).Err == nil {
			next.permitRequestID = f.permits.nextID()
			f.permits.waiting[next.permitRequestID] = next
			f.acquirePermit(next.permitRequestID, request)

			return
		}
	}
	f.startClusterOperation(now, next, request)
}

// startClusterOperation answers a request for an operation on the whole cluster.
func (f *Feature) startClusterOperation(now levels.Instant, next queuedEvent, request machine.OperationRequested) {
	var given core.Response
	if f.clusterOps.machine == nil {
		given.Err = fmt.Errorf(advice.NoClusterToOperate, request.Kind, core.ErrNoCluster)
	} else if err := cmp.Or(f.checkUnpaused(request.Kind), f.checkLastSwitchover(now, next)); err != nil && !request.Cancels {
		given.Err = fmt.Errorf("%s: %w", request.Kind, err)
	} else {
		number := f.clusterOps.nextNumber(now)
		f.sendClusterState(now)
		result := f.stepClusterOps(now, clusterops.ClusterOperationRequested{Request: request, Number: number, Survey: next.survey})
		given = core.Response{Result: machine.Result{ID: uint64(result.Number), Plan: result.Plan}, Err: result.Err}
	}
	if !errors.Is(given.Err, levels.ErrTryAgain) {
		f.responses.add(next.idempotencyKey, given)
	}
	f.Disk.AfterSave(func(error) { next.Reply(given) })
}

// checkUnpaused refuses an operation that would move roles in a pause.
func (f *Feature) checkUnpaused(kind levels.OperationKind) error {
	if !kind.MovesRoles() {
		return nil
	}

	return f.Register.Stored().RequireUnpaused(f.Election.EndedPause())
}

// checkLastSwitchover returns why the switchover at the end of a rolling reboot would be refused, as the other nodes
// report it.
func (f *Feature) checkLastSwitchover(now levels.Instant, next queuedEvent) error {
	if len(next.obstacles) == 0 {
		return nil
	}
	try := machine.OperationRequested{Kind: levels.OperationSwitchover, DryRun: true}
	if next.survey != nil && next.survey.FollowsCheck {
		try.Kind = levels.OperationShutdown
	}
	try.ClusterSummary = f.clusterSummary(try, next.obstacles)

	return f.Levels.Step(now, try).Err
}

// nextNumber returns a number for an operation that the machine of the levels does not know.
func (c *clusterOpsPart) nextNumber(now levels.Instant) levels.OperationID {
	c.lastID = max(levels.OperationID(remoteBase+int64(now)/int64(time.Second)), c.lastID+1)

	return c.lastID
}

func (f *Feature) stepClusterOps(now levels.Instant, event clusterops.Event) clusterops.Result {
	if f.clusterOps.machine == nil {
		return clusterops.Result{}
	}
	result := f.clusterOps.machine.Step(now, event)
	f.clusterOps.wake = result.Wake
	for _, action := range result.Actions {
		f.performClusterOps(action)
	}

	return result
}

// step is stepClusterOps for the result of a task.
func (f *Feature) step(event clusterops.Event) { f.stepClusterOps(f.Clock(), event) }

func (f *Feature) performClusterOps(action clusterops.Action) {
	switch action := action.(type) {
	case clusterops.BeginOperation:
		f.beginWithoutRecord(action.RequestID, action.Why)
	case clusterops.RejectOperation:
		f.rejectRequest(action.RequestID, action.Err)
	case clusterops.AcquirePermit:
		f.acquirePermit(action.RequestID, action.Request)
	case clusterops.StartItem:
		f.Disk.AfterSave(func(error) { f.startItem(action) }) // the plan must survive the reboot of this node
	case clusterops.RunUnit:
		f.Disk.AfterSave(func(error) { f.patch.run(action) })
	case clusterops.QueryReturn:
		f.queryReturn(action)
	case clusterops.PersistPlan:
		f.Disk.ChangeDurable(func(s *store.DurableState) { s.Plan = action.Plan })
	case clusterops.ReportStarted:
		f.Publisher.AddUrgent(machine.ReportOperationStarted{Operation: action.Operation})
		f.Journal.Note(eventlog.OfOperation(f.Self(), action.Operation, action.Operation.By))
	case clusterops.ReportFinished:
		f.Publisher.AddUrgent(machine.ReportOperationFinished{Operation: action.Operation})
	case clusterops.Log:
		f.Journal.Log(journal.ClusterOperation, "topic", "turn", "text", action.Text)
	}
}

// startItem starts an operation on this node, or on another one by a peer request, and then follows that one.
func (f *Feature) startItem(item clusterops.StartItem) {
	isLocal := item.Node == f.Self()
	step := f.step
	f.Tasks.Run(itemTimeout, func(ctx context.Context) tasks.Result {
		if isLocal {
			id, _, err := f.operate(ctx, item.Request, origin{coordinator: item.Node})

			return func() { step(itemReply(item.ID, operationResponse{ID: id}, busyForLock(item, err))) }
		}
		answer, err := f.requestRemote(ctx, item.Node, item.Request, true)

		return func() {
			r := item.Request
			view := levels.OperationView{Kind: r.Kind, Node: item.Node, Mode: r.Mode, By: r.By, Reason: r.Reason}
			end := func(result levels.OperationResult, reason string) {
				step(clusterops.ItemEnded{ID: item.ID, Result: result, Error: reason})
			}
			switch {
			case err != nil:
			case r.AwaitsMaster:
				f.remotes.followUntilWaiting(view, answer, end)
			default:
				f.remotes.track(view, f.followRemote(answer), func(ended levels.OperationView) {
					step(clusterops.ItemEnded{ID: item.ID, Result: ended.Result, Error: ended.Error, Failures: ended.Failures})
				})
			}
			step(itemReply(item.ID, answer, busyForLock(item, err)))
		}
	})
}

// busyForLock has a lock or an unlock repeated if another operation is in progress, which need not be the same.
func busyForLock(item clusterops.StartItem, err error) error {
	if changesLock(item.Request.Kind) && errors.Is(err, levels.ErrOperationInProgress) {
		return fmt.Errorf("%w: %s", levels.ErrTryAgain, err.Error())
	}

	return err
}

// itemReply translates the response to a StartItem. A node that is already shutting down has accepted it.
func itemReply(id clusterops.ItemRequestID, answer operationResponse, err error) clusterops.ItemReplied {
	answered := clusterops.ItemReplied{ID: id, Number: answer.ID, Incarnation: answer.Incarnation, Error: problems.Text(err)}

	switch {
	case err == nil, errors.Is(err, levels.ErrOperationInProgress):
	case errors.Is(err, levels.ErrTryAgain), errors.Is(err, levels.ErrBusy), errors.Is(err, levels.ErrUnreachable),
		errors.Is(err, context.DeadlineExceeded):
		answered.Answer = clusterops.ItemUnanswered
	case peer.IsAnswer(err), errors.Is(err, levels.ErrRefused), errors.Is(err, levels.ErrInvalid):
		answered.Answer = clusterops.ItemRejected
	default:
		answered.Answer = clusterops.ItemUnanswered
	}

	return answered
}

// operations are those on the whole cluster.
func (c *clusterOpsPart) operations() []levels.OperationView {
	if c.machine == nil {
		return nil
	}

	return c.machine.Operations()
}
