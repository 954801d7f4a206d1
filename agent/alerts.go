package agent

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/journal"
	"github.com/cssc-ha/cssc/agent/internal/timers"
	"github.com/cssc-ha/cssc/internal/alert"
	"github.com/cssc-ha/cssc/internal/shell"
	"github.com/cssc-ha/cssc/levels"
)

const (
	alertTopic      = "alert: "
	alertStateTopic = "state of the alerts"
)

// alertRunner runs the command or unit of an alert until its end. It is implemented by units.AlertRunner.
type alertRunner interface {
	Run(ctx context.Context, action alert.Action, environment []string) error
}

// alertStore is an optional extension of Store. Without it, a restarted agent reports its problems again.
type alertStore interface {
	LoadAlerts() (alerts []byte, isSameBoot bool, err error)
	SaveAlerts(alerts []byte) error
}

// alertPart steps one machine for each [[alert]] with the published status, and runs what the machines decide.
type alertPart struct {
	*common
	role *rolePart

	machines map[string]*alert.Machine
	// seenStatus and seenConfig are the inputs of the last step, wake is the time of the next.
	seenStatus *levels.Status
	seenConfig *config.Config
	wake       levels.Instant

	// saved is the newest state that was passed to a task, unsaved the one that no task has taken yet.
	saved   []byte
	unsaved atomic.Pointer[[]byte]
	// saving is held by the task that writes.
	saving sync.Mutex
}

// restore loads the state of the previous agent. An unreadable state costs at most a repeated alert.
func (a *alertPart) restore() {
	a.machines, a.wake, a.saved = map[string]*alert.Machine{}, timers.Never, []byte("{}")
	stored, ok := a.ports.Store.(alertStore)
	if !ok {
		return
	}
	var states map[string]alert.State
	text, isSameBoot, err := stored.LoadAlerts()
	if err == nil && text != nil {
		err = json.Unmarshal(text, &states)
	}
	if err != nil {
		a.saved = nil
		a.journal.Log(journal.StateDamaged, "file", "alerts.json", "error", err.Error())

		return
	}
	for name, state := range states {
		a.machines[name], a.saved = alert.Restore(state, isSameBoot), nil
	}
}

func (a *alertPart) deadline() levels.Instant { return a.wake }

// follow steps the machines if the status or the configuration has changed, or a deadline has passed.
func (a *alertPart) follow(now levels.Instant) {
	status, c := a.agent.status.Load(), a.config.Load()
	if status == nil || a.ports.Alerts == nil || status == a.seenStatus && c == a.seenConfig && now < a.wake {
		return
	}
	isReloaded := c != a.seenConfig
	a.seenStatus, a.seenConfig, a.wake = status, c, timers.Never
	for name, machine := range a.machines {
		if isReloaded {
			machine.Retry()
		}
		if !slices.ContainsFunc(c.Alerts, func(entry config.Alert) bool { return entry.Name == name }) {
			delete(a.machines, name)
			a.problems.Clear(alertTopic + name)
		}
	}
	seen := alert.Observation{
		Now: now, Calendar: time.Now(), Status: status, IsUnplanned: a.role.decision.Unplanned, Lease: c.Mastership.Lease,
	}
	for _, entry := range c.Alerts {
		machine := a.machines[entry.Name]
		if machine == nil {
			machine = alert.New()
			a.machines[entry.Name] = machine
		}
		seen.Filter = entry.Filter
		if notice := machine.Step(seen); notice != nil {
			a.deliver(entry.Action, machine, notice)
		}
		a.wake = min(a.wake, machine.Deadline())
	}
	a.save()
}

func (a *alertPart) deliver(action alert.Action, machine *alert.Machine, notice *alert.Notice) {
	environment := notice.Environment(action.Name, a.seenStatus)
	a.journal.Log(journal.AlertStarted, "alert", action.Name, "event", notice.Event, "text", notice.Text)
	a.tasks.Go(func(ctx context.Context) {
		err := a.ports.Alerts.Run(ctx, action, environment)
		a.tasks.Send(ctx, func() {
			if a.machines[action.Name] == machine {
				a.finish(action, notice.Event, err)
			}
		})
	})
}

func (a *alertPart) finish(action alert.Action, event alert.Event, err error) {
	a.wake = a.ports.Clock()
	a.machines[action.Name].Finish(a.wake, err == nil)
	if a.problems.Clear(alertTopic + action.Name); err == nil {
		return
	}
	logs := "journalctl -b -u " + shell.Quote(action.Service())
	a.journal.Log(journal.AlertFailed, "alert", action.Name, "event", event, "error", err.Error())
	a.problems.Set(alertTopic+action.Name, levels.ProblemAlertFailed,
		fmt.Sprintf("alert %s failed: %v; to find the cause: %s; to retry it now: cssc reload", action.Name, err, logs), logs, "cssc reload")
}

// save passes a changed state to a task. At most one task writes and one waits, however slow the disk is.
func (a *alertPart) save() {
	stored, ok := a.ports.Store.(alertStore)
	states := make(map[string]alert.State, len(a.machines))
	for name, machine := range a.machines {
		states[name] = machine.State()
	}
	text, err := json.Marshal(states)
	if !ok || err != nil || bytes.Equal(text, a.saved) {
		return
	}
	if a.saved = text; a.unsaved.Swap(&text) != nil {
		return
	}
	a.tasks.Go(func(ctx context.Context) {
		a.saving.Lock()
		defer a.saving.Unlock()
		err := stored.SaveAlerts(*a.unsaved.Swap(nil))
		a.tasks.Send(ctx, func() { a.noteSaved(err) })
	})
}

// noteSaved repeats a failed save after a delay.
func (a *alertPart) noteSaved(err error) {
	const retryDelay = 10 * time.Second
	if a.problems.Check(alertStateTopic, levels.ProblemStateUnwritable, err); err != nil {
		a.saved, a.wake = nil, min(a.wake, a.ports.Clock().Add(retryDelay))
	}
}
