package agent

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"runtime/debug"
	"sync/atomic"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/clusterops"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

const (
	// maxBatch bounds the events of one batch.
	maxBatch = 1024
	// maxIterations bounds how many batches may follow each other without waiting.
	maxIterations = 10_000

	resyncBusy = time.Second
	resyncIdle = 2 * time.Minute
	// resyncProblem is the interval while a prerequisite of a role is missing or a unit runs without its role.
	resyncProblem = 10 * time.Second
	// retryPause is the interval at which a failed write is tried again.
	retryPause = time.Second
	// resyncTimeout bounds one resync with systemd, logind and the bus.
	resyncTimeout = 15 * time.Second
	// queryTimeout bounds one query of a resync.
	queryTimeout = 5 * time.Second
)

// eventSource is the origin of an event for which no client waits.
type eventSource uint8

const (
	fromOther  eventSource = iota
	fromLogind             // the operation that answers a shutdown announcement
	fromSync               // a sync that the loop asked for itself
)

// queuedEvent is one event of the next batch.
type queuedEvent struct {
	request

	source eventSource
	// permitRequestID is set for an operation that has its permit or needs none.
	permitRequestID clusterops.RequestID
}

// taskResult is what a task sends to the loop.
type taskResult interface{ message() }

type (
	eventResult struct{ event levels.Event }
	resyncDone  struct{ result resyncResult }
	// callDone is the result of taskRunner.call.
	callDone struct {
		what string
		err  error
	}
)

func (eventResult) message() {}
func (resyncDone) message()  {}
func (callDone) message()    {}

// loop is the event loop. It owns the machine of the levels and determines the order of effects. One goroutine owns the
// loop and its parts, which docs/internals/architecture.md lists.
type loop struct {
	options     Options
	ports       Ports
	incarnation string
	journal     journal
	config      *atomic.Pointer[config.Config]
	problems    problems

	machine *levels.Machine
	view    *levels.View
	// wake is the time of the machine's next step.
	wake       levels.Instant
	queue      []queuedEvent
	timer      *loopTimer
	watchdogAt levels.Instant
	// eventful reports that the current iteration has more to do than to renew or extend a lease. nextWork is when the next
	// one has, apart from the election, the watchdog and the publisher.
	eventful bool
	nextWork levels.Instant
	// now is the start of the current iteration.
	now levels.Instant

	inputs     inputs
	tasks      *taskRunner
	startup    startupPart
	activation activationPart
	disk       diskPart
	election   electionPart
	leftovers  leftoverPart
	role       rolePart
	gossip     gossipPart
	backoff    backoffText
	clusterOps clusterOpsPart
	permits    permitPart
	remotes    remotePart
	responses  responseCache
	units      unitPart
	roleFiles  roleFilePart
	strays     strayPart
	probes     probePart
	resync     resyncPart
	files      filePart
	restart    restartPart
	shutdown   shutdownPart
	leave      leavePart
	publisher  publisher
	systemd    systemdNotifier
	endpoints  endpointPart
}

// newLoop returns the loop of an agent; its tasks end with ctx.
func newLoop(ctx context.Context, a *Agent) *loop {
	ports := a.options.Ports
	warnings := problems{}
	tasks := &taskRunner{agent: a, context: ctx, results: make(chan taskResult, resultsSize), calls: map[string]bool{}}
	l := &loop{
		options: a.options, ports: ports, incarnation: a.options.Incarnation, journal: a.journal, config: &a.config,
		problems: warnings, timer: newLoopTimer(ports.Timer, ports.Clock), inputs: a.inputs, tasks: tasks,
		disk: diskPart{
			store: ports.Store, clock: ports.Clock, config: &a.config, problems: warnings, incarnation: a.options.Incarnation, codec: a.codec,
		},
		election: electionPart{
			config: &a.config, incarnation: a.options.Incarnation, record: ports.Lease, viceRecord: ports.ViceLease, leaseClock: ports.LeaseClock, leaseInForce: &a.leaseInForce,
		},
		gossip:  gossipPart{problems: warnings, leaseClock: ports.LeaseClock, shared: &a.sharedPeers},
		backoff: backoffText{problems: warnings, clock: ports.Clock},
		permits: permitPart{tasks: tasks},
		files:   filePart{applied: &a.applied},
		shutdown: shutdownPart{
			system: ports.System, clock: ports.Clock, config: &a.config, journal: a.journal, problems: warnings, tasks: tasks,
		},
		publisher: publisher{config: &a.config, journal: a.journal, status: &a.status, stale: &a.stale},
		systemd:   systemdNotifier{notifier: ports.Notify, problems: warnings},
		endpoints: endpointPart{endpoints: ports.Endpoints, config: &a.config, problems: warnings},
	}
	l.units = unitPart{driver: ports.Units, tasks: tasks, journal: a.journal, config: &a.config, push: l.push}
	l.units.manage(ctx)
	l.roleFiles = roleFilePart{files: ports.RoleFiles, problems: warnings, exists: map[levels.Role]bool{}}
	l.gossip.push = l.push

	return l
}

// Run runs the agent until ctx ends, and then returns nil. Services keep running, and the node keeps its role for the
// next start of the agent. An error means that the agent could not start, or that an invariant of the machine is broken.
func (a *Agent) Run(ctx context.Context) (err error) {
	taskContext, cancel := context.WithCancelCause(context.WithoutCancel(ctx))
	l := newLoop(taskContext, a)
	defer func() { l.units.cancel(nil) }()
	defer l.tasks.group.Wait()
	defer close(a.done) // before the wait, because tasks call the loop
	defer cancel(errStopped)
	defer l.timer.stop()
	defer l.recoverPanic(&err)
	if err := l.start(ctx); err != nil {
		return err
	}
	for l.wait(ctx) {
		if err := l.processQueue(ctx); err != nil {
			return err
		}
	}
	l.stop(ctx)

	return nil
}

// recoverPanic turns a broken invariant into an error and logs the state of the machine.
func (l *loop) recoverPanic(err *error) {
	cause := recover()
	if cause == nil {
		return
	}
	state := ""
	if l.machine != nil {
		state = l.machine.Describe()
	}
	l.journal.log(l.tasks.context, msgInternalError, "cause", fmt.Sprint(cause), "state", state, "stack", string(debug.Stack()))
	*err = fmt.Errorf("run the agent: internal error: %v", cause)
}

// wait blocks until there is something to do. It returns false if the agent must stop.
func (l *loop) wait(ctx context.Context) bool {
	queue := l.inputs.inbox
	if !l.startup.acceptsRequests {
		queue = nil
	}
	ready := l.options.BusReady
	if l.startup.connected {
		ready = nil
	}
	if l.restart.requested && l.restart.granted {
		return false
	}
	stop := ctx.Done()
	if l.restart.requested {
		stop = nil
	}
	l.eventful = true
	select {
	case <-stop:
		if !l.requestRestartGrant(ctx) {
			return false
		}
	case message := <-l.gossip.peers.Received():
		l.eventful, l.now = false, l.ports.Clock()
		_ = l.stepElection(ctx, election.Received{Message: message})
	case <-ready:
		l.startup.connected = true
	case r := <-queue:
		l.enqueue(r)
	case result := <-l.tasks.results:
		l.handleTaskResult(ctx, result)
	case do := <-l.inputs.calls:
		do(ctx, l)
	case <-l.gossip.peers.Changed():
		l.gossip.changed, l.publisher.gossipUnpublished = true, true
		l.gossip.version++
	case <-l.ports.Units.Changed():
		l.resync.request(l.view.Run != nil, l.ports.Clock())
	case active := <-l.ports.Units.Reloads():
		if active != l.units.reloading {
			l.units.reloading = active
			l.push(levels.ReloadObserved{Active: active})
		}
	case mode := <-l.ports.System.ShutdownAnnounced():
		l.shutdown.handleAnnounced(ctx, mode)
	case <-l.timer.due:
		l.eventful, l.now = false, l.ports.Clock()
		l.election.readClock()
	}
	l.drain(ctx, queue)

	return true
}

// drain adds what else has arrived to the batch.
func (l *loop) drain(ctx context.Context, queue <-chan request) {
	for len(l.queue) < maxBatch {
		select {
		case r := <-queue:
			l.eventful = true
			l.enqueue(r)
		case result := <-l.tasks.results:
			l.eventful = true
			l.handleTaskResult(ctx, result)
		case message := <-l.gossip.peers.Received():
			_ = l.stepElection(ctx, election.Received{Message: message})
		default:
			return
		}
	}
}

func (l *loop) handleTaskResult(ctx context.Context, result taskResult) {
	switch result := result.(type) {
	case eventResult:
		l.push(result.event)
	case resyncDone:
		l.applyResync(ctx, result.result)
	case callDone:
		l.handleCallDone(ctx, result)
	case remoteProgress:
		l.updateRemote(ctx, result)
	case leftoversDone:
		l.handleLeftovers(ctx, result)
	case clusterOpsResult:
		l.stepClusterOps(ctx, l.ports.Clock(), result.event)
	case itemResult:
		l.handleItemResult(ctx, result)
	}
}

// push queues an event for which no client waits.
func (l *loop) push(event levels.Event) {
	l.queue = append(l.queue, queuedEvent{request: request{event: event}})
}

func (l *loop) pushFrom(from eventSource, event levels.Event) {
	l.queue = append(l.queue, queuedEvent{request: request{event: event}, source: from})
}

// processQueue processes batches until the queue is empty.
func (l *loop) processQueue(ctx context.Context) error {
	for range maxIterations {
		if l.eventful {
			l.now = l.ports.Clock() // before the clock of the election: after a suspend in between, its deadline comes early
			l.election.readClock()
		}
		now := l.now
		if err := l.handleTimers(ctx, now); err != nil {
			return err
		}
		if !l.eventful && !l.publisher.now && len(l.queue) == 0 && now < min(l.nextWork, l.publisher.deadline()) {
			l.publisher.stale.Store(true) // the election knows more
			l.setTimer(now)

			return nil
		}
		l.eventful = true
		l.processBatch(ctx, now)
		if len(l.queue) == 0 {
			l.rearm(l.ports.Clock())

			return nil
		}
	}
	panic("agent: events cause each other without end")
}

// processBatch saves one batch of events, steps the machine with them, and performs the actions in the order that
// docs/internals/architecture.md lists.
func (l *loop) processBatch(ctx context.Context, now levels.Instant) {
	l.sendRole(ctx)
	batch := l.queue
	l.queue = nil
	batch = l.withholdForPermit(ctx, now, batch)
	l.addClusterSummaries(batch)
	saved := l.disk.persist(ctx, now, batch)
	var actions []levels.Action
	responses := make([]response, len(batch))
	for i, next := range batch {
		if saved != nil && next.response != nil {
			responses[i] = response{err: saved}
			l.reportOperationResult(ctx, now, next, 0, saved)

			continue
		}
		result := l.machine.Step(now, next.event)
		if !l.startup.restored || l.startup.resumed { // else a deadline that passed without an agent would fail its participant
			l.wake = result.Wake
		}
		actions = append(actions, result.Actions...)
		responses[i] = response{result: result, err: result.Err}
		l.responses.add(next.idempotencyKey, responses[i])
		l.handleStepResult(ctx, next, result)
		l.reportOperationResult(ctx, now, next, result.ID, result.Err)
	}
	for _, action := range actions {
		l.recordAction(ctx, action)
	}
	l.publisher.stale.Store(true) // before the responses, so that WaitPublished waits for them
	l.publisher.eventsUnpublished = l.publisher.eventsUnpublished || len(batch) > 0
	l.updateRoleFiles()
	l.startParticipants(ctx, actions)
	l.view = l.machine.ViewSummary()
	for i, next := range batch {
		next.reply(responses[i])
	}
	runtime.Gosched() // the agent has one processor: callbacks, requests to systemd and replies leave before the rest of the work
	l.publishWhenDue(ctx, now, actions)
	l.performNodeActions(ctx, actions)
	l.disk.saveRun()
	l.updateClusterOps(ctx, now, actions)
	l.finishBatch(ctx, now)
}

// finishBatch updates everything outside of the machine after a batch.
func (l *loop) finishBatch(ctx context.Context, now levels.Instant) {
	if l.startup.connected && !l.startup.clientsResumed {
		l.startup.clientsResumed = true
		l.resumeClients()
	}
	quiet := l.view.Run == nil && len(l.queue) == 0
	l.disk.compactLog(ctx, now, quiet)
	l.endLeftovers(now)
	l.updateElection(ctx)
	l.sendRole(ctx) // which a single node gives itself just then
	l.rejoinGossip(ctx)
	l.endShutdownWhenFree(ctx)
	l.followFiles(ctx, now)
	l.followShutdown(ctx)
	l.syncNewMembers(now)
}

// handleStepResult updates the loop after the machine has accepted or rejected an event.
func (l *loop) handleStepResult(ctx context.Context, next queuedEvent, result levels.Result) {
	switch event := next.event.(type) {
	case levels.Configured:
		if next.config != nil && result.Err == nil {
			l.applyConfig(ctx, next.config)
		}
	case levels.OperationRequested:
		if next.leavesUnits && (result.Err == nil || errors.Is(result.Err, levels.ErrOperationInProgress)) {
			l.leaveUnitsToSystemd()
		}
		l.shutdown.handleReply(ctx, event, next.source, result.Err)
	case levels.MembersObserved:
		l.units.members = event.Members
	case levels.TaskFinished:
		l.resync.now = l.resync.now || l.view.Syncing // the started units are now observed
	case levels.SyncRequested:
		if next.source == fromSync {
			l.resync.wantSync, l.resync.syncAt = result.Err != nil, l.ports.Clock().Add(resyncBusy)
		}
	}
}

// applyConfig activates a new configuration.
func (l *loop) applyConfig(ctx context.Context, next *config.Config) {
	*next = l.keepVoters(*next)
	l.config.Store(next)
	l.endpoints.configure()
	l.problems.check("config", levels.ProblemStateUnwritable, l.ports.Store.SaveConfig(*next))
	l.resync.now = true
	if err := l.gossip.peers.Reconfigure(*next); err != nil {
		l.problems.set("peers", levels.ProblemConfigRejected, "the new node table: "+err.Error())
	} else {
		l.problems.clear("peers")
	}
	_ = l.stepElection(ctx, election.Configured{Config: next.Election()})
	l.stepClusterOps(ctx, l.ports.Clock(), clusterops.Configured{Config: clusterOpsConfig(*next)})
	l.journal.log(ctx, msgConfigReloaded, "hash", next.Hash, "files", len(next.Files))
	for _, warning := range next.Warnings {
		l.journal.log(ctx, msgProblem, "problem", warning.String())
	}
}

// handleTimers performs everything whose time has come. It returns an error if the machine breaks an invariant.
func (l *loop) handleTimers(ctx context.Context, now levels.Instant) error {
	if l.options.WatchdogInterval > 0 && now >= l.watchdogAt {
		if err := l.machine.Check(); err != nil {
			l.journal.log(ctx, msgInternalError, "cause", err.Error(), "state", l.machine.Describe())

			return fmt.Errorf("run the agent: internal error: %w", err)
		}
		l.systemd.notify("WATCHDOG=1")
		l.watchdogAt = now.Add(l.options.WatchdogInterval / 3)
	}
	if l.startup.connected && now >= l.resyncDue() {
		l.resync.now = true
	}
	if l.resync.now && l.startup.connected && !l.resync.running {
		l.startResync()
	}
	if now >= l.disk.retryAt {
		l.disk.retry(ctx, now)
	}
	l.shutdown.releaseInhibitorInTime(ctx, now, l.view)
	l.systemd.sendStatusLine(now)
	if l.election.deadline != 0 && l.election.now >= l.election.deadline {
		_ = l.stepElection(ctx, election.Ticked{})
	}
	l.reportNoMaster(now)
	if l.clusterOps.wake != 0 && now >= l.clusterOps.wake {
		l.stepClusterOps(ctx, now, clusterops.Ticked{})
	}
	l.restart.granted = l.restart.granted || l.restart.requested && now >= l.restart.deadline
	if l.wake != 0 && now >= l.wake {
		l.push(levels.Ticked{})
	}

	return nil
}

// stop saves the state at a planned stop. Services keep running.
func (l *loop) stop(ctx context.Context) {
	l.systemd.notify("STOPPING=1")
	l.journal.log(ctx, msgAgentStopping, "cause", fmt.Sprint(context.Cause(ctx)))
	l.withdrawStaged()
	if err := l.disk.snapshot(); err != nil {
		l.journal.log(ctx, msgProblem, "problem", err.Error())
	}
}
