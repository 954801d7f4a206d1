package machine

import (
	"slices"
	"time"

	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/shell"
	"github.com/cssc-ha/cssc/levels"
)

// Before the owner stops or restarts a primary for an operator, that gets its demote callbacks level by level, as calls that belong to no
// run. A failure is only reported, because the end of the unit ends the primary anyway.
//
// The node stays master, so the unit stays among the primaries, and its promote callbacks are listed as catch-ups from the beginning. Those
// wait until the owner has finished. A process that is still there by then becomes primary again.

const (
	reasonEnding = "it is demoted for a stop or a restart"
	// hungDemoteLimit is the time limit of a program that seems to hang.
	hungDemoteLimit = 3 * time.Second
	// survivalDelay follows the end of a unit. The bus may report the end of its connections later than systemd does.
	survivalDelay = time.Second
)

// EndPlanned reports that the owner is about to stop or restart units for an operator. It waits while Machine.IsDemoting, and repeats the
// event with IsOver when it has ended the units or has failed to.
type EndPlanned struct {
	Units []string
	// Hung are the clients that seem to hang.
	Hung   []levels.ClientID `json:",omitempty"`
	IsOver bool              `json:",omitempty"`
	// HasStopped means, with IsOver, that the units stay down. A client that has outlived its unit is then not promoted again.
	HasStopped bool `json:",omitempty"`
}

func (EndPlanned) event() {}

// endingCallback is a demote or promote callback of a primary that the owner ends.
type endingCallback struct {
	levels.Registration

	// Ended is the unit that the owner ends.
	Ended string `json:"ended"`
	// IsDue means that it is a demote callback whose call has not begun. Tag is that of the call.
	IsDue  bool       `json:"due,omitempty"`
	Tag    levels.Tag `json:"tag,omitempty"`
	IsHung bool       `json:"hung,omitempty"`
	// HasSucceeded means that the program has answered that call with a success.
	HasSucceeded bool `json:"succeeded,omitempty"`
	// IsOver means that the owner has finished. The entry then lasts for the calls, and afterwards until Until.
	IsOver bool           `json:"over,omitempty"`
	Until  levels.Instant `json:"until,omitempty"`
}

// DemoteCallbacks returns the callbacks that are called before a node with this view stops or restarts the unit for an operator.
func DemoteCallbacks(view *levels.View, unit string) []levels.Registration {
	if view.Role != levels.RoleMaster {
		return nil
	}

	return lists.Filter(view.Registrations, func(r levels.Registration) bool { return demotesUnit(&r, unit) })
}

func demotesUnit(r *levels.Registration, unit string) bool {
	return r.Position.Sequence == levels.Demote && isTracked(r) && (r.Unit == unit || r.Caller == unit)
}

// IsDemoting reports whether the owner must wait before it ends the units.
func (m *Machine) IsDemoting(units []string) bool {
	return slices.ContainsFunc(m.callbacks.Ending, func(e endingCallback) bool {
		return slices.Contains(units, e.Ended) && (e.IsDue || m.openCall(&e) != nil)
	})
}

// IsEnding reports whether the unit has been demoted for its end, so that its checks would fail.
func (m *Machine) IsEnding(unit string) bool {
	return slices.ContainsFunc(m.callbacks.Ending, func(e endingCallback) bool { return e.Unit == unit && !e.IsOver })
}

func (m *Machine) openCall(e *endingCallback) *MasterCall {
	return lists.FindPointer(m.state.MasterCalls, func(c *MasterCall) bool { return c.Tag == e.Tag })
}

func (m *Machine) planEnd(ev EndPlanned) {
	programs := m.tracker()
	for i := range programs.Ending {
		if e := &programs.Ending[i]; slices.Contains(ev.Units, e.Ended) {
			e.IsOver = ev.IsOver
			e.Until = 0
			if _, isPresent := programs.present(e); isPresent && ev.HasStopped {
				programs.forgetMissed(keyOf(&e.Registration))
			}
		}
	}
	if ev.IsOver || programs.role != levels.RoleMaster || programs.run.exists() {
		return
	}
	for _, unit := range ev.Units {
		programs.listEnding(unit, ev.Hung)
	}
}

// abandonEnding follows a restart of the owner, whose former process cannot report that it has finished.
func (s *callbacks) abandonEnding() {
	for i := range s.Ending {
		s.Ending[i].IsOver = true
	}
}

// listEnding leaves out a component that has missed its promote. It has no state, and its demote could overwrite a checkpoint.
func (t *tracker) listEnding(unit string, hung []levels.ClientID) {
	lacksRole := lists.Set(t.CatchUps, func(c catchUp) string { return c.Component })
	for _, missed := range t.Missed {
		lacksRole[missed.Component] = lacksRole[missed.Component] || missed.Position.Sequence == levels.Promote
	}
	isDemoted := map[string]bool{}
	hasPromote := map[string]bool{}
	for _, r := range t.Registrations {
		hasPromote[r.Component] = hasPromote[r.Component] || r.Position.Sequence == levels.Promote
		if demotesUnit(&r, unit) && !lacksRole[r.Component] {
			isDemoted[r.Component] = true
			t.Ending = append(t.Ending, endingCallback{Registration: r, Ended: unit, IsDue: true, IsHung: slices.Contains(hung, r.Client)})
		}
	}
	for _, r := range t.Registrations {
		promotes := r.Position.Sequence == levels.Promote || r.MakesMaster && !hasPromote[r.Component]
		isConcerned := isDemoted[r.Component] || len(isDemoted) > 0 && r.Unit == unit && !lacksRole[r.Component]
		if promotes && isConcerned {
			t.Ending = append(t.Ending, endingCallback{Registration: r, Ended: unit})
			t.CatchUps = append(t.CatchUps, catchUp{Registration: r})
		}
	}
}

// awaitsEnd reports whether the catch-up of a callback must wait, because its process is about to be ended.
func (s *callbacks) awaitsEnd(r *levels.Registration) bool {
	return slices.ContainsFunc(s.Ending, func(e endingCallback) bool { return keyOf(&e.Registration) == keyOf(r) && e.PID == r.PID })
}

// hasDemotedItsUnit reports whether a script that is being ended has made a standby of the unit that it has named.
func (s *callbacks) hasDemotedItsUnit(r *levels.Registration) bool {
	return slices.ContainsFunc(s.Ending, func(e endingCallback) bool { return e.ID == r.ID && e.HasSucceeded && e.Ended == e.Caller })
}

// present returns the registration of the callback, if that is still of the same process.
func (s *callbacks) present(e *endingCallback) (levels.Registration, bool) {
	r, isRegistered := s.registration(s.byKey[keyOf(&e.Registration)])

	return r, isRegistered && r.PID == e.PID
}

// advanceEnding calls the lowest level that is due, when the calls before it have ended.
func (m *Machine) advanceEnding() {
	ending := m.callbacks.Ending
	lowest := levels.Last.Rank()
	isBusy := false
	for i := range ending {
		e := &ending[i]
		_, isPresent := m.callbacks.present(e)
		e.IsDue = e.IsDue && isPresent && m.state.Run == nil // a run makes the calls itself
		isBusy = isBusy || m.openCall(e) != nil
		if e.IsDue {
			lowest = min(lowest, e.Position.Level.Rank())
		}
	}
	for i := range ending {
		if e := &ending[i]; !isBusy && e.IsDue && e.Position.Level.Rank() == lowest {
			m.callEnding(e)
		}
	}
	m.expireEnding()
}

func (m *Machine) callEnding(e *endingCallback) {
	e.IsDue = false
	e.Tag = m.state.NextTag
	m.openMasterCall(m.callbacks.byKey[keyOf(&e.Registration)], levels.InvocationView{})
	if e.IsHung {
		call := m.openCall(e)
		call.Deadline = call.Deadline.Earlier(m.now.Add(hungDemoteLimit))
	}
}

// skipEnding follows a call without an answer. The program would not answer its higher levels either.
func (s *callbacks) skipEnding(call *MasterCall) {
	for i := range s.Ending {
		if e := &s.Ending[i]; e.Client == call.Registration.Client && call.Position.Sequence == levels.Demote {
			e.IsDue = false
		}
	}
}

// expireEnding releases the catch-ups of the processes that have survived.
func (m *Machine) expireEnding() {
	programs := m.tracker()
	isExpired := func(e endingCallback) bool { return e.Until != 0 && m.now >= e.Until }
	for i := range programs.Ending {
		e := &programs.Ending[i]
		if e.IsOver && e.Until == 0 && !m.IsDemoting([]string{e.Ended}) {
			e.Until = m.now.Add(survivalDelay)
		}
		if isExpired(*e) {
			programs.reportUnpromotable(e)
		}
	}
	programs.Ending = slices.DeleteFunc(programs.Ending, isExpired)
}

// reportUnpromotable marks a surviving service of the master as unhealthy if it has no promote callback. Only its start makes it primary.
func (t *tracker) reportUnpromotable(e *endingCallback) {
	r, isPresent := t.present(e)
	_, isWanted := t.activeTarget(e.Unit)
	hasPromote := slices.ContainsFunc(t.Ending, func(other endingCallback) bool {
		return other.Ended == e.Ended && other.Position.Sequence != levels.Demote
	})
	if isPresent && isWanted && !hasPromote && t.role == levels.RoleMaster && !t.targets.RunsOnAllNodes(e.Unit) {
		reason := "it was demoted, but not stopped, and has no promote callback; run: " + advice.RestartService + shell.Quote(e.Unit)
		_ = t.reportHealth(ComponentHealth{Client: r.Client, Component: r.Component, Reason: reason}) // it is registered
	}
}
