package disk

import (
	"github.com/cssc-ha/cssc/agent/internal/timers"
	"github.com/cssc-ha/cssc/levels"
)

// gauge is an optional extension of Store.
type gauge interface {
	IsRunFull() bool
	SetReserve(isHeld bool)
}

// runSpace is the space in /run on a node of a cluster. A standby holds a reserve there, so that it can take over when the rest is full.
type runSpace struct {
	// isFull is measured again at measureAt. An idle node writes nothing that would show it.
	isFull    bool
	measureAt levels.Instant
	isMaster  bool
}

// MeasureDeadline is the time of the next MeasureRun.
func (d *State) MeasureDeadline() levels.Instant {
	return timers.If(d.health.saveLimit != 0, d.space.measureAt)
}

// MeasureWake lets MeasureRun wait for a pass that happens anyway.
func (d *State) MeasureWake() levels.Instant {
	return timers.If(d.health.saveLimit != 0, d.space.measureAt.Add(recheckInterval))
}

// MeasureRun looks at the free space of /run, which never blocks, and renews the reserve. It reports whether IsRunFull has changed.
func (d *State) MeasureRun(now levels.Instant) (hasChanged bool) {
	wasFull := d.space.isFull
	d.space.measureAt = now.Add(recheckInterval)
	if run, canMeasure := d.store.(gauge); canMeasure {
		if !d.space.isMaster {
			run.SetReserve(true)
		}
		d.space.isFull = run.IsRunFull()
	}
	d.reportSpace()

	return d.space.isFull != wasFull
}

// SetMaster frees the reserve for the units of a new master.
func (d *State) SetMaster(isMaster bool) {
	if isMaster == d.space.isMaster {
		return
	}
	if run, hasReserve := d.store.(gauge); hasReserve && isMaster {
		run.SetReserve(false)
	}
	d.space.isMaster = isMaster
	d.reportSpace()
}

// reportSpace speaks only for a master. A standby has a failing check instead.
func (d *State) reportSpace() {
	d.problems.SetIf(d.space.isMaster && d.IsRunFull(), "space", levels.ProblemStateUnwritable,
		"/run is full, so services may not start again; free some space")
}

// IsRunFull reports whether /run is full on a node of a cluster.
func (d *State) IsRunFull() bool { return d.health.saveLimit != 0 && d.space.isFull }
