package agent

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"runtime/debug"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/journal"
	"github.com/cssc-ha/cssc/agent/internal/problems"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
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

// queuedEvent is one event of the next batch.
type queuedEvent struct {
	request

	// then receives the result of an event that a part has queued. It can be nil.
	then func(error)
	// permitRequestID is set for an operation that has its permit or needs none.
	permitRequestID clusterops.RequestID
}

// loop is the event loop. It owns the machine of the levels and determines the order of effects. One goroutine owns the
// loop and its parts, which docs/internals/architecture.md lists.
type loop struct {
	*common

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
}

// newLoop returns the loop of an agent; its tasks end with ctx.
func newLoop(ctx context.Context, a *Agent) *loop {
	ports, warnings := a.options.Ports, problems.New()
	c := &common{
		agent: a, ports: ports, incarnation: a.options.Incarnation, config: &a.config, journal: a.journal,
		problems: warnings, tasks: tasks.New(ctx, warnings),
	}
	l := &loop{
		common: c, timer: newLoopTimer(ports.Timer, ports.Clock),
		disk: diskPart{
			store: ports.Store, clock: ports.Clock, config: &a.config, problems: warnings, incarnation: a.options.Incarnation, codec: a.codec,
		},
		election:   electionPart{common: c},
		activation: activationPart{common: c},
		gossip:     gossipPart{common: c},
		backoff:    backoffText{common: c},
		permits:    permitPart{common: c},
		files:      filePart{applied: &a.applied},
		shutdown:   shutdownPart{common: c},
		units:      unitPart{common: c},
		roleFiles:  roleFilePart{common: c, exists: map[levels.Role]bool{}},
		publisher:  publisher{config: &a.config, journal: a.journal, status: &a.status, stale: &a.stale},
		systemd:    systemdNotifier{notifier: ports.Notify, problems: warnings},
	}
	l.post = func(next queuedEvent) { l.queue = append(l.queue, next) }
	l.permits.step = func(event clusterops.Event) { l.stepClusterOps(ports.Clock(), event) }
	l.units.manage()

	return l
}

// Run runs the agent until ctx ends, and then returns nil. Services keep running, and the node keeps its role for the
// next start of the agent. An error means that the agent could not start, or that an invariant of the machine is broken.
func (a *Agent) Run(ctx context.Context) (err error) {
	taskContext, cancel := context.WithCancelCause(context.WithoutCancel(ctx))
	l := newLoop(taskContext, a)
	defer func() { l.units.cancel(nil) }()
	defer l.tasks.Wait()
	defer close(a.done) // before the wait, because tasks call the loop
	defer cancel(errStopped)
	defer l.timer.stop()
	defer l.recoverPanic(&err)
	if err := l.start(); err != nil {
		return err
	}
	for l.wait(ctx) {
		if err := l.processQueue(); err != nil {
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
	l.journal.Log(journal.InternalError, "cause", fmt.Sprint(cause), "state", state, "stack", string(debug.Stack()))
	*err = fmt.Errorf("run the agent: internal error: %v", cause)
}

// wait blocks until there is something to do. It returns false if the agent must stop.
func (l *loop) wait(ctx context.Context) bool {
	queue := l.agent.inbox
	if !l.startup.acceptsRequests {
		queue = nil
	}
	ready := l.agent.options.BusReady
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
		if !l.requestRestartGrant() {
			return false
		}
	case message := <-l.gossip.peers.Received():
		l.eventful, l.now = false, l.ports.Clock()
		_ = l.stepElection(election.Received{Message: message})
	case <-ready:
		l.startup.connected = true
	case r := <-queue:
		l.enqueue(r)
	case result := <-l.tasks.Results():
		result()
	case do := <-l.agent.calls:
		do(l)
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
		l.shutdown.handleAnnounced(mode)
	case <-l.timer.due:
		l.eventful, l.now = false, l.ports.Clock()
		l.election.readClock()
	}
	l.drain(queue)

	return true
}

// drain adds what else has arrived to the batch.
func (l *loop) drain(queue <-chan request) {
	for len(l.queue) < maxBatch {
		select {
		case r := <-queue:
			l.eventful = true
			l.enqueue(r)
		case result := <-l.tasks.Results():
			l.eventful = true
			result()
		case message := <-l.gossip.peers.Received():
			_ = l.stepElection(election.Received{Message: message})
		default:
			return
		}
	}
}

// processQueue processes batches until the queue is empty.
func (l *loop) processQueue() error {
	for range maxIterations {
		if l.eventful {
			l.now = l.ports.Clock() // before the clock of the election: after a suspend in between, its deadline comes early
			l.election.readClock()
		}
		now := l.now
		if err := l.handleTimers(now); err != nil {
			return err
		}
		if !l.eventful && !l.publisher.now && len(l.queue) == 0 && now < min(l.nextWork, l.publisher.deadline()) {
			l.publisher.stale.Store(true) // the election knows more
			l.setTimer(now)

			return nil
		}
		l.eventful = true
		l.processBatch(now)
		if len(l.queue) == 0 {
			l.rearm(l.ports.Clock())

			return nil
		}
	}
	panic("agent: events cause each other without end")
}

// processBatch saves one batch of events, steps the machine with them, and performs the actions in the order that
// docs/internals/architecture.md lists.
func (l *loop) processBatch(now levels.Instant) {
	l.sendRole()
	batch := l.queue
	l.queue = nil
	batch = l.withholdForPermit(now, batch)
	l.addClusterSummaries(batch)
	saved := l.disk.persist(now, batch)
	var actions []levels.Action
	responses := make([]response, len(batch))
	for i, next := range batch {
		if saved != nil && next.response != nil {
			responses[i] = response{err: saved}
			l.reportOperationResult(now, next, 0, saved)

			continue
		}
		result := l.machine.Step(now, next.event)
		if !l.startup.restored || l.startup.resumed { // else a deadline that passed without an agent would fail its participant
			l.wake = result.Wake
		}
		actions = append(actions, result.Actions...)
		responses[i] = response{result: result, err: result.Err}
		l.responses.add(next.idempotencyKey, responses[i])
		l.handleStepResult(next, result)
		l.reportOperationResult(now, next, result.ID, result.Err)
	}
	for _, action := range actions {
		l.recordAction(action)
	}
	l.publisher.stale.Store(true) // before the responses, so that WaitPublished waits for them
	l.publisher.eventsUnpublished = l.publisher.eventsUnpublished || len(batch) > 0
	l.updateRoleFiles()
	l.startParticipants(actions)
	l.view = l.machine.ViewSummary()
	for i, next := range batch {
		next.reply(responses[i])
	}
	runtime.Gosched() // the agent has one processor: callbacks, requests to systemd and replies leave before the rest of the work
	l.publishWhenDue(now, actions)
	l.performNodeActions(actions)
	l.disk.saveRun()
	l.updateClusterOps(now, actions)
	l.finishBatch(now)
}

// finishBatch updates everything outside of the machine after a batch.
func (l *loop) finishBatch(now levels.Instant) {
	if l.startup.connected && !l.startup.clientsResumed {
		l.startup.clientsResumed = true
		l.resumeClients()
	}
	quiet := l.view.Run == nil && len(l.queue) == 0
	l.disk.compactLog(now, quiet)
	l.endLeftovers(now)
	l.updateElection()
	l.sendRole() // which a single node gives itself just then
	l.rejoinGossip()
	l.endShutdownWhenFree()
	l.followFiles(now)
	l.followShutdown()
	l.syncNewMembers(now)
}

// handleStepResult updates the loop after the machine has accepted or rejected an event.
func (l *loop) handleStepResult(next queuedEvent, result levels.Result) {
	switch event := next.event.(type) {
	case levels.Configured:
		if next.config != nil && result.Err == nil {
			l.applyConfig(next.config)
		}
	case levels.OperationRequested:
		if next.leavesUnits && (result.Err == nil || errors.Is(result.Err, levels.ErrOperationInProgress)) {
			l.leaveUnitsToSystemd()
		}
	case levels.MembersObserved:
		l.units.members = event.Members
	case levels.TaskFinished:
		l.resync.now = l.resync.now || l.view.Syncing // the started units are now observed
	}
	if next.then != nil {
		next.then(result.Err)
	}
}

// applyConfig activates a new configuration.
func (l *loop) applyConfig(next *config.Config) {
	*next = l.keepVoters(*next)
	l.setConfig(next)
	l.problems.Check("config", levels.ProblemStateUnwritable, l.ports.Store.SaveConfig(*next))
	l.resync.now = true
	l.problems.Check("peers", levels.ProblemConfigRejected, problems.Wrap(l.gossip.peers.Reconfigure(*next), "the new node table"))
	_ = l.stepElection(election.Configured{Config: next.Election()})
	l.stepClusterOps(l.ports.Clock(), clusterops.Configured{Config: clusterOpsConfig(*next)})
	l.journal.Log(journal.ConfigReloaded, "hash", next.Hash, "files", len(next.Files))
	for _, warning := range next.Warnings {
		l.journal.Log(journal.Problem, "problem", warning.String())
	}
}

// handleTimers performs everything whose time has come. It returns an error if the machine breaks an invariant.
func (l *loop) handleTimers(now levels.Instant) error {
	if l.agent.options.WatchdogInterval > 0 && now >= l.watchdogAt {
		if err := l.machine.Check(); err != nil {
			l.journal.Log(journal.InternalError, "cause", err.Error(), "state", l.machine.Describe())

			return fmt.Errorf("run the agent: internal error: %w", err)
		}
		l.systemd.notify("WATCHDOG=1")
		l.watchdogAt = now.Add(l.agent.options.WatchdogInterval / 3)
	}
	if l.startup.connected && now >= l.resyncDue() {
		l.resync.now = true
	}
	if l.resync.now && l.startup.connected && !l.resync.running {
		l.startResync()
	}
	if now >= l.disk.retryAt {
		l.disk.retry(now)
	}
	l.shutdown.releaseInhibitorInTime(now, l.view)
	l.systemd.sendStatusLine(now)
	if l.election.deadline != 0 && l.election.now >= l.election.deadline {
		_ = l.stepElection(election.Ticked{})
	}
	l.reportNoMaster(now)
	if l.clusterOps.wake != 0 && now >= l.clusterOps.wake {
		l.stepClusterOps(now, clusterops.Ticked{})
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
	l.journal.Log(journal.AgentStopping, "cause", fmt.Sprint(context.Cause(ctx)))
	l.withdrawStaged()
	if err := l.disk.snapshot(); err != nil {
		l.journal.Log(journal.Problem, "problem", err.Error())
	}
}
