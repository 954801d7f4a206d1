package agent

import (
	"context"
	"sync/atomic"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/disk"
	"github.com/cssc-ha/cssc/agent/internal/journal"
	"github.com/cssc-ha/cssc/agent/internal/problems"
	"github.com/cssc-ha/cssc/agent/internal/publish"
	"github.com/cssc-ha/cssc/agent/internal/resync"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/agent/internal/timers"
	"github.com/cssc-ha/cssc/internal/holder"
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
	responses  responseCache
	recovery   recoveryPart
	startup    startupPart
	units      unitPart
	election   electionPart
	fence      fencePart
	successor  successorPart
	watchdog   watchdogPart
	agreed     agreedPart
	pause      pausePart
	files      filePart
	keys       keyPart
	locks      lockPart
	presence   presencePart
	inSync     inSyncPart
	replicas   replicaPart
	role       rolePart
	health     healthPart
	roleFiles  roleFilePart
	gossip     gossipPart
	activation activationPart
	memberSync memberSyncPart
	shutdown   shutdownPart
	leftovers  leftoverPart
	holder     holderPart
	restart    restartPart
	leave      leavePart
	adoption   adoptionPart
	catchUp    catchUpPart
	admission  admissionPart
	merge      mergePart
	rollout    rolloutPart
	strays     strayPart
	probes     probePart
	checks     checkPart
	clusterOps clusterOpsPart
	permits    permitPart
	remotes    remotePart
	alerts     alertPart
	nodeWatch  nodeWatchPart
}

// newLoop returns the loop of an agent; its tasks end with ctx.
func newLoop(ctx context.Context, a *Agent) *loop {
	ports, registry := a.options.Ports, problems.New()
	runner := tasks.New(ctx, registry)
	l := &loop{common: &common{
		agent: a, ports: ports, incarnation: a.options.Incarnation, config: &a.config, journal: a.journal, problems: registry,
		tasks:   runner,
		disk:    disk.New(ports.Store, ports.Clock, registry, runner, a.options.Incarnation),
		systemd: publish.NewSystemd(ports.Notify, registry, a.options.WatchdogInterval),
	}}
	l.connectParts()

	return l
}

func (l *loop) connectParts() {
	c, a := l.common, l.agent
	l.post = func(next queuedEvent) { l.queue = append(l.queue, next) }
	l.publisher = publish.New(publish.Ports{
		Config: c.config, Journal: c.journal, Status: &a.status, Stale: &a.stale, Build: l.makeStatus, Bus: c.ports.Bus, Systemd: c.systemd,
	})
	l.resync = resync.New(c.ports.Clock, func() bool { return c.view.Run != nil })
	l.recovery = recoveryPart{common: c}
	l.startup = startupPart{common: c}
	l.units = unitPart{common: c, scripts: map[string]levels.Member{}, delayedStarts: map[levels.Target]*delayedStart{}}
	l.election = electionPart{common: c, step: l.stepElection}
	l.fence = fencePart{common: c, election: &l.election, running: map[*fenceAttempt]bool{}}
	l.successor = successorPart{common: c, election: &l.election, fence: &l.fence}
	l.watchdog = watchdogPart{common: c, election: &l.election}
	l.agreed = agreedPart{common: c, election: &l.election}
	l.pause = pausePart{common: c, startup: &l.startup, election: &l.election, agreed: &l.agreed}
	l.files = filePart{
		common: c, startup: &l.startup, units: &l.units, election: &l.election, agreed: &l.agreed,
		isRestarting: l.restart.isPlanned, extendLease: l.restart.extendLease, beforeInstall: l.rollout.begin,
	}
	l.keys = keyPart{common: c, election: &l.election, agreed: &l.agreed}
	l.locks = lockPart{common: c, election: &l.election, agreed: &l.agreed}
	l.presence = presencePart{common: c, election: &l.election, agreed: &l.agreed}
	l.inSync = inSyncPart{common: c, election: &l.election, agreed: &l.agreed}
	l.replicas = replicaPart{common: c, agreed: &l.agreed}
	l.role = rolePart{common: c, election: &l.election}
	l.health = healthPart{common: c, election: &l.election, role: &l.role}
	l.roleFiles = roleFilePart{common: c, election: &l.election, units: &l.units, exists: map[levels.Role]bool{}}
	l.gossip = gossipPart{common: c, election: &l.election, agreed: &l.agreed, files: &l.files}
	l.activation = activationPart{common: c, startup: &l.startup, role: &l.role, unitTasks: &l.units, files: &l.files}
	l.memberSync = memberSyncPart{common: c, startup: &l.startup, activation: &l.activation}
	l.shutdown = shutdownPart{common: c, startup: &l.startup, units: &l.units}
	l.leftovers = leftoverPart{
		common: c, election: &l.election, role: &l.role, shutdown: &l.shutdown, unitTasks: &l.units, continueRelease: l.continueRelease,
	}
	l.holder = holderPart{
		common: c, election: &l.election, watchdog: &l.watchdog, fence: &l.fence, agreed: &l.agreed, files: &l.files, role: &l.role,
		activation: &l.activation, leftovers: &l.leftovers, proofs: holder.New(),
	}
	l.restart = restartPart{common: c, election: &l.election, gossip: &l.gossip, leftovers: &l.leftovers}
	l.leave = leavePart{
		common: c, election: &l.election, role: &l.role, gossip: &l.gossip, shutdown: &l.shutdown, leftovers: &l.leftovers,
		restart: &l.restart, units: &l.units,
	}
	l.connectMembershipParts()
	l.rollout = rolloutPart{common: c, units: &l.units, files: &l.files, memberSync: &l.memberSync}
	l.strays = strayPart{common: c, role: &l.role, units: &l.units, roleFiles: &l.roleFiles, leftovers: &l.leftovers}
	l.probes = probePart{
		common: c, election: &l.election, role: &l.role, units: &l.units, roleFiles: &l.roleFiles,
		results: map[string]probeResult{}, requests: map[levels.NodeID]peerProbe{},
	}
	l.checks = checkPart{common: c, units: &l.units}
	l.clusterOps = clusterOpsPart{common: c}
	l.permits = permitPart{
		common: c, step: func(event clusterops.Event) { l.stepClusterOps(c.ports.Clock(), event) },
		waiting: map[clusterops.RequestID]queuedEvent{}, peerReplies: map[clusterops.PeerRequestID]chan<- clusterops.PermitReply{},
	}
	l.remotes = remotePart{common: c, gossip: &l.gossip, clusterOps: &l.clusterOps}
	l.alerts = alertPart{common: c, role: &l.role}
	l.nodeWatch = nodeWatchPart{common: c, startup: &l.startup, health: &l.health, gossip: &l.gossip}
	l.units.manage()
	l.timers = timers.New(c.ports.Timer, c.ports.Clock, l.timerTable())
}

// connectMembershipParts connects the parts that bring a node and its configuration into the cluster.
func (l *loop) connectMembershipParts() {
	c := l.common
	l.adoption = adoptionPart{common: c, election: &l.election, agreed: &l.agreed, files: &l.files, gossip: &l.gossip}
	l.admission = admissionPart{common: c, election: &l.election, gossip: &l.gossip}
	l.catchUp = catchUpPart{common: c, election: &l.election, agreed: &l.agreed, files: &l.files, gossip: &l.gossip}
	l.merge = mergePart{common: c, election: &l.election}
}

// common is what the loop and all of its parts use. Only the loop assigns its fields and steps the machine.
type common struct {
	// agent is for tasks alone: its methods wait for the loop.
	agent       *Agent
	ports       Ports
	incarnation string
	config      *atomic.Pointer[config.Config]
	journal     journal.Writer
	problems    *problems.Registry
	tasks       *tasks.Runner
	disk        *disk.State
	publisher   *publish.Publisher
	systemd     *publish.Systemd
	resync      *resync.Schedule
	machine     *levels.Machine
	// view is the state of the machine after the last batch.
	view *levels.View
	// post appends to the queue of the loop.
	post func(queuedEvent)
}

// The names of the calls, which are also the topics of their problems.
const (
	callJoin    = "join"
	callLeave   = "leave"
	callRelease = "release"
	callKill    = "kill"
	callStray   = "stop of stray units"
	// callConditions loads the conditions of the units on the files of the roles.
	callConditions = "conditions"
	callGenerate   = "generated units"
)

// push queues an event for which no client waits.
func (c *common) push(event levels.Event) { c.pushThen(event, nil) }

// pushThen is push with a function that receives the result of the step.
func (c *common) pushThen(event levels.Event, then func(error)) {
	c.post(queuedEvent{request: request{event: event}, then: then})
}

// setConfig makes the configuration visible, and moves the endpoints to its address.
func (c *common) setConfig(next *config.Config) {
	c.config.Store(next)
	c.disk.SetLease(next.Mastership.CeaseAfter, next.ClusterOfOne())
	if c.ports.Endpoints != nil {
		c.ports.Endpoints.Listen(next.Endpoints.Listen)
	}
	if units, ok := c.ports.Units.(interface{ SetCompat(keys levels.Compat) }); ok {
		units.SetCompat(next.Levels.Compat)
	}
}
