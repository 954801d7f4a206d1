package machine

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
)

// A call that catches up keeps the promises that it has in its sequence:
//
//   - A program gets what it owes first, then all its calls of init, and then those of its role.
//   - Between programs the level decides, as in the init of a master. So a call of init follows the lower levels of promote, whose services
//     it may need, and holds only the higher ones.
//   - A call waits for a lower one whose program is restarting.
//   - A call of init waits until the master has reached the level below. This holds on the master too.
//
// A program that a promote to master has reached gets its init at once, because the promote waits for that. It then follows only the
// lower calls of init of such programs.

// unlimited is above every height.
const unlimited = 1 << 16

// initGate says which calls of init the master is ready for.
type initGate struct {
	// rank is the highest level.
	rank int
	// sparesRoles exempts the programs with callbacks for a role, as init does on a vice.
	sparesRoles bool
}

func (g initGate) holds(c *catchUp) bool {
	return c.Position.Sequence == levels.Init && c.Position.Level.Rank() > g.rank && (!g.sparesRoles || !c.MakesMaster)
}

// order is that within one program. It is above 0.
func (c *catchUp) order() int {
	if c.isOwed() {
		return 1 + c.Position.Level.Rank()
	}

	return int(c.Position.Sequence)*(levels.Last.Rank()+2) + c.Position.Level.Rank()
}

// height is the order between programs. Disqualify serves nobody, so it follows all of init.
func (c *catchUp) height() int {
	if c.Position.Sequence == levels.Disqualify {
		return levels.Last.Rank() + 1 + c.Position.Level.Rank()
	}

	return c.Position.Level.Rank()
}

// awaitedCalls returns the catch-ups, and the calls that have lost their effect because their program is restarting, the lowest first.
func (t *tracker) awaitedCalls() (calls []*catchUp) {
	for i := range t.CatchUps {
		if c := &t.CatchUps[i]; c.ID != 0 {
			calls = append(calls, c)
		}
	}
	for i := range t.Absent {
		if a := &t.Absent[i]; !a.IsOverdue && a.Failure == "" && t.hasPassed(&a.Registration, false) {
			lost := &catchUp{Registration: a.Registration}
			lost.ID = 0
			calls = append(calls, lost)
		}
	}
	slices.SortStableFunc(calls, func(a, b *catchUp) int { return cmp.Compare(a.height(), b.height()) })

	return calls
}

// holdsOthers reports whether the higher levels of other programs wait for the call. A tier that has failed holds those above it, except
// during a run, which would then never end.
func (t *tracker) holdsOthers(c *catchUp) bool {
	isTier := !t.run.exists() && (c.MakesMaster || c.Position.Sequence == levels.Promote)

	return !c.isOwed() && (isTier || t.catchUpFailure(c.Client) == "") && !t.config.isOptionalCallback(&c.Registration)
}

// reachedByPromote returns the clients with a callback at or below the level of a promote to master.
func (t *tracker) reachedByPromote() map[levels.ClientID]bool {
	if t.run.Sequence != levels.Promote || t.run.to != levels.RoleMaster {
		return nil
	}
	isReached := map[levels.ClientID]bool{}
	for i := range t.Registrations {
		r := &t.Registrations[i]
		if r.Position.Sequence == levels.Promote && r.Position.Level.Rank() <= t.run.Level.Rank() {
			isReached[r.Client] = true
		}
	}

	return isReached
}

// limits are the highest levels at which a call of init, and one of the role, may begin.
type limits struct{ init, role int }

func (l *limits) hold(c *catchUp) bool {
	if c.Position.Sequence == levels.Init {
		return c.height() > l.init
	}

	return c.height() > l.role
}

// lower makes the higher calls wait for c. next is the call that its program gets first.
func (l *limits) lower(c, next *catchUp) {
	isOfInit := c.Position.Sequence == levels.Init
	if isOfInit || next.Position.Sequence != levels.Init { // else its own init may wait for those of others
		l.init = min(l.init, c.height())
	}
	if !isOfInit || c.ID != 0 { // a client may be unable to register without the master
		l.role = min(l.role, c.height())
	}
}

// nextCalls returns the call that each client gets first.
func nextCalls(calls []*catchUp) map[levels.ClientID]*catchUp {
	next := map[levels.ClientID]*catchUp{}
	for _, c := range calls {
		if first := next[c.Client]; first == nil || c.order() < first.order() {
			next[c.Client] = c
		}
	}

	return next
}

// orderReachedInit returns whether a call of init must wait for a lower one of a program that the promote has reached.
func (t *tracker) orderReachedInit(calls []*catchUp, isReached map[levels.ClientID]bool) func(*catchUp) bool {
	lowest, exists := lists.Find(calls, func(c *catchUp) bool {
		return c.Position.Sequence == levels.Init && isReached[c.Client] && t.holdsOthers(c)
	})

	return func(c *catchUp) bool {
		return exists && c.Position.Sequence == levels.Init && c.height() > lowest.height()
	}
}

// beginCatchUps returns the registrations to call now. open are the calls in progress.
func (t *tracker) beginCatchUps(open []MasterCall, gate initGate) (due []levels.RegistrationID) {
	isBusy := map[levels.ClientID]bool{}
	for i := range open {
		if call := &open[i]; call.CatchUp {
			isBusy[call.Registration.Client] = true
		}
	}
	calls := t.awaitedCalls()
	next := nextCalls(calls)
	isReached := t.reachedByPromote()
	highest := limits{init: unlimited, role: unlimited}
	waitsForInit := t.orderReachedInit(calls, isReached)
	for _, c := range calls {
		isUrgent := c.isOwed() || c.Position.Sequence == levels.Init && isReached[c.Client]
		if !isUrgent && highest.hold(c) {
			continue
		}
		c.IsGated = !isUrgent && gate.holds(c)
		if c.IsGated {
			c.Failure = "" // it has failed for want of a master, which says nothing about this node
		}
		if c.height() < max(highest.init, highest.role) && t.holdsOthers(c) {
			highest.lower(c, next[c.Client])
		}
		isDelayed := c.IsGated || c.RetryAt != 0 || t.Registering[c.Client] != 0 || isBusy[c.Client] || t.awaitsEnd(&c.Registration)
		if c.ID != 0 && c.order() == next[c.Client].order() && !isDelayed && !waitsForInit(c) {
			c.Attempts++
			due = append(due, c.ID)
		}
	}

	return due
}

// mayCatchUp reports whether there are calls to catch up, and a role for them.
func (t *tracker) mayCatchUp() bool {
	return len(t.CatchUps) > 0 && (!t.run.exists() && t.nodeState == levels.StateUp || t.run.startsServices() && !t.run.isCancelling)
}

// restartWaitEnd returns until when the run waits for a lower level that is restarting, or 0. A program may crash again and again.
func (t *tracker) restartWaitEnd() levels.Instant {
	if end := t.run.started.Add(t.config.RegistrationTimeout); t.run.startsServices() && len(t.Absent) > 0 && t.now < end {
		return end
	}

	return 0
}

// catchUpReason says for which component the next stage of init or promote waits, or returns "".
func (t *tracker) catchUpReason() string {
	if !t.run.startsServices() {
		return ""
	}
	for _, c := range t.awaitedCalls() {
		switch {
		case c.height() >= t.run.Level.Rank() || !t.holdsOthers(c):
		case c.ID != 0:
			return fmt.Sprintf("component %s is catching up", c.Component)
		case c.Position.Sequence == t.run.Sequence && t.restartWaitEnd() != 0:
			return fmt.Sprintf("component %s is restarting", c.Component)
		}
	}

	return ""
}
