package disk

import (
	"context"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/agent/store"
	"github.com/cssc-ha/cssc/levels"
)

// maxUnwrittenRuns bounds the runs that wait for a disk that fails or hangs. The oldest are dropped.
const maxUnwrittenRuns = 100

// historyQueue holds the finished runs until a task has written them. Even a write without a sync blocks on a frozen file system.
type historyQueue struct {
	waiting []store.HistoryEntry
	// writing is closed when the task in progress has ended. It is nil if there is none.
	writing chan struct{}
}

// AppendHistory adds a finished run to the history, with the time of day.
func (d *State) AppendHistory(record levels.RunRecord) {
	now := d.clock()
	wall := time.Now()
	d.history.waiting = append(d.history.waiting[max(0, len(d.history.waiting)+1-maxUnwrittenRuns):], store.HistoryEntry{
		RunRecord: record, Incarnation: d.incarnation,
		StartedAt: wall.Add(-now.Sub(record.Started)), EndedAt: wall.Add(-now.Sub(record.Ended)),
	})
	d.flushHistory()
	if record.Run > d.durable.Run {
		d.durable.Run = record.Run
		d.unsaved = true
		d.runUnsaved = true
	}
}

// HistoryWritten returns a channel that is closed when the write in progress has ended, or nil if there is none. Another may follow it.
func (d *State) HistoryWritten() <-chan struct{} { return d.history.writing }

func (d *State) flushHistory() {
	h := &d.history
	if h.writing != nil || len(h.waiting) == 0 {
		return
	}
	entries := h.waiting
	written := make(chan struct{})
	h.waiting = nil
	h.writing = written
	d.tasks.Go(func(ctx context.Context) {
		left, err := d.writeHistory(entries)
		close(written)
		d.tasks.Send(ctx, func() {
			h.waiting = slices.Concat(left, h.waiting)
			h.writing = nil
			d.NoteWrite("history", err, d.flushHistory)
			if err == nil {
				d.flushHistory()
			}
		})
	})
}

// writeHistory returns the entries that it has not written.
func (d *State) writeHistory(entries []store.HistoryEntry) ([]store.HistoryEntry, error) {
	for i := range entries {
		if err := d.store.AppendHistory(entries[i]); err != nil {
			return entries[i:], err
		}
	}

	return nil, nil
}

// closeHistory ignores an error, because the next agent finds those runs in the boot log.
func (d *State) closeHistory() {
	if d.history.writing != nil {
		<-d.history.writing
	}
	_, _ = d.writeHistory(d.history.waiting)
}
