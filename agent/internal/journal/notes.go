package journal

import (
	"cmp"
	"sync"
	"time"

	"github.com/cssc-ha/cssc/levels"
)

// Notes holds the entries for "cssc log" that no status shows, until the feature eventlog takes them. It is safe for concurrent use.
type Notes struct {
	mu      sync.Mutex
	entries []levels.LogEntry
}

// Note adds an entry with the present time, unless it has one.
func (w Writer) Note(entry levels.LogEntry) {
	if w.Notes == nil {
		return
	}
	w.Notes.mu.Lock()
	defer w.Notes.mu.Unlock()
	entry.Time = cmp.Or(entry.Time, time.Now())
	w.Notes.entries = append(w.Notes.entries, entry)
}

// NoteCommand adds the entry for a change that an operator has made.
func (w Writer) NoteCommand(by, text string) {
	w.Note(levels.LogEntry{Kind: levels.LogCommand, By: by, Text: text})
}

// Take removes the entries.
func (n *Notes) Take() (entries []levels.LogEntry) {
	n.mu.Lock()
	defer n.mu.Unlock()
	entries = n.entries
	n.entries = nil

	return entries
}
