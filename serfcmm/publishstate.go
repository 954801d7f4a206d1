package serfcmm

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/levels"
)

// publishState publishes the newest gossip state. SetTags waits until another node has received it, which
// may take a second. States that are replaced meanwhile are skipped. In a large cluster, short changes are
// combined as well.
func (n *Node) publishState(ctx context.Context, s *session) {
	var pacer publishPacer
	for {
		select {
		case <-n.stateChanged:
		case <-ctx.Done():
			return
		}
		timing := timingFor(len(n.table.Load().peers))
		async.Sleep(ctx, timing.stateDelay)
		state := n.ownState()
		if state == s.publishedState {
			continue
		}
		tags, err := tagsOf(state, n.options.Origin)
		if err == nil {
			err = s.serf.SetTags(tags)
			n.notifyChanged()
		}
		if errors.Is(err, ErrTooLarge) {
			n.log.to.LogAttrs(ctx, slog.LevelWarn, "the node's gossip state was not published", slog.Any("cause", err))
		}
		s.publishedState = state
		async.Sleep(ctx, pacer.delayAfter(time.Now(), timing.stateInterval))
	}
}

// publishPacer limits the rate of published states. After a pause of two intervals, two states may follow
// each other at once, such as the start and the end of a lock.
type publishPacer struct {
	due time.Time // time of the next state at the average rate
}

// delayAfter returns the delay after a state that is published now.
func (p *publishPacer) delayAfter(now time.Time, each time.Duration) time.Duration {
	if p.due.Before(now) {
		p.due = now
	}
	p.due = p.due.Add(each)

	return p.due.Sub(now) - each
}

// leaveGossip leaves the cluster after publishState has ended. It also publishes the state leaving, because
// other nodes accept a leave only together with that state.
func (n *Node) leaveGossip(ctx context.Context, s *session) {
	state := *n.state.Load()
	state.Left = true
	if !state.State.HasLeft() {
		state.State = levels.StateLeaving
	}
	var last sync.WaitGroup
	if tags, err := tagsOf(state, n.options.Origin); err == nil {
		last.Go(func() { _ = s.serf.SetTags(tags) }) // an error only means that no node has confirmed it
	}
	left := make(chan struct{})
	last.Go(func() { s.repeatNews(left) })
	if err := s.serf.Leave(); err != nil {
		n.log.to.WarnContext(ctx, "leaving the cluster failed; the other nodes may report this node as lost", "cause", err)
	}
	close(left)
	last.Wait()
}
