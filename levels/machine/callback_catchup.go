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
func (m *Machine) hasPassed(r *levels.Registration) bool {
	run, role, sequence := m.state.Run, m.state.Role, r.Position.Sequence
	if run != nil {
		role = run.To
	}
	switch {
	case sequence != levels.Init && sequence != levels.Promote && sequence != levels.Disqualify:
		return false
	case run != nil && run.Sequence == sequence:
		return r.Position.Level.Rank() < run.level().Rank() || r.Position == run.position() && m.hasSucceeded(r.Component)
	default:
		return m.state.Ready && (sequence == levels.Init || sequence == levels.Promote && role.Leads() || sequence == levels.Disqualify && role == levels.RoleOffline)
	}
}

func (m *Machine) hasSucceeded(component string) bool {
	i, found := m.byComponent[component]

	return found && m.state.Run.Participants[i].Outcome == levels.OutcomeDone
}

// noteLateStart handles a registration of a new process. A program registers one level at a time and in any order, so its first call waits
// until it has paused for registrationPause.
func (m *Machine) noteLateStart(r *levels.Registration, wasAbsent bool) {
	state, run, isLate := &m.state.Callbacks, m.state.Run, m.hasPassed(r)
	targets := m.targets.LastingOf(r.Unit)
	isStartedByPromote := run != nil && run.Sequence == levels.Promote && len(targets) > 0 && !slices.ContainsFunc(targets, layout.IsOfAllRoles)
	if isLate && (r.CatchUp || r.Position.Sequence != levels.Init || !isStartedByPromote) {
		m.miss(r, advice.CallbackLate)
	}
	if r.CatchUp && (wasAbsent || isLate && !isStartedByPromote) && !slices.Contains(state.Restarted, r.Component) {
		state.Restarted = append(state.Restarted, r.Component)
	}
	mayLackLower := run != nil && (wasAbsent || run.position() == r.Position) && run.position() != levels.Position{Sequence: levels.Init}
	if _, isRegistering := state.Registering[r.Client]; isRegistering || r.CatchUp && (isLate || mayLackLower) {
		if state.Registering == nil {
			state.Registering = map[levels.ClientID]levels.Instant{}
		}
		state.Registering[r.Client] = m.now.Add(registrationPause)
	}
}

// missPromote follows an init as master or vice, which tells its role only to the components with an init callback.
func (m *Machine) missPromote() {
	hasInit := map[string]bool{}
	for r := range m.knownCallbacks() {
		hasInit[r.Component] = hasInit[r.Component] || r.Position.Sequence == levels.Init
	}
	for r := range m.knownCallbacks() {
		if r.Position.Sequence == levels.Promote && m.state.Role.Leads() && !hasInit[r.Component] && isTracked(r) {
			m.miss(r, advice.CallbackWithoutInit)
		}
	}
}

// missFailed lets a program catch up a failed call that init or promote has passed. Until then, the program does not have the node's role.
func (m *Machine) missFailed() {
	state, run := &m.state.Callbacks, m.state.Run
	for i := range run.Participants {
		p := &run.Participants[i]
		r := &p.Registration
		if !run.startsServices() || !r.CatchUp || p.Outcome != levels.OutcomePassed || !isTracked(r) || m.state.Config.isOptionalCallback(r) {
			continue
		}
		if m.registrationByKey[keyOf(r)] != 0 || m.absent(keyOf(r)) != nil {
			m.forgetMissed(keyOf(r))
			failure := fmt.Sprintf("its call failed at %v: %s", r.Position, p.Reason)
			state.CatchUps = append(state.CatchUps, catchUp{Registration: *r, Failure: failure, RetryAt: m.now.Add(firstRetryDelay)})
		}
	}
}

func (m *Machine) miss(r *levels.Registration, reason string) {
	state := &m.state.Callbacks
	if r.CatchUp && slices.Contains([]levels.Sequence{levels.Init, levels.Promote, levels.Disqualify}, r.Position.Sequence) {
		state.CatchUps = append(state.CatchUps, catchUp{Registration: *r})

		return
	}
	missed := levels.MissedCallback{Component: r.Component, Position: r.Position, Unit: r.Unit, Reason: reason}
	state.Missed = append(state.Missed, missed)
	m.emit(ReportMissed{Callback: missed})
}

func (m *Machine) forgetMissed(key registrationKey) {
	m.dropMissed(func(other registrationKey) bool { return other == key })
}

func (m *Machine) dropMissed(matches func(registrationKey) bool) {
	state := &m.state.Callbacks
	state.Missed = slices.DeleteFunc(state.Missed, func(c levels.MissedCallback) bool { return matches(registrationKey{c.Component, c.Position}) })
	state.CatchUps = slices.DeleteFunc(state.CatchUps, func(c catchUp) bool { return matches(keyOf(&c.Registration)) })
}

// outdateCatchUps cancels the calls for the role that a new run ends. Those of init are still due, with the next role.
func (m *Machine) outdateCatchUps(run *RunState) {
	if run.StopsClients && !m.state.Operation.Clients.HasCalled {
		return
	}
	for i, c := range m.state.Callbacks.CatchUps {
		if c.Attempts > 0 && slices.Contains(m.state.CancelSubscribers, c.Client) { // one that has timed out may still be at work
			m.emit(NotifyCanceled{Clients: []levels.ClientID{c.Client}, Sequence: c.Position.Sequence, LastLevel: c.Position.Level})
		}
		m.state.Callbacks.CatchUps[i] = catchUp{Registration: c.Registration}
	}
	m.endMasterCalls(func(c *MasterCall) bool { return c.CatchUp }, "")
	m.dropMissed(func(key registrationKey) bool {
		return key.position.Sequence != levels.Init || run.Sequence == levels.Init || run.Sequence == levels.Shut
	})
}

// refreshCatchUps ends the delays that are over, and follows a client that has reconnected. The ID of an absent callback is 0.
func (m *Machine) refreshCatchUps() {
	state := &m.state.Callbacks
	maps.DeleteFunc(state.Registering, func(_ levels.ClientID, until levels.Instant) bool { return m.now >= until })
	for i := range state.CatchUps {
		c := &state.CatchUps[i]
		if c.ID = m.registrationByKey[keyOf(&c.Registration)]; c.ID != 0 {
			c.Registration, _ = m.registration(c.ID)
		}
		if m.now >= c.RetryAt {
			c.RetryAt = 0
		}
	}
}

// holdsOthers reports whether the higher levels of other programs wait for the call.
func (m *Machine) holdsOthers(c *catchUp) bool {
	return c.ID != 0 && m.catchUpFailure(c.Client) == "" && !m.state.Config.isOptionalCallback(&c.Registration)
}

// advanceCatchUps begins the calls of the lowest level that is due.
func (m *Machine) advanceCatchUps() {
	state, run := &m.state.Callbacks, m.state.Run
	hasRole := run == nil && m.state.State == levels.StateUp || run != nil && run.startsServices() && run.Phase != levels.PhaseCancelling
	if run == nil {
		state.Restarted = slices.DeleteFunc(state.Restarted, func(name string) bool {
			return !slices.ContainsFunc(state.CatchUps, func(c catchUp) bool { return c.Component == name })
		})
	}
	if len(state.CatchUps) == 0 || !hasRole {
		return
	}
	slices.SortStableFunc(state.CatchUps, func(a, b catchUp) int { return cmp.Compare(a.order(), b.order()) })
	isBusy := map[levels.ClientID]bool{}
	for i := range m.state.MasterCalls {
		if call := &m.state.MasterCalls[i]; call.CatchUp {
			isBusy[call.Registration.Client] = true
		}
	}
	lowest, lowestOf := 0, map[levels.ClientID]int{}
	for i := range state.CatchUps {
		c := &state.CatchUps[i]
		if lowest != 0 && c.order() > lowest {
			break
		}
		if lowestOf[c.Client] = cmp.Or(lowestOf[c.Client], c.order()); lowest == 0 && m.holdsOthers(c) {
			lowest = c.order()
		}
		isDelayed := c.RetryAt != 0 || state.Registering[c.Client] != 0 || isBusy[c.Client]
		if c.ID != 0 && c.order() == lowestOf[c.Client] && !isDelayed {
			c.Attempts++
			m.openMasterCall(c.ID, levels.InvocationView{CatchUp: true})
		}
	}
}

// endCatchUp applies the result of a call, which has failed unless the reason is empty.
func (m *Machine) endCatchUp(call *MasterCall, reason string) {
	if !call.CatchUp {
		return
	}
	if reason == "" {
		m.forgetMissed(keyOf(&call.Registration))
	}
	for i := range m.state.Callbacks.CatchUps {
		if c := &m.state.Callbacks.CatchUps[i]; keyOf(&c.Registration) == keyOf(&call.Registration) {
			c.Failure = fmt.Sprintf("its catch-up failed at %v: %s", c.Position, reason)
			c.RetryAt = m.now.Add(recovery.Doubling(c.Attempts, firstRetryDelay, maxRetryDelay))
		}
	}
}

// isCatchUp reports whether a call of the run says so. A process that has started during a change of role may lack its data too.
func (m *Machine) isCatchUp(r *levels.Registration) bool {
	return r.CatchUp && r.Position.Sequence == levels.Promote && slices.Contains(m.state.Callbacks.Restarted, r.Component)
}

// mustCatchUp reports whether the call of the running level must wait for lower ones of the same program.
func (m *Machine) mustCatchUp(r *levels.Registration) bool {
	state := &m.state.Callbacks

	return m.state.Run.startsServices() &&
		(state.Registering[r.Client] != 0 || slices.ContainsFunc(state.CatchUps, func(c catchUp) bool { return c.Client == r.Client }))
}

func (m *Machine) catchUpFailure(client levels.ClientID) string {
	for i := range m.state.Callbacks.CatchUps {
		if c := &m.state.Callbacks.CatchUps[i]; c.Failure != "" && c.Client == client {
			return c.Failure
		}
	}

	return ""
}

// catchUpReason says for which component the next stage of init or promote waits, or returns "".
func (m *Machine) catchUpReason() string {
	for i := range m.state.Callbacks.CatchUps {
		if c := &m.state.Callbacks.CatchUps[i]; m.state.Run.startsServices() && m.holdsOthers(c) {
			return fmt.Sprintf("component %s is catching up", c.Component)
		}
	}

	return ""
}
