package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"runtime"
	"sync/atomic"
	"time"

	"github.com/coreos/go-systemd/v22/journal"

	"github.com/cssc-ha/cssc/agent"
	"github.com/cssc-ha/cssc/internal/base/async"
)

const (
	queueSize    = 1024
	flushTimeout = time.Second
)

// isJournal reports whether the journal receives standard error, as under systemd.
func isJournal() bool {
	isStream, err := journal.StderrIsJournalStream()

	return err == nil && isStream && journal.Enabled()
}

// errLogged replaces an error that is already in the journal, so that main does not print it again.
var errLogged = errors.New("see the journal")

// entry is one journal message. If done is set, the entry marks the end of a flush instead.
type entry struct {
	priority int
	message  string
	fields   map[string]string
	done     chan struct{}
}

// journalQueue buffers messages, so that a blocked journal does not block the event loop.
type journalQueue struct {
	// entries is never closed. Its capacity limits the memory that a blocked journal costs.
	entries chan entry
	dropped atomic.Int64
}

// put never blocks. If the queue is full, it drops the message and counts it.
func (q *journalQueue) put(priority int, message string, fields map[string]string) error {
	if async.Offer(q.entries, entry{priority: priority, message: message, fields: fields}) {
		return nil
	}

	return fmt.Errorf("the journal is not accepting messages, %d were dropped", q.dropped.Add(1))
}

// run sends messages until ctx ends. ctx must end after the last flush.
func (q *journalQueue) run(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case next := <-q.entries:
			runtime.Gosched() // the agent runs on one CPU: callbacks leave before the messages about them
			if next.done != nil {
				close(next.done)

				continue
			}
			if n := q.dropped.Swap(0); n > 0 {
				agent.LogLost(ctx, agent.NewJournalHandler(slog.LevelWarn, send), n)
			}
			_ = send(next.priority, next.message, next.fields)
		}
	}
}

func send(priority int, message string, fields map[string]string) error {
	return journal.Send(message, journal.Priority(priority), fields)
}

// flush waits until all queued messages are sent, but at most flushTimeout.
func (q *journalQueue) flush() {
	done := make(chan struct{})
	limit := time.After(flushTimeout)
	select {
	case q.entries <- entry{done: done}:
	case <-limit:
		return
	}
	select {
	case <-done:
	case <-limit:
	}
}
