package levels

import (
	"slices"
	"time"
)

// A service that was added to the cluster and has never run on any node probably has a mistake, which every node would show. No client
// depends on it yet. So it is only restarted: it moves no role, marks no node, and keeps only other new services from starting.

const ruleNewService Rule = "new service"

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
	entry := m.recall(cameUp, Fault{Name: unit})

	return entry == nil || entry.RecentUntil != 0
}

// HasRun reports whether one of NewServices has run on this node, so that the owner should take it from that list.
func (m *Machine) HasRun(unit string) bool {
	return slices.Contains(m.state.NewServices, unit) && !m.isNew(unit)
}

// followNewServices counts a service as having run once it has been up for a second. With Type=simple, it is active before it has read
// its files. Only a node at rest observes its units.
func (m *Machine) followNewServices() {
	for _, unit := range m.state.NewServices {
		target, _ := m.checkedTarget(unit)
		isUnproven := func(c CheckView) bool { return c.judges(unit) && c.State != CheckPassing }
		isUp := m.isAtRest() && m.runs(target, unit) && !slices.ContainsFunc(m.state.Checks, isUnproven)
		switch entry := m.recall(cameUp, Fault{Name: unit}); {
		case isUp && entry == nil:
			m.remember(cameUp, Fault{Name: unit}).RecentUntil = m.now.Add(time.Second)
		case !isUp && entry != nil && entry.RecentUntil != 0:
			m.forget(func(f failure) bool { return f.Kind == cameUp && f.Fault.Name == unit })
		}
	}
}

// noteCrash records that a new service has ended after its start. It has run, however briefly.
func (m *Machine) noteCrash(unit string) {
	if m.isNew(unit) {
		m.remember(cameUp, Fault{Name: unit}).RecentUntil = 0
	}
}
