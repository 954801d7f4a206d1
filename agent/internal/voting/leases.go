package voting

import (
	"errors"
	"fmt"
	"time"

	"github.com/cssc-ha/cssc/agent/internal/journal"
	"github.com/cssc-ha/cssc/agent/lease"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// Record is agent.LeaseRecord.
type Record interface {
	// Last returns the newest record. An earlier process may have written it.
	Last() (lease.Record, error)
	// Write replaces the record. It neither fails nor blocks.
	Write(record lease.Record)
}

// Records hold the leases outside this process. Each can be nil.
type Records struct{ Master, Vice, FenceRight Record }

// PreviousLease is the lease of an earlier process of the agent in this boot.
func (e *Election) PreviousLease(vote *election.State, isRestored bool) election.Lease {
	c := e.Config()
	alone := c.ClusterOfOne() && (vote == nil || len(vote.Record.Voters) < 2) // others may have elected a master since
	switch {
	case alone && isRestored && e.View.Master == c.Levels.Node:
		return election.Lease{Term: election.Term(e.View.Term), Until: election.Forever}
	case alone:
		return election.Lease{}
	}

	return e.savedLease(e.records.Master)
}

// PreviousAttendance is the election's AttendedUntil that an earlier process has recorded with the lease of PreviousLease, or 0.
func (e *Election) PreviousAttendance() election.Instant {
	if e.savedLease(e.records.Master).Until != election.Forever {
		return 0
	}
	record, _ := e.records.Master.Last() // savedLease has just read it

	return election.Instant(record.KillAt)
}

// savedLease is the lease that a record of this boot contains, or zero.
func (e *Election) savedLease(from Record) election.Lease {
	if from == nil {
		return election.Lease{}
	}
	record, err := from.Last()
	switch {
	case errors.Is(err, lease.ErrNone):
	case err != nil:
		e.Journal.Log(journal.StateDamaged, "file", "the lease record", "error", err.Error())
	case record.Held && record.Boot == lease.BootOf(e.Incarnation):
		return election.Lease{Term: election.Term(record.Term), From: election.Instant(record.From), Until: election.Instant(record.Until)}
	}

	return election.Lease{}
}

// recordLease writes the lease for the guard. A lost lease ends at once, and stays in the record until none of its units run.
func (e *Election) recordLease() {
	if e.records.Master == nil {
		return
	}
	held := e.Machine.Lease()
	c := e.Config()
	next := lease.Record{Boot: lease.BootOf(e.Incarnation), SelfFence: c.Mastership.SelfFence == "reboot", Until: int64(c.Mastership.Lease)}
	switch {
	case held.Term != 0:
		next.Held = true
		next.Term = uint64(held.Term)
		next.From = int64(held.From)
		next.Until = int64(held.Until)
		next.KillAt = int64(e.Machine.AttendedUntil())
		if held.Until != election.Forever {
			next.KillAt = int64(held.Until) - int64(e.Machine.KillMargin())/2
		}
	case e.serving:
		if last, err := e.records.Master.Last(); err == nil && last.Held && last.KillAt > int64(e.Now) {
			last.KillAt = int64(e.Now)
			last.Until = int64(e.Now)
			e.records.Master.Write(last)
		}

		return
	}
	writeIfNew(e.records.Master, next)
}

// recordOtherLease writes the lease of the vice or the fence right, for cssc-address and the next agent.
func (e *Election) recordOtherLease(to Record, held election.Lease, killAt election.Instant) {
	if to == nil {
		return
	}
	next := lease.Record{Boot: lease.BootOf(e.Incarnation)}
	if held.Term != 0 {
		next.Held = true
		next.Term = uint64(held.Term)
		next.From = int64(held.From)
		next.Until = int64(held.Until)
		next.KillAt = int64(killAt)
	}
	writeIfNew(to, next)
}

// RecordExit tells the guard when to stop the services if no agent returns. No step may follow. As with the kill, the guard acts half a
// kill margin later than an agent, so that one which is just in time can take the order back.
func (e *Election) RecordExit() {
	if e.Machine == nil || e.records.Master == nil {
		return
	}
	record, err := e.records.Master.Last()
	if exit := e.Machine.Exit(record.SelfFence || e.Config().Mastership.Watchdog != ""); err == nil && exit.StopAt != 0 {
		record.StopAt = int64(exit.StopAt.Add(e.Machine.KillMargin() / 2))
		record.MayOutlast = exit.MayOutlast
		e.records.Master.Write(record)
	}
}

// IsLate reports whether the guard may have begun the stop that an earlier process has ordered with RecordExit.
func (e *Election) IsLate() bool {
	if e.savedLease(e.records.Master).Term == 0 {
		return false
	}
	record, _ := e.records.Master.Last() // savedLease has just read it

	return record.StopAt != 0 && int64(e.ReadClock().Add(e.Config().Mastership.KillMargin/2)) >= record.StopAt
}

func writeIfNew(record Record, next lease.Record) {
	last, err := record.Last()
	last.Seq = 0
	last.PID = 0
	if err != nil || last != next {
		record.Write(next)
	}
}

// recordActiveLease publishes the lease for CheckLease, before the disk and before any message that returns it.
func (e *Election) recordActiveLease() {
	held := e.Machine.Lease()
	if last := e.active.Load(); last == nil || *last != held {
		e.active.Store(&held)
	}
}

// RequireLease checks the lease against the clock right before an action that only a master may do. The levels receive
// the loss of the lease before the error, because the end of a mastership goes to the front of the queue.
func (e *Election) RequireLease(masterOnly bool, what string) error {
	if masterOnly && !e.Machine.MayAct(e.LeaseClock()) {
		return fmt.Errorf("%s: the lease has run out", what)
	}

	return nil
}

// CheckLease is agent.Agent.CheckLease. It is safe for concurrent use.
func (e *Election) CheckLease(term levels.Term) (remains time.Duration, held bool) {
	first := e.active.Load()
	now := e.LeaseClock()
	second := e.active.Load()
	if first == nil || second == nil || !first.Valid(now) || levels.Term(first.Term) != term || second.Term != first.Term {
		return 0, false
	}
	if first.Until == election.Forever {
		return election.Endless, true
	}

	return first.Until.Sub(now), true
}
