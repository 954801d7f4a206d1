package main

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/internal/diagnose"
	"github.com/cssc-ha/cssc/levels"
)

// operationPort is the part of a connection that a follower uses.
type operationPort interface {
	Events(ctx context.Context) (<-chan event, error)
	RequestOperation(ctx context.Context, request request) (levels.OperationID, error)
	Status(ctx context.Context) (*levels.Status, error)
	NodeStatus(ctx context.Context, node string) (*levels.Status, error)
}

// follower requests an operation and tracks it to its end. It reads the status after events and at
// every tick; events also report levels that pass between two reads. It is not safe for concurrent
// use.
type follower struct {
	app      *app
	agent    operationPort
	request  request
	progress progress
	// wait lasts while the operation runs.
	wait *cli.Wait
	// isStep means that the node neither returns to a cluster nor leaves one that it should rejoin.
	isStep bool

	id         levels.OperationID
	lastStatus *levels.Status
	// masterBefore is the master before a lock.
	masterBefore levels.NodeID
	// node is the node of the operation.
	node string
	// seen holds the participants of each level, as last read. Its keys are texts such as "shut level 3".
	seen map[string][]levels.Participant
	// failed holds the participants that have failed at a level, by the same keys.
	failed map[string][]string
	// immediateReads counts the status reads in this tick that did not wait for further events.
	immediateReads int
	// agentLostAt is the time at which the agent stopped answering; zero while it answers.
	agentLostAt time.Time
	// statusError is the permanent error of the status read. Events that were sent before it are
	// still printed.
	statusError error
	// remote means that the operation runs on another node. step is its last printed step,
	// remoteStatus the status of that node at remoteReadAt.
	remote       bool
	step         string
	remoteStatus *levels.Status
	remoteReadAt time.Time
	// shut means that the shut sequence has finished.
	shut bool
	// result is the ended operation; nil before. removed means that its last event was received.
	result  *levels.OperationView
	removed bool
}

const (
	// redrawInterval is the interval at which the live lines are redrawn.
	redrawInterval = 250 * time.Millisecond
	// eventBatchTime is the time for which events are collected before the status is read.
	eventBatchTime = 100 * time.Millisecond
	// maxImmediateReads limits the status reads in a tick that do not wait for eventBatchTime.
	maxImmediateReads = 6
	// remotePollInterval is the minimum interval between status requests to another node.
	remotePollInterval = 500 * time.Millisecond
	// agentTimeout is the maximum time without an answer from the agent.
	agentTimeout = 30 * time.Second
	// drainTimeout limits the wait for events that were sent before the operation or the connection
	// ended.
	drainTimeout = 2 * time.Second
)

// follow requests the operation and tracks it to its end.
func (a *app) follow(ctx context.Context, agent operationPort, request request) error {
	return a.newFollower(agent, request).run(ctx)
}

// followStep is follow for the shutdown or the start within a join or the removal of a node.
func (a *app) followStep(ctx context.Context, agent operationPort, request request) error {
	f := a.newFollower(agent, request)
	f.isStep = true

	return f.run(ctx)
}

func (a *app) newFollower(agent operationPort, request request) *follower {
	return &follower{
		app: a, agent: agent, request: request, progress: progress{app: a},
		seen: map[string][]levels.Participant{}, failed: map[string][]string{},
	}
}

func (f *follower) run(ctx context.Context) error {
	defer f.progress.clearLive()
	events, err := f.agent.Events(ctx)
	if err != nil {
		return err
	}
	if f.request.Kind == levels.OperationDisqualify {
		if before, err := f.agent.Status(ctx); err == nil { // otherwise the request fails too
			f.masterBefore = before.Master
		}
	}
	if f.id, err = f.agent.RequestOperation(ctx, f.request); err != nil {
		return cli.Prefixed(requestText(f.request), err)
	}

	return f.watch(ctx, events)
}

func (f *follower) watch(ctx context.Context, events <-chan event) error {
	ticker := time.NewTicker(redrawInterval)
	defer ticker.Stop()
	ctx = f.app.unlessLive(ctx)
	f.wait = cli.BeginWait(ctx, "")
	defer f.wait.End()
	for {
		if f.statusError == nil {
			if over, err := f.poll(ctx); over || err != nil {
				return err
			}
			if f.result != nil {
				f.wait.End()
				// Some events arrive after the status already shows the end.
				f.printEvents(context.WithoutCancel(ctx), events, drainTimeout, func(event) bool { return false })

				return f.finish(ctx, *f.result)
			}
		} else if f.app.now().Sub(f.agentLostAt) > drainTimeout {
			return f.handleConnectionLost(ctx)
		}
		select {
		case happened, ok := <-events:
			if !ok {
				return f.handleConnectionLost(ctx)
			}
			f.printEvent(happened)
			// One status read covers the events that follow closely. This keeps the load on the agent low during a switchover.
			if !f.removed && !f.needsImmediateRead(happened) {
				f.printEvents(ctx, events, eventBatchTime, f.needsImmediateRead)
			}
		case <-ticker.C:
			f.immediateReads = 0
		case <-ctx.Done():
			return f.handleConnectionLost(ctx)
		}
	}
}

// needsImmediateRead reports whether to read the status immediately. When a level begins, its participants may
// finish before the batch ends, and only the status names them.
func (f *follower) needsImmediateRead(happened event) bool {
	if (happened.Name != "SequenceStarted" && happened.Name != "LevelReached") || f.immediateReads == maxImmediateReads {
		return false
	}
	f.immediateReads++

	return true
}

// printEvents prints events until the operation is removed, isLast returns true, or the time limit expires.
func (f *follower) printEvents(ctx context.Context, events <-chan event, limit time.Duration, isLast func(event) bool) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for !f.removed {
		select {
		case happened, open := <-events:
			if !open {
				return
			}
			if f.printEvent(happened); isLast(happened) {
				return
			}
		case <-ctx.Done():
			return
		}
	}
}

// poll reads the status and reports whether the operation has ended.
func (f *follower) poll(ctx context.Context) (over bool, err error) {
	status, err := f.agent.Status(ctx)
	if err != nil {
		return f.handleUnreachable(ctx, err)
	}
	f.agentLostAt, f.lastStatus = time.Time{}, status
	if run := status.Run; run != nil && len(run.Participants) > 0 {
		f.seen[levelText(run)] = run.Participants
	}
	index := slices.IndexFunc(status.Operations, func(o levels.OperationView) bool { return o.ID == f.id })
	if index < 0 {
		return true, f.handleUnknownOperation()
	}
	operation := status.Operations[index]
	f.node, f.remote = string(operation.Node), operation.Node != status.Node
	switch {
	case f.remote && operation.Kind == levels.OperationRollingReboot && status.State == levels.StateLeaving:
		return true, f.endShutdown() // the agent no longer hears the master, so its result means nothing
	case operation.Result != levels.ResultRunning:
		f.result = &operation
	case f.request.Kind.OfCluster():
		f.printStep("", operation)
		f.wait.Set(operation.Kind.String() + ": " + operation.Step)
		f.progress.drawLive(f.spinnerLine(printable(operation.Step), operation))
	case f.remote:
		f.printStep(f.node+"  ", operation)

		return f.draw(f.readRemote(ctx), operation)
	default:
		return f.draw(status, operation)
	}

	return false, nil
}

// handleUnreachable decides whether to wait after a failed status read.
func (f *follower) handleUnreachable(ctx context.Context, cause error) (over bool, err error) {
	switch {
	case ctx.Err() != nil:
		return true, f.handleConnectionLost(ctx)
	case f.isShutDown():
		return true, f.endShutdown()
	case !cli.IsTransient(cause):
		f.statusError, f.agentLostAt = cause, f.app.now()
	case f.agentLostAt.IsZero():
		f.agentLostAt = f.app.now()
		f.wait.Set("the agent to answer")
		f.progress.printLines("the agent does not answer; waiting for it to come back")
	case f.app.now().Sub(f.agentLostAt) > agentTimeout:
		return true, f.unknownResult(cause)
	}

	return false, nil
}

// printEvent prints an event that the status does not show.
func (f *follower) printEvent(happened event) {
	if happened.Name == "OperationRemoved" && field(happened, "id") == decimal(f.id) {
		f.removed = true
	}
	if (f.remote || f.request.Kind.OfCluster()) && field(happened, "id") != decimal(f.id) {
		return
	}
	if happened.Name == "SequenceFinished" && field(happened, "sequence") == levels.Shut.String() {
		f.shut = true
	}
	if f.app.asJSON {
		_ = f.app.printEvents([]event{happened})

		return
	}
	p := f.app.paint()
	sequence, level := field(happened, "sequence"), field(happened, "level")
	switch happened.Name {
	case "SequenceStarted":
		f.progress.printSteps(p.strong(sequence) + " begins")
	case "LevelReached":
		if field(happened, "node") == "" { // a node that starts also learns of the levels of the others
			f.progress.printSteps(f.reachedLine(sequence + " level " + level))
		}
	case "ComponentFailed":
		f.failed[sequence+" level "+level] = append(f.failed[sequence+" level "+level], field(happened, "component"))
		f.progress.printLines(fmt.Sprintf("%s %s level %s: %s failed: %s", p.bad("✗"), sequence, level,
			field(happened, "component"), p.bad(field(happened, "reason"))))
	case "SequenceFinished":
		if outcome := field(happened, "outcome"); outcome != "completed" || !f.app.isBrief() {
			f.progress.printLines(runMark(p, outcome) + " " + p.strong(sequence) + " " + outcome + optional(": ", field(happened, "reason")))
		}
	}
}

// reachedLine describes a level that a run has reached. A run may continue after a failure, which is no success of the level.
func (f *follower) reachedLine(level string) string {
	p, failed := f.app.paint(), slices.Compact(slices.Sorted(slices.Values(f.failed[level])))
	delete(f.failed, level)
	text := level + optional("  ", p.dim(participantNames(f.seen[level])))
	if len(failed) > 0 {
		return p.warn("!") + " " + text + "  " + p.warn("(continued after the failure of "+strings.Join(failed, ", ")+")")
	}

	return p.good("✓") + " " + text
}

// readRemote returns the recent status of the operation's node, or an empty one if that node does not answer.
func (f *follower) readRemote(ctx context.Context) *levels.Status {
	if now := f.app.now(); now.Sub(f.remoteReadAt) >= remotePollInterval {
		f.remoteReadAt = now
		f.remoteStatus, _ = f.agent.NodeStatus(ctx, f.node) // the operation reports a lost node
	}

	return cmp.Or(f.remoteStatus, &levels.Status{})
}

// draw shows the current level and its participants. A held run ends the tracking.
func (f *follower) draw(status *levels.Status, operation levels.OperationView) (over bool, err error) {
	if diagnose.IsHeld(status) {
		return true, f.held(status)
	}
	f.wait.Set(awaitedByOperation(status, operation))
	step := printable(operation.Step)
	if operation.IsWaiting() {
		f.printStep("", operation)
	} else if run := status.Run; run != nil {
		step = levelText(run) + ", " + run.Phase.String()
	}
	lines := []string{f.spinnerLine(step, operation)}
	if run := status.Run; run != nil {
		for _, participant := range run.Participants {
			lines = append(lines, "    "+f.app.participantLine(participant))
		}
	}
	f.progress.drawLive(lines...)

	return false, nil
}

// printStep prints the step of the operation if it is a new one.
func (f *follower) printStep(prefix string, operation levels.OperationView) {
	if operation.Step == f.step {
		return
	}
	if f.step = operation.Step; f.request.Kind.OfCluster() || !f.app.isBrief() { // an operation on all nodes lasts for minutes
		f.progress.printLines("  " + prefix + printable(f.step))
	}
}

func (f *follower) spinnerLine(step string, operation levels.OperationView) string {
	p := f.app.paint()

	return fmt.Sprintf("%s %s  %s", p.warn(f.progress.spinner()), step, p.dim(f.app.since(operation.Started)))
}

func participantNames(participants []levels.Participant) string {
	const maxNames = 6
	names := cli.Map(participants, func(participant levels.Participant) string { return printable(participant.Name) })
	if len(names) > maxNames {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:maxNames], ", "), len(names)-maxNames)
	}

	return strings.Join(names, ", ")
}

func field(happened event, name string) string {
	value, ok := happened.Fields[name]
	if !ok {
		return ""
	}

	return printable(fmt.Sprint(value))
}
