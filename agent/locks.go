package agent

import (
	"context"
	"fmt"
	"time"

	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/agent/internal/timers"
	"github.com/cssc-ha/cssc/agent/store"
	"github.com/cssc-ha/cssc/internal/agreed"
	"github.com/cssc-ha/cssc/levels"
)

const (
	// reconcileInterval is the pause after a failed attempt to bring the cluster state and this node in line.
	reconcileInterval = time.Second

	callOwnEntries = "own lock and permit"
)

// lockPart keeps this node's lock and permit in line with the cluster state, between its operations.
type lockPart struct {
	*common

	election *electionPart
	agreed   *agreedPart

	// written is the version of the entry that the newest operation has written, until that operation has ended.
	written uint64
	// isSavedAhead reports that the durable state has the result of an operation that may have failed.
	isSavedAhead bool
	// newest is the version of the newest state that this node has read or written. Its own copy may lag.
	newest uint64
	// newestTerm is the term at that time. Versions of different terms are not comparable after "cssc failover".
	newestTerm levels.Term
	// checkedAt is the time of the last batch.
	retryAt, checkedAt levels.Instant
	// behindSince is when this node, before its init, first found its copy of the state outdated, or 0.
	behindSince levels.Instant
}

func changesLock(kind levels.OperationKind) bool {
	return kind == levels.OperationDisqualify || kind == levels.OperationQualify
}

// reconcileLock runs between the operations of this node.
func (l *loop) reconcileLock(now levels.Instant) {
	l.locks.reconcile(now, l.startup.acceptsRequests && inProgress(l.view).ID == 0 && l.ownOperationText() == "")
}

func (p *lockPart) self() levels.NodeID { return p.config.Load().Levels.Node }

func (p *lockPart) local() agreed.LocalLock {
	return agreed.LocalLock{IsLocked: !p.view.Qualified, Seen: p.disk.Durable().LockVersion}
}

// noteWritten records the state in which an operation of this node has got its permit.
func (p *lockPart) noteWritten(kind levels.OperationKind, state agreed.State) {
	p.newest, p.newestTerm = state.Version, p.view.Term
	if changesLock(kind) {
		p.written = state.Locks[p.self()].Version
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
	p.disk.ChangeDurable(func(s *store.DurableState) { s.Qualified = kind == levels.OperationQualify })
	p.disk.AfterSave(func(err error) {
		if err != nil && kind == levels.OperationDisqualify {
			then(fmt.Errorf("%v: %w: a reboot would forget the lock: %s; make /var/lib/cssc writable", kind, levels.ErrRefused, err.Error()))
		} else {
			then(nil)
		}
	})
}

// isForgotten reports whether the cluster state has a lock that this node lacks before its init. It then takes no role.
func (p *lockPart) isForgotten() bool {
	isEarly := p.view.State == levels.StateJoining || p.view.State == levels.StateInitializing

	return isEarly && p.election.machine != nil && p.view.Qualified && p.agreed.stored().Locks[p.self()].Overrides(p.local())
}

// delaysInit reports whether init waits for the master's state, which may lock this node. It waits for a lease at most.
func (p *lockPart) delaysInit() bool {
	isBehind := p.election.master() != p.self() && !p.election.machine.IsCurrent()
	if p.view.State != levels.StateJoining || !isBehind && !p.isForgotten() {
		p.behindSince = 0

		return false
	}
	if p.behindSince == 0 {
		p.behindSince = p.ports.Clock()
	}

	return p.ports.Clock() < p.initDeadline()
}

func (p *lockPart) initDeadline() levels.Instant {
	return p.behindSince.Add(p.config.Load().Mastership.Lease)
}

func (p *lockPart) deadline() levels.Instant {
	now := p.checkedAt

	return min(timers.If(p.retryAt > now, p.retryAt), timers.If(p.behindSince != 0 && p.initDeadline() > now, p.initDeadline()))
}

// reconcile releases the permit of an operation that has ended, and resolves a difference between the node's lock and its entry.
// isIdle means that no operation runs or is about to begin.
func (p *lockPart) reconcile(now levels.Instant, isIdle bool) {
	if p.checkedAt = now; !isIdle {
		return
	}
	if p.written != 0 || p.isSavedAhead {
		p.saveLocal(max(p.written, p.local().Seen))
	}
	if now < p.retryAt || p.tasks.IsRunning(callOwnEntries) || !p.agreed.exists() || p.view.State.HasLeft() {
		return
	}
	state, local := p.agreed.stored(), p.local()
	entry, hasWriter := state.Locks[p.self()], p.election.master() != "" || p.config.Load().ClusterOfOne()
	switch {
	case state.Version < p.newest && p.view.Term == p.newestTerm: // the copy follows
	case entry.Overrides(local) && p.mayChangeLock(entry), hasWriter && entry.IsLocked != local.IsLocked, state.Operation.Owner == p.self():
		p.writeEntries(state.Operation, local, !hasWriter)
	case entry.Version != local.Seen && entry.IsLocked == local.IsLocked && hasWriter && p.election.machine.IsCurrent():
		p.saveLocal(entry.Version)
	}
}

func (p *lockPart) mayChangeLock(entry agreed.Lock) bool {
	return p.view.State != levels.StateInitializing || !entry.IsLocked
}

func (p *lockPart) saveLocal(seen uint64) {
	p.written, p.isSavedAhead = 0, false
	p.disk.ChangeDurable(func(s *store.DurableState) { s.Qualified, s.LockVersion = p.view.Qualified, seen })
}

// writeEntries ends the operation and publishes the lock, unless the committed entry overrides that. The node then follows the entry.
func (p *lockPart) writeEntries(ended agreed.Operation, local agreed.LocalLock, needsCaretaker bool) {
	self, write := p.self(), p.agent.updateAgreed
	if needsCaretaker {
		write = p.agent.changeAgreed
	}
	var state agreed.State
	var err error
	p.tasks.Call(tasks.Call{Name: callOwnEntries, Timeout: agreedTimeout, Then: func(error) {
		p.retryAt, p.newest, p.newestTerm = p.ports.Clock().Add(reconcileInterval), state.Version, p.view.Term
		if entry := state.Locks[self]; err == nil && entry.Overrides(p.local()) && p.local() == local {
			p.follow(entry)
		} else if err == nil {
			p.retryAt = 0
		}
	}}, func(ctx context.Context) error {
		state, err = write(ctx, func(next *agreed.State) error {
			hasEnded := ended.Owner == self && next.End(ended)
			if hasChanged := !next.Locks[self].Overrides(local) && next.SetLock(self, local.IsLocked); !hasChanged && !hasEnded {
				return agreed.ErrUnchanged
			}

			return nil
		})

		return nil
	})
}

// follow locks or unlocks this node as its entry says, which needs no permit.
func (p *lockPart) follow(entry agreed.Lock) {
	request := levels.OperationRequested{Kind: levels.OperationQualify, By: levels.ByClusterState, Reason: "this node has missed the change"}
	if entry.IsLocked {
		request.Kind, request.Force = levels.OperationDisqualify, true
	}
	p.push(request)
}
