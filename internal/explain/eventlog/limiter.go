package eventlog

import (
	"cmp"
	"maps"
	"time"

	"github.com/cssc-ha/cssc/levels"
)

const (
	// maxRepeats bounds the entries about one subject within repeatWindow.
	maxRepeats   = 20
	repeatWindow = time.Hour
)

// Limiter drops the entries of a fault that repeats. The zero value has seen none.
type Limiter struct {
	counts map[subject]count
	// awaitsEnd reports that the start of an outage was admitted, and its end not yet.
	awaitsEnd bool
}

type subject struct {
	kind levels.LogKind
	node levels.NodeID
	name string
}

type count struct {
	entries int
	until   levels.Instant
}

// Admit reports whether an entry is recorded. The last one before a pause says so. Changes of master, requests and the end of a
// recorded outage always are.
func (l *Limiter) Admit(now levels.Instant, entry *levels.LogEntry) bool {
	if entry.Kind == levels.LogMaster || entry.Kind == levels.LogBoot {
		l.awaitsEnd = true

		return true
	}
	if entry.By != "" || entry.Kind == levels.LogConfiguration {
		return true
	}
	entries := l.count(now, subject{entry.Kind, cmp.Or(entry.Node, entry.Outage.Node), cmp.Or(entry.Unit, entry.Outage.Name)})
	switch {
	case entry.Kind == levels.LogServing && l.awaitsEnd:
		l.awaitsEnd = false

		return true
	case entries > maxRepeats:
		return false
	case entries == maxRepeats:
		entry.Text += "; further entries like this are left out for up to an hour"
	}
	l.awaitsEnd = l.awaitsEnd || entry.Kind == levels.LogOutage || entry.Kind == levels.LogNoMaster

	return true
}

// count adds an entry, and returns how many the subject has had in its window.
func (l *Limiter) count(now levels.Instant, about subject) int {
	if l.counts == nil {
		l.counts = map[subject]count{}
	}
	maps.DeleteFunc(l.counts, func(_ subject, c count) bool { return now >= c.until })
	c, isKnown := l.counts[about]
	if !isKnown {
		c.until = now.Add(repeatWindow)
	}
	c.entries++
	l.counts[about] = c

	return c.entries
}
