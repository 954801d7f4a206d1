package supervise

import (
	"slices"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/register"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/decide/agreed"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// newServicePart keeps the list of the services that have never run on any node in the cluster state, because a later master cannot know
// them otherwise. The master adds to the list, and each node removes what has run there.
type newServicePart struct {
	*feature

	source *config.Config
	// added are the services that this node has seen added as master, and that the cluster state does not list yet.
	added  []string
	writer *register.Keeper
}

func (p *newServicePart) isListed(unit string) bool { return hasService(p.source, unit) }

func hasService(c *config.Config, unit string) bool {
	return slices.ContainsFunc(c.Services, func(s config.Service) bool { return s.Unit == unit })
}

// list returns those of the active configuration, sorted. One that is being removed stays new until the levels have dropped it.
func (p *newServicePart) list() []string {
	stored := p.Register.Stored().NewServices
	if c := p.Config(); c != p.source {
		for _, service := range c.Services {
			if p.source != nil && !p.isListed(service.Unit) && p.View.Role == levels.RoleMaster {
				p.added = append(p.added, service.Unit)
			}
		}
		p.source = c
	}
	if len(stored)+len(p.added)+len(p.Levels.NewServices()) == 0 { // as after nearly every batch
		return nil
	}
	p.added = lists.Filter(p.added, func(unit string) bool { return p.isPending(unit) && !slices.Contains(stored, unit) })
	leaving := lists.Filter(p.Levels.NewServices(), func(unit string) bool {
		isMember, _ := p.Levels.Expects(unit)

		return isMember && !p.isListed(unit)
	})

	return slices.Compact(slices.Sorted(slices.Values(append(lists.Filter(slices.Concat(stored, p.added), p.isListed), leaving...))))
}

func (p *newServicePart) isPending(unit string) bool {
	return p.isListed(unit) && !p.Levels.HasRun(unit)
}

// obsolete returns the entries to remove. Only the master removes a service that it does not list, since a standby may be behind.
func (p *newServicePart) obsolete() []string {
	return lists.Filter(p.Register.Stored().NewServices, func(unit string) bool {
		return p.Levels.HasRun(unit) || p.View.Role == levels.RoleMaster && !hasService(p.Config(), unit)
	})
}

func (p *newServicePart) deadline() levels.Instant {
	return p.writer.Deadline(p.Register.Exists() && p.View.Master != "" && len(p.added)+len(p.obsolete()) > 0)
}

func (p *newServicePart) follow(now levels.Instant) {
	if units := p.list(); !slices.Equal(units, p.Levels.NewServices()) {
		p.Push(machine.NewServicesObserved{Units: units})
	}
	if now >= p.deadline() {
		added := slices.Clone(p.added)
		obsolete := p.obsolete()
		p.writer.Write(func(next *agreed.State) error { return next.ChangeNewServices(added, obsolete) })
	}
}
