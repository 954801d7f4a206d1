package agent

import (
	"sync"
	"time"

	"github.com/cssc-ha/cssc/agent/lease"
	"github.com/cssc-ha/cssc/levels"
)

// loopTimer wakes the event loop at a time.
type loopTimer struct {
	// due has capacity 1. It receives at the time, and may receive too early.
	due  chan struct{}
	set  func(at levels.Instant)
	stop func()
}

// newLoopTimer uses a timer of the kernel, which it then owns, or one of Go with this clock. Go also wakes its monitor
// thread at each time, which doubles the wake-ups of a master at rest.
func newLoopTimer(timer *lease.Timer, clock func() levels.Instant) *loopTimer {
	t := &loopTimer{due: make(chan struct{}, 1)}
	notify := func() {
		select {
		case t.due <- struct{}{}:
		default:
		}
	}
	if timer == nil {
		after := time.AfterFunc(time.Hour, notify)
		t.set, t.stop = func(at levels.Instant) { after.Reset(max(0, at.Sub(clock()))) }, func() { after.Stop() }

		return t
	}
	var waiting sync.WaitGroup
	waiting.Go(func() {
		for timer.Expired() {
			notify()
		}
	})
	t.set = func(at levels.Instant) { timer.Set(int64(at)) }
	t.stop = func() {
		timer.Interrupt()
		waiting.Wait()
		timer.Close()
	}

	return t
}

// rearm calculates nextWork and sets the timer.
func (l *loop) rearm(now levels.Instant) {
	next := now.Add(resyncIdle)
	consider := func(at levels.Instant, counts bool) {
		if counts && at < next {
			next = at
		}
	}
	consider(l.wake, l.wake != 0)
	consider(l.role.noMasterAt, !l.role.decided)
	consider(l.leftovers.retryAt, l.canEndLeftovers())
	consider(l.restart.deadline, l.restart.requested)
	consider(l.clusterOps.deadline(), l.clusterOps.wake != 0)
	consider(l.filesDue(), true)
	consider(l.leave.deadline, l.leave.pending != nil && !l.waitsForSystemd())
	consider(l.resyncDue(), l.startup.connected && !l.resync.running)
	consider(l.disk.retryAt, l.disk.logIncomplete || l.disk.unsaved || l.disk.unsavedVote != nil)
	consider(l.shutdown.inhibitorDeadline, l.shutdown.announced && !l.shutdown.released)
	consider(l.resync.syncAt, l.syncDue())
	consider(l.systemd.sentAt.Add(statusLineInterval), l.systemd.wanted != l.systemd.sent)
	l.nextWork = next
	l.election.readClock()
	l.setTimer(now)
}

// setTimer sets the timer to the earliest deadline.
func (l *loop) setTimer(now levels.Instant) {
	next := l.nextWork
	if l.election.deadline != 0 {
		next = min(next, l.election.due(now))
	}
	if l.agent.options.WatchdogInterval > 0 {
		next = min(next, l.watchdogAt.Add(l.agent.options.WatchdogInterval/6)) // an iteration for a renewal usually comes before
	}
	if l.publisher.stale.Load() {
		next = min(next, l.publisher.wake())
	}
	l.timer.set(next)
}
