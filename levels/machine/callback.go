package machine

import (
	"maps"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/levels"
)

// A registration ends with its connection, but the program behind it has a role, and may come back. So the machine also tracks
//
//   - the callbacks of programs that restart or reconnect (callback_absent.go),
//   - the calls that a program has missed, or will catch up (callback_catchup.go),
//   - the programs that may be primary (callback_primary.go) or were ended for that (callback_return.go), and
//   - whether a unit runs at the levels of its callbacks (callback_reach.go).

// callbackState holds that knowledge. Each list has at most one entry for a component and a position.
type callbackState struct {
	Absent   []absentCallback        `json:"absent,omitempty"`
	Missed   []levels.MissedCallback `json:"missed,omitempty"`
	CatchUps []catchUp               `json:"catch_ups,omitempty"`
	// Restarted are the components that catch up, and whose process has not had a complete role yet.
	Restarted []string `json:"restarted,omitempty"`
	// Registering says until when each client may add a lower level before it is called.
	Registering map[levels.ClientID]levels.Instant `json:"registering,omitempty"`
	// Undemoted are the demote callbacks that have not succeeded since this node became master.
	Undemoted []levels.Registration `json:"undemoted,omitempty"`
	// Stopped are the units that are ending or have ended without those callbacks. The demote makes sure that they have no process left.
	Stopped []string `json:"stopped,omitempty"`
	// Returning are the units to start again if they turn out to be down. Start is such a start in progress.
	Returning []string `json:"returning,omitempty"`
	Start     *Task    `json:"start,omitempty"`
	// Leaving are the primaries that must not return: true if one was removed from the cluster, false if somebody is stopping it.
	Leaving map[string]bool `json:"leaving,omitempty"`
	// Restarting are the primaries that are down only for a restart. Ending them cancels its start, so they must return.
	Restarting []string `json:"restarting,omitempty"`
}

// clone makes empty lists nil, as a round trip through JSON does.
func (s *callbackState) clone() callbackState {
	copied := callbackState{
		Absent: slices.Concat(s.Absent), Missed: slices.Concat(s.Missed), CatchUps: slices.Concat(s.CatchUps),
		Undemoted: slices.Concat(s.Undemoted), Returning: slices.Concat(s.Returning), Start: clone(s.Start),
		Stopped: slices.Concat(s.Stopped), Restarted: slices.Concat(s.Restarted), Restarting: slices.Concat(s.Restarting),
	}
	if len(s.Registering) > 0 {
		copied.Registering = maps.Clone(s.Registering)
	}
	if len(s.Leaving) > 0 {
		copied.Leaving = maps.Clone(s.Leaving)
	}

	return copied
}

func keyOf(r *levels.Registration) registrationKey { return registrationKey{r.Component, r.Position} }

// isTracked excludes the notifications, and the adapters, which keep their primary safe by themselves.
func isTracked(r *levels.Registration) bool {
	isAdapter := r.Unit == names.PostgreSQLUnit || strings.HasPrefix(r.Unit, names.DRBDUnitPrefix) || r.Component == names.GroupsComponent

	return !r.Position.Sequence.IsNotification() && !isAdapter
}

// isOwnService reports whether a client's unit is a service of its own. Without pam_systemd, a login runs in the unit of its server.
func isOwnService(unit string) bool {
	name := unit[:strings.IndexAny(unit+".", "@.")]
	runsOthers := strings.HasSuffix(name, "getty") || slices.Contains([]string{"ssh", "sshd", "dropbear", "cron", "crond", "atd"}, name)

	return stoppable(unit) && !runsOthers && !names.IsInstance(unit, names.HooksUnit)
}

func (m *Machine) isOfMember(r *levels.Registration) bool {
	return isTracked(r) && len(m.targets.LastingOf(r.Unit)) > 0
}

// activeTarget returns the lowest target for which the unit runs now.
func (m *Machine) activeTarget(unit string) (levels.Target, bool) {
	return lists.Find(m.targets.LastingOf(unit), func(target levels.Target) bool { return m.isWanted(target, unit) })
}

// isSwitchedOff reports whether a service of the cluster is not meant to run in the present state of the node.
func (m *Machine) isSwitchedOff(unit string) bool {
	if _, isActive := m.activeTarget(unit); isActive || len(m.targets.LastingOf(unit)) == 0 {
		return false
	}
	isBetweenRoles := m.state.Role.Leads() && m.targets.WantedBy(levels.RoleMaster, unit) && m.targets.WantedBy(levels.RoleVice, unit)

	return !isBetweenRoles && !slices.Contains(m.state.RetainedUnits, unit)
}

// trackRegistration compares a new registration with what is remembered of it. A process that has only lost the bus still has its role.
func (m *Machine) trackRegistration(r *levels.Registration) {
	if !isTracked(r) {
		return
	}
	before := m.absent(keyOf(r))
	wasAbsent, isSameProcess := before != nil, before != nil && before.hasReconnectedAs(r)
	if isSameProcess && r.Unit == "" { // systemd may not be back on the bus yet
		r.Unit = before.Unit
	}
	if wasAbsent && !isSameProcess {
		m.forgetMissed(keyOf(r))
		if m.state.Role != levels.RoleMaster && before.PID != r.PID {
			m.noteDemoted(keyOf(r))
		}
	}
	m.noteRestarting(func(unit string) bool { return unit == r.Unit }, nil)
	m.noteReturn(r)
	m.notePrimary(r, wasAbsent)
	if !isSameProcess {
		m.noteLateStart(r, wasAbsent)
	}
}

// forgetCallback drops all that is known of a callback.
func (m *Machine) forgetCallback(key registrationKey) {
	m.forgetAbsent(key)
	m.forgetMissed(key)
	m.noteDemoted(key)
}

// uselessUnits returns the units of which a component is unhealthy, or has failed to catch up.
func (m *Machine) uselessUnits() map[string]bool {
	units := map[string]bool{}
	for _, unwell := range m.state.Unwell {
		units[unwell.Registration.Unit] = true
	}
	for _, c := range m.state.Callbacks.CatchUps {
		units[c.Unit] = units[c.Unit] || c.Failure != ""
	}

	return units
}

// callbackWake returns the earliest deadline of the tracking, or 0.
func (m *Machine) callbackWake() (at levels.Instant) {
	state := &m.state.Callbacks
	for i := range state.Absent {
		at = at.Earlier(state.Absent[i].Until)
	}
	for i := range state.CatchUps {
		at = at.Earlier(state.CatchUps[i].RetryAt)
	}
	for _, until := range state.Registering {
		at = at.Earlier(until)
	}

	return at
}

// unreadyComponents returns the components that do not have the node's role, one entry for each. It has failed or is waiting.
func (m *Machine) unreadyComponents() (members []levels.MemberView) {
	state := &m.state.Callbacks
	if len(state.CatchUps)+len(state.Absent) == 0 {
		return nil
	}
	isListed := map[string]bool{}
	add := func(r *levels.Registration, outcome levels.Outcome, reason string) {
		if isListed[r.Component] || m.units.HasEnded(r.Unit) || m.unwellIndex(r.Client, r.Component) >= 0 {
			return
		}
		member := levels.MemberView{Component: r.Component, Unit: r.Unit, Outcome: outcome, Reason: reason, Ended: true, IsUnready: true}
		member.Target, member.Optional = levels.Target{Group: levels.Init.String(), Level: r.Position.Level}, m.state.Config.isOptionalCallback(r)
		if outcome == levels.OutcomeFailed && m.state.Role.Leads() {
			member.Target.Group = m.state.Role.String()
		}
		isListed[r.Component], members = true, append(members, member)
	}
	for i := range state.CatchUps {
		if c := &state.CatchUps[i]; c.Failure != "" {
			add(&c.Registration, levels.OutcomeFailed, c.Failure)
		}
	}
	for i := range state.Absent {
		switch a := &state.Absent[i]; {
		case !a.CatchUp && !servesRole(&a.Registration):
		case a.IsOverdue && m.mustReturn(a):
			add(&a.Registration, levels.OutcomeFailed, overdueReason(a))
		case !a.IsOverdue && !a.HasLostBus && (a.CatchUp || m.mustReturn(a)):
			add(&a.Registration, levels.OutcomeWaiting, reasonAbsent)
		}
	}
	for i := range state.CatchUps {
		add(&state.CatchUps[i].Registration, levels.OutcomeWaiting, reasonCatchingUp)
	}

	return members
}
