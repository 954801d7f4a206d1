package agent

import (
	"fmt"
	"sync/atomic"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/problems"
	"github.com/cssc-ha/cssc/agent/store"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

const (
	// snapshotEvery bounds the events that a restart has to replay.
	snapshotEvery = 4096
	// snapshotIdle is the number of events after which an idle node writes a snapshot.
	snapshotIdle = 256
)

// diskPart holds what is saved, and what could not be saved yet.
type diskPart struct {
	store       Store
	clock       Clock
	config      *atomic.Pointer[config.Config]
	problems    *problems.Registry
	incarnation string
	machine     *levels.Machine

	codec *store.Codec
	// durable is the state that survives a boot; unsaved reports that the disk holds an older one, runUnsaved that it
	// lacks only the number of a run that ended in this batch.
	durable             store.DurableState
	unsaved, runUnsaved bool
	// unsavedVote is set only in a cluster of one, which continues without saving its vote.
	unsavedVote *election.State
	// serial is the number of the newest event in the boot log.
	serial              uint64
	eventsSinceSnapshot int
	// logIncomplete reports that the boot log lacks events, and err why.
	logIncomplete bool
	err           error
	retryAt       levels.Instant
}

// persist writes a batch to the boot log before its actions start. If that fails, requests are refused with the
// returned error; observations are stepped anyway, since they have happened.
func (d *diskPart) persist(now levels.Instant, batch []queuedEvent) error {
	d.saveTerm(batch)
	events := make([]store.LoggedEvent, 0, len(batch))
	for i := range batch {
		if dry, ok := batch[i].event.(levels.OperationRequested); ok && dry.DryRun {
			continue
		}
		if batch[i].response == nil { // requests were made normal by ask
			if event, err := d.codec.Normal(batch[i].event); err == nil {
				batch[i].event = event
			}
		}
		events = append(events, store.LoggedEvent{Serial: d.serial + uint64(len(events)) + 1, Now: now, Event: batch[i].event})
	}
	if len(events) == 0 {
		return nil
	}
	err := d.append(now, events)
	if err != nil {
		d.runProblem(err)

		return fmt.Errorf("%w: nothing can be saved: %s; make room in /run, then ask again", levels.ErrTryAgain, err.Error())
	}

	return nil
}

// saveTerm saves a new term before the machine receives it, unless the vote state has it already. A term that cannot
// be saved is used anyway: the election has decided what is safe with such a disk.
func (d *diskPart) saveTerm(batch []queuedEvent) {
	for _, next := range batch {
		if role, ok := next.event.(levels.RoleChanged); ok && role.Term > d.durable.Term {
			d.durable.Term = role.Term
			d.saveDurable()
		}
	}
}

// append adds events to the log. After a failure the log lacks events, and only a snapshot repairs it.
func (d *diskPart) append(now levels.Instant, events []store.LoggedEvent) error {
	err := d.replaceLog(now)
	if err == nil {
		err = d.store.Append(events)
	}
	if err != nil {
		// Refused requests leave no trace; the rest is in memory and in the next snapshot.
		// Only the first failure sets the pause: requests that come faster must not extend it.
		if !d.logIncomplete {
			d.logIncomplete, d.retryAt = true, now.Add(retryPause)
		}
		d.err = err

		return err
	}
	d.serial += uint64(len(events))
	d.eventsSinceSnapshot += len(events)

	return nil
}

// replaceLog replaces an incomplete log, at most once in retryPause.
func (d *diskPart) replaceLog(now levels.Instant) error {
	switch {
	case !d.logIncomplete:
		return nil
	case now < d.retryAt:
		return d.err
	}
	d.retryAt = now.Add(retryPause)

	return d.snapshot()
}

// snapshot saves the machine and starts a new log.
func (d *diskPart) snapshot() error {
	saved := d.machine.Save()
	err := d.store.Snapshot(&store.BootState{Incarnation: d.incarnation, Serial: d.serial, Machine: &saved})
	d.logIncomplete, d.err = err != nil, err
	if err == nil {
		d.eventsSinceSnapshot = 0
		d.problems.Clear("run")
	}

	return err
}

// compactLog writes a snapshot if the log is long, or not short and the node is idle.
func (d *diskPart) compactLog(now levels.Instant, quiet bool) {
	if d.logIncomplete || d.eventsSinceSnapshot < snapshotIdle || d.eventsSinceSnapshot < snapshotEvery && !quiet {
		return
	}
	if err := d.snapshot(); err != nil {
		d.retryAt = now.Add(retryPause)
		d.runProblem(err)
	}
}

// runProblem reports that /run cannot be written.
func (d *diskPart) runProblem(err error) {
	d.problems.Set("run", levels.ProblemStateUnwritable,
		fmt.Sprintf("%v; a restart of the agent would forget what happens now: make room in /run", err))
}

// saveDurable writes the durable state. A failure becomes a problem, and retry tries again.
func (d *diskPart) saveDurable() {
	state := d.durable
	err := d.store.SaveDurable(&state)
	d.unsaved = err != nil
	if err != nil {
		d.problems.Set("var", levels.ProblemStateUnwritable,
			fmt.Sprintf("%v; a reboot would forget term %d and qualified=%v: make /var/lib/cssc writable",
				err, state.Term, state.Qualified))

		return
	}
	d.problems.Clear("var")
}

// retry repeats failed writes.
func (d *diskPart) retry(now levels.Instant) {
	if !d.logIncomplete && !d.unsaved && d.unsavedVote == nil {
		return
	}
	d.retryAt = now.Add(retryPause)
	if d.logIncomplete {
		if err := d.snapshot(); err != nil {
			d.runProblem(err)
		}
	}
	if d.unsaved {
		d.saveDurable()
	}
	if d.unsavedVote != nil {
		d.saveVote(d.unsavedVote)
	}
}

// saveVote saves the vote state before any message reveals it. A cluster of one continues if that fails.
func (d *diskPart) saveVote(state *election.State) bool {
	if state == nil {
		return true
	}
	err := d.store.SaveVote(state)
	if err != nil && d.config.Load().ClusterOfOne() {
		d.unsavedVote = state // with the durable state, which tells the problem, see retry

		return true
	}
	d.unsavedVote = nil
	if err != nil {
		d.problems.Set("vote", levels.ProblemStateUnwritable,
			fmt.Sprintf("%v; this node neither votes nor stands for election until it can: make /var/lib/cssc writable", err))

		return false
	}
	d.problems.Clear("vote")
	d.durable.Term = max(d.durable.Term, levels.Term(state.Term))

	return true
}

// appendHistory adds a finished run to the history, with the time of day.
func (d *diskPart) appendHistory(record levels.RunRecord) {
	now, wall := d.clock(), time.Now()
	err := d.store.AppendHistory(store.HistoryEntry{
		RunRecord: record, Incarnation: d.incarnation,
		StartedAt: wall.Add(-now.Sub(record.Started)), EndedAt: wall.Add(-now.Sub(record.Ended)),
	})
	d.problems.Check("history", levels.ProblemStateUnwritable, err)
	if record.Run > d.durable.Run {
		d.durable.Run, d.unsaved, d.runUnsaved = record.Run, true, true
	}
}

// saveRun saves the number of a finished run, so that no later boot uses it again. It comes last in a batch, so that
// a handover does not wait for the disk.
func (d *diskPart) saveRun() {
	if d.runUnsaved && d.unsaved {
		d.saveDurable()
	}
	d.runUnsaved = false
}
