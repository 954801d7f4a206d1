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
	"github.com/cssc-ha/cssc/internal/decide/nodelock"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// relockDelay follows a failed attempt at a missed lock, because each one restarts the services.
const relockDelay = time.Minute

// lockPart keeps this node's lock and permit in line with the cluster state, between its operations.
type lockPart struct {
	*Feature

	// written is the version of the entry that this node has written last, until it is saved as obeyed.
	written uint64
	// isSavedAhead reports that the durable state has the result of an operation that may have failed.
	isSavedAhead bool
	// newest is the version of the newest state that this node has read or written. Its own copy may lag.
	newest uint64
	// newestTerm is the term at that time. Versions of different terms are not comparable after "cssc failover".
	newestTerm levels.Term
	// wasCurrent reports that this process has had the state of a master, and has followed its entry.
	wasCurrent bool
	// checkedAt is the time of the last batch.
	checkedAt levels.Instant
	writer    *register.Keeper
}

func changesLock(kind levels.OperationKind) bool {
	return kind == levels.OperationDisqualify || kind == levels.OperationQualify
}

// reconcileLock runs between the operations of this node. A lock that the node has forgotten is restored even during a start. That start
// may be waiting for a master, which this node cannot become, so the start would never end.
func (f *Feature) reconcileLock(now levels.Instant) {
	running := inProgress(f.View)
	isIdle := running.ID == 0 && f.OwnText() == ""
	if running.Kind == levels.OperationStart && f.View.State == levels.StateJoining && f.locks.facts().IsForgotten() {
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
	p.newest = state.Version
	p.newestTerm = p.View.Term
	if changesLock(kind) {
		p.written = state.Locks[p.Self()].Version
	}
}

// saveAhead saves the result of a lock or an unlock on this node before it begins, so that a reboot cannot undo it. If the save fails, a
// lock is refused. An unlock still begins, because the cluster may need this node.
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

func (p *lockPart) facts() nodelock.Facts {
	state := p.Register.Stored()
	master := p.Election.Master()
	facts := nodelock.Facts{
		State: p.View.State, Local: p.local(), Entry: state.Locks[p.Self()], HasPermit: state.Operation.Owner == p.Self(),
		IsMaster: master == p.Self(), HasWriter: master != "" || p.Config().ClusterOfOne(),
		IsCurrent: p.Election.Machine.IsCurrent(), WasCurrent: p.wasCurrent,
	}
	if !facts.IsCurrent {
		seen := p.Election.Machine.Summary()
		facts.LagsBehindMaster = slices.ContainsFunc(seen.Peers, func(other election.PeerView) bool {
			return levels.NodeID(other.Node) == master && other.Stamp.Compare(seen.Stamp) > 0 && !other.Stamp.IsSameWrite(seen.Stamp)
		})
		facts.ReachesMaster = p.GossipState(master).Alive // a deaf master still sends renewals, but answers no probe of gossip
	}

	return facts
}

func (p *lockPart) hold() mastership.Hold { return p.facts().Hold() }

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
	p.wasCurrent = p.wasCurrent || p.Election.Master() != "" && p.Election.Machine.IsCurrent() && !p.facts().MayHaveMissedLock()
	p.checkedAt = now
	if !isIdle {
		return
	}
	if p.written = max(p.written, p.failedEntry()); p.written != 0 || p.isSavedAhead {
		p.saveLocal(max(p.written, p.local().Seen))
	}
	if now < p.writer.Deadline(true) || !p.Register.Exists() || p.View.State.HasLeft() {
		return
	}
	state := p.Register.Stored()
	facts := p.facts()
	if state.Version < p.newest && p.View.Term == p.newestTerm { // the copy lacks this node's last write, and would seem to contradict it
		return
	}
	switch facts.Next() {
	case nodelock.Exchange:
		p.writeEntries(state.Operation, facts.Local, !facts.HasWriter)
	case nodelock.SaveVersion:
		p.saveLocal(facts.Entry.Version)
	case nodelock.Wait:
	}
}

// failedEntry returns the version of an entry that an earlier agent process wrote for a lock that then failed, or 0. Such an entry looks
// like a missed lock. Obeying it would lock the node after the operator was told that the lock has failed.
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

func (p *lockPart) saveLocal(seen uint64) {
	p.written = 0
	p.isSavedAhead = false
	p.Disk.ChangeDurable(func(s *store.DurableState) {
		s.Qualified = p.View.Qualified
		s.LockVersion = seen
	})
}

// writeEntries ends the operation and publishes the lock, unless the committed entry overrides that. The node then follows the entry.
func (p *lockPart) writeEntries(ended agreed.Operation, local agreed.LocalLock, needsCaretaker bool) {
	self := p.Self()
	write := p.Register.Update
	if needsCaretaker {
		write = p.Register.Change
	}
	var state agreed.State
	var err error
	var hasChanged bool
	p.writer.Run(func(ctx context.Context) {
		state, err = write(ctx, func(next *agreed.State) error {
			hasEnded := ended.Owner == self && next.End(ended)
			if hasChanged = !next.Locks[self].Overrides(local) && next.SetLock(self, local.IsLocked); !hasChanged && !hasEnded {
				return agreed.ErrUnchanged
			}

			return nil
		})
	}, func() {
		p.writer.Delay()
		p.newest = state.Version
		p.newestTerm = p.View.Term
		switch entry := state.Locks[self]; {
		case err == nil && entry.Overrides(p.local()) && p.local() == local:
			p.follow(entry)
		case err == nil:
			p.writer.Allow()
			if hasChanged { // an operation may have overtaken the write, and must not take it for a missed change
				p.written = max(p.written, entry.Version)
			}
		case needsCaretaker && p.facts().IsForgotten():
			// The stored lock already keeps the node from a role. Obeying it lets the status show why, and lets an unlock end it.
			p.follow(p.Register.Stored().Locks[self])
		}
	})
}

// follow locks or unlocks this node as its entry says, which needs no permit.
func (p *lockPart) follow(entry agreed.Lock) {
	if last, hasFailed := p.failedLock(); hasFailed && entry.IsLocked && p.Clock() < last.Ended.Add(relockDelay) {
		return
	}
	request := machine.OperationRequested{Kind: levels.OperationQualify, By: levels.ByClusterState, Reason: "this node has missed the change"}
	if entry.IsLocked {
		request.Kind = levels.OperationDisqualify
		request.Force = true
	}
	p.Push(request)
}
