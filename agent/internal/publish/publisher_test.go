package publish

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
)

func newTestPublisher() *Publisher {
	return New(Ports{Config: new(atomic.Pointer[config.Config]), Stale: new(atomic.Bool)})
}

// TestBatchWithoutEventsIsPublishedSoon checks that a change without an event, such as a new problem, is published
// without waiting for the next event.
func TestBatchWithoutEventsIsPublishedSoon(t *testing.T) {
	p := newTestPublisher()
	p.ports.Config.Store(&config.Config{})
	p.publishedAt = 1
	p.Update(2, nil)
	if !p.ports.Stale.Load() {
		t.Error("the status counts as fresh although nothing was published")
	}
}

// TestGossipPublishIntervalGrowsWithNodeTable checks the time of the next publication after an event, after gossip, and
// without either.
func TestGossipPublishIntervalGrowsWithNodeTable(t *testing.T) {
	for nodes, want := range map[int]time.Duration{3: 28 * time.Millisecond, 303: 328 * time.Millisecond, 1000: gossipPublishInterval} {
		p := newTestPublisher()
		p.publishedAt, p.changedAt, p.gossipUnpublished = 1, 1, true
		p.ports.Config.Store(&config.Config{Nodes: make([]config.Node, nodes)})
		if got := p.Deadline().Sub(1); got != want {
			t.Errorf("%d nodes: due after %v, want %v", nodes, got, want)
		}
		p.gossipUnpublished = false
		idle := max(idleInterval, time.Duration(nodes)*10*time.Millisecond)
		if got := p.Deadline().Sub(1); got != idle {
			t.Errorf("%d nodes, nothing happened: due after %v, want %v", nodes, got, idle)
		}
		p.changedAt = p.publishedAt.Add(-calmAfter)
		if got := p.Deadline().Sub(1); got != min(5*idle, longestCalm) {
			t.Errorf("%d nodes, nothing happened for long: due after %v, want %v", nodes, got, min(5*idle, longestCalm))
		}
		p.eventsUnpublished, p.gossipUnpublished = true, true
		if got := p.Deadline().Sub(1); got != publishInterval {
			t.Errorf("%d nodes, an event: due after %v, want %v", nodes, got, publishInterval)
		}
	}
}
