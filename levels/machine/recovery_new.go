package machine

import (
	"slices"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
)

// A service that was added to the cluster and has never run on any node probably has a mistake, which every node would show. No client
// depends on it yet. So it is only restarted: it moves no role, marks no node, and keeps only other new services from starting.

const ruleNewService levels.Rule = "new service"

// NewServicesObserved replaces the services that have never run on any node, as far as the cluster knows. The machine shares the slice.
type NewServicesObserved struct{ Units []string }

func (NewServicesObserved) event() {}

// NewServices returns those of the last NewServicesObserved.
func (m *Machine) NewServices() []string { return slices.Clone(m.state.NewServices) }

// isNew reports whether the service has never run on any node.
func (m *Machine) isNew(unit string) bool {
	if !slices.Contains(m.state.NewServices, unit) {
		return false
	}
	entry := m.recall(cameUp, levels.Fault{Name: unit})

	return entry == nil || entry.RecentUntil != 0
}

// HasRun reports whether one of NewServices has run on this node, so that the owner should take it from that list.
func (m *Machine) HasRun(unit string) bool {
	return slices.Contains(m.state.NewServices, unit) && !m.isNew(unit)
}

// followNewServices counts a service as having run once its checks pass. Without any it must last for a while, because with Type=simple it
// is active before it has read its files. Only a node at rest observes its units.
func (m *Machine) followNewServices() {
	for _, unit := range m.state.NewServices {
		target, _ := m.checkedTarget(unit)
		checks := lists.Filter(m.state.Checks, func(c levels.CheckView) bool { return c.Judges(unit) })
		isUp := m.isAtRest() && m.runs(target, unit) && !slices.ContainsFunc(checks, func(c levels.CheckView) bool { return c.State != levels.CheckPassing })
		switch entry := m.recall(cameUp, levels.Fault{Name: unit}); {
		case isUp && len(checks) > 0:
			m.noteHasRun(unit)
		case isUp && entry == nil:
			m.remember(cameUp, levels.Fault{Name: unit}).RecentUntil = m.now.Add(busyTime)
		case !isUp && entry != nil && entry.RecentUntil != 0:
			m.forget(func(f failure) bool { return f.Kind == cameUp && f.Fault.Name == unit })
		}
	}
}

func (m *Machine) noteHasRun(unit string) {
	if m.isNew(unit) {
		m.remember(cameUp, levels.Fault{Name: unit}).RecentUntil = 0
	}
}

// noteKilledFromOutside counts a service as having run until somebody ended it, however briefly.
func (m *Machine) noteKilledFromOutside(member levels.Member) {
	if member.WasKilled {
		m.noteHasRun(member.Unit)
	}
}
