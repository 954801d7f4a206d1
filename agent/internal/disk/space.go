package disk

import (
	"context"
	"sync/atomic"

	"github.com/cssc-ha/cssc/agent/internal/timers"
	"github.com/cssc-ha/cssc/levels"
)

// runSpace is the space in /run. A standby holds a reserve there, so that it can take over when the rest is full.
type runSpace struct {
	// isFull is measured again at measureAt. An idle node writes nothing that would show it.
	isFull    bool
	measureAt levels.Instant
	isMaster  bool
}

// stateSpace is the space in /var/lib/cssc. A task measures it, because a disk may block, and leaves its result without waking the loop.
type stateSpace struct {
	isMeasuring, isFull atomic.Bool
	isReported          bool
}

// MeasureDeadline is the time of the next Measure.
func (d *State) MeasureDeadline() levels.Instant { return d.space.measureAt }

// MeasureWake lets Measure wait for a pass that happens anyway. A cluster of one wakes up for it only to see a shortage end.
func (d *State) MeasureWake() levels.Instant {
	return timers.If(d.health.saveLimit != 0 || d.space.isFull || d.stateSpace.isReported, d.space.measureAt.Add(recheckInterval))
}

// Measure reports whether /run or /var has become full, or has room again.
func (d *State) Measure(now levels.Instant) (hasChanged bool) {
	hasChanged = d.measureState()

	return d.measureRun(now) || hasChanged
}

// measureState reports the last measurement of /var/lib/cssc, and begins the next one.
func (d *State) measureState() (hasChanged bool) {
	s := &d.stateSpace
	isFull := s.isFull.Load()
	hasChanged = isFull != s.isReported
	s.isReported = isFull
	d.problems.SetIf(isFull, "state space", levels.ProblemStateUnwritable,
		"/var/lib/cssc is full, so the agent may be unable to save its state; free some space")
	if s.isMeasuring.CompareAndSwap(false, true) {
		d.tasks.Go(func(context.Context) {
			s.isFull.Store(d.store.IsStateFull())
			s.isMeasuring.Store(false)
		})
	}

	return hasChanged
}

// measureRun looks at the free space of /run, which never blocks, and renews the reserve. It reports whether IsRunFull has changed.
func (d *State) measureRun(now levels.Instant) (hasChanged bool) {
	wasFull := d.space.isFull
	d.space.measureAt = now.Add(recheckInterval)
	if !d.space.isMaster && d.health.saveLimit != 0 {
		d.store.SetReserve(true)
	}
	d.space.isFull = d.store.IsRunFull()
	d.reportSpace()

	return d.space.isFull != wasFull
}

// SetMaster frees the reserve for the units of a new master.
func (d *State) SetMaster(isMaster bool) {
	if isMaster == d.space.isMaster {
		return
	}
	if isMaster {
		d.store.SetReserve(false)
	}
	d.space.isMaster = isMaster
	d.reportSpace()
}

// reportSpace speaks only for a master. A standby has a failing check instead.
func (d *State) reportSpace() {
	d.problems.SetIf(d.space.isMaster && d.space.isFull, "space", levels.ProblemStateUnwritable,
		"/run is full, so services may not start again; free some space")
}

// IsRunFull reports whether /run is full on a node of a cluster.
func (d *State) IsRunFull() bool { return d.health.saveLimit != 0 && d.space.isFull }
