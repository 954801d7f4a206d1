package groups

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/cssc-ha/cssc/agent/clusterview"
	"github.com/cssc-ha/cssc/agent/internal/core"
	"github.com/cssc-ha/cssc/agent/internal/host"
	"github.com/cssc-ha/cssc/agent/internal/problems"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/agent/internal/timers"
	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/decide/grouping"
	"github.com/cssc-ha/cssc/internal/decide/mastership"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

const (
	// refusalDelay follows a request that was refused, failureDelay an operation that has failed and may have restarted services.
	refusalDelay = 250 * time.Millisecond
	failureDelay = 30 * time.Second
	// gossipDelay is the wait for that news if only the reason of a shutdown has it, which anyone can write.
	gossipDelay = 2 * time.Second
)

// follower belongs to the loop of a named group.
type follower struct {
	*host.Host

	machine grouping.Machine
	// isDue reports that a request waits for retryAt.
	isDue, isAsking bool
	retryAt         levels.Instant
	// failure is why the last attempt for this state of the machine has failed.
	failure error
	// stopFailure is grouping.Instance.Failure. broken describes the last participant that has failed in the newest operation.
	stopFailure, broken string
	stall               grouping.Stall
	// ofAll is the unforced shutdown of all nodes that this one has requested, or 0. Only the status has its result.
	ofAll levels.OperationID
	// stopsAlone reports that the last request was for a shutdown of only this node.
	wasDown, stopsAlone bool
	// listenUntil ends the wait of a former outcast for the group's master, or is 0. The record of its voters is as old as that of the
	// default group was.
	listenUntil levels.Instant
}

// wanted returns the machine as this group must see it. The removal of a group is its shutdown.
func (p *follower) wanted() grouping.Machine {
	m := *p.Family.Machine.Load()
	_, isListed := p.Wanted()
	m.HasDropped = !isListed
	if p.Facts.HasTakenOver {
		m.IsOutcast = false
		m.IsReplaced = false
	}

	return m
}

func (p *follower) observe(now levels.Instant) grouping.Instance {
	hasLeft := p.Facts.HasLeft && !p.Facts.IsLeaving
	stuck := ""
	if at, units := p.Role.StuckAt(), p.Role.StillRunning(); at != 0 && now >= at && len(units) > 0 {
		stuck = "it " + clusterview.DescribeLeftovers(units).Text
	}

	return grouping.Instance{
		State: p.View.State, IsLocked: !p.View.Qualified, Serves: p.View.Role.Leads() || p.Role.HasLeftovers(), Operation: running(p.Host),
		HasEnded: p.View.State.HasLeft() && (hasLeft || p.Role.MustStay() || p.Units.IsLeftToSystemd), WasRefused: p.failure != nil,
		IsMerging: p.Election.Target != 0, Failure: p.stopFailure, Held: p.stall.Reason(), Stuck: stuck,
	}
}

func (p *follower) hold() mastership.Hold {
	m := p.wanted()
	m.MayBeReplaced = m.MayBeReplaced || p.listenUntil != 0

	return grouping.Hold(m, grouping.Instance{State: p.View.State, IsLocked: !p.View.Qualified})
}

func (p *follower) askAt() levels.Instant { return timers.If(p.isDue && !p.isAsking, p.retryAt) }

func (p *follower) deadline() levels.Instant {
	return min(p.askAt(), timers.IfSet(p.listenUntil), timers.If(p.stall.Due()))
}

// listen counts from the time at which the group has the node table of the cluster.
func (p *follower) listen(now levels.Instant) {
	switch {
	case p.Facts.HasTakenOver:
		p.listenUntil = 0
		p.Facts.HasTakenOver = p.Family.Machine.Load().IsOutcast
	case p.machine.IsOutcast, p.listenUntil != 0 && p.Facts.AwaitsConfiguration:
		p.listenUntil = timers.Never
	case p.Election.Master() != "", now >= p.listenUntil:
		p.listenUntil = 0
	default:
		p.listenUntil = min(p.listenUntil, now.Add(2*p.Config().Mastership.Lease))
	}
}

func (p *follower) follow(now levels.Instant) {
	if next := p.wanted(); next != p.machine {
		p.machine = next
		p.retryAt = now
		p.failure = nil
		p.stopFailure = ""
		p.ofAll = 0
		if namesAll(next.Shutdown) && !next.IsOfAll {
			p.retryAt = now.Add(gossipDelay)
		}
	}
	p.listen(now)
	p.stall.Observe(now, p.View.Run)
	isDown := p.View.State == levels.StateDown
	if isDown && !p.wasDown && p.Startup.AcceptsRequests && !p.stopsAlone {
		p.retryAt = now.Add(host.AbandonDelay) // in a shutdown of all nodes, a group may stop before its machine
	}
	p.wasDown = isDown
	p.followAll(now)
	instance := p.observe(now)
	if last := p.Instance.Swap(&instance); last == nil || *last != instance {
		p.Family.Cluster.Wake()
	}
	request := grouping.Next(p.machine, instance)
	p.isDue = request.Kind != levels.OperationUnknown && p.Startup.AcceptsRequests
	if now >= p.askAt() {
		p.ask(request)
	}
}

func (p *follower) ask(request machine.OperationRequested) {
	p.isAsking = true
	p.stopsAlone = request.Kind == levels.OperationShutdown && !p.machine.IsOfAll
	asked := p.machine
	p.Tasks.Run(failureDelay, func(ctx context.Context) tasks.Result {
		id, _, err := p.Operations.StartOn(ctx, "", request)

		return func() {
			p.isAsking = false
			if asked != p.machine {
				return
			}
			p.retryAt = max(p.retryAt, p.Clock().Add(refusalDelay))
			if err == nil && request.Kind == levels.OperationClusterShutdown && !request.Force {
				p.ofAll = id
			}
			if err != nil && !errors.Is(err, levels.ErrOperationInProgress) && !errors.Is(err, levels.ErrTryAgain) {
				p.failure = err
			}
		}
	})
}

// followAll keeps the node from repeating a shutdown of all nodes that has failed elsewhere.
func (p *follower) followAll(now levels.Instant) {
	if p.ofAll == 0 || now < p.retryAt {
		return
	}
	switch op, exists := lists.Find(p.Status().Operations, func(op levels.OperationView) bool { return op.ID == p.ofAll }); {
	case exists && core.IsRunning(op):
		p.retryAt = now.Add(refusalDelay)
	case op.Result == levels.ResultFailed:
		p.ofAll = 0
		p.broken = ""
		p.noteFailure(now, &op)
	}
}

func (p *follower) noteResult(now levels.Instant, action machine.Action) {
	switch action := action.(type) {
	case machine.ReportOperationStarted:
		p.broken = ""
	case machine.ReportFailed:
		p.broken = action.Participant.Name + ": " + action.Participant.Reason
	case machine.ReportOperationFinished:
		if op := &action.Operation; op.Result == levels.ResultFailed && op.Kind != levels.OperationSwitchover {
			p.noteFailure(now, op)
		}
	default:
	}
}

func (p *follower) noteFailure(now levels.Instant, op *levels.OperationView) {
	p.failure = fmt.Errorf("%v: %s", op.Kind, op.Error)
	p.retryAt = now.Add(failureDelay)
	p.stopsAlone = false
	if op.Kind != levels.OperationStart && op.Kind != levels.OperationQualify {
		p.stopFailure = cmp.Or(p.broken, op.Error)
	}
}

func (p *follower) describe(report *host.Report) {
	report.Group = p.Group
	for _, unit := range report.NodeHealth.Units { // no member of this group shows it
		problem := problems.Of(advice.NodeUnfit, p.Self(), unit.Fault.String()).WithNode(p.Self()).WithUnit(unit.Unit)
		report.Found.PutIf(unit.Fault.Kind != "", "node's "+unit.Unit, problem)
	}
	report.Found.PutIf(p.isDue && p.failure != nil, "machine", problems.Of(advice.GroupLags, p.failure))
}
