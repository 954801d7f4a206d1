package agent

import (
	"runtime"

	"github.com/cssc-ha/cssc/agent/internal/core"
	"github.com/cssc-ha/cssc/agent/internal/resync"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// processBatch saves one batch of events, steps the levels with them, and performs the actions. The order is the contract: nothing
// becomes visible that a restart could forget, and clients see the reason for the end of a role or of the node before that end.
func (l *loop) processBatch(now levels.Instant) {
	l.Roster.Follow(now)
	l.Role.Send()
	batch := l.Queue
	l.Queue = nil
	for _, hooks := range l.Hooks {
		if hooks.Admit != nil {
			batch = hooks.Admit(now, batch)
		}
	}
	responses, actions := l.stepLevels(now, batch, l.Disk.Append(now, l.loggedEvents(batch)))
	for _, action := range actions {
		l.recordAction(action)
	}
	l.Publisher.NoteChange(len(batch) > 0) // before the responses, so that WaitPublished waits for them
	l.Role.UpdateFiles()
	l.startParticipants(actions)
	if l.View = l.Levels.ViewSummary(); l.View.Syncing { // its tasks suspend the signals of the other units
		l.Resync.Within(resync.BusyInterval)
	}
	l.Resync.WatchClients(l.clientUnits(), l.View)
	for i := range batch {
		batch[i].Reply(responses[i])
	}
	runtime.Gosched() // the agent has one processor: callbacks, requests to systemd and replies leave before the rest of the work
	l.Publisher.Update(now, actions)
	l.performNodeActions(now, actions)
	l.Disk.SaveRun()
	l.timers.RunAfterBatch(now)
}

// loggedEvents gives the events of a batch the form that a replay sees, and returns those that belong in the boot log.
func (l *loop) loggedEvents(batch []core.Request) []machine.Event {
	events := make([]machine.Event, 0, len(batch))
	for i := range batch {
		next := &batch[i]
		if operation, ok := next.Event.(machine.OperationRequested); ok && operation.DryRun {
			continue
		}
		if len(next.Waiters) == 0 { // Ask has normalized the requests
			if event, err := l.Codec.Normal(next.Event); err == nil {
				next.Event = event
			}
		}
		events = append(events, next.Event)
	}

	return events
}

// stepLevels refuses the requests of a batch that could not be saved. It steps the observations anyway, because those have happened.
func (l *loop) stepLevels(now levels.Instant, batch []core.Request, unsaved error) (responses []core.Response, actions []machine.Action) {
	responses = make([]core.Response, len(batch))
	for i := range batch {
		next := &batch[i]
		responses[i].Err = unsaved
		if unsaved == nil || len(next.Waiters) == 0 {
			result := l.Levels.Step(now, next.Event)
			responses[i] = core.Response{Result: result, Err: result.Err}
			actions = append(actions, result.Actions...)
			l.noteStep(next, result)
		}
		for _, hooks := range l.Hooks {
			if hooks.Stepped != nil {
				hooks.Stepped(next, responses[i])
			}
		}
	}

	return responses, actions
}

func (l *loop) noteStep(next *core.Request, result machine.Result) {
	if !l.Startup.MustResume() { // else a deadline that passed without an agent would fail its participant
		l.wake = result.Wake
	}
	switch event := next.Event.(type) {
	case machine.MembersObserved:
		l.Units.SetMembers(event.Members, event.Missing)
	case machine.TaskFinished:
		if l.View.Syncing { // the started units are now observed
			l.Resync.Request()
		}
	}
	if next.Then != nil {
		next.Then(result.Err)
	}
}
