package disk

import (
	"context"
	"fmt"

	"github.com/cssc-ha/cssc/agent/store"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// The vote and the durable state are synced, which may take seconds. So each is saved by a task, one save at a time.

// SaveVote saves the vote state, and then calls then in the loop. The caller begins no other save before that.
func (d *State) SaveVote(state *election.State, then func(error)) {
	d.runTest(&d.health.save, func() error { return d.store.SaveVote(state) }, func(err error) {
		if err == nil {
			d.NoteVote(state)
		}
		if err == nil && d.health.probe.err != nil {
			d.ProbeSoon()
		}
		then(err)
	})
}

// NoteVote raises the durable term to that of a saved vote, which can be nil.
func (d *State) NoteVote(vote *election.State) {
	if vote != nil {
		d.durable.Term = max(d.durable.Term, levels.Term(vote.Term))
	}
}

// ChangeDurable changes the durable state and begins to save it.
func (d *State) ChangeDurable(change func(*store.DurableState)) {
	change(&d.durable)
	d.unsaved = true
	d.Flush()
}

// AfterSave calls then in the loop when the current durable state is on disk, or its save has failed. That may be at once.
func (d *State) AfterSave(then func(error)) {
	switch {
	case d.unsaved:
		d.afterNext = append(d.afterNext, then)
		d.Flush()
	case d.writing != nil:
		d.afterWriting = append(d.afterWriting, then)
	default:
		then(nil)
	}
}

// Flush begins to save the durable state if the disk holds an older one. A failure becomes a problem, and Retry tries again.
func (d *State) Flush() {
	d.isWanted = d.unsaved
	if !d.unsaved || d.writing != nil {
		return
	}
	state := d.durable
	written := make(chan struct{})
	d.writing = written
	d.unsaved = false
	d.isWanted = false
	d.afterWriting = d.afterNext
	d.afterNext = nil
	d.tasks.Go(func(ctx context.Context) {
		err := d.store.SaveDurable(&state)
		close(written)
		d.tasks.Send(ctx, func() { d.endSave(&state, err) })
	})
}

func (d *State) endSave(state *store.DurableState, err error) {
	waiting := d.afterWriting
	d.writing = nil
	d.afterWriting = nil
	if err != nil {
		d.unsaved = true
		d.retryAt = d.clock().Add(RetryInterval)
	}
	if err != nil && !d.problems.Has("var") {
		d.ProbeSoon()
	}
	d.problems.SetIf(err != nil, "var", levels.ProblemStateUnwritable,
		fmt.Sprintf("%v; a reboot would forget term %d and qualified=%v: make /var/lib/cssc writable", err, state.Term, state.Qualified))
	if d.isWanted {
		d.Flush()
	}
	for _, then := range waiting {
		then(err)
	}
}

// Close waits until the history and the durable state are on disk. The loop calls it last.
func (d *State) Close() error {
	d.closeHistory()
	if d.writing != nil {
		<-d.writing
	}
	if !d.unsaved {
		return nil
	}

	return d.store.SaveDurable(&d.durable)
}
