package machine

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/internal/layout"
	"github.com/cssc-ha/cssc/levels/recovery"
)

// A program that registers late has missed the calls that led to the node's role: those of init, and then those of promote or disqualify.
// With Registration.CatchUp it gets them level by level, as calls that belong to no run. Without it they are only reported.

const reasonCatchingUp = "it is catching up with the role of the node"

// registrationPause is the time without a registration after which a program has made its last one.
const registrationPause = 200 * time.Millisecond

// catchUp is a missed call that has not succeeded yet.
type catchUp struct {
	levels.Registration

	// Failure is that of the last attempt. The next one follows at RetryAt.
	Failure  string         `json:"failure,omitempty"`
	Attempts int            `json:"attempts,omitempty"`
	RetryAt  levels.Instant `json:"retry_at,omitempty"`
}

// order is above 0, and puts init before the sequence of the role.
func (c *catchUp) order() int {
	return int(c.Position.Sequence)*(levels.Last.Rank()+1) + c.Position.Level.Rank()
}

// hasPassed reports whether the level of a new registration lies on the way to the node's present role, and will not call it.
func (t *tracker) hasPassed(r *levels.Registration, hasSucceeded bool) bool {
	run := t.run
	role := t.role
	sequence := r.Position.Sequence
	if run.exists() {
		role = run.to
	}
	switch {
	case sequence != levels.Init && sequence != levels.Promote && sequence != levels.Disqualify:
		return false
	case run.Sequence == sequence:
		return r.Position.Level.Rank() < run.Level.Rank() || r.Position == run.Position && hasSucceeded
	default:
		leadsToRole := sequence == levels.Promote && role.Leads() || sequence == levels.Disqualify && role == levels.RoleOffline

		return t.isReady && (sequence == levels.Init || leadsToRole)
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
	if r.CatchUp && (wasAbsent || isLate && !isStartedByPromote) && !slices.Contains(t.Restarted, r.Component) {
		t.Restarted = append(t.Restarted, r.Component)
	}
	mayLackLower := run.exists() && (wasAbsent || run.Position == r.Position) && run.Position != levels.Position{Sequence: levels.Init}
	if _, isRegistering := t.Registering[r.Client]; isRegistering || r.CatchUp && (isLate || mayLackLower) {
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

// retryFailed lets a program catch up a call that has failed, if it has asked for that and is still known.
func (t *tracker) retryFailed(r *levels.Registration, reason string) {
	isKnown := t.byKey[keyOf(r)] != 0 || t.absent(keyOf(r)) != nil
	if r.CatchUp && isKnown && isTracked(r) && !t.config.isOptionalCallback(r) {
		t.forgetMissed(keyOf(r))
		failure := fmt.Sprintf("its call failed at %v: %s", r.Position, reason)
		t.CatchUps = append(t.CatchUps, catchUp{Registration: *r, Failure: failure, RetryAt: t.now.Add(firstRetryDelay)})
	}
}

func (t *tracker) miss(r *levels.Registration, reason string) {
	if r.CatchUp && slices.Contains([]levels.Sequence{levels.Init, levels.Promote, levels.Disqualify}, r.Position.Sequence) {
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

func (s *callbacks) dropMissed(matches func(registrationKey) bool) {
	s.Missed = slices.DeleteFunc(s.Missed, func(c levels.MissedCallback) bool { return matches(registrationKey{c.Component, c.Position}) })
	s.CatchUps = slices.DeleteFunc(s.CatchUps, func(c catchUp) bool { return matches(keyOf(&c.Registration)) })
}

// outdateCatchUps cancels the calls for the role that a new run ends. Those of init are still due, with the next role.
func (t *tracker) outdateCatchUps(subscribers []levels.ClientID) {
	for i, c := range t.CatchUps {
		if c.Attempts > 0 && slices.Contains(subscribers, c.Client) { // one that has timed out may still be at work
			t.emit(NotifyCanceled{Clients: []levels.ClientID{c.Client}, Sequence: c.Position.Sequence, LastLevel: c.Position.Level})
		}
		t.CatchUps[i] = catchUp{Registration: c.Registration}
	}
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

// holdsOthers reports whether the higher levels of other programs wait for the call.
func (t *tracker) holdsOthers(c *catchUp) bool {
	return c.ID != 0 && t.catchUpFailure(c.Client) == "" && !t.config.isOptionalCallback(&c.Registration)
}

// beginCatchUps returns the registrations to call now: those of the lowest level that is due. open are the calls in progress.
func (t *tracker) beginCatchUps(open []MasterCall) (due []levels.RegistrationID) {
	hasRole := !t.run.exists() && t.nodeState == levels.StateUp || t.run.startsServices() && !t.run.isCancelling
	if !t.run.exists() {
		t.Restarted = slices.DeleteFunc(t.Restarted, func(name string) bool {
			return !slices.ContainsFunc(t.CatchUps, func(c catchUp) bool { return c.Component == name })
		})
	}
	if len(t.CatchUps) == 0 || !hasRole {
		return nil
	}
	slices.SortStableFunc(t.CatchUps, func(a, b catchUp) int { return cmp.Compare(a.order(), b.order()) })
	isBusy := map[levels.ClientID]bool{}
	for i := range open {
		if call := &open[i]; call.CatchUp {
			isBusy[call.Registration.Client] = true
		}
	}
	lowest := 0
	lowestOf := map[levels.ClientID]int{}
	for i := range t.CatchUps {
		c := &t.CatchUps[i]
		if lowest != 0 && c.order() > lowest {
			break
		}
		lowestOf[c.Client] = cmp.Or(lowestOf[c.Client], c.order())
		if lowest == 0 && t.holdsOthers(c) {
			lowest = c.order()
		}
		isDelayed := c.RetryAt != 0 || t.Registering[c.Client] != 0 || isBusy[c.Client] || t.awaitsEnd(&c.Registration)
		if c.ID != 0 && c.order() == lowestOf[c.Client] && !isDelayed {
			c.Attempts++
			due = append(due, c.ID)
		}
	}

	return due
}

// endCatchUp applies the result of a call, which has failed unless the reason is empty.
func (t *tracker) endCatchUp(call *MasterCall, reason string) {
	if !call.CatchUp {
		return
	}
	if reason == "" {
		t.forgetMissed(keyOf(&call.Registration))
	}
	for i := range t.CatchUps {
		if c := &t.CatchUps[i]; keyOf(&c.Registration) == keyOf(&call.Registration) {
			c.Failure = fmt.Sprintf("its catch-up failed at %v: %s", c.Position, reason)
			c.RetryAt = t.now.Add(recovery.Doubling(c.Attempts, firstRetryDelay, maxRetryDelay))
		}
	}
}

// isCatchUp reports whether a call of the run says so. A process that has started during a change of role may lack its data too.
func (s *callbacks) isCatchUp(r *levels.Registration) bool {
	return r.CatchUp && r.Position.Sequence == levels.Promote && slices.Contains(s.Restarted, r.Component)
}

// mustCatchUp reports whether the call of the running level must wait for lower ones of the same program.
func (t *tracker) mustCatchUp(r *levels.Registration) bool {
	return t.run.startsServices() &&
		(t.Registering[r.Client] != 0 || slices.ContainsFunc(t.CatchUps, func(c catchUp) bool { return c.Client == r.Client }))
}

func (s *callbacks) catchUpFailure(client levels.ClientID) string {
	for i := range s.CatchUps {
		if c := &s.CatchUps[i]; c.Failure != "" && c.Client == client {
			return c.Failure
		}
	}

	return ""
}

// catchUpReason says for which component the next stage of init or promote waits, or returns "".
func (t *tracker) catchUpReason() string {
	for i := range t.CatchUps {
		if c := &t.CatchUps[i]; t.run.startsServices() && t.holdsOthers(c) {
			return fmt.Sprintf("component %s is catching up", c.Component)
		}
	}

	return ""
}
