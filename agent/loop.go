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
	"github.com/cssc-ha/cssc/agent/internal/resync"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/clusterops"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

const (
	// maxBatch bounds the events of one batch.
	maxBatch = 1024
	// maxIterations bounds how many batches may follow each other without waiting.
	maxIterations = 10_000

	// resyncTimeout bounds one resync with systemd, logind and the bus.
	resyncTimeout = 15 * time.Second
	// resyncTimePerUnit is added to it for each member and each configured unit.
	resyncTimePerUnit = 100 * time.Millisecond
	// queryTimeout bounds one query of a resync.
	queryTimeout = 5 * time.Second
)

type queuedEvent struct {
	request

	// then receives the result of an event that a part has queued. It can be nil.
	then func(error)
	// permitRequestID is set for an operation that has its permit or needs none.
	permitRequestID clusterops.RequestID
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
	defer l.timers.Stop()
	defer l.recoverPanic(&err)
	if err := l.start(); err != nil {
		return err
	}
	for l.wait(ctx) {
		l.processQueue()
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
	queue, ready, stop := l.agent.inbox, l.agent.options.BusReady, ctx.Done()
	if !l.startup.acceptsRequests {
		queue = nil
	}
	if l.startup.connected {
		ready = nil
	}
	if l.restart.requested && l.restart.granted {
		return false
	}
	if l.restart.requested {
		stop = nil
	}
	l.eventful = true
	select {
	case <-stop:
		if !l.restart.requestGrant() {
			return false
		}
	case message := <-l.gossip.peers.Received():
		l.eventful, l.now = false, l.ports.Clock()
		_ = l.stepElection(election.Received{Message: message})
	case <-ready:
		l.startup.connect()
		l.resync.Enable()
	case r := <-queue:
		l.enqueue(r)
	case result := <-l.tasks.Results():
		result()
	case do := <-l.agent.calls:
		do(l)
	case <-l.gossip.peers.Changed():
		l.gossip.noteChange()
		l.publisher.NoteGossip()
	case <-l.ports.Units.Changed():
		l.resync.NoteChange()
	case active := <-l.ports.Units.Reloads():
		l.units.observeReload(active)
	case mode := <-l.ports.System.ShutdownAnnounced():
		l.shutdown.handleAnnounced(mode)
	case <-l.timers.Expired:
		l.eventful = false
		l.readClocks()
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

// processQueue runs the timers that are due, and processes batches until the queue is empty. A pass that only renews a lease
// needs no batch.
func (l *loop) processQueue() {
	for range maxIterations {
		if l.eventful {
			l.readClocks()
		}
		if needsBatch := l.timers.RunDue(l.now); !needsBatch && !l.eventful && len(l.queue) == 0 {
			l.publisher.NoteChange(false) // the election knows more
			l.timers.Arm()

			return
		}
		l.eventful = true
		l.processBatch(l.now)
		if len(l.queue) == 0 {
			l.readClocks()
			l.timers.ArmAfterBatch(l.now.Add(resync.IdleInterval))

			return
		}
	}
	panic("agent: events cause each other without end")
}

// readClocks reads the clock of the election last: after a suspend in between, its deadline comes early and not late.
func (l *loop) readClocks() {
	l.now = l.ports.Clock()
	l.election.readClock()
}

// processBatch saves one batch of events, steps the machine with them, and performs the actions in the order that
// docs/internals/architecture.md lists.
func (l *loop) processBatch(now levels.Instant) {
	l.sendRole()
	batch := l.queue
	l.queue = nil
	batch = l.withholdForPermit(now, batch)
	saved := l.disk.Append(now, l.completeEvents(batch))
	var actions []levels.Action
	responses := make([]response, len(batch))
	for i, next := range batch {
		if saved != nil && next.response != nil {
			responses[i] = response{err: saved}
			l.reportOperationResult(now, next, 0, saved)

			continue
		}
		result := l.machine.Step(now, next.event)
		if !l.startup.mustResume() { // else a deadline that passed without an agent would fail its participant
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
	l.publisher.NoteChange(len(batch) > 0) // before the responses, so that WaitPublished waits for them
	l.roleFiles.update()
	l.startParticipants(actions)
	l.view = l.machine.ViewSummary()
	for i, next := range batch {
		next.reply(responses[i])
	}
	runtime.Gosched() // the agent has one processor: callbacks, requests to systemd and replies leave before the rest of the work
	l.publisher.Update(now, actions)
	l.performNodeActions(actions)
	l.disk.SaveRun()
	l.reportEndedOperations(now, actions)
	l.timers.RunAfterBatch(now)
}

// completeEvents gives the events of a batch the form that a replay sees, and returns those that belong in the boot log. A
// request for an operation gets the state of the other nodes, because the machine uses nothing else.
func (l *loop) completeEvents(batch []queuedEvent) []levels.Event {
	events := make([]levels.Event, 0, len(batch))
	for i := range batch {
		next := &batch[i]
		if operation, ok := next.event.(levels.OperationRequested); ok {
			operation.ClusterSummary = l.clusterSummary(operation, next.obstacles)
			if next.event = operation; operation.DryRun {
				continue
			}
		}
		if next.response == nil { // ask has normalized the requests
			if event, err := l.agent.codec.Normal(next.event); err == nil {
				next.event = event
			}
		}
		events = append(events, next.event)
	}

	return events
}

func (l *loop) handleStepResult(next queuedEvent, result levels.Result) {
	switch event := next.event.(type) {
	case levels.Configured:
		if next.config != nil && result.Err == nil {
			l.applyConfig(next.config)
		}
	case levels.OperationRequested:
		if next.leavesUnits && (result.Err == nil || errors.Is(result.Err, levels.ErrOperationInProgress)) {
			l.shutdown.leaveUnitsToSystemd()
		}
		if event.Kind == levels.OperationQualify && !event.DryRun && result.Err == nil {
			l.watchdog.forgetResets()
		}
	case levels.MembersObserved:
		l.units.setMembers(event.Members, event.Missing)
	case levels.TaskFinished:
		if l.view.Syncing { // the started units are now observed
			l.resync.Request()
		}
	}
	if next.then != nil {
		next.then(result.Err)
	}
}

func (l *loop) applyConfig(loaded *config.Config) {
	next := new(l.election.keepVoters(*loaded)) // a copy: after a restart, tasks already read the loaded one
	l.setConfig(next)
	l.problems.Check("config", levels.ProblemStateUnwritable, l.ports.Store.SaveConfig(*next))
	l.resync.Request()
	l.problems.Check("peers", levels.ProblemConfigRejected, problems.Wrap(l.gossip.peers.Reconfigure(*next), "the new node table"))
	_ = l.stepElection(election.Configured{Config: next.Election()})
	l.stepClusterOps(l.ports.Clock(), clusterops.Configured{Config: clusterOpsConfig(*next)})
	l.journal.Log(journal.ConfigReloaded, "hash", next.Hash, "files", len(next.Files))
	for _, warning := range next.Warnings {
		l.journal.Log(journal.Problem, "problem", warning.String())
	}
}

// stop saves the state at a planned stop. Services keep running.
func (l *loop) stop(ctx context.Context) {
	l.systemd.Notify("STOPPING=1")
	l.journal.Log(journal.AgentStopping, "cause", fmt.Sprint(context.Cause(ctx)))
	l.activation.withdrawStaged(l.restart.at != 0)
	if err := l.disk.Snapshot(); err != nil {
		l.journal.Log(journal.Problem, "problem", err.Error())
	}
	if err := l.disk.Close(); err != nil {
		l.journal.Log(journal.Problem, "problem", err.Error())
	}
}
