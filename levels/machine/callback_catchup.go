package machine

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/internal/layout"
	"github.com/cssc-ha/cssc/levels/recovery"
)

// A program that registers late has missed the calls that led to the node's role: those of init, and then those of promote or disqualify.
// It gets them as calls that belong to no run, in the order that callback_order.go describes. By default those are only the calls that make
// a master; Registration.CatchUp asks for all. The others are only reported.

const (
	reasonCatchingUp = "it is catching up with the role of the node"
	reasonGated      = "it gets its init when a master has reached the level below"
)

// registrationPause is the time without a registration after which a program has made its last one.
const registrationPause = 200 * time.Millisecond

// catchUp is a missed call that has not succeeded yet.
type catchUp struct {
	levels.Registration

	// Failure is that of the last attempt. The next one follows at RetryAt.
	Failure  string         `json:"failure,omitempty"`
	Attempts int            `json:"attempts,omitempty"`
	RetryAt  levels.Instant `json:"retry_at,omitempty"`
	// IsGated means that it waits for the master.
	IsGated bool `json:"gated,omitempty"`
}

// obstacle says why the call has not succeeded, unless it only takes its time.
func (c *catchUp) obstacle() (_ levels.Outcome, reason string) {
	switch {
	case c.Failure != "":
		return levels.OutcomeFailed, c.Failure
	case c.isOwed():
		return levels.OutcomeFailed, fmt.Sprintf(advice.CallbackOwed, "is owed", levels.Demote)
	case c.IsGated:
		return levels.OutcomeWaiting, reasonGated
	default:
		return levels.OutcomeWaiting, ""
	}
}

// catchesUp reports whether a callback that has missed its level on the way to the role is called all the same.
func catchesUp(r *levels.Registration, role levels.Role) bool {
	makesMaster := role == levels.RoleMaster && (r.Position.Sequence == levels.Promote || r.MakesMaster)

	return r.CatchUp || makesMaster && !r.NoCatchUp
}

// nextRole returns the role that the node has, or to which its run leads.
func (t *tracker) nextRole() levels.Role {
	if t.run.exists() {
		return t.run.to
	}

	return t.role
}

// noteRoleCallbacks sets MakesMaster in a new registration, or in the earlier ones of its component, which then catch up.
func (t *tracker) noteRoleCallbacks(r *levels.Registration) {
	for other := range t.knownCallbacks() {
		switch {
		case other.Component != r.Component:
		case r.Position.Sequence == levels.Init && servesRole(other):
			r.MakesMaster = true
		case other.Position.Sequence == levels.Init && servesRole(r) && !other.MakesMaster:
			other.MakesMaster = true
			isMissed := func(c levels.MissedCallback) bool { return registrationKey{c.Component, c.Position} == keyOf(other) }
			if catchesUp(other, t.nextRole()) && slices.ContainsFunc(t.Missed, isMissed) {
				t.forgetMissed(keyOf(other))
				t.miss(other, advice.CallbackLate)
			}
		}
	}
}

// hasPassed reports whether the level of a new registration lies on the way to the node's present role, and will not call it.
func (t *tracker) hasPassed(r *levels.Registration, hasSucceeded bool) bool {
	run := t.run
	role := t.nextRole()
	sequence := r.Position.Sequence
	switch {
	case sequence != levels.Init && sequence != levels.Promote && sequence != levels.Disqualify, !concerns(r, t.role, role):
		return false
	case run.Sequence == sequence:
		return r.Position.Level.Rank() < run.Level.Rank() || r.Position == run.Position && hasSucceeded
	default:
		leadsToRole := sequence == levels.Promote && role.Leads() || sequence == levels.Disqualify && role == levels.RoleOffline

		return t.isReady && (sequence == levels.Init && !r.IsPrimary || leadsToRole) // one promote is all that a primary needs
	}
}

// noteLateStart handles a registration of a new process. A program registers one level at a time and in any order, so its first call waits
// until it has paused for registrationPause.
func (t *tracker) noteLateStart(r *levels.Registration, wasAbsent, isLate bool) {
	run := t.run
	targets := t.targets.LastingOf(r.Unit)
	isStartedByPromote := run.Sequence == levels.Promote && len(targets) > 0 && !slices.ContainsFunc(targets, layout.IsOfAllRoles)
	if isLate && (r.CatchUp || r.Position.Sequence != levels.Init || !isStartedByPromote) {
		t.miss(r, advice.CallbackLate)
	}
	isReplayed := catchesUp(r, t.nextRole())
	if isReplayed && (wasAbsent || isLate && !isStartedByPromote) && !slices.Contains(t.Restarted, r.Component) {
		t.Restarted = append(t.Restarted, r.Component)
	}
	mayLackLower := run.exists() && (wasAbsent || run.Position == r.Position) && run.Position != levels.Position{Sequence: levels.Init}
	if _, isRegistering := t.Registering[r.Client]; isRegistering || isReplayed && isLate || r.CatchUp && mayLackLower {
		if t.Registering == nil {
			t.Registering = map[levels.ClientID]levels.Instant{}
		}
		t.Registering[r.Client] = t.now.Add(registrationPause)
	}
}

// missPromote follows an init as master or vice, which tells its role only to the components with an init callback.
func (t *tracker) missPromote() {
	hasInit := map[string]bool{}
	for r := range t.knownCallbacks() {
		hasInit[r.Component] = hasInit[r.Component] || r.Position.Sequence == levels.Init
	}
	for r := range t.knownCallbacks() {
		if r.Position.Sequence == levels.Promote && t.role.Leads() && !hasInit[r.Component] && isTracked(r) {
			t.miss(r, advice.CallbackWithoutInit)
		}
	}
}

// retryFailed lets a program catch up a call that has failed, if it is still known.
func (t *tracker) retryFailed(r *levels.Registration, reason string) {
	isKnown := t.byKey[keyOf(r)] != 0 || t.absent(keyOf(r)) != nil
	if isKnown && isTracked(r) && !t.config.isOptionalCallback(r) {
		t.forgetMissed(keyOf(r))
		failure := fmt.Sprintf("its call failed at %v: %s", r.Position, reason)
		t.CatchUps = append(t.CatchUps, catchUp{Registration: *r, Failure: failure, RetryAt: t.now.Add(firstRetryDelay)})
	}
}

func (t *tracker) miss(r *levels.Registration, reason string) {
	leadsToRole := slices.Contains([]levels.Sequence{levels.Init, levels.Promote, levels.Disqualify}, r.Position.Sequence)
	if leadsToRole && catchesUp(r, t.nextRole()) {
		t.CatchUps = append(t.CatchUps, catchUp{Registration: *r})

		return
	}
	missed := levels.MissedCallback{Component: r.Component, Position: r.Position, Unit: r.Unit, Reason: reason}
	t.Missed = append(t.Missed, missed)
	t.emit(ReportMissed{Callback: missed})
}

func (s *callbacks) forgetMissed(key registrationKey) {
	s.dropMissed(func(other registrationKey) bool { return other == key })
}

// dropMissed leaves the debts, which outlast their process.
func (s *callbacks) dropMissed(matches func(registrationKey) bool) {
	s.Missed = slices.DeleteFunc(s.Missed, func(c levels.MissedCallback) bool { return matches(registrationKey{c.Component, c.Position}) })
	s.CatchUps = slices.DeleteFunc(s.CatchUps, func(c catchUp) bool { return !c.isOwed() && matches(keyOf(&c.Registration)) })
}

// outdateCatchUps cancels the calls for the role that a new run ends. Those of init are still due, with the next role.
func (t *tracker) outdateCatchUps(subscribers []levels.ClientID) {
	for i, c := range t.CatchUps {
		if c.Attempts > 0 && slices.Contains(subscribers, c.Client) { // one that has timed out may still be at work
			t.emit(NotifyCanceled{Clients: []levels.ClientID{c.Client}, Sequence: c.Position.Sequence, LastLevel: c.Position.Level})
		}
		t.CatchUps[i] = catchUp{Registration: c.Registration}
	}
	t.CatchUps = slices.DeleteFunc(t.CatchUps, func(c catchUp) bool { return c.IsPrimary && !c.isOwed() })
	t.dropMissed(func(key registrationKey) bool {
		return key.position.Sequence != levels.Init || t.run.Sequence == levels.Init || t.run.Sequence == levels.Shut
	})
}

// refreshCatchUps ends the delays that are over, and follows a client that has reconnected. The ID of an absent callback is 0.
func (t *tracker) refreshCatchUps() {
	maps.DeleteFunc(t.Registering, func(_ levels.ClientID, until levels.Instant) bool { return t.now >= until })
	for i := range t.CatchUps {
		c := &t.CatchUps[i]
		if c.ID = t.byKey[keyOf(&c.Registration)]; c.ID != 0 {
			c.Registration, _ = t.registration(c.ID)
		}
		if t.now >= c.RetryAt {
			c.RetryAt = 0
		}
	}
}

// forgetRestarted follows each step. Between runs, a process that has caught up has a complete role.
func (t *tracker) forgetRestarted() {
	if t.run.exists() || len(t.Restarted) == 0 {
		return
	}
	isBehind := lists.Set(t.CatchUps, func(c catchUp) string { return c.Component })
	t.Restarted = slices.DeleteFunc(t.Restarted, func(name string) bool { return !isBehind[name] })
}

// retryInit follows a promote. A call of init that has failed during it may have needed the master, so it counts only if it fails again.
func (s *callbacks) retryInit() {
	for i, c := range s.CatchUps {
		if c.Position.Sequence == levels.Init && c.Failure != "" {
			s.CatchUps[i] = catchUp{Registration: c.Registration}
		}
	}
}

// endCatchUp applies the result of a call, which has failed unless the reason is empty.
func (t *tracker) endCatchUp(call *MasterCall, reason string) {
	if !call.CatchUp {
		return
	}
	if reason == "" {
		t.CatchUps = slices.DeleteFunc(t.CatchUps, func(c catchUp) bool { return keyOf(&c.Registration) == keyOf(&call.Registration) })
	}
	for i := range t.CatchUps {
		if c := &t.CatchUps[i]; keyOf(&c.Registration) == keyOf(&call.Registration) {
			c.Failure = fmt.Sprintf("its catch-up failed at %v: %s", c.Position, reason)
			if c.isOwed() {
				c.Failure = fmt.Sprintf(advice.CallbackOwed, "has failed: "+reason, levels.Demote)
			}
			c.RetryAt = t.now.Add(recovery.Doubling(c.Attempts, firstRetryDelay, maxRetryDelay))
		}
	}
}

// isCatchUp reports whether a call of the run says so. A process that has started during a change of role may lack its data too.
func (s *callbacks) isCatchUp(r *levels.Registration, role levels.Role) bool {
	return catchesUp(r, role) && r.Position.Sequence == levels.Promote && slices.Contains(s.Restarted, r.Component)
}

// mustCatchUp reports whether the call of the running level must wait for the missed calls of its program, or for lower ones of others.
// Those can appear after the level has begun.
func (t *tracker) mustCatchUp(r *levels.Registration) bool {
	isOwn := func(c catchUp) bool { return c.Client == r.Client }

	return t.run.startsServices() && (t.Registering[r.Client] != 0 || slices.ContainsFunc(t.CatchUps, isOwn) || t.catchUpReason() != "")
}

func (s *callbacks) catchUpFailure(client levels.ClientID) string {
	for i := range s.CatchUps {
		if c := &s.CatchUps[i]; c.Failure != "" && c.Client == client {
			return c.Failure
		}
	}

	return ""
}
