package timers

import (
	"sync"
	"time"

	"github.com/cssc-ha/cssc/agent/lease"
	"github.com/cssc-ha/cssc/levels"
)

// alarm wakes the event loop at a time.
type alarm struct {
	// Expired receives at the time of WakeAt, and may receive too early. It has capacity 1 and is never closed.
	Expired <-chan struct{}
	WakeAt  func(at levels.Instant)
	Stop    func()
}

// newAlarm prefers the timer of the kernel, which counts the time in suspend like the clock does. Go's timers do not.
func newAlarm(kernel *lease.Timer, clock func() levels.Instant) *alarm {
	expired := make(chan struct{}, 1)
	notify := func() {
		select {
		case expired <- struct{}{}:
		default:
		}
	}
	if kernel == nil {
		after := time.AfterFunc(time.Hour, notify)

		return &alarm{expired, func(at levels.Instant) { after.Reset(max(0, at.Sub(clock()))) }, func() { after.Stop() }}
	}
	var waiting sync.WaitGroup
	waiting.Go(func() {
		for kernel.Expired() {
			notify()
		}
	})

	return &alarm{expired, func(at levels.Instant) { kernel.Set(int64(at)) }, func() {
		kernel.Interrupt()
		waiting.Wait()
		kernel.Close()
	}}
}
