package main

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/cssc-ha/cssc/levels"
)

// follower requests an operation and tracks it to its end. It reads the status after events and at
// every tick; events also report levels that pass between two reads. It is not safe for concurrent
// use.
type follower struct {
	app      *app
	agent    agentPort
	request  request
	progress progress

	id         levels.OperationID
	lastStatus *levels.Status
	// node is the node of the operation.
	node string
	// seen holds the participants of each level, as last read.
	seen map[levels.Position][]levels.Participant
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
	// agentTimeout is the maximum time without an answer of the agent.
	agentTimeout = 30 * time.Second
	// drainTimeout limits the wait for events that were sent before the operation or the connection
	// ended.
	drainTimeout = 2 * time.Second
)

// follow requests the operation and tracks it to its end.
func (a *app) follow(ctx context.Context, agent agentPort, request request) error {
	f := &follower{app: a, agent: agent, request: request, seen: map[levels.Position][]levels.Participant{}}
	f.progress.app = a
	defer f.progress.clearLive()
	events, err := agent.Events(ctx)
	if err != nil {
		return err
	}
	if f.id, err = agent.Request(ctx, request); err != nil {
		return prefixed(requestText(request), err)
	}

	return f.watch(ctx, events)
}

func (f *follower) watch(ctx context.Context, events <-chan event) error {
	ticker := time.NewTicker(redrawInterval)
	defer ticker.Stop()
	for {
		if f.statusError == nil {
			if over, err := f.poll(ctx); over || err != nil {
				return err
			}
			if f.result != nil {
				f.printRemaining(events)

				return f.ended(*f.result)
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
			f.batchEvents(ctx, happened, events)
		case <-ticker.C:
			f.immediateReads = 0
		case <-ctx.Done():
			return f.handleConnectionLost(ctx)
		}
	}
}

// hurries reports whether to read the status immediately. When a level begins, its participants may
// finish before the batch ends, and only the status names them.
func (f *follower) hurries(happened event) bool {
	if (happened.Name != "SequenceStarted" && happened.Name != "LevelReached") || f.immediateReads == maxImmediateReads {
		return false
	}
	f.immediateReads++

	return true
}

// batchEvents collects the events that follow closely, so that one status read covers them all.
// This keeps the load on the agent low during a switchover.
func (f *follower) batchEvents(ctx context.Context, happened event, events <-chan event) {
	timer := time.NewTimer(eventBatchTime)
	defer timer.Stop()
	var open bool
	for !f.removed && !f.hurries(happened) {
		select {
		case happened, open = <-events:
			if !open {
				return
			}
			f.printEvent(happened)
		case <-timer.C:
			return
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
		f.seen[levels.Position{Sequence: run.Sequence, Level: run.Level}] = run.Participants
	}
	index := slices.IndexFunc(status.Operations, func(o levels.OperationView) bool { return o.ID == f.id })
	if index < 0 {
		return true, f.handleUnknownOperation()
	}
	operation := status.Operations[index]
	f.node, f.remote = string(operation.Node), operation.Node != status.Node
	if operation.Result != levels.ResultRunning {
		f.result = &operation

		return false, nil
	}
	if f.request.Kind.OfCluster() {
		f.followCluster(operation)

		return false, nil
	}
	if f.remote {
		return f.followRemote(ctx, operation)
	}
	if run := status.Run; run != nil && run.Phase == levels.PhaseHeld {
		return true, f.held(status)
	}
	f.draw(status, operation)

	return false, nil
}

// handleUnreachable decides whether to wait after a failed status read.
func (f *follower) handleUnreachable(ctx context.Context, cause error) (over bool, err error) {
	switch {
	case ctx.Err() != nil:
		return true, f.handleConnectionLost(ctx)
	case f.isShutDown():
		return true, f.endShutdown()
	case !isTransient(cause):
		f.statusError, f.agentLostAt = cause, f.app.now()
	case f.agentLostAt.IsZero():
		f.agentLostAt = f.app.now()
		f.progress.printLines("the agent does not answer; waiting for it to come back")
	case f.app.now().Sub(f.agentLostAt) > agentTimeout:
		return true, f.unknownResult(cause)
	}

	return false, nil
}

// printRemaining prints the events that arrive after the status already shows the end.
func (f *follower) printRemaining(events <-chan event) {
	timer := time.NewTimer(drainTimeout)
	defer timer.Stop()
	for !f.removed {
		select {
		case happened, open := <-events:
			if !open {
				return
			}
			f.printEvent(happened)
		case <-timer.C:
			return
		}
	}
}

// printEvent prints an event that the status does not show.
func (f *follower) printEvent(happened event) {
	if happened.Name == "OperationRemoved" && field(happened, "id") == strconv.FormatUint(uint64(f.id), 10) {
		f.removed = true
	}
	if (f.remote || f.request.Kind.OfCluster()) && field(happened, "id") != strconv.FormatUint(uint64(f.id), 10) {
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
		f.progress.printLines(p.strong(sequence) + " begins")
	case "LevelReached":
		f.reached(sequence, level)
	case "ComponentFailed":
		f.progress.printLines(fmt.Sprintf("%s %s level %s: %s failed: %s", p.bad("✗"), sequence, level,
			field(happened, "component"), p.bad(field(happened, "reason"))))
	case "SequenceFinished":
		f.finished(sequence, field(happened, "outcome"), field(happened, "reason"))
	}
}

func (f *follower) reached(sequence, level string) {
	position, err := parsePosition(sequence, level)
	if err != nil {
		return
	}
	line := fmt.Sprintf("%s %s level %s", f.app.paint().good("✓"), sequence, position.Level)
	if names := participantNames(f.seen[position]); names != "" {
		line += "  " + f.app.paint().dim(names)
	}
	f.progress.printLines(line)
}

func (f *follower) finished(sequence, outcome, reason string) {
	line := fmt.Sprintf("%s %s %s", runMark(f.app.paint(), outcome), f.app.paint().strong(sequence), outcome)
	if reason != "" {
		line += ": " + reason
	}
	f.progress.printLines(line)
}

// draw shows the current level and its participants.
func (f *follower) draw(status *levels.Status, operation levels.OperationView) {
	p := f.app.paint()
	step := printable(operation.Step)
	waits := operation.IsWaiting()
	if waits && !f.remote && f.step != operation.Step {
		f.step = operation.Step
		f.progress.printLines("  " + step)
	}
	if run := status.Run; run != nil && !waits {
		step = fmt.Sprintf("%s level %s, %s", run.Sequence, run.Level, run.Phase)
	}
	lines := []string{fmt.Sprintf("%s %s  %s", p.warn(f.progress.spinner()), step, p.dim(f.app.since(operation.Started)))}
	if run := status.Run; run != nil {
		for _, participant := range run.Participants {
			lines = append(lines, "    "+f.app.participantLine(participant))
		}
	}
	f.progress.drawLive(lines...)
}

func participantNames(participants []levels.Participant) string {
	const most = 6
	names := ""
	for i, participant := range participants {
		if i == most {
			return fmt.Sprintf("%s and %d more", names, len(participants)-most)
		}
		if names != "" {
			names += ", "
		}
		names += printable(participant.Name)
	}

	return names
}

func field(happened event, name string) string {
	value, ok := happened.Fields[name]
	if !ok {
		return ""
	}

	return printable(fmt.Sprint(value))
}

// parsePosition parses a sequence and a level of a signal, in which -1 means last.
func parsePosition(sequence, level string) (levels.Position, error) {
	which, err := levels.ParseRegistrationSequence(sequence)
	if err != nil {
		return levels.Position{}, err
	}
	if level == "-1" {
		return levels.Position{Sequence: which, Level: levels.Last}, nil
	}
	step, err := levels.ParseLevel(level)

	return levels.Position{Sequence: which, Level: step}, err
}
