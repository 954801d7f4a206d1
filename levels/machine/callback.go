package machine

import (
	"maps"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/internal/layout"
)

// callbacks is all that the node knows of the programs on the bus. A registration ends with its connection, but the program behind it has
// a role, and may come back:
//
//	              ┌────────────── it registers again ──────────────┐
//	              ▼                                                │
//	unknown ─▶ registered ──its connection ends──▶ remembered (Absent) ──it was stopped, or need not return──▶ unknown
//	              │ the node has passed its level
//	              ▼
//	           catching up (CatchUps), or only reported (Missed) ──its call succeeds, or the role changes──▶ registered
//
// Beside that, a program with a demote callback is a primary (Undemoted) from the election of its node until that callback has succeeded.
// One that the node has ended for it returns as a standby (Returning), and may owe that callback.
//
// The files that begin with "callback" have its methods, which see neither the machine nor a run.
type callbacks struct {
	registry
	callbackState

	// The following index Registrations.
	byKey      map[registrationKey]levels.RegistrationID
	byPosition map[levels.Position][]levels.RegistrationID
	perClient  map[levels.ClientID]int
}

// registry holds what ends with a connection.
type registry struct {
	// Registrations are sorted by their IDs.
	Registrations    []levels.Registration `json:"registrations"`
	NextRegistration levels.RegistrationID `json:"next_registration"`
	// Unwell are the unhealthy components, in the order of their reports.
	Unwell []UnwellComponent `json:"unwell,omitempty"`
}

func (r *registry) clone() registry {
	return registry{Registrations: slices.Clone(r.Registrations), NextRegistration: r.NextRegistration, Unwell: slices.Clone(r.Unwell)}
}

// registrationKey is unique among the registrations.
type registrationKey struct {
	component string
	position  levels.Position
}

func newCallbacks(registered registry, state callbackState) *callbacks {
	s := &callbacks{
		registry: registered, callbackState: state,
		byKey: map[registrationKey]levels.RegistrationID{}, byPosition: map[levels.Position][]levels.RegistrationID{},
		perClient: map[levels.ClientID]int{},
	}
	for _, registration := range s.Registrations {
		s.indexRegistration(registration)
	}

	return s
}

// tracker applies what happens at one moment to the callbacks. It only reads the other fields, except that it adds to actions.
type tracker struct {
	*callbacks

	now       levels.Instant
	nodeState levels.NodeState
	role      levels.Role
	// isReady means that init is complete, hasLostLease that the last mastership has ended by the end of its lease.
	isReady, hasLostLease bool
	config                *Config
	targets               *layout.Targets
	// retained are the units that a switchover has left active.
	retained []string
	run      runPoint
	actions  *[]Action
}

// runPoint says where the run in progress is. It is zero without one.
type runPoint struct {
	levels.Position

	// to is the role to which it leads.
	to           levels.Role
	started      levels.Instant
	isCancelling bool
	// lateStops are its stops after the mirror level, and index is that of its level.
	lateStops []plannedStop
	index     int
}

func (p runPoint) exists() bool { return p.Sequence != levels.SequenceUnknown }

func (p runPoint) startsServices() bool {
	return p.Sequence == levels.Init || p.Sequence == levels.Promote
}

// hasStopped reports whether the run has stopped this member before the others of its target.
func (p runPoint) hasStopped(target levels.Target, unit string) bool {
	return slices.ContainsFunc(p.lateStops, func(stop plannedStop) bool {
		return stop.Target == target && stop.Unit == unit && stop.Index < p.index
	})
}

func (t *tracker) emit(action Action) { *t.actions = append(*t.actions, action) }

// callbackState holds what outlasts a registration. Each list has at most one entry for a component and a position.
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
	// Demoting are those of the running demote that would be owed if their program ended.
	Demoting []levels.Registration `json:"demoting,omitempty"`
	// Unanswered is the last call of each client that has exceeded its limit, unless the client has answered since.
	Unanswered map[levels.ClientID]unansweredCall `json:"unanswered,omitempty"`
	// Stopped are the units that are ending or have ended without those callbacks. The demote makes sure that they have no process left.
	Stopped []string `json:"stopped,omitempty"`
	// Returning are the units to start again if they turn out to be down. Start is such a start in progress.
	Returning []string `json:"returning,omitempty"`
	Start     *Task    `json:"start,omitempty"`
	// Leaving are the primaries that must not return: true if one was removed from the cluster, false if somebody is stopping it.
	Leaving map[string]bool `json:"leaving,omitempty"`
	// Restarting are the primaries that are down only for a restart. Ending them cancels its start, so they must return.
	Restarting []string `json:"restarting,omitempty"`
	// Ending are the callbacks of the primaries that the owner ends on purpose, see notify_demote.go.
	Ending []endingCallback `json:"ending,omitempty"`
}

// clone makes empty lists nil, as a round trip through JSON does.
func (s *callbackState) clone() callbackState {
	copied := callbackState{
		Absent: slices.Concat(s.Absent), Missed: slices.Concat(s.Missed), CatchUps: slices.Concat(s.CatchUps),
		Undemoted: slices.Concat(s.Undemoted), Returning: slices.Concat(s.Returning), Start: clone(s.Start),
		Stopped: slices.Concat(s.Stopped), Restarted: slices.Concat(s.Restarted), Restarting: slices.Concat(s.Restarting),
		Ending: slices.Concat(s.Ending), Demoting: slices.Concat(s.Demoting),
	}
	if len(s.Unanswered) > 0 {
		copied.Unanswered = maps.Clone(s.Unanswered)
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

func (t *tracker) isOfMember(r *levels.Registration) bool {
	return isTracked(r) && len(t.targets.LastingOf(r.Unit)) > 0
}

// activeTarget returns the lowest target for which the unit runs now.
func (t *tracker) activeTarget(unit string) (levels.Target, bool) {
	return lists.Find(t.targets.LastingOf(unit), func(target levels.Target) bool {
		return t.targets.Active[target] && !t.run.hasStopped(target, unit)
	})
}

// isSwitchedOff reports whether a service of the cluster is not meant to run in the present state of the node.
func (t *tracker) isSwitchedOff(unit string) bool {
	if _, isActive := t.activeTarget(unit); isActive || len(t.targets.LastingOf(unit)) == 0 {
		return false
	}
	isBetweenRoles := t.role.Leads() && t.targets.WantedBy(levels.RoleMaster, unit) && t.targets.WantedBy(levels.RoleVice, unit)

	return !isBetweenRoles && !slices.Contains(t.retained, unit)
}

// trackRegistration compares a new registration with what is remembered of it. A process that has only lost the bus still has its role.
func (t *tracker) trackRegistration(r *levels.Registration, hasSucceeded bool) {
	if !isTracked(r) {
		return
	}
	before := t.absent(keyOf(r))
	wasAbsent := before != nil
	isSameProcess := before != nil && before.hasReconnectedAs(r)
	if isSameProcess && r.Unit == "" { // systemd may not be back on the bus yet
		r.Unit = before.Unit
	}
	if wasAbsent && !isSameProcess {
		t.forgetMissed(keyOf(r))
		if t.role != levels.RoleMaster && before.PID != r.PID {
			t.noteDemoted(keyOf(r))
		}
	}
	t.noteRoleCallbacks(r)
	t.noteRestarting(func(unit string) bool { return unit == r.Unit }, nil)
	t.noteReturn(r)
	t.notePrimary(r, wasAbsent)
	if !isSameProcess {
		t.noteLateStart(r, wasAbsent, t.hasPassed(r, hasSucceeded))
	}
}

// forgetCallback drops all that is known of a callback.
func (s *callbacks) forgetCallback(key registrationKey) {
	s.forgetAbsent(key)
	s.forgetMissed(key)
	s.noteDemoted(key)
}

// uselessUnits returns the units of which a component is unhealthy, or has failed to catch up.
func (s *callbacks) uselessUnits() map[string]bool {
	if len(s.Unwell)+len(s.CatchUps) == 0 {
		return nil
	}
	units := map[string]bool{}
	for _, unwell := range s.Unwell {
		units[unwell.Registration.Unit] = true
	}
	for _, c := range s.CatchUps {
		units[c.Unit] = units[c.Unit] || c.Failure != ""
	}

	return units
}

// wake returns the earliest deadline of the tracking, or 0.
func (t *tracker) wake() levels.Instant {
	at := t.restartWaitEnd()
	for i := range t.Absent {
		at = at.Earlier(t.Absent[i].Until)
	}
	for i := range t.CatchUps {
		at = at.Earlier(t.CatchUps[i].RetryAt)
	}
	for i := range t.Ending {
		at = at.Earlier(t.Ending[i].Until)
	}
	for _, until := range t.Registering {
		at = at.Earlier(until)
	}

	return at
}

// maxWaitingListed is how many components of one client show that it is catching up. With all of them, each step would cost as much as
// the client has callbacks.
const maxWaitingListed = 32

// unreadyComponents returns the components that do not have the node's role, one entry for each. It has failed or is waiting.
func (t *tracker) unreadyComponents(hasEnded func(unit string) bool) (members []levels.MemberView) {
	if len(t.CatchUps)+len(t.Absent)+len(t.Ending) == 0 {
		return nil
	}
	isListed := map[string]bool{}
	add := func(r *levels.Registration, outcome levels.Outcome, reason string) {
		if isListed[r.Component] || hasEnded(r.Unit) || t.unwellIndex(r.Client, r.Component) >= 0 {
			return
		}
		member := levels.MemberView{Component: r.Component, Unit: r.Unit, Outcome: outcome, Reason: reason, Ended: true, IsUnready: true}
		member.Target = levels.Target{Group: levels.Init.String(), Level: r.Position.Level}
		member.Optional = t.config.isOptionalCallback(r)
		if outcome == levels.OutcomeFailed && t.role.Leads() {
			member.Target.Group = t.role.String()
		}
		isListed[r.Component] = true
		members = append(members, member)
	}
	for i := range t.CatchUps {
		if outcome, reason := t.CatchUps[i].obstacle(); reason != "" {
			add(&t.CatchUps[i].Registration, outcome, reason)
		}
	}
	for i := range t.Absent {
		if outcome, reason := t.absence(&t.Absent[i]); reason != "" {
			add(&t.Absent[i].Registration, outcome, reason)
		}
	}
	for i := range t.Ending {
		if r, isPresent := t.present(&t.Ending[i]); isPresent {
			add(&r, levels.OutcomeWaiting, reasonEnding)
		}
	}
	mandatory := map[levels.ClientID]int{}
	for i := range t.CatchUps {
		if r := &t.CatchUps[i].Registration; mandatory[r.Client] < maxWaitingListed {
			before := len(members)
			add(r, levels.OutcomeWaiting, reasonCatchingUp)
			mandatory[r.Client] += lists.Count(members[before:], func(m levels.MemberView) bool { return !m.Optional })
		}
	}

	return members
}
