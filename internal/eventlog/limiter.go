package eventlog

import (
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
type Limiter struct{ counts map[subject]count }

type subject struct {
	kind levels.LogKind
	node levels.NodeID
	unit string
}

type count struct {
	entries int
	until   levels.Instant
}

// Admit reports whether an entry is recorded. The last one before a pause says so. Changes of master and requests always are.
func (l *Limiter) Admit(now levels.Instant, entry *levels.LogEntry) bool {
	if entry.By != "" || entry.Kind == levels.LogMaster || entry.Kind == levels.LogBoot {
		return true
	}
	if l.counts == nil {
		l.counts = map[subject]count{}
	}
	maps.DeleteFunc(l.counts, func(_ subject, c count) bool { return now >= c.until })
	about := subject{entry.Kind, entry.Node, entry.Unit}
	c, isKnown := l.counts[about]
	if !isKnown {
		c.until = now.Add(repeatWindow)
	}
	if c.entries++; c.entries == maxRepeats {
		entry.Text += "; further entries like this are left out for up to an hour"
	}
	l.counts[about] = c

	return c.entries <= maxRepeats
}
