package main

import (
	"context"
	"fmt"
	"os"
	"strings"

	sd "github.com/coreos/go-systemd/v22/journal"

	"github.com/cssc-ha/cssc/internal/base/async"
)

// queueSize bounds the messages that wait for the journal.
const queueSize = 64

// journal writes messages on its own goroutine, so that a blocked journal does not delay the guard.
// Messages beyond queueSize are dropped.
type journal struct {
	entries chan entry // never closed; capacity queueSize
	send    func(e entry)
}

type entry struct {
	kind   messageKind
	fields []field
}

func newJournal() *journal {
	j := &journal{entries: make(chan entry, queueSize), send: toStderr}
	if stream, err := sd.StderrIsJournalStream(); err == nil && stream && sd.Enabled() {
		j.send = toJournal
	}

	return j
}

func (j *journal) put(kind messageKind, fields []field) {
	async.Offer(j.entries, entry{kind, fields})
}

// run writes messages until ctx ends, and then the remaining ones.
func (j *journal) run(ctx context.Context) {
	for {
		select {
		case next := <-j.entries:
			j.send(next)
		case <-ctx.Done():
			for len(j.entries) > 0 {
				j.send(<-j.entries)
			}

			return
		}
	}
}

// text returns the message with its fields as key=value.
func (e entry) text() string {
	var out strings.Builder
	out.WriteString(e.kind.describe().text)
	separator := ": "
	for _, f := range e.fields {
		value := f.value
		if value == "" {
			continue
		}
		if strings.ContainsAny(value, " =\"\n") {
			value = fmt.Sprintf("%q", value)
		}
		out.WriteString(separator + f.key + "=" + value)
		separator = " "
	}

	return out.String()
}

func toJournal(e entry) {
	fixed := e.kind.describe()
	values := map[string]string{"SYSLOG_IDENTIFIER": "cssc-guard", "MESSAGE_ID": fixed.id}
	for _, f := range e.fields {
		values["CSSC_"+strings.ToUpper(f.key)] = f.value
	}
	_ = sd.Send(e.text(), sd.Priority(fixed.priority), values) // there is no other place for the message
}

func toStderr(e entry) { fmt.Fprintf(os.Stderr, "<%d>%s\n", e.kind.describe().priority, e.text()) }
