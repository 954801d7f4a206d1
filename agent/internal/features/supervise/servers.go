package supervise

import (
	"maps"
	"slices"

	"github.com/cssc-ha/cssc/agent/internal/host"
	"github.com/cssc-ha/cssc/agent/internal/register"
	"github.com/cssc-ha/cssc/agent/internal/resync"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/decide/agreed"
	"github.com/cssc-ha/cssc/internal/wire/serviceunit"
	"github.com/cssc-ha/cssc/levels"
)

// serverPart keeps in the cluster state which services start a daemon, so that a later master misses one that exits at once.
type serverPart struct {
	*feature

	// known are those of the cluster state after the last batch, and own those of this node.
	known  serviceunit.Servers
	own    map[string]serviceunit.Server
	writer *register.Keeper
}

func (p *serverPart) joinResync(query *resync.Query) host.Resync {
	query.KnownServers = p.known

	return host.Resync{Apply: func() { p.own = query.OwnServers }}
}

// changes replaces and removes only on the master, since a standby may have another port, or an older configuration.
func (p *serverPart) changes() (added map[string]serviceunit.Server, removed []string) {
	stored := p.Register.Stored().Servers
	if len(stored)+len(p.own) == 0 { // as after nearly every batch
		return nil, nil
	}
	added = maps.Clone(p.own)
	maps.DeleteFunc(added, func(unit string, own serviceunit.Server) bool {
		port := stored.Port(unit, own.Commands)
		replaces := port != 0 || len(stored[unit]) >= serviceunit.MaxServers

		return port == own.Port || replaces && p.View.Role != levels.RoleMaster || !hasService(p.Config(), unit)
	})

	return added, lists.Filter(slices.Sorted(maps.Keys(stored)), func(unit string) bool {
		return p.View.Role == levels.RoleMaster && !hasService(p.Config(), unit)
	})
}

func (p *serverPart) deadline() levels.Instant {
	added, removed := p.changes()

	return p.writer.Deadline(p.Register.Exists() && p.View.Master != "" && len(added)+len(removed) > 0)
}

func (p *serverPart) follow(now levels.Instant) {
	p.known = p.Register.Stored().Servers
	if now >= p.deadline() {
		added, removed := p.changes()
		p.writer.Write(func(next *agreed.State) error { return next.ChangeServers(added, removed) })
	}
}
