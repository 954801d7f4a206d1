package twins

import (
	"slices"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/levels"
)

// The cluster needs a master of the default group even if all addresses are in other groups: without one, init starts no service of
// the nodes. That group then probes for the addresses of the first other one. While the nodes are out of touch, its master is therefore
// the node that has those.

// probed returns the configuration and the view of the group for whose addresses this one probes.
func (f *feature) probed() (*config.Config, *levels.View) {
	c := f.Config()
	if !c.IsAvailable() || len(c.Groups) == 0 || len(c.ProbedAddresses()) > 0 || f.hasMasterWork() {
		return c, f.View
	}
	for i := range c.Groups {
		if other := &c.Groups[i]; len(other.ProbedAddresses()) > 0 {
			if m, _ := f.Family.Find(other.Group); m.Status() != nil {
				return other, &m.Status().View
			}

			break
		}
	}

	return c, f.View
}

// hasMasterWork reports whether a unit or a callback has joined the master role, for which no foreign address can vouch.
func (f *feature) hasMasterWork() bool {
	isOfPromote := func(r levels.Registration) bool { return r.Position.Sequence == levels.Promote }
	for target := range f.Units.Members {
		if target.Group == levels.RoleMaster.String() || target.Group == levels.Promote.String() {
			return true
		}
	}

	return f.Status() == nil || slices.ContainsFunc(f.Status().Registrations, isOfPromote)
}

func (f *feature) hasAddresses() bool {
	c, _ := f.probed()

	return len(c.ProbedAddresses()) > 0
}

// isHolder reports whether this node should have the addresses of a group with that master.
func (f *feature) isHolder(group string, master levels.NodeID) bool {
	if group == f.Group {
		return f.Election.HasLease()
	}

	return master == f.Self()
}

// hasOutage reports whether the master of a group says that it does not serve.
func (f *feature) hasOutage(group string) bool {
	if m, _ := f.Family.Find(group); group != f.Group {
		return m.Status() == nil || !m.Status().IsServing()
	}
	outage, _ := f.Roster.ReportedOutage(f.View.Master)

	return outage.Text != ""
}
