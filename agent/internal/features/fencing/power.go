package fencing

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cssc-ha/cssc/agent/internal/journal"
	"github.com/cssc-ha/cssc/agent/internal/peer"
	"github.com/cssc-ha/cssc/agent/internal/roster"
	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/linux/fence"
	"github.com/cssc-ha/cssc/levels"
)

const (
	fenceStateTopic = "history of fencing"
	// minFailedAttemptTime keeps a caller that repeats failed attempts from spinning, as it would with a missing agent.
	minFailedAttemptTime = time.Second
)

// ErrPaused is the result of a power-off or a test in a pause.
var ErrPaused = errors.New("the cluster is paused")

// fencePart switches other nodes off and on for attemptPart and for commands, records each attempt, and monitors the devices.
type fencePart struct {
	*Feature

	log     fence.Log
	running map[*fenceAttempt]bool
	monitor fenceMonitor
	sharing findingSharing
	// down are the nodes that the last forgetLeftOff has seen as down.
	down []levels.NodeID

	// unsaved is the state of the log that no task has taken yet. saving is held by the task that writes, and guards saveErr.
	unsaved atomic.Pointer[[]byte]
	saving  sync.Mutex
	saveErr error
}

// fenceAttempt is an attempt in progress.
type fenceAttempt struct {
	record *levels.FenceAttempt
	start  levels.Instant
	stop   context.CancelFunc
	// done is nil if no caller waits.
	done func(error)
	// endsInPause is set for a power-off, unless it began in a pause and fails by itself.
	endsInPause bool
}

// hasDevice reports whether the configuration has a fence device for the node.
func (p *fencePart) hasDevice(node levels.NodeID) bool {
	return len(p.Config().FenceMethods(node)) > 0
}

// powerOff begins one attempt, which tries each method of the node once. The loop later calls done, with nil only for a
// confirmation. After cancel it does not, although the node may still lose its power. cancel may be called at any time.
func (p *fencePart) powerOff(node levels.NodeID, cause string, done func(error)) (cancel func()) {
	for attempt := range p.running {
		if attempt.record.Target == node && attempt.record.Action == levels.FenceActionOn {
			p.finish(attempt, levels.FenceCanceled, errors.New("the node is switched off again"))
		}
	}
	methods := p.log.Methods(p.Config(), node)
	isPaused := p.Election.Machine.IsPaused()
	attempt := p.begin(node, levels.FenceActionOff, cause, func(ctx context.Context, driver fence.Driver) error {
		failAt := time.Now().Add(minFailedAttemptTime)
		err := ErrPaused
		if !isPaused {
			err = driver.Off(ctx, methods)
		}
		if err != nil {
			async.Sleep(ctx, time.Until(failAt))
		}

		return err
	})
	attempt.done = done
	attempt.endsInPause = !isPaused

	return func() {
		attempt.done = nil
		p.finish(attempt, levels.FenceCanceled, nil)
	}
}

// askPower returns the question whether the node has power, for a task.
func (p *fencePart) askPower(node levels.NodeID) func(context.Context) levels.FenceState {
	p.interruptCheck(node)
	methods := p.log.Methods(p.Config(), node)

	return func(ctx context.Context) levels.FenceState {
		ctx, cancel := context.WithTimeout(ctx, powerQueryTimeout)
		defer cancel()

		return p.driver(ctx, func(levels.FenceStep) {}).Power(ctx, methods)
	}
}

// restorePower switches a fenced node on again, as far as the configuration wants that and it resumes no suspended machine.
func (p *fencePart) restorePower(node levels.NodeID, cause string) {
	c := p.Config()
	if methods, _ := p.log.Restorable(c, node); c.Fencing.PowerOn && len(methods) > 0 {
		p.powerOn(node, methods, cause)
	}
}

// powerOn begins an attempt to switch the node on, and returns its ID. A failure is only reported.
func (p *fencePart) powerOn(node levels.NodeID, methods []fence.Method, cause string) uint64 {
	run := func(ctx context.Context, driver fence.Driver) error { return driver.On(ctx, methods) }

	return p.begin(node, levels.FenceActionOn, cause, run).record.ID
}

// begin records an attempt, and runs it as a task.
func (p *fencePart) begin(
	node levels.NodeID, action levels.FenceAction, cause string, run func(context.Context, fence.Driver) error,
) *fenceAttempt {
	ctx, stop := context.WithCancel(p.Tasks.Context())
	attempt := &fenceAttempt{start: p.Clock(), stop: stop, record: p.log.Begin(levels.FenceAttempt{
		Node: p.Self(), Target: node, Action: action, Cause: cause, Term: p.View.Term, StartedAt: calendarNow(),
	})}
	p.running[attempt] = true
	p.interruptCheck(node) // some devices accept only one session
	p.Journal.Log(journal.FenceStarted, "target", node, "action", action, "cause", cause)
	p.save()
	driver := p.driver(ctx, func(step levels.FenceStep) {
		attempt.record.Steps = append(attempt.record.Steps, step)
		p.noteStep(node, step)
	})
	p.Tasks.Go(func(context.Context) {
		outcome := levels.FenceConfirmed
		err := run(ctx, driver)
		if err != nil {
			outcome = levels.FenceUnconfirmed
		}
		p.Tasks.Send(ctx, func() { p.finish(attempt, outcome, err) })
	})

	return attempt
}

// driver returns a driver for a task. The loop calls report for each step until ctx ends.
func (p *fencePart) driver(ctx context.Context, report func(levels.FenceStep)) fence.Driver {
	driver := fence.Driver{
		Run:  func(context.Context, fence.Request) fence.Result { return fence.Failure(errors.ErrUnsupported) },
		Boot: p.bootOf,
		Report: func(step levels.FenceStep) {
			p.Tasks.Send(ctx, func() {
				if ctx.Err() == nil {
					report(step)
				}
			})
		},
	}
	if p.ports.Fence != nil {
		driver.Run = p.ports.Fence.Run
	}

	return driver
}

// finish ends an attempt, unless it has ended before.
func (p *fencePart) finish(attempt *fenceAttempt, outcome levels.FenceOutcome, err error) {
	if !p.running[attempt] {
		return
	}
	delete(p.running, attempt)
	attempt.stop()
	record := attempt.record
	message := journal.FenceFinished
	record.Outcome = outcome
	record.TookUSec = p.Clock().Sub(attempt.start).Microseconds()
	fields := []any{"target", record.Target, "action", record.Action, "outcome", outcome}
	if err != nil {
		record.Error = peer.Clean(err.Error())
		fields = append(fields, "error", err.Error())
	}
	if outcome == levels.FenceUnconfirmed {
		message = journal.FenceFailed
	}
	p.Journal.Log(message, fields...)
	text := fmt.Sprintf("fence %s of %s (%s): %s: %s", record.Action, record.Target, record.Cause, outcome, record.Error)
	p.Journal.Note(levels.LogEntry{Kind: levels.LogFence, Node: record.Target, Text: strings.TrimSuffix(text, ": ")})
	if outcome == levels.FenceConfirmed && record.Action == levels.FenceActionOff {
		_, isLeftOff := p.log.Restorable(p.Config(), record.Target)
		p.log.SetLeftOff(record.Target, isLeftOff)
	}
	if outcome == levels.FenceConfirmed && record.Action == levels.FenceActionOn {
		p.log.SetLeftOff(record.Target, false)
	}
	if attempt.done != nil {
		attempt.done(err)
	}
	p.save()
}

// cancelInPause ends the attempts to switch a node off when a pause has begun.
func (p *fencePart) cancelInPause() {
	for attempt := range p.running {
		if attempt.endsInPause && p.Election.Machine.IsPaused() {
			p.finish(attempt, levels.FenceCanceled, ErrPaused)
		}
	}
}

// forgetLeftOff notices that a node that may have been only suspended answers again.
func (p *fencePart) forgetLeftOff() {
	wasDown := p.down
	p.down = nil
	if len(p.log.LeftOff) == 0 {
		return
	}
	cluster := p.Roster.Cluster()
	p.down = cluster.Others(func(node *roster.Node) bool { return !node.Answers() })
	for _, node := range wasDown { // gossip may also still show it from before the power-off
		if cluster.Find(node).Answers() && slices.Contains(p.log.LeftOff, node) {
			p.log.SetLeftOff(node, false)
			p.save()
		}
	}
}

// isSwitching reports whether an attempt concerns the node.
func (p *fencePart) isSwitching(node levels.NodeID) bool {
	for attempt := range p.running {
		if attempt.record.Target == node {
			return true
		}
	}

	return false
}

// restore loads the log of the previous agent.
func (p *fencePart) restore() {
	text, isSameBoot, err := p.ports.Store.LoadFencing()
	if err == nil && text != nil {
		err = json.Unmarshal(text, &p.log)
	}
	if err != nil {
		p.log = fence.Log{}
		p.Journal.Log(journal.StateDamaged, "file", "fencing.json", "error", err.Error())
	}
	wasTesting := p.log.UnderTest != ""
	p.log.Recover(p.Self(), isSameBoot)
	if wasTesting {
		p.save()
	}
}

// save passes the log to a task. At most one task writes and one waits, however slow the disk is.
func (p *fencePart) save() {
	p.Publisher.NoteChange(true)
	text, err := json.Marshal(&p.log)
	if err != nil {
		panic(fmt.Sprintf("agent: encode the history of fencing: %v", err))
	}
	if p.unsaved.Swap(&text) != nil {
		return
	}
	p.Tasks.Go(func(ctx context.Context) {
		err := p.flush()
		p.Tasks.Send(ctx, func() { p.Disk.NoteWrite(fenceStateTopic, err, p.save) })
	})
}

// flush returns when the last state that was passed to save is on disk. It is for tasks.
func (p *fencePart) flush() error {
	p.saving.Lock()
	defer p.saving.Unlock()
	if text := p.unsaved.Swap(nil); text != nil {
		p.saveErr = p.ports.Store.SaveFencing(*text)
	}

	return p.saveErr
}

func calendarNow() string { return time.Now().UTC().Format(time.RFC3339Nano) }
