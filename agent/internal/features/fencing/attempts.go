package fencing

import (
	"context"
	"time"

	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/agent/internal/timers"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

const (
	// powerQueryTimeout bounds the question whether a node has power.
	powerQueryTimeout = 8 * time.Second
	// lateOffTime is how long a power-off that was not confirmed may still arrive. lateOffDelay outlasts the pause between two attempts.
	lateOffTime  = time.Minute
	lateOffDelay = 6 * time.Second
)

// attemptPart performs the power-offs that the election decides, and switches each node on again that one of them has left off.
type attemptPart struct {
	*Feature

	// attempt is the power-off that cancel ends. lastErr is the result of the last one.
	attempt election.Attempt
	cancel  func()
	lastErr error
	// doubted may be off by an attempt that was not confirmed. It is switched on if it is silent between checkAt and doubtedUntil.
	doubted               levels.NodeID
	checkAt, doubtedUntil levels.Instant
}

func (p *attemptPart) deadline() levels.Instant {
	return timers.If(p.doubted != "" && p.attempt.ID == 0, p.checkAt)
}

func (p *attemptPart) follow(now levels.Instant) {
	if next := p.Election.Machine.Attempt(); next != p.attempt {
		if p.cancel != nil {
			p.cancel()
		}
		p.attempt = next
		p.cancel = nil
		if next.OnlyIfOff {
			p.askFirst(next)
		} else if next.ID != 0 {
			p.begin(next)
		}
	}
	if now < p.deadline() {
		return
	}
	p.checkAt = now.Add(time.Second)
	switch {
	case now >= p.doubtedUntil:
		p.doubted = ""
	case !p.Roster.IsHeard(p.doubted) && !p.isKnownToRun(p.doubted):
		p.fence.restorePower(p.doubted, "a power-off that was not confirmed may have hit it")
		p.doubted = ""
	}
}

// isKnownToRun covers the nodes that send this one no messages, because both follow a third.
func (p *attemptPart) isKnownToRun(node levels.NodeID) bool {
	return p.Roster.Cluster().Find(node).Answers()
}

// askFirst goes on only if the node is off already.
func (p *attemptPart) askFirst(attempt election.Attempt) {
	ask := p.fence.askPower(levels.NodeID(attempt.Node))
	p.Tasks.Run(powerQueryTimeout, func(ctx context.Context) tasks.Result {
		state := ask(ctx)

		return func() {
			switch {
			case p.Election.Machine.Attempt() != attempt:
			case state == levels.FenceOff && !attempt.IsQuestion:
				p.begin(attempt)
			default:
				_ = p.Election.Step(election.AttemptEnded{Attempt: attempt, IsConfirmed: state == levels.FenceOff})
			}
		}
	})
}

func (p *attemptPart) begin(attempt election.Attempt) {
	node := levels.NodeID(attempt.Node)
	stop := p.PowerOff(node, attempt.Cause, func(err error) {
		p.cancel = nil
		p.lastErr = err
		p.doubted = ""
		_ = p.Election.Step(election.AttemptEnded{Attempt: attempt, IsConfirmed: err == nil})
		if err == nil {
			p.fence.restorePower(node, "it is retired")
		} else {
			p.doubt(node)
		}
	})
	p.cancel = func() {
		stop()
		p.doubt(node)
	}
}

func (p *attemptPart) doubt(node levels.NodeID) {
	now := p.Clock()
	p.doubted = node
	p.checkAt = now.Add(lateOffDelay)
	p.doubtedUntil = now.Add(lateOffTime)
}

// noteEvent leaves a node off that an operator has declared to be so.
func (p *attemptPart) noteEvent(event election.Event, err error) bool {
	if _, isStatement := event.(election.FencingConfirmed); isStatement && err == nil {
		p.doubted = ""
	}

	return p.Election.Machine.Attempt() != p.attempt
}
