// Package alerts steps one machine for each [[alert]] with the published status, and runs what the machines decide.
package alerts

import (
	"bytes"
	"context"
	"encoding/json"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/host"
	"github.com/cssc-ha/cssc/agent/internal/journal"
	"github.com/cssc-ha/cssc/agent/internal/timers"
	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/shell"
	"github.com/cssc-ha/cssc/internal/explain/alert"
	"github.com/cssc-ha/cssc/internal/port"
	"github.com/cssc-ha/cssc/levels"
)

const (
	alertTopic      = "alert: "
	alertStateTopic = "state of the alerts"
)

// Runner runs the command or unit of an alert until its end.
type Runner interface {
	Run(ctx context.Context, action alert.Action, environment []string) error
}

type feature struct {
	*host.Host

	runner Runner
	store  port.Store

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

// Add adds the feature. Without a runner, no alert runs.
func Add(h *host.Host, runner Runner, saved port.Store) {
	f := &feature{Host: h, runner: runner, store: saved}
	h.Add(host.Hooks{Start: f.restore, Follow: f.follow, Deadline: f.deadline})
}

// restore loads the state of the previous agent. An unreadable state costs at most a repeated alert.
func (f *feature) restore() {
	f.machines = map[string]*alert.Machine{}
	f.wake = timers.Never
	f.saved = []byte("{}")
	var states map[string]alert.State
	text, isSameBoot, err := f.store.LoadAlerts()
	if err == nil && text != nil {
		err = json.Unmarshal(text, &states)
	}
	if err != nil {
		f.saved = nil
		f.Journal.Log(journal.StateDamaged, "file", "alerts.json", "error", err.Error())

		return
	}
	for name, state := range states {
		f.machines[name] = alert.Restore(state, isSameBoot)
		f.saved = nil
	}
}

func (f *feature) deadline() levels.Instant { return f.wake }

// follow steps the machines if the status or the configuration has changed, or a deadline has passed.
func (f *feature) follow(now levels.Instant) {
	status := f.Status()
	c := f.Config()
	if status == nil || f.runner == nil || status == f.seenStatus && c == f.seenConfig && now < f.wake {
		return
	}
	isReloaded := c != f.seenConfig
	f.seenStatus = status
	f.seenConfig = c
	f.wake = timers.Never
	for name, machine := range f.machines {
		if isReloaded {
			machine.Retry()
		}
		if !slices.ContainsFunc(c.Alerts, func(entry config.Alert) bool { return entry.Name == name }) {
			delete(f.machines, name)
			f.Problems.Clear(alertTopic + name)
		}
	}
	seen := alert.Observation{
		Now: now, Calendar: time.Now(), Status: status, IsUnplanned: f.Role.Decision().Unplanned, Lease: c.Mastership.Lease,
		Cluster: f.Family.Cluster.Status(),
	}
	for _, entry := range c.Alerts {
		machine := f.machines[entry.Name]
		if machine == nil {
			machine = alert.New()
			f.machines[entry.Name] = machine
		}
		seen.Filter = entry.Filter
		if notice := machine.Step(seen); notice != nil {
			f.deliver(entry.Action, machine, notice)
		}
		f.wake = min(f.wake, machine.Deadline())
	}
	f.save()
}

func (f *feature) deliver(action alert.Action, machine *alert.Machine, notice *alert.Notice) {
	environment := notice.Environment(action.Name, f.seenStatus)
	f.Journal.Log(journal.AlertStarted, "alert", action.Name, "event", notice.Event, "text", notice.Text)
	f.Tasks.Go(func(ctx context.Context) {
		err := f.runner.Run(ctx, action, environment)
		f.Tasks.Send(ctx, func() {
			if f.machines[action.Name] == machine {
				f.finish(action, notice.Event, err)
			}
		})
	})
}

func (f *feature) finish(action alert.Action, event alert.Event, err error) {
	f.wake = f.Clock()
	f.machines[action.Name].Finish(f.wake, err == nil)
	f.Problems.Clear(alertTopic + action.Name)
	if err == nil {
		return
	}
	f.Journal.Log(journal.AlertFailed, "alert", action.Name, "event", event, "error", err.Error())
	f.Problems.Advise(alertTopic+action.Name, advice.AlertFailed, action.Name, err, shell.Quote(action.Service()))
}

// save passes a changed state to a task. At most one task writes and one waits, however slow the disk is.
func (f *feature) save() {
	states := make(map[string]alert.State, len(f.machines))
	for name, machine := range f.machines {
		states[name] = machine.State()
	}
	text, err := json.Marshal(states)
	if err != nil || bytes.Equal(text, f.saved) {
		return
	}
	f.saved = text
	if f.unsaved.Swap(&text) != nil {
		return
	}
	f.Tasks.Go(func(ctx context.Context) {
		f.saving.Lock()
		defer f.saving.Unlock()
		err := f.store.SaveAlerts(*f.unsaved.Swap(nil))
		f.Tasks.Send(ctx, func() { f.Disk.NoteWrite(alertStateTopic, err, f.saveAgain) })
	})
}

func (f *feature) saveAgain() {
	f.saved = nil
	f.save()
}
