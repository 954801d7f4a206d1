// Package timers derives from one table when the event loop wakes up and what it does then.
package timers

import (
	"math"
	"sync"
	"time"

	"github.com/cssc-ha/cssc/agent/lease"
	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/levels"
)

// Never is the deadline of a timer that is not set.
const Never = levels.Instant(math.MaxInt64)

// If returns at if the timer is set, and Never otherwise.
func If(isSet bool, at levels.Instant) levels.Instant {
	if isSet {
		return at
	}

	return Never
}

// IfSet returns the time, or Never if it is 0.
func IfSet(at levels.Instant) levels.Instant { return If(at != 0, at) }

// Kind relates a timer to the batches of the loop.
type Kind uint8

const (
	// BeforeBatch runs once its deadline has passed, and a batch follows.
	BeforeBatch Kind = iota
	// NoBatch runs once its deadline has passed, and causes no batch. Its deadline is read in every pass, so it must be cheap.
	NoBatch
	// AfterBatch runs after every batch and checks its own conditions. Its deadline, if it has one, causes a batch.
	AfterBatch
)

// Timer is one row of the table.
type Timer struct {
	Kind     Kind
	Deadline func() levels.Instant
	Run      func(now levels.Instant)
	// Wake replaces Deadline as the time of the wake-up. It is for work that can wait for a pass that happens anyway.
	Wake func() levels.Instant
}

// Table runs timers in the order of their rows, and wakes the loop for the earliest one. The loop owns it.
type Table struct {
	// Expired receives at the time of WakeAt, and may receive too early. It has capacity 1 and is never closed.
	Expired chan struct{}
	WakeAt  func(at levels.Instant)
	Stop    func()

	timers []Timer
	// nextBatch is the earliest wake-up that needs a batch. Only a batch changes it.
	nextBatch levels.Instant
}

// New returns a table that wakes the loop by a timer of the kernel, which it then owns. That timer counts the time in
// suspend, like the clock. If it is nil, the table uses a timer of Go.
func New(kernel *lease.Timer, clock func() levels.Instant, timers []Timer) *Table {
	t := &Table{Expired: make(chan struct{}, 1), timers: timers}
	notify := func() { async.Wake(t.Expired) }
	if kernel == nil {
		after := time.AfterFunc(time.Hour, notify)
		t.WakeAt = func(at levels.Instant) { after.Reset(max(0, at.Sub(clock()))) }
		t.Stop = func() { after.Stop() }

		return t
	}
	var waiting sync.WaitGroup
	waiting.Go(func() {
		for kernel.Expired() {
			notify()
		}
	})
	t.WakeAt = func(at levels.Instant) { kernel.Set(int64(at)) }
	t.Stop = func() {
		kernel.Interrupt()
		waiting.Wait()
		kernel.Close()
	}

	return t
}

// RunDue runs the timers whose deadline has passed, except those of kind AfterBatch. It reports whether a batch must follow.
func (t *Table) RunDue(now levels.Instant) (needsBatch bool) {
	for _, timer := range t.timers {
		if timer.Kind != AfterBatch && now >= timer.Deadline() {
			timer.Run(now)
		}
	}

	return now >= t.nextBatch
}

// RunAfterBatch runs the timers of kind AfterBatch.
func (t *Table) RunAfterBatch(now levels.Instant) {
	for _, timer := range t.timers {
		if timer.Kind == AfterBatch {
			timer.Run(now)
		}
	}
}

// ArmAfterBatch reads all deadlines and sets the wake-up, at the latest to limit.
func (t *Table) ArmAfterBatch(limit levels.Instant) {
	t.nextBatch = t.earliest(limit, true)
	t.Arm()
}

// Arm sets the wake-up after a pass without a batch.
func (t *Table) Arm() { t.WakeAt(t.earliest(t.nextBatch, false)) }

func (t *Table) earliest(next levels.Instant, needsBatch bool) levels.Instant {
	for _, timer := range t.timers {
		switch {
		case needsBatch == (timer.Kind == NoBatch):
		case timer.Wake != nil:
			next = min(next, timer.Wake())
		case timer.Deadline != nil:
			next = min(next, timer.Deadline())
		}
	}

	return next
}
