package configuring

import (
	"slices"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/host"
	"github.com/cssc-ha/cssc/agent/internal/resync"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
)

// releasePart lets the levels forget the former members that a reload has stopped, or that another group lists. The next demote would
// otherwise stop them under their new owner.
type releasePart struct {
	*Feature

	// stopped are the units that reloads have stopped. They wait for a resync, because the levels may still take them for members.
	stopped []string
	// cluster is the configuration of the cluster at the last batch.
	cluster *config.Config
}

func (p *releasePart) noteStopped(units []string) {
	p.stopped = slices.Concat(p.stopped, units)
	p.Resync.Request()
}

func (p *releasePart) formerMembers() []string {
	return append(p.Levels.FormerMembers(levels.RoleMaster), p.Levels.FormerMembers(levels.RoleVice)...)
}

func (p *releasePart) follow(levels.Instant) {
	if c := p.Family.Cluster.Config(); c != p.cluster {
		if p.cluster = c; len(p.formerMembers()) > 0 {
			p.Resync.Request()
		}
	}
}

func (p *releasePart) joinResync(query *resync.Query) host.Resync {
	stopped, members := p.stopped, p.Units.Members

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
			p.Push(levels.MembersObserved{Members: query.Members, Missing: query.Missing, Released: released})
		}
	}}
}

// foreignUnits returns the units of the other groups. checkOwners has ensured that this group had stopped them.
func (p *releasePart) foreignUnits() (units []string) {
	for _, other := range p.Family.Cluster.Config().WithGroups() {
		if other.Group != p.Group {
			units = slices.Concat(units, lists.Map(other.Services, func(s config.Service) string { return s.Unit }),
				lists.Map(other.Addresses, config.Address.Unit), lists.Map(other.Resources, config.Resource.Unit),
				lists.Map(other.Resources, config.Resource.Monitor))
		}
	}

	return units
}
