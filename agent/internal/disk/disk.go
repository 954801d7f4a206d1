// Package disk saves the state of the agent: the boot log with its snapshot, the durable state, the vote and the history. A
// failed write becomes a problem and is tried again.
package disk

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/agent/internal/problems"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/agent/internal/timers"
	"github.com/cssc-ha/cssc/agent/store"
	"github.com/cssc-ha/cssc/internal/port"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

const (
	// snapshotEvery bounds the events that a restart has to replay.
	snapshotEvery = 4096
	// snapshotIdle is the number of events after which an idle node writes a snapshot.
	snapshotIdle = 256
	// RetryInterval is the interval at which a failed write is tried again.
	RetryInterval = time.Second
)

// State holds what is saved, and what could not be saved yet. The loop owns it, and first calls Open, then Replay or NewMachine.
type State struct {
	store       port.Store
	clock       func() levels.Instant
	problems    *problems.Registry
	tasks       *tasks.Runner
	incarnation string
	machine     *machine.Machine

	// durable is the state that survives a boot; unsaved reports that the disk holds an older one, runUnsaved that it
	// lacks only the number of a run that ended in this batch.
	durable             store.DurableState
	unsaved, runUnsaved bool
	// writing is closed when the save of the durable state in progress has ended. It is nil if there is none.
	writing chan struct{}
	// afterWriting wait for that save, afterNext for the one after it.
	afterWriting, afterNext []func(error)
	// isWanted reports that the next save must begin as soon as that one has ended.
	isWanted bool
	// serial is the number of the newest event in the boot log.
	serial              uint64
	eventsSinceSnapshot int
	// logErr is why the boot log lacks events, or nil.
	logErr  error
	retryAt levels.Instant
	// failed repeats the other writes that have failed, by the topic of their problem. failedAt is the time of the first failure.
	failed   map[string]func()
	failedAt levels.Instant
	history  historyQueue
	health   health
	space    runSpace

	stateSpace stateSpace
}

// New returns the state of a boot.
func New(to port.Store, clock func() levels.Instant, registry *problems.Registry, runner *tasks.Runner, incarnation string) *State {
	return &State{store: to, clock: clock, problems: registry, tasks: runner, incarnation: incarnation, failed: map[string]func(){}}
}

// Durable returns the state that survives a boot.
func (d *State) Durable() store.DurableState { return d.durable }

// Append writes a batch to the boot log before its actions start. If that fails, requests are refused with the
// returned error; observations are stepped anyway, since they have happened.
func (d *State) Append(now levels.Instant, batch []machine.Event) error {
	if len(batch) == 0 {
		return nil
	}
	events := make([]store.LoggedEvent, len(batch))
	for i, event := range batch {
		// The batch does not wait for the term: a master's own one is in its vote.
		if role, ok := event.(machine.RoleChanged); ok && role.Term > d.durable.Term {
			d.ChangeDurable(func(s *store.DurableState) { s.Term = role.Term })
		} else if ok && role.Forgotten { // the next cluster counts terms and locks by itself
			d.ChangeDurable(func(s *store.DurableState) {
				s.Term = 0
				s.LockVersion = 0
				s.TakenOverBy = ""
				s.TakeoverTerm = 0
			})
		}
		events[i] = store.LoggedEvent{Serial: d.serial + uint64(i) + 1, Now: now, Event: event}
	}
	err := d.replaceLog(now)
	if err == nil {
		err = d.store.Append(events)
	}
	if err != nil {
		// Refused requests leave no trace; the rest is in memory, and only a snapshot repairs the log.
		// Only the first failure sets the pause: requests that come faster must not extend it.
		if d.logErr == nil {
			d.retryAt = now.Add(RetryInterval)
		}
		d.logErr = err
		d.runProblem(err)

		return fmt.Errorf("%w: nothing can be saved: %s; make room in /run, then ask again", levels.ErrTryAgain, err.Error())
	}
	d.serial += uint64(len(events))
	d.eventsSinceSnapshot += len(events)

	return nil
}

// replaceLog replaces an incomplete log, at most once in RetryInterval.
func (d *State) replaceLog(now levels.Instant) error {
	if d.logErr == nil || now < d.retryAt {
		return d.logErr
	}
	d.retryAt = now.Add(RetryInterval)

	return d.Snapshot()
}

// Snapshot saves the machine and starts a new log.
func (d *State) Snapshot() error {
	saved := d.machine.Save()
	d.logErr = d.store.Snapshot(&store.BootState{Incarnation: d.incarnation, Serial: d.serial, Machine: &saved})
	if d.logErr == nil {
		d.eventsSinceSnapshot = 0
		d.problems.Clear("run")
	}

	return d.logErr
}

// Compact writes a snapshot if the log is long, or not short and the node is idle.
func (d *State) Compact(now levels.Instant, isIdle bool) {
	if d.logErr == nil && (d.eventsSinceSnapshot >= snapshotEvery || isIdle && d.eventsSinceSnapshot >= snapshotIdle) {
		d.SnapshotOrRetry(now)
	}
}

// SnapshotOrRetry is Snapshot. A failure becomes a problem, and Retry tries again.
func (d *State) SnapshotOrRetry(now levels.Instant) {
	if err := d.Snapshot(); err != nil {
		d.retryAt = now.Add(RetryInterval)
		d.runProblem(err)
	}
}

// runProblem reports that /run cannot be written.
func (d *State) runProblem(err error) {
	d.problems.Set("run", levels.ProblemStateUnwritable,
		fmt.Sprintf("%v; a restart of the agent would forget what happens now: make room in /run", err))
}

// Deadline is the time of the next Retry.
func (d *State) Deadline() levels.Instant {
	return min(timers.If(d.logErr != nil || d.unsaved && d.writing == nil, d.retryAt), d.repeatDeadline())
}

func (d *State) repeatDeadline() levels.Instant {
	return timers.If(len(d.failed) > 0, d.failedAt.Add(recheckInterval))
}

// Retry repeats failed writes.
func (d *State) Retry(now levels.Instant) {
	d.retryAt = now.Add(RetryInterval)
	if d.logErr != nil {
		d.SnapshotOrRetry(now)
	}
	d.Flush()
	if now >= d.repeatDeadline() {
		due := d.failed
		d.failed = map[string]func(){}
		for _, topic := range slices.Sorted(maps.Keys(due)) {
			due[topic]()
		}
	}
}

// NoteWrite records the result of a write of another file. A failure is a problem until a write succeeds; Retry calls again for that.
func (d *State) NoteWrite(topic string, err error, again func()) {
	d.problems.Check(topic, levels.ProblemStateUnwritable, err)
	delete(d.failed, topic)
	if err != nil {
		if len(d.failed) == 0 {
			d.failedAt = d.clock()
		}
		d.failed[topic] = again
	}
}

// SaveRun saves the number of a finished run, so that no later boot uses it again. It comes last in a batch, so that
// a handover does not wait for the disk.
func (d *State) SaveRun() {
	if d.runUnsaved {
		d.Flush()
	}
	d.runUnsaved = false
}

// Open sets the durable state that was loaded.
func (d *State) Open(durable store.DurableState) { d.durable = durable }

// NewMachine returns the machine of a new boot. The next Flush saves the count of boots.
func (d *State) NewMachine(c machine.Config, firstTag levels.Tag) *machine.Machine {
	d.machine = machine.New(machine.Options{
		Config: c, FirstTag: firstTag, FirstRun: d.durable.Run + 1, Qualified: d.durable.Qualified,
		FailedStarts: strings.Fields(d.durable.FailedStarts),
	})
	d.serial = 0
	d.unsaved = true
	d.durable.Boots++

	return d.machine
}

// Replay steps the saved events again and ignores their actions. An event that breaks an invariant did so before;
// then the saved state is not used.
func (d *State) Replay(boot *store.BootState, c machine.Config) (m *machine.Machine, err error) {
	defer func() {
		if cause := recover(); cause != nil {
			err = fmt.Errorf("replay: internal error: %v", cause)
		}
	}()
	m, err = machine.Restore(c, *boot.Machine)
	if err != nil {
		return nil, err
	}
	var finished []levels.RunRecord
	qualified := m.View().Qualified
	for _, event := range boot.Events {
		for _, action := range m.Step(event.Now, event.Event).Actions {
			switch action := action.(type) {
			case machine.ReportSequenceFinished:
				finished = append(finished, action.Record)
			case machine.PersistQualified:
				qualified = action.Qualified
			}
		}
	}
	if err := m.Check(); err != nil {
		return nil, err
	}
	d.machine = m
	d.serial = boot.Serial + uint64(len(boot.Events))
	d.repair(finished, qualified)

	return m, nil
}

// repair completes the durable state and the history, which a killed agent may not have written.
func (d *State) repair(finished []levels.RunRecord, qualified bool) {
	before := d.durable
	d.durable.Qualified = qualified
	d.durable.Term = max(d.durable.Term, d.machine.View().Term)
	if len(finished) > 0 {
		d.durable.Run = max(d.durable.Run, finished[len(finished)-1].Run)
		kept, err := d.store.History(1)
		d.problems.Check("history", levels.ProblemStateUnwritable, err)
		for _, record := range finished {
			if len(kept) == 0 || kept[0].Run < record.Run {
				d.AppendHistory(record)
			}
		}
	}
	d.unsaved = d.unsaved || d.durable != before
}
