package agent

import (
	"context"

	"github.com/cssc-ha/cssc/agent/internal/disk"
	"github.com/cssc-ha/cssc/agent/internal/problems"
	"github.com/cssc-ha/cssc/agent/internal/publish"
	"github.com/cssc-ha/cssc/agent/internal/resync"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/agent/internal/timers"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/clusterops"
)

// loop is the event loop. It owns the machine of the levels and determines the order of effects. One goroutine owns the
// loop and its parts, which docs/internals/architecture.md lists.
type loop struct {
	*common

	queue  []queuedEvent
	timers *timers.Table
	// wake is the time of the machine's next step.
	wake levels.Instant
	// eventful reports that the current pass has more to do than to renew or extend a lease.
	eventful bool
	// now is the start of the current pass.
	now levels.Instant

	// Only its own methods assign the fields of a part. A part may use those above it.
	disk       *disk.State
	publisher  *publish.Publisher
	systemd    *publish.Systemd
	resync     *resync.Schedule
	responses  responseCache
	backoff    backoffText
	files      filePart
	startup    startupPart
	units      unitPart
	election   electionPart
	role       rolePart
	roleFiles  roleFilePart
	gossip     gossipPart
	activation activationPart
	memberSync memberSyncPart
	shutdown   shutdownPart
	leftovers  leftoverPart
	restart    restartPart
	leave      leavePart
	strays     strayPart
	probes     probePart
	clusterOps clusterOpsPart
	permits    permitPart
	remotes    remotePart
}

// newLoop returns the loop of an agent; its tasks end with ctx.
func newLoop(ctx context.Context, a *Agent) *loop {
	ports, registry := a.options.Ports, problems.New()
	c := &common{
		agent: a, ports: ports, incarnation: a.options.Incarnation, config: &a.config, journal: a.journal,
		problems: registry, tasks: tasks.New(ctx, registry),
	}
	l := &loop{common: c}
	l.connectParts()
	l.units.manage()
	l.timers = timers.New(ports.Timer, ports.Clock, l.timerTable())

	return l
}

// connectParts creates the parts.
func (l *loop) connectParts() {
	c, a := l.common, l.agent
	c.post = func(next queuedEvent) { l.queue = append(l.queue, next) }
	l.disk = disk.New(c.ports.Store, c.ports.Clock, c.problems, c.incarnation)
	l.publisher = publish.New(publish.Ports{
		Config: c.config, Journal: c.journal, Status: &a.status, Stale: &a.stale, Build: l.makeStatus,
		Send: func(now levels.Instant, status *levels.Status, notices []levels.Action) {
			c.ports.Bus.Publish(status, notices)
			l.systemd.Show(now, status)
		},
	})
	l.systemd = publish.NewSystemd(c.ports.Notify, c.problems, a.options.WatchdogInterval)
	l.resync = resync.New(c.ports.Clock, func() bool { return c.view.Run != nil })
	l.backoff = backoffText{common: c}
	l.files = filePart{applied: &a.applied}
	l.startup = startupPart{common: c, disk: l.disk, systemd: l.systemd}
	l.units = unitPart{common: c, scripts: map[string]levels.Member{}, delayedStarts: map[levels.Target]*delayedStart{}}
	l.election = electionPart{common: c, step: l.stepElection}
	l.role = rolePart{common: c, election: &l.election}
	l.roleFiles = roleFilePart{common: c, election: &l.election, units: &l.units, exists: map[levels.Role]bool{}}
	l.gossip = gossipPart{common: c, election: &l.election, files: &l.files}
	l.activation = activationPart{common: c, startup: &l.startup, role: &l.role, unitTasks: &l.units, resync: l.resync}
	l.memberSync = memberSyncPart{common: c, startup: &l.startup, activation: &l.activation}
	l.shutdown = shutdownPart{common: c, startup: &l.startup, units: &l.units}
	l.leftovers = leftoverPart{
		common: c, election: &l.election, role: &l.role, shutdown: &l.shutdown, unitTasks: &l.units, continueRelease: l.continueRelease,
	}
	l.restart = restartPart{common: c, election: &l.election, gossip: &l.gossip, leftovers: &l.leftovers, systemd: l.systemd}
	l.leave = leavePart{
		common: c, election: &l.election, role: &l.role, gossip: &l.gossip, shutdown: &l.shutdown, leftovers: &l.leftovers,
		restart: &l.restart, units: &l.units,
	}
	l.strays = strayPart{common: c, role: &l.role, units: &l.units, roleFiles: &l.roleFiles, leftovers: &l.leftovers, resync: l.resync}
	l.probes = probePart{
		common: c, election: &l.election, role: &l.role, units: &l.units, roleFiles: &l.roleFiles, resync: l.resync,
		results: map[string]probeResult{}, requests: map[levels.NodeID]peerProbe{},
	}
	l.clusterOps = clusterOpsPart{common: c}
	l.permits = permitPart{
		common: c, step: func(event clusterops.Event) { l.stepClusterOps(c.ports.Clock(), event) },
		waiting: map[clusterops.RequestID]queuedEvent{}, peerReplies: map[clusterops.PeerRequestID]chan<- clusterops.PermitReply{},
	}
	l.remotes = remotePart{common: c, gossip: &l.gossip, clusterOps: &l.clusterOps, publisher: l.publisher}
}
