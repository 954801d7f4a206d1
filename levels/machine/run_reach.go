package machine

import (
	"fmt"
	"iter"
	"maps"
	"slices"

	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/shell"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/internal/layout"
)

// A callback is called only if its unit runs at that level. So demote and shut stop a unit after its last callback, as long as it still
// stops before the units of lower levels, which it may need. What cannot be reached even so is reported.

// plannedStop is the index of the level at which a run stops a member. Mirror is the index without its callbacks.
type plannedStop struct {
	Target levels.Target `json:"target"`
	Unit   string        `json:"unit"`
	Index  int           `json:"index"`
	Mirror int           `json:"mirror"`
}

// memberCallbacks returns the callbacks of members. One that has named another unit than its own needs both, and is listed for each.
func (m *Machine) memberCallbacks() iter.Seq[*levels.Registration] {
	return func(yield func(*levels.Registration) bool) {
		for r := range m.callbacks.knownCallbacks() {
			if m.targets.IsMember(r.Unit) && isTracked(r) && !yield(r) {
				return
			}
			if m.targets.IsMember(r.Caller) {
				ofCaller := *r
				ofCaller.Unit = r.Caller
				if !yield(&ofCaller) {
					return
				}
			}
		}
	}
}

// callbackLevels returns the indexes of the levels at which the run calls each member.
func (m *Machine) callbackLevels(run *RunState) map[string][]int {
	calledAt := map[string][]int{}
	for r := range m.memberCallbacks() {
		index, inside := run.LevelRange.Index(r.Position.Level)
		if r.Position.Sequence == run.Sequence && inside {
			calledAt[r.Unit] = append(calledAt[r.Unit], index)
		}
	}

	return calledAt
}

// planStops returns the stops of a demote or a shut, the lowest target first. It returns none if no member has a callback in the run.
func (m *Machine) planStops(run *RunState) (stops []plannedStop) {
	calledAt := m.callbackLevels(run)
	if len(calledAt) == 0 {
		return nil
	}
	limit := run.LevelRange.Len()
	earliest := run.LevelRange.Len()
	below := 0
	for _, target := range slices.SortedFunc(maps.Keys(m.targets.Members), layout.CompareHeights) {
		if target.Height() > below {
			limit = earliest
			below = target.Height()
		}
		mirror, isStopped := run.stopIndex(target)
		for _, unit := range m.targets.Members[target] {
			if !isStopped || run.Sequence == levels.Demote && m.isRetained(target, run.retainedRole(), unit) {
				continue
			}
			stop := plannedStop{Target: target, Unit: unit, Index: mirror, Mirror: mirror}
			for _, index := range calledAt[unit] {
				if index <= limit {
					stop.Index = max(stop.Index, index)
				}
			}
			stops = append(stops, stop)
			earliest = min(earliest, stop.Index)
		}
	}

	return stops
}

// lateStops returns the stops of those targets of which a member stops after its mirror level.
func (m *Machine) lateStops(run *RunState) []plannedStop {
	stops := m.planStops(run)
	isLate := map[levels.Target]bool{}
	for _, stop := range stops {
		isLate[stop.Target] = isLate[stop.Target] || stop.Index > stop.Mirror
	}

	return slices.Concat(slices.DeleteFunc(stops, func(stop plannedStop) bool { return !isLate[stop.Target] }))
}

// withLateStops splits the stop of such a target among the levels. The target itself stops with its last members.
func withLateStops(run *RunState, index int, stages []Stage) []Stage {
	for i, first := range run.LateStops {
		if i > 0 && run.LateStops[i-1].Target == first.Target {
			continue
		}
		stage := Stage{Kind: StageStop, Target: first.Target}
		if run.Sequence == levels.Demote {
			stage.RetainedRole = run.retainedRole()
		}
		for _, stop := range run.LateStops {
			if stop.Target == first.Target && stop.Index == index {
				stage.Units = append(stage.Units, stop.Unit)
			} else if stop.Target == first.Target && stop.Index > index {
				stage.Kind = StageStopUnits
			}
		}
		isUsual := func(s Stage) bool { return s.Kind == StageStop && s.Target == first.Target }
		at := 0
		if index == first.Mirror {
			at = max(slices.IndexFunc(stages, isUsual), 0)
		}
		stages = slices.DeleteFunc(stages, isUsual)
		if len(stage.Units) > 0 {
			stages = slices.Insert(stages, at, stage)
		}
	}

	return stages
}

// missedCallbacks returns the callbacks that cannot be reached, and then the others that have missed their level.
func (m *Machine) missedCallbacks() (missed []levels.MissedCallback) {
	type place struct {
		unit     string
		position levels.Position
		catchUp  bool
	}
	reasons := map[place]string{}
	isUnreachable := map[registrationKey]bool{}
	for r := range m.memberCallbacks() {
		at := place{r.Unit, r.Position, m.catchesUpInUnit(r)}
		reason, isKnown := reasons[at]
		if !isKnown {
			reason = m.unreachableReason(r)
			reasons[at] = reason
		}
		if reason != "" {
			isUnreachable[keyOf(r)] = true
			missed = append(missed, levels.MissedCallback{
				Component: r.Component, Position: r.Position, Unit: r.Unit, Reason: reason, IsUnreachable: true,
			})
		}
	}

	return slices.Concat(missed, lists.Without(m.callbacks.Missed, func(c levels.MissedCallback) bool {
		return isUnreachable[registrationKey{c.Component, c.Position}]
	}))
}

// catchesUpInUnit reports whether the callback of a member gets a call that it has missed. The default needs a unit of the master.
func (m *Machine) catchesUpInUnit(r *levels.Registration) bool {
	runsOnMaster := m.targets.WantedBy(levels.RoleMaster, r.Unit) || slices.ContainsFunc(m.targets.LastingOf(r.Unit), layout.IsOfAllRoles)

	return r.CatchUp || runsOnMaster && catchesUp(r, levels.RoleMaster)
}

// unreachableReason says why the unit of a callback does not run at its level, with the cure, or returns "".
func (m *Machine) unreachableReason(r *levels.Registration) string {
	targets := m.targets.LastingOf(r.Unit)
	sequence := r.Position.Sequence
	unit := shell.Quote(r.Unit)
	if len(targets) == 0 {
		return ""
	}
	target := targets[max(slices.IndexFunc(targets, layout.IsOfAllRoles), 0)]
	role, _ := levels.ParseRole(target.Group)
	switch isOfAll := layout.IsOfAllRoles(target); {
	case isOfAll && sequence != levels.Init && sequence != levels.Shut, !isOfAll && !role.Leads():
	case sequence == levels.Init, sequence == levels.Promote:
		runsAsVice := sequence == levels.Promote && m.targets.WantedBy(levels.RoleVice, r.Unit) && m.targets.WantedBy(levels.RoleMaster, r.Unit)
		if !m.catchesUpInUnit(r) && !runsAsVice && layout.StartPosition(target).Level.Rank() > r.Position.Level.Rank() {
			return fmt.Sprintf(advice.CallbackBeforeStart, unit, target, r.Position.Level)
		}
	case !isOfAll && sequence != levels.Demote:
		return fmt.Sprintf(advice.CallbackWithoutRole, unit)
	default:
		run := m.blankRun(planStep{sequence: sequence, from: role, to: levels.RoleSpare})
		index, _ := run.LevelRange.Index(r.Position.Level)
		for _, stop := range m.planStops(run) {
			if stop.Unit == r.Unit && stop.Index < index {
				return fmt.Sprintf(advice.CallbackAfterStop, unit, run.LevelRange.At(stop.Index))
			}
		}
	}

	return ""
}
