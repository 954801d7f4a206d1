package agent

import (
	"cmp"
	"context"
	"log/slog"

	"github.com/cssc-ha/cssc/agent/internal/core"
	"github.com/cssc-ha/cssc/agent/internal/disk"
	"github.com/cssc-ha/cssc/agent/internal/host"
	"github.com/cssc-ha/cssc/agent/internal/journal"
	"github.com/cssc-ha/cssc/agent/internal/peer"
	"github.com/cssc-ha/cssc/agent/internal/problems"
	"github.com/cssc-ha/cssc/agent/internal/publish"
	"github.com/cssc-ha/cssc/agent/internal/register"
	"github.com/cssc-ha/cssc/agent/internal/restart"
	"github.com/cssc-ha/cssc/agent/internal/resync"
	"github.com/cssc-ha/cssc/agent/internal/role"
	"github.com/cssc-ha/cssc/agent/internal/roster"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/agent/internal/timers"
	"github.com/cssc-ha/cssc/agent/internal/unitwork"
	"github.com/cssc-ha/cssc/agent/internal/voting"
	"github.com/cssc-ha/cssc/agent/store"
	"github.com/cssc-ha/cssc/internal/decide/mastership"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// loop is the event loop. It steps the machines, determines the order of effects, and calls the hooks of the features.
type loop struct {
	*host.Host

	features features
	options  Options
	ports    Ports
	timers   *timers.Table
	gossip   gossipLink
	// wake is the time of the next step of the levels.
	wake levels.Instant
	// now is the start of the current pass. eventful reports that it has more to do than to renew or extend a lease.
	now      levels.Instant
	eventful bool
	// isConnected reports that the agent has its bus name, isReady that systemd knows.
	isConnected, isReady bool
	// primaryChanges is that of the levels at the last resync.
	primaryChanges uint64
	// stops are those that the levels have not seen yet.
	stops resync.Stops
	// outage is that of the last status, apart from a wait of an elected master.
	outage levels.Outage
}

// newLoop connects the parts, each of which uses only those before it.
func newLoop(options Options, group string, family *host.Family) *loop {
	l := &loop{Host: &host.Host{Group: group, Family: family, Woken: make(chan struct{}, 1)}, options: options, ports: options.Ports}
	log := journal.Writer{Handler: cmp.Or(options.Journal, slog.DiscardHandler), Notes: &journal.Notes{}}
	l.Core = l.newCore(log)
	ports := &l.ports
	l.Election = voting.New(l.Core, voting.Records{Master: ports.Lease, Vice: ports.ViceLease, FenceRight: ports.FenceRight}, l.stepElection)
	l.Register = register.New(l.Election)
	l.Roster = roster.New(l.Register, func() levels.Problem { return l.Role.Reason() }, l.annotate)
	l.Units = unitwork.New(l.Core, ports.Units, l.Election.HasLease)
	l.Role = role.New(l.Election, l.Units, l.Roster, ports.RoleFiles, l.addHolds)
	l.Restart = restart.New(l.Election, l.Role, l.restartPorts(), func() bool { return l.Facts.HasLeft && !l.Facts.IsLeaving })
	l.Add(host.Hooks{Hold: l.Restart.Hold})
	l.ApplyConfig = l.applyConfig
	l.Work = ports.Files
	l.IsSilent = func(ctx context.Context, client levels.ClientID) bool { return ports.Bus.IsSilent(ctx, client) }
	l.ServeStatus()
	l.features = addFeatures(l.Host, ports, &options)

	return l
}

func (l *loop) restartPorts() restart.Ports {
	return restart.Ports{System: l.ports.System, Start: func(ctx context.Context, request machine.OperationRequested) error {
		_, _, err := l.features.operations.Start(ctx, request)

		return err
	}}
}

func (l *loop) newCore(log journal.Writer) *core.Core {
	options := &l.options
	ports := &l.ports
	c := &core.Core{
		Version: options.Version, Incarnation: options.Incarnation, Clock: ports.Clock, LeaseClock: ports.LeaseClock,
		Journal: log, Problems: problems.New(), OwnAddresses: ports.OwnAddresses,
		Inbox: make(chan core.Request, core.InboxSize), Codec: store.NewCodec(),
	}
	c.Shared.IsStale.Store(true) // the first status is not published yet
	c.Tasks = tasks.New(c.Problems)
	c.Disk = disk.New(ports.Store, ports.Clock, c.Problems, c.Tasks, options.Incarnation)
	c.Systemd = publish.NewSystemd(ports.Notify, c.Problems, options.WatchdogInterval)
	c.Publisher = publish.New(publish.Ports{
		Config: &c.Shared.Config, Journal: c.Journal, Status: &c.Shared.Status, Stale: &c.Shared.IsStale, Build: l.nextStatus,
		Bus: ports.Bus, Systemd: c.Systemd,
	})
	c.Resync = resync.New(ports.Clock, func() bool { return c.View.Run != nil })
	c.Peers = peer.New(peer.Options{
		Version: options.Version, Config: c.Config, Call: l.callPeer, CallAt: ports.AskAt,
		CheckPresence: func(ctx context.Context, node levels.NodeID) error { return l.Roster.CheckPresence(ctx, node) },
	})

	return c
}

func (l *loop) addHolds(holds mastership.Holds) mastership.Holds {
	for _, hooks := range l.Hooks {
		if hooks.Hold != nil {
			if hold := hooks.Hold(); hold.Blocks != 0 || hold.Problem.Text != "" {
				holds = append(holds, hold)
			}
		}
	}

	return holds
}

func (l *loop) annotate(cluster *roster.Cluster) {
	for _, hooks := range l.Hooks {
		if hooks.Annotate != nil {
			hooks.Annotate(cluster)
		}
	}
}
