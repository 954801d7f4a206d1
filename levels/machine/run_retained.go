package machine

import (
	"maps"
	"slices"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
)

// A unit that the master and the vice both want stays active when a node changes between these
// roles. During a switchover, the demote cannot know whether the old master will become vice. So it
// retains these units, and the machine stops them later if the node does not become vice.

// retainedRole returns the role whose units stay active during the run. A lost lease retains only
// those of the next role.
func (r *RunState) retainedRole() levels.Role {
	if r.RetainedRole == levels.RoleUnknown || r.LostLease {
		return r.To
	}

	return r.RetainedRole
}

// retainSharedUnits records the members of a stopping target that the role wants as well.
func (m *Machine) retainSharedUnits(target levels.Target, role levels.Role) {
	for _, unit := range m.targets.Members[target] {
		if !slices.Contains(m.state.RetainedUnits, unit) && m.isRetained(target, role, unit) {
			m.state.RetainedUnits = append(m.state.RetainedUnits, unit)
		}
	}
	slices.Sort(m.state.RetainedUnits)
	m.state.RetainedTerm = m.state.Term
}

// isRetained reports whether a member of a stopping target stays active for the role.
func (m *Machine) isRetained(target levels.Target, role levels.Role, unit string) bool {
	return m.targets.WantedBy(role, unit) && !slices.Contains(m.notKept(target), unit)
}

// notKept returns the units that stop with the target even if the next role wants them.
func (m *Machine) notKept(target levels.Target) []string {
	if target.Group != levels.RoleMaster.String() {
		return nil
	}

	return m.state.Config.RestartedOnDemote()
}

// RestartedOnDemote returns the units with ComponentConfig.RestartOnDemote, sorted.
func (c *Config) RestartedOnDemote() []string {
	return lists.Filter(slices.Sorted(maps.Keys(c.Components)), func(name string) bool { return c.Components[name].RestartOnDemote })
}

// retainedStopStages stops the retained units at the start of a run to a role that does not want
// them.
func (m *Machine) retainedStopStages(run *RunState) []Stage {
	if run.Sequence == levels.Demote {
		return m.recovery().hungUnitStages(run)
	}
	if len(m.state.RetainedUnits) == 0 || run.To.Leads() {
		return nil
	}

	return []Stage{{Kind: StageStopUnits, Units: slices.Clone(m.state.RetainedUnits)}}
}

// stopRetainedUnits stops the retained units when another node is vice under a new master. Until
// then, this node may still become vice. The machine does not wait for the result, because these
// units may run under both roles.
func (m *Machine) stopRetainedUnits() bool {
	other := m.state.MasterKnown && m.state.ElectionRole.Term > m.state.RetainedTerm && m.hasOtherVice()
	if len(m.state.RetainedUnits) == 0 || m.state.Role.Leads() || !other {
		return false
	}
	m.emit(StopUnits{Task: m.nextTask(), Units: m.state.RetainedUnits})
	m.state.RetainedUnits = nil

	return true
}
