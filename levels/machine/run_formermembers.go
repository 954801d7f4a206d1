package machine

import (
	"slices"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/internal/layout"
)

// A unit can leave its target while it runs: by cssc detach, a removed link or another configuration. If a role has
// started it, it still belongs to that role. So the machine remembers it, and stops it together with the target,
// unless the owner has released it.

// rememberFormer records a unit that an active target of a role does not want any more.
func (m *Machine) rememberFormer(target levels.Target, unit string) {
	role, _ := levels.ParseRole(target.Group)
	former := levels.MemberView{Target: target, Unit: unit}
	if role.Leads() && m.targets.Active[target] && !m.stopsAsMember(former) && !slices.Contains(m.state.FormerMembers, former) {
		m.state.FormerMembers = append(m.state.FormerMembers, former)
	}
}

// stopsAsMember reports whether an active target of the same role, or of all roles, wants the unit.
func (m *Machine) stopsAsMember(former levels.MemberView) bool {
	for target := range m.targets.Active {
		if m.targets.Wants(target, former.Unit) && (target.Group == former.Target.Group || layout.IsOfAllRoles(target)) {
			return true
		}
	}

	return false
}

// updateFormer compares the members with the previous ones.
func (m *Machine) updateFormer(previous map[levels.Target][]string, released []string) {
	m.dropFormer(m.stopsAsMember)
	for _, target := range slices.Concat(m.targetsOfRole(levels.RoleMaster), m.targetsOfRole(levels.RoleVice)) {
		for _, unit := range previous[target] {
			m.rememberFormer(target, unit)
		}
	}
	m.dropFormer(func(former levels.MemberView) bool { return slices.Contains(released, former.Unit) })
}

func (m *Machine) dropFormer(matches func(levels.MemberView) bool) {
	if m.state.FormerMembers = slices.DeleteFunc(m.state.FormerMembers, matches); len(m.state.FormerMembers) == 0 {
		m.state.FormerMembers = nil
	}
}

func (m *Machine) formerOf(target levels.Target) []string {
	return lists.FilterMap(m.state.FormerMembers, func(former levels.MemberView) (string, bool) {
		return former.Unit, former.Target == target
	})
}

// stopFormer stops the former members of a target.
func (m *Machine) stopFormer(target levels.Target) {
	units := m.formerOf(target)
	if len(units) == 0 || m.unitsLeftToSystemd() {
		return
	}
	m.dropFormer(func(former levels.MemberView) bool { return former.Target == target })
	m.enterPhase(levels.PhaseStopping, "")
	m.stopMembers(target, Task{Target: target, Units: units, Kill: m.state.Run.Fenced})
}

// rememberUnstopped records the units that a demote could not stop and that the role does not want, so that the next demote
// tries again.
func (m *Machine) rememberUnstopped(record *levels.RunRecord) {
	if record.Sequence != levels.Demote {
		return
	}
	for _, unit := range record.Unstopped() {
		former := levels.MemberView{Target: levels.RoleTarget(record.From, 0), Unit: unit} // the last target that a demote stops
		isPrimary := slices.Contains(m.Primaries(), unit)                                  // it has its own list
		if !m.targets.WantedBy(record.From, unit) && !isPrimary && !slices.Contains(m.state.FormerMembers, former) {
			m.state.FormerMembers = append(m.state.FormerMembers, former)
		}
	}
}

// stopUnreported stops by name what the stop of a whole target has left out. These units had left the target before the
// machine learned of it.
func (m *Machine) stopUnreported(task Task) {
	for i := range m.state.Run.Participants {
		if p := &m.state.Run.Participants[i]; p.Task == task.ID && p.Busy && p.Outcome == levels.OutcomeRunning {
			task.Units = append(task.Units, p.Name)
		}
	}
	if len(task.Units) > 0 {
		m.stopMembers(task.Target, task)
	}
}

// FormerMembers returns the units that the role has started and not stopped yet, and that its targets no longer want.
func (m *Machine) FormerMembers(role levels.Role) []string {
	units := lists.FilterMap(m.state.FormerMembers, func(v levels.MemberView) (string, bool) {
		return v.Unit, v.Target.Group == role.String()
	})
	if run := m.state.Run; run != nil {
		for i := range run.Participants {
			if p := &run.Participants[i]; p.Stop && p.Busy && p.Target.Group == role.String() {
				units = append(units, p.Name)
			}
		}
	}

	return slices.DeleteFunc(units, func(unit string) bool { return m.targets.WantedBy(role, unit) })
}
