package groups

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/agent/internal/host"
	"github.com/cssc-ha/cssc/agent/internal/problems"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/agent/internal/timers"
	"github.com/cssc-ha/cssc/internal/advice"
	"github.com/cssc-ha/cssc/internal/grouping"
	"github.com/cssc-ha/cssc/internal/mastership"
	"github.com/cssc-ha/cssc/levels"
)

const (
	// refusalDelay follows a request that was refused, failureDelay an operation that has failed and may have restarted services.
	refusalDelay = 250 * time.Millisecond
	failureDelay = 30 * time.Second
	// startDelay outlasts the time that gossip needs to show a shutdown of all nodes, in which a group may stop before its machine.
	startDelay = 10 * time.Second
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
	// stopFailure is grouping.Instance.Failure.
	stopFailure string
	stall       grouping.Stall
	wasDown     bool
	// listenUntil ends the wait of a former outcast for the group's master, or is 0. The record of its voters is as old as that of the
	// default group was.
	listenUntil levels.Instant
}

// wanted returns the machine as this group must see it. The removal of a group is its shutdown.
func (p *follower) wanted() grouping.Machine {
	m := *p.Family.Machine.Load()
	_, isListed := p.Wanted()
	if m.HasDropped = !isListed; p.Facts.HasTakenOver {
		m.IsOutcast, m.IsReplaced = false, false
	}

	return m
}

func (p *follower) observe() grouping.Instance {
	hasLeft := p.Facts.HasLeft && !p.Facts.IsLeaving

	return grouping.Instance{
		State: p.View.State, IsLocked: !p.View.Qualified, Serves: p.View.Role.Leads() || p.Role.HasLeftovers(), Operation: running(p.Host),
		HasEnded: p.View.State.HasLeft() && (hasLeft || p.Role.MustStay() || p.Units.IsLeftToSystemd), WasRefused: p.failure != nil,
		IsMerging: p.Election.Target != 0, Failure: p.stopFailure, Held: p.stall.Reason(),
	}
}

func (p *follower) hold() mastership.Hold {
	m := p.wanted()
	m.MayBeReplaced = m.MayBeReplaced || p.listenUntil != 0

	return grouping.Hold(m, grouping.Instance{State: p.View.State, IsLocked: !p.View.Qualified})
}

func (p *follower) askAt() levels.Instant { return timers.If(p.isDue && !p.isAsking, p.retryAt) }

func (p *follower) deadline() levels.Instant {
	return min(p.askAt(), timers.If(p.listenUntil != 0, p.listenUntil), timers.If(p.stall.Due()))
}

// listen counts from the time at which the group has the node table of the cluster.
func (p *follower) listen(now levels.Instant) {
	switch {
	case p.Facts.HasTakenOver:
		p.listenUntil, p.Facts.HasTakenOver = 0, p.Family.Machine.Load().IsOutcast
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
		p.machine, p.retryAt, p.failure, p.stopFailure = next, now, nil, ""
		if namesAll(next.Shutdown) && !next.IsOfAll {
			p.retryAt = now.Add(gossipDelay)
		}
	}
	p.listen(now)
	p.stall.Observe(now, p.View.Run)
	isDown := p.View.State == levels.StateDown
	if isDown && !p.wasDown && p.Startup.AcceptsRequests {
		p.retryAt = now.Add(startDelay)
	}
	p.wasDown = isDown
	instance := p.observe()
	if last := p.Instance.Swap(&instance); last == nil || *last != instance {
		p.Family.Cluster.Wake()
	}
	request := grouping.Next(p.machine, instance)
	if p.isDue = request.Kind != levels.OperationUnknown && p.Startup.AcceptsRequests; now >= p.askAt() {
		p.ask(request)
	}
}

func (p *follower) ask(request levels.OperationRequested) {
	p.isAsking = true
	machine := p.machine
	p.Tasks.Run(failureDelay, func(ctx context.Context) tasks.Result {
		_, _, err := p.Operations.StartOn(ctx, "", request)

		return func() {
			if p.isAsking = false; machine != p.machine {
				return
			}
			p.retryAt = max(p.retryAt, p.Clock().Add(refusalDelay))
			if err != nil && !errors.Is(err, levels.ErrOperationInProgress) && !errors.Is(err, levels.ErrTryAgain) {
				p.failure = err
			}
		}
	})
}

func (p *follower) noteResult(now levels.Instant, action levels.Action) {
	ended, hasEnded := action.(levels.ReportOperationFinished)
	if op := &ended.Operation; hasEnded && op.Result == levels.ResultFailed && op.Kind != levels.OperationSwitchover {
		p.failure, p.retryAt = fmt.Errorf("%v: %s", op.Kind, op.Error), now.Add(failureDelay)
		if op.Kind == levels.OperationDisqualify || op.Kind == levels.OperationShutdown {
			p.stopFailure, _, _ = strings.Cut(op.Error, "; fix the cause") // the machine's operation adds that
		}
	}
}

func (p *follower) describe(report *host.Report) {
	report.Group = p.Group
	report.Found.PutIf(p.isDue && p.failure != nil, "machine", problems.Of(advice.GroupLags, p.failure))
}
