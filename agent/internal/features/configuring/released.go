package configuring

import (
	"slices"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/host"
	"github.com/cssc-ha/cssc/agent/internal/resync"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// releasePart lets the levels forget the former members that a reload has stopped, or that another group lists or runs. The next demote
// would otherwise stop them under their new owner.
type releasePart struct {
	*Feature

	// stopped are the units that reloads have stopped. They wait for a resync, because the levels may still take them for members.
	stopped []string
	// moved are the former members that belonged to another group at the last batch.
	moved []string
}

func (p *releasePart) noteStopped(units []string) {
	p.stopped = slices.Concat(p.stopped, units)
	p.Resync.Request()
}

func (p *releasePart) formerMembers() []string {
	return append(p.Levels.FormerMembers(levels.RoleMaster), p.Levels.FormerMembers(levels.RoleVice)...)
}

func (p *releasePart) follow(levels.Instant) {
	if len(p.Family.Members()) == 0 {
		return
	}
	var own []string
	for _, target := range p.Units.TargetsOf(p.View.Role) {
		own = append(own, p.Units.Members[target]...)
	}
	p.Family.SetUnits(p.Group, lists.Union(own))
	before := p.moved
	p.moved = lists.Filter(p.formerMembers(), func(unit string) bool { return slices.Contains(p.foreignUnits(), unit) })
	if len(p.moved) > 0 && !slices.Equal(p.moved, before) {
		p.Resync.Request()
	}
}

func (p *releasePart) joinResync(query *resync.Query) host.Resync {
	stopped := p.stopped
	members := p.Units.Members

	return host.Resync{Apply: func() {
		if query.Err != nil {
			return
		}
		p.stopped = p.stopped[len(stopped):]
		known := p.formerMembers()
		if query.HasChangedMembers {
			known = append(known, resync.MemberUnits(members)...)
		}
		released := lists.Filter(slices.Concat(stopped, p.foreignUnits()), func(unit string) bool { return slices.Contains(known, unit) })
		if len(released) > 0 {
			p.Push(machine.MembersObserved{Members: query.Members, Missing: query.Missing, Released: released})
		}
	}}
}

// foreignUnits returns the units of the other groups. checkOwners has ensured that this group had stopped the listed ones. A unit that is
// only enabled, like that of an adapter, counts while the role of the other group wants it here, because that role will stop it.
func (p *releasePart) foreignUnits() []string {
	units := p.Family.UnitsOfOthers(p.Group)
	for _, other := range p.Family.Cluster.Config().WithGroups() {
		if other.Group != p.Group {
			units = slices.Concat(units, lists.Map(other.Services, func(s config.Service) string { return s.Unit }),
				lists.Map(other.Addresses, config.Address.Unit), lists.Map(other.Resources, config.Resource.Unit),
				lists.Map(other.Resources, config.Resource.Monitor))
		}
	}

	return units
}
