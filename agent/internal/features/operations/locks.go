package operations

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/agent/internal/host"
	"github.com/cssc-ha/cssc/agent/internal/problems"
	"github.com/cssc-ha/cssc/agent/internal/register"
	"github.com/cssc-ha/cssc/agent/internal/timers"
	"github.com/cssc-ha/cssc/agent/store"
	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/decide/agreed"
	"github.com/cssc-ha/cssc/internal/decide/mastership"
	"github.com/cssc-ha/cssc/levels"
)

// relockDelay follows a failed attempt at a missed lock, because each one restarts the services.
const relockDelay = time.Minute

// lockPart keeps this node's lock and permit in line with the cluster state, between its operations.
type lockPart struct {
	*Feature

	// written is the version of the entry that the newest operation has written, until that operation has ended.
	written uint64
	// isSavedAhead reports that the durable state has the result of an operation that may have failed.
	isSavedAhead bool
	// newest is the version of the newest state that this node has read or written. Its own copy may lag.
	newest uint64
	// newestTerm is the term at that time. Versions of different terms are not comparable after "cssc failover".
	newestTerm levels.Term
	// wasCurrent reports that this process has had the state of a master, and has followed its entry.
	wasCurrent bool
	// hadBadDisk reports that this process has been unable to save the state.
	hadBadDisk bool
	// checkedAt is the time of the last batch.
	checkedAt levels.Instant
	writer    *register.Keeper
}

func changesLock(kind levels.OperationKind) bool {
	return kind == levels.OperationDisqualify || kind == levels.OperationQualify
}

// reconcileLock runs between the operations of this node. A forgotten lock does not wait for the end of a start, because that start
// may be waiting for the master that the lock prevents.
func (f *Feature) reconcileLock(now levels.Instant) {
	running := inProgress(f.View)
	isIdle := running.ID == 0 && f.OwnText() == ""
	if running.Kind == levels.OperationStart && f.View.State == levels.StateJoining && f.locks.isForgotten() {
		_, isRequested := f.requestedOperation()
		isIdle = !isRequested
	}
	f.locks.reconcile(now, f.Startup.AcceptsRequests && isIdle)
}

func (p *lockPart) local() agreed.LocalLock {
	return agreed.LocalLock{IsLocked: !p.View.Qualified, Seen: p.Disk.Durable().LockVersion}
}

// noteWritten records the state in which an operation of this node has got its permit.
func (p *lockPart) noteWritten(kind levels.OperationKind, state agreed.State) {
	p.newest, p.newestTerm = state.Version, p.View.Term
	if changesLock(kind) {
		p.written = state.Locks[p.Self()].Version
	}
}

// saveAhead saves the result of a lock or an unlock on this node before it begins, so that no boot forgets one that is done. An unlock
// begins in any case.
func (p *lockPart) saveAhead(kind levels.OperationKind, then func(error)) {
	if !changesLock(kind) {
		then(nil)

		return
	}
	p.isSavedAhead = true
	p.Disk.ChangeDurable(func(s *store.DurableState) {
		if s.Qualified = kind == levels.OperationQualify; s.Qualified { // or the stored entry would lock the node again
			s.LockVersion = max(s.LockVersion, p.Register.Stored().Locks[p.Self()].Version)
		}
	})
	p.Disk.AfterSave(func(err error) {
		if err != nil && kind == levels.OperationDisqualify {
			then(fmt.Errorf("%v: %w: a reboot would forget the lock: %s; make /var/lib/cssc writable", kind, levels.ErrRefused, err.Error()))
		} else {
			then(nil)
		}
	})
}

// isForgotten reports whether the cluster state has a lock that this node lacks before its init. It then takes no role.
func (p *lockPart) isForgotten() bool {
	isEarly := p.View.State == levels.StateJoining || p.View.State == levels.StateInitializing

	return isEarly && p.View.Qualified && p.Register.Stored().Locks[p.Self()].Overrides(p.local())
}

// hold keeps a node from a role if the cluster state may lock it: init waits for the master's state, and a forgotten lock counts.
func (p *lockPart) hold() (hold mastership.Hold) {
	switch {
	case p.isForgotten():
		hold.Blocks = mastership.Stand | mastership.Init
	case p.View.State == levels.StateJoining:
		if p.Election.Master() != p.Self() && !p.Election.Machine.IsCurrent() {
			hold.Blocks = mastership.Init
		}
	case p.mayHaveMissedLock():
		hold = mastership.Hold{Blocks: mastership.Stand | mastership.Promote, Keeps: mastership.KeepsMasterOrVice}
	}

	return hold
}

// mayHaveMissedLock is for a node whose init has not waited for the master's state, as with a read-only disk. One that lags with a good
// disk stays a candidate, because its master may be deaf.
func (p *lockPart) mayHaveMissedLock() bool {
	master := p.Election.Master()
	lags := p.hadBadDisk && master != "" && master != p.Self() && !p.Election.Machine.IsCurrent()

	return !p.wasCurrent && p.View.Qualified && (lags || p.Register.Stored().Locks[p.Self()].Overrides(p.local()))
}

func (p *lockPart) describe(report *host.Report) {
	isWaiting := report.State == levels.StateJoining && !report.Qualified && p.Role.IsAllowed()
	report.Found.PutIf(isWaiting, "joining", problems.Of(advice.InitWaits))
}

// deadline is the end of the delay after an attempt.
func (p *lockPart) deadline() levels.Instant {
	at := p.writer.Deadline(true)

	return timers.If(at > p.checkedAt, at)
}

// reconcile releases the permit of an operation that has ended, and resolves a difference between the node's lock and its entry.
// isIdle means that no operation runs or is about to begin.
func (p *lockPart) reconcile(now levels.Instant, isIdle bool) {
	p.hadBadDisk = p.hadBadDisk || p.Disk.VoteProblem().Kind == levels.ProblemCannotVote
	p.wasCurrent = p.wasCurrent || p.Election.Master() != "" && p.Election.Machine.IsCurrent() && !p.mayHaveMissedLock()
	if p.checkedAt = now; !isIdle {
		return
	}
	if p.written = max(p.written, p.failedEntry()); p.written != 0 || p.isSavedAhead {
		p.saveLocal(max(p.written, p.local().Seen))
	}
	if now < p.writer.Deadline(true) || !p.Register.Exists() || p.View.State.HasLeft() {
		return
	}
	state, local := p.Register.Stored(), p.local()
	entry, hasWriter := state.Locks[p.Self()], p.Election.Master() != "" || p.Config().ClusterOfOne()
	switch {
	case state.Version < p.newest && p.View.Term == p.newestTerm: // the copy follows
	case entry.Overrides(local) && p.mayChangeLock(entry), hasWriter && entry.IsLocked != local.IsLocked, state.Operation.Owner == p.Self():
		p.writeEntries(state.Operation, local, !hasWriter)
	case entry.Version != local.Seen && entry.IsLocked == local.IsLocked && hasWriter && p.Election.Machine.IsCurrent():
		p.saveLocal(entry.Version)
	}
}

// failedEntry returns the version of the entry that an earlier process has written for a lock that has failed since, or 0. The node has not
// missed that lock, and must not repeat it.
func (p *lockPart) failedEntry() uint64 {
	state := p.Register.Stored()
	entry := state.Locks[p.Self()]
	last, hasFailed := p.failedLock()
	if !hasFailed || last.By == levels.ByClusterState || state.Operation.Owner != p.Self() || !entry.Overrides(p.local()) || !entry.IsLocked {
		return 0
	}

	return entry.Version
}

// failedLock returns the newest operation, and whether that is a lock that has failed.
func (p *lockPart) failedLock() (last levels.OperationView, hasFailed bool) {
	if len(p.View.Operations) > 0 {
		last = slices.MaxFunc(p.View.Operations, func(a, b levels.OperationView) int { return cmp.Compare(a.ID, b.ID) })
	}

	return last, last.Kind == levels.OperationDisqualify && last.Result == levels.ResultFailed
}

func (p *lockPart) mayChangeLock(entry agreed.Lock) bool {
	return p.View.State != levels.StateInitializing || !entry.IsLocked
}

func (p *lockPart) saveLocal(seen uint64) {
	p.written, p.isSavedAhead = 0, false
	p.Disk.ChangeDurable(func(s *store.DurableState) { s.Qualified, s.LockVersion = p.View.Qualified, seen })
}

// writeEntries ends the operation and publishes the lock, unless the committed entry overrides that. The node then follows the entry.
func (p *lockPart) writeEntries(ended agreed.Operation, local agreed.LocalLock, needsCaretaker bool) {
	self, write := p.Self(), p.Register.Update
	if needsCaretaker {
		write = p.Register.Change
	}
	var state agreed.State
	var err error
	p.writer.Run(func(ctx context.Context) {
		state, err = write(ctx, func(next *agreed.State) error {
			hasEnded := ended.Owner == self && next.End(ended)
			if hasChanged := !next.Locks[self].Overrides(local) && next.SetLock(self, local.IsLocked); !hasChanged && !hasEnded {
				return agreed.ErrUnchanged
			}

			return nil
		})
	}, func() {
		p.writer.Delay()
		p.newest, p.newestTerm = state.Version, p.View.Term
		switch entry := state.Locks[self]; {
		case err == nil && entry.Overrides(p.local()) && p.local() == local:
			p.follow(entry)
		case err == nil:
			p.writer.Allow()
		case needsCaretaker && p.isForgotten(): // it keeps the node from a role already; now the status shows it, and an unlock ends it
			p.follow(p.Register.Stored().Locks[self])
		}
	})
}

// follow locks or unlocks this node as its entry says, which needs no permit.
func (p *lockPart) follow(entry agreed.Lock) {
	if last, hasFailed := p.failedLock(); hasFailed && entry.IsLocked && p.Clock() < last.Ended.Add(relockDelay) {
		return
	}
	request := levels.OperationRequested{Kind: levels.OperationQualify, By: levels.ByClusterState, Reason: "this node has missed the change"}
	if entry.IsLocked {
		request.Kind, request.Force = levels.OperationDisqualify, true
	}
	p.Push(request)
}
