// Package follow requests an operation and shows its progress, until it has ended and the services have a verdict.
package follow

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/render"
	"github.com/cssc-ha/cssc/dbusapi"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/explain/diagnose"
	"github.com/cssc-ha/cssc/levels"
)

// Port is the part of a connection that a follower uses.
type Port interface {
	Events(ctx context.Context) (<-chan cli.Event, error)
	RequestOperation(ctx context.Context, request dbusapi.OperationRequest) (levels.OperationID, error)
	Status(ctx context.Context) (*levels.Status, error)
	NodeStatus(ctx context.Context, node string) (*levels.Status, error)
}

// follower requests an operation and tracks it to its end. It reads the status after events and at
// every tick; events also report levels that pass between two reads. It is not safe for concurrent
// use.
type follower struct {
	app      *cli.App
	agent    Port
	request  dbusapi.OperationRequest
	progress cli.Progress
	// wait lasts while the operation runs.
	wait *cli.Wait
	// isStep means that the node neither returns to a cluster nor leaves one that it should rejoin.
	isStep bool

	id         levels.OperationID
	lastStatus *levels.Status
	// masterBefore is the master before a lock, and groupsBefore has those of the other groups.
	masterBefore levels.NodeID
	groupsBefore []levels.GroupView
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
	// foundAt is when the operation was last read.
	foundAt time.Time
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

// Operation requests the operation and tracks it to its end.
func Operation(ctx context.Context, a *cli.App, agent Port, request dbusapi.OperationRequest) error {
	return newFollower(a, agent, request).run(ctx)
}

// Step is follow for the shutdown or the start within a join or the removal of a node.
func Step(ctx context.Context, a *cli.App, agent Port, request dbusapi.OperationRequest) error {
	f := newFollower(a, agent, request)
	f.isStep = true

	return f.run(ctx)
}

func newFollower(a *cli.App, agent Port, request dbusapi.OperationRequest) *follower {
	return &follower{
		app: a, agent: agent, request: request, progress: cli.Progress{App: a},
		seen: map[string][]levels.Participant{}, failed: map[string][]string{},
	}
}

func (f *follower) run(ctx context.Context) error {
	defer f.progress.ClearLive()
	events, err := f.agent.Events(ctx)
	if err != nil {
		return err
	}
	if f.request.Kind == levels.OperationDisqualify {
		if before, err := f.agent.Status(ctx); err == nil { // otherwise the request fails too
			f.masterBefore = before.Master
			f.groupsBefore = before.Groups
		}
	}
	if f.id, err = f.agent.RequestOperation(ctx, f.request); err != nil {
		return cli.Prefixed(RequestText(f.request), err)
	}

	return f.watch(ctx, events)
}

func (f *follower) watch(ctx context.Context, events <-chan cli.Event) error {
	ticker := time.NewTicker(redrawInterval)
	defer ticker.Stop()
	ctx = f.app.UnlessLive(ctx)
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
				f.printEvents(context.WithoutCancel(ctx), events, drainTimeout, func(cli.Event) bool { return false })

				return f.finish(ctx, *f.result)
			}
		} else if f.app.Now().Sub(f.agentLostAt) > drainTimeout {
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
func (f *follower) needsImmediateRead(happened cli.Event) bool {
	if (happened.Name != "SequenceStarted" && happened.Name != "LevelReached") || f.immediateReads == maxImmediateReads {
		return false
	}
	f.immediateReads++

	return true
}

// printEvents prints events until the operation is removed, isLast returns true, or the time limit expires.
func (f *follower) printEvents(ctx context.Context, events <-chan cli.Event, limit time.Duration, isLast func(cli.Event) bool) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for !f.removed {
		select {
		case happened, open := <-events:
			if !open {
				return
			}
			f.printEvent(happened)
			if isLast(happened) {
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
	f.agentLostAt = time.Time{}
	f.lastStatus = status
	if run := status.Run; run != nil && len(run.Participants) > 0 {
		f.seen[render.LevelText(run)] = run.Participants
	}
	index := slices.IndexFunc(status.Operations, func(o levels.OperationView) bool { return o.ID == f.id })
	var operation levels.OperationView
	switch {
	case index >= 0:
		operation = status.Operations[index]
	case !f.remote || f.request.Kind != levels.OperationRollingReboot:
		return true, f.handleUnknownOperation()
	default:
		if operation = f.findOnCoordinator(ctx); operation.ID == 0 {
			return f.awaitCoordinator(status)
		}
	}
	f.foundAt = f.app.Now()
	f.node = string(operation.Node)
	f.remote = operation.Node != status.Node
	switch {
	case f.remote && operation.Kind == levels.OperationRollingReboot && status.State == levels.StateLeaving:
		return true, f.endShutdown() // the agent no longer hears the master, so its result means nothing
	case operation.Result != levels.ResultRunning:
		f.result = &operation
	case f.request.Kind.OfCluster():
		f.printStep("", operation)
		f.wait.Set(operation.Kind.String() + ": " + operation.Step)
		f.progress.DrawLive(f.spinnerLine(cli.Printable(operation.Step), operation))
	case f.remote:
		f.printStep(f.node+"  ", operation)

		return f.draw(f.readRemote(ctx), operation)
	default:
		return f.draw(status, operation)
	}

	return false, nil
}

// findOnCoordinator follows a rolling reboot whose unit has restarted this node's agent. It returns zero if the coordinator is silent.
func (f *follower) findOnCoordinator(ctx context.Context) (newest levels.OperationView) {
	for _, operation := range f.readRemote(ctx).Operations {
		if operation.Kind == f.request.Kind && string(operation.Node) == f.node {
			newest = operation
		}
	}

	return newest
}

func (f *follower) awaitCoordinator(own *levels.Status) (over bool, err error) {
	switch {
	case own.State == levels.StateLeaving:
		return true, f.endShutdown()
	case f.app.Now().Sub(f.foundAt) > agentTimeout:
		return true, f.handleUnknownOperation()
	default:
		return false, nil
	}
}

// handleUnreachable decides whether to wait after a failed status read.
func (f *follower) handleUnreachable(ctx context.Context, cause error) (over bool, err error) {
	switch {
	case ctx.Err() != nil:
		return true, f.handleConnectionLost(ctx)
	case f.isShutDown():
		return true, f.endShutdown()
	case !cli.IsTransient(cause):
		f.statusError = cause
		f.agentLostAt = f.app.Now()
	case f.agentLostAt.IsZero():
		f.agentLostAt = f.app.Now()
		f.wait.Set("the agent to answer")
		f.progress.PrintLines("the agent does not answer; waiting for it to come back")
	case f.app.Now().Sub(f.agentLostAt) > agentTimeout:
		return true, f.unknownResult(cause)
	}

	return false, nil
}

// printEvent prints an event that the status does not show.
func (f *follower) printEvent(happened cli.Event) {
	if happened.Name == "OperationRemoved" && field(happened, "id") == cli.Decimal(f.id) {
		f.removed = true
	}
	if (f.remote || f.request.Kind.OfCluster()) && field(happened, "id") != cli.Decimal(f.id) {
		return
	}
	if happened.Name == "SequenceFinished" && field(happened, "sequence") == levels.Shut.String() {
		f.shut = true
	}
	if f.app.AsJSON {
		_ = render.PrintEvents(f.app, []cli.Event{happened})

		return
	}
	p := f.app.Paint()
	sequence := field(happened, "sequence")
	level := field(happened, "level")
	switch happened.Name {
	case "SequenceStarted":
		f.progress.PrintSteps(p.Strong(sequence) + " begins")
	case "LevelReached":
		if field(happened, "node") == "" { // a node that starts also learns of the levels of the others
			f.progress.PrintSteps(f.reachedLine(sequence + " level " + level))
		}
	case "ComponentFailed":
		f.failed[sequence+" level "+level] = append(f.failed[sequence+" level "+level], field(happened, "component"))
		f.progress.PrintLines(fmt.Sprintf("%s %s level %s: %s failed: %s", p.Bad("✗"), sequence, level,
			field(happened, "component"), p.Bad(field(happened, "reason"))))
	case "SequenceFinished":
		if outcome := field(happened, "outcome"); outcome != "completed" || !f.app.IsBrief() {
			f.progress.PrintLines(render.RunMark(p, outcome) + " " + p.Strong(sequence) + " " + outcome + cli.Optional(": ",
				field(happened, "reason")))
		}
	}
}

// reachedLine describes a level that a run has reached. A run may continue after a failure, which is no success of the level.
func (f *follower) reachedLine(level string) string {
	p := f.app.Paint()
	failed := lists.Union(f.failed[level])
	delete(f.failed, level)
	text := level + cli.Optional("  ", p.Dim(render.ParticipantNames(f.seen[level])))
	if len(failed) > 0 {
		return p.Warn("!") + " " + text + "  " + p.Warn("(continued after the failure of "+strings.Join(failed, ", ")+")")
	}

	return p.Good("✓") + " " + text
}

// readRemote returns the recent status of the operation's node, or an empty one if that node does not answer.
func (f *follower) readRemote(ctx context.Context) *levels.Status {
	if now := f.app.Now(); now.Sub(f.remoteReadAt) >= remotePollInterval {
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
	step := cli.Printable(operation.Step)
	if operation.Waiting {
		f.printStep("", operation)
	} else if run := status.Run; run != nil {
		step = render.LevelText(run) + ", " + run.Phase.String()
	}
	lines := []string{f.spinnerLine(step, operation)}
	if run := status.Run; run != nil {
		for _, participant := range run.Participants {
			lines = append(lines, "    "+render.ParticipantLine(f.app, participant))
		}
	}
	f.progress.DrawLive(lines...)

	return false, nil
}

// printStep prints the step of the operation if it is a new one.
func (f *follower) printStep(prefix string, operation levels.OperationView) {
	if operation.Step == f.step {
		return
	}
	f.step = operation.Step
	if f.request.Kind.OfCluster() || !f.app.IsBrief() { // an operation on all nodes lasts for minutes
		f.progress.PrintLines("  " + prefix + cli.Printable(f.step))
	}
}

func (f *follower) spinnerLine(step string, operation levels.OperationView) string {
	p := f.app.Paint()

	return fmt.Sprintf("%s %s  %s", p.Warn(f.progress.Spinner()), step, p.Dim(f.app.Since(operation.Started)))
}

func field(happened cli.Event, name string) string {
	value, ok := happened.Fields[name]
	if !ok {
		return ""
	}

	return cli.Printable(fmt.Sprint(value))
}

// awaitedByOperation says what an operation waits for. status is that of its node, as far as it is known.
func awaitedByOperation(status *levels.Status, operation levels.OperationView) string {
	what := operation.Kind.String() + " on " + string(operation.Node)
	if operation.Waiting && status.Master != "" {
		return what + ", which is " + operation.Step
	}

	return cmp.Or(render.AwaitedByNode(status), what+cli.Optional(": ", operation.Step))
}
