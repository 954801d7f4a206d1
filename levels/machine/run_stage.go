package machine

import (
	"maps"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/internal/layout"
)

// stages returns the stages of one level. Only this file knows which targets belong to which level.
func (m *Machine) stages(run *RunState, index int) []Stage {
	level := run.LevelRange.At(index)
	last := index == run.LevelRange.Len()-1
	stages := append(m.preInvokeStages(run, index), Stage{Kind: StageInvoke})
	switch run.Sequence {
	case levels.Init, levels.Promote:
		if run.To.Leads() {
			stages = append(stages, roleStartStages(run, level)...)
		}
		if last {
			stages = append(stages, plainStartStages(run.To)...)
		}
		if last && run.Sequence == levels.Init {
			stages = append(stages, startStage(levels.ReadyTarget()))
		}
	case levels.Demote:
		stages = append(stages, withLateStops(run, index, m.demoteStages(run, index))...)
	case levels.Shut:
		stages = append(stages, withLateStops(run, index, m.shutStages(run, index))...)
	case levels.Disqualify:
		if last && !run.SkipsRoleTargets {
			stages = append(stages, plainStartStages(levels.RoleOffline)...)
		}
	case levels.Qualify:
		if last {
			stages = append(stages, plainStartStages(levels.RoleSpare)...)
		}
	case levels.SequenceUnknown, levels.MasterChange, levels.Reconnect, levels.NodeChange:
	}
	if run.StopsClients {
		return m.clientStages(run, index, stages)
	}

	return stages
}

// preInvokeStages returns the stages before the callbacks: the wait and, at level 0, the stop of
// the targets of other roles.
func (m *Machine) preInvokeStages(run *RunState, index int) []Stage {
	stages := []Stage{{Kind: StageWait}}
	if index > 0 {
		return stages
	}
	stages = append(stages, m.retainedStopStages(run)...)
	switch run.Sequence {
	case levels.Init, levels.Promote:
		for _, role := range []levels.Role{levels.RoleMaster, levels.RoleVice, levels.RoleSpare, levels.RoleOffline} {
			if role == run.To {
				continue
			}
			for _, target := range m.targetsOfRole(role) {
				stages = append(stages, Stage{Kind: StageStop, Target: target, RetainedRole: run.To})
			}
		}
	case levels.Disqualify:
		stages = append(stages, Stage{Kind: StageStop, Target: levels.PlainTarget(levels.RoleSpare.String())})
	case levels.Qualify:
		stages = append(stages, Stage{Kind: StageStop, Target: levels.PlainTarget(levels.RoleOffline.String())})
	case levels.Demote, levels.Shut, levels.SequenceUnknown, levels.MasterChange, levels.Reconnect, levels.NodeChange:
	}

	return stages
}

// StartingRole returns the role whose units a run or a sync may be starting, or unknown.
func (m *Machine) StartingRole() levels.Role {
	switch run := m.state.Run; {
	case m.state.Sync != nil:
		return m.state.Role
	case run == nil || run.Phase == levels.PhaseHeld ||
		run.Sequence != levels.Init && run.Sequence != levels.Promote && run.Sequence != levels.Demote:
		return levels.RoleUnknown
	default:
		return run.To
	}
}

func startStage(target levels.Target) Stage { return Stage{Kind: StageStart, Target: target} }

// roleStartStages starts the role's target of the level. The last level also starts those of the
// levels that only the longer one of the ranges of init and promote has.
func roleStartStages(run *RunState, level levels.Level) []Stage {
	var stages []Stage
	if level == levels.Last {
		for above := run.LevelRange.Top + 1; above <= run.RoleLevelRange.Top; above++ {
			stages = append(stages, startStage(levels.RoleTarget(run.To, above)))
		}
	}

	return append(stages, startStage(levels.RoleTarget(run.To, level)))
}

// plainStartStages starts the plain target of the role, if it has one.
func plainStartStages(role levels.Role) []Stage {
	if !role.Leads() && role != levels.RoleSpare && role != levels.RoleOffline {
		return nil
	}

	return []Stage{startStage(levels.PlainTarget(role.String()))}
}

// demoteStages stops the mirror level of the old role. The last level stops all that remains, and
// then starts the targets of the new role, unless the run skips them.
func (m *Machine) demoteStages(run *RunState, index int) []Stage {
	var stages []Stage
	stop := func(target levels.Target) {
		stages = append(stages, Stage{Kind: StageStop, Target: target, RetainedRole: run.retainedRole()})
	}
	if index == 0 {
		stop(levels.PlainTarget(run.From.String()))
	}
	mirror := run.RoleLevelRange.Len() - 1 - index
	if index < run.LevelRange.Len()-1 {
		if mirror >= 0 {
			stop(levels.RoleTarget(run.From, run.RoleLevelRange.At(mirror)))
		}

		return stages
	}
	for _, target := range m.remainingTargets(run.From.String(), run.RoleLevelRange, mirror) {
		stop(target)
	}
	if run.SkipsRoleTargets {
		return stages
	}
	if run.To.Leads() {
		for level := range run.RoleLevelRange.All() {
			stages = append(stages, startStage(levels.RoleTarget(run.To, level)))
		}
	}

	return append(stages, plainStartStages(run.To)...)
}

// shutStages stops the mirror level of init, and then the units whose last shut level this is.
func (m *Machine) shutStages(run *RunState, index int) []Stage {
	var stages []Stage
	stop := func(target levels.Target) {
		stages = append(stages, Stage{Kind: StageStop, Target: target})
	}
	if index == 0 {
		stop(levels.ReadyTarget())
		for _, role := range []levels.Role{levels.RoleMaster, levels.RoleVice, levels.RoleSpare, levels.RoleOffline} {
			stop(levels.PlainTarget(role.String()))
		}
	}
	for _, target := range m.mirroredTargets(run, index) {
		stop(target)
	}
	units := lists.FilterMap(run.UnitStops, func(s UnitStop) (string, bool) { return s.Unit, s.Index == index })
	if len(units) > 0 {
		stages = append(stages, Stage{Kind: StageStopUnits, Units: units})
	}

	return stages
}

// stopIndex returns the index of the level at which demoteStages stops a target of the old role, or shutStages one of all roles.
func (r *RunState) stopIndex(target levels.Target) (index int, isStopped bool) {
	started := r.RoleLevelRange
	isStopped = r.Sequence == levels.Demote && target.Group == r.From.String()
	if r.Sequence == levels.Shut {
		started = r.InitLevelRange
		isStopped = layout.IsOfAllRoles(target)
	}
	switch at, inside := started.Index(target.Level); {
	case target.Plain:
		return 0, isStopped
	case inside:
		return min(started.Len()-1-at, r.LevelRange.Len()-1), isStopped
	default:
		return 0, false // the range has changed since its start
	}
}

// mirroredTargets returns the targets with levels that a shut level stops, those of the roles
// before that of init. The last level returns all that remain, beginning with those outside the
// range.
func (m *Machine) mirroredTargets(run *RunState, index int) []levels.Target {
	var targets []levels.Target
	groups := []string{levels.RoleMaster.String(), levels.RoleVice.String(), levels.Init.String()}
	high := run.InitLevelRange.Len() - 1 - index
	low := max(high, 0)
	if index == run.LevelRange.Len()-1 {
		low = 0
		for _, group := range groups {
			targets = append(targets, m.targetsAbove(group, run.InitLevelRange, high)...)
		}
	}
	for at := high; at >= low; at-- {
		for _, group := range groups {
			targets = append(targets, levels.Target{Group: group, Level: run.InitLevelRange.At(at)})
		}
	}

	return targets
}

// remainingTargets returns the targets of a group from the mirror level downwards. Targets above it
// or outside the range come first.
func (m *Machine) remainingTargets(group string, levelRange levels.LevelRange, mirror int) []levels.Target {
	targets := m.targetsAbove(group, levelRange, mirror)
	for at := mirror; at >= 0; at-- {
		targets = append(targets, levels.Target{Group: group, Level: levelRange.At(at)})
	}

	return targets
}

// targetsAbove returns the active targets of a group that are above the mirror level or outside the
// range, in descending order. They exist if the range has changed since they were started.
func (m *Machine) targetsAbove(group string, levelRange levels.LevelRange, mirror int) []levels.Target {
	targets := slices.DeleteFunc(targetsOfGroup(m.targets.Active, group), func(target levels.Target) bool {
		index, inside := levelRange.Index(target.Level)

		return target.Plain || inside && index <= mirror
	})
	slices.Reverse(targets)

	return targets
}

// targetsOfGroup returns the keys that belong to a group: the plain target, then the levels in ascending order.
func targetsOfGroup[V any](all map[levels.Target]V, group string) []levels.Target {
	var targets []levels.Target
	for target := range all {
		if target.Group == group {
			targets = append(targets, target)
		}
	}
	slices.SortFunc(targets, layout.Compare)

	return targets
}

// targetsOfRole returns the active targets of a role: the plain one, then the others in descending
// order.
func (m *Machine) targetsOfRole(role levels.Role) []levels.Target {
	targets := targetsOfGroup(m.targets.Active, role.String())
	if len(targets) > 0 && targets[0].Plain {
		slices.Reverse(targets[1:])
	} else {
		slices.Reverse(targets)
	}

	return targets
}

// roleTargets returns the non-empty targets of a role. Units that they want stay active while the
// targets of another role are stopped.
func (m *Machine) roleTargets(role levels.Role) []levels.Target {
	return targetsOfGroup(m.targets.Members, role.String())
}

// unitStops returns the shut level after which each component's unit is stopped. A unit with
// several components is stopped after the last of their levels.
func (m *Machine) unitStops(levelRange levels.LevelRange) []UnitStop {
	lastShut := m.lastShutLevels(levelRange)
	indexOf := map[string]int{}
	unitOf := m.unitsOfComponents()
	for name, unit := range unitOf {
		if m.targets.IsMember(unit) || !stoppable(unit) {
			continue
		}
		index, shuts := lastShut[name]
		if !shuts {
			index = -1
		}
		if known, seen := indexOf[unit]; !seen || index > known {
			indexOf[unit] = index
		}
	}
	var stops []UnitStop
	for _, unit := range slices.Sorted(maps.Keys(indexOf)) {
		index := indexOf[unit]
		if index < 0 { // no component of the unit has a shut level
			index = levelRange.Len() - 1
		}
		isOfInit := func(r levels.Registration) bool {
			return r.Position.Sequence == levels.Init && unitOf[r.Component] == unit
		}
		stops = append(stops, UnitStop{Index: index, Unit: unit, Registrations: lists.Filter(m.callbacks.Registrations, isOfInit)})
	}

	return stops
}

// lastShutLevels returns the last shut level of each component that has one.
func (m *Machine) lastShutLevels(levelRange levels.LevelRange) map[string]int {
	last := map[string]int{}
	for registration := range m.callbacks.knownCallbacks() {
		index, inside := levelRange.Index(registration.Position.Level)
		if inside && registration.Position.Sequence == levels.Shut {
			last[registration.Component] = max(last[registration.Component], index)
		}
	}

	return last
}

// unitsOfComponents returns the configured unit of each component, or else the unit of its client.
func (m *Machine) unitsOfComponents() map[string]string {
	units := map[string]string{}
	for registration := range m.callbacks.knownCallbacks() {
		if registration.Unit != "" {
			units[registration.Component] = registration.Unit
		}
	}
	for name, component := range m.state.Config.Components {
		if component.Unit != "" {
			units[name] = component.Unit
		}
	}

	return units
}

// stoppable reports whether a component's unit may be stopped. It excludes scopes and user
// managers, because a component may run in an operator's login session.
func stoppable(unit string) bool {
	return strings.HasSuffix(unit, ".service") && !strings.HasPrefix(unit, "user@")
}
