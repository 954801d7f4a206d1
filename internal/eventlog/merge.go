package eventlog

import (
	"slices"
	"time"

	"github.com/cssc-ha/cssc/levels"
)

// sameEventWindow covers the difference between the clocks of two nodes, and between the times at which they notice an event.
const sameEventWindow = 10 * time.Second

// Merge sorts the entries of several nodes, the oldest first, and joins those that describe one event.
func Merge(entries []levels.LogEntry) (merged []levels.LogEntry) {
	for _, entry := range sorted(slices.Clone(entries)) {
		at := len(merged) - 1
		isNear := func() bool {
			return at >= 0 && (entry.Generation != 0 || entry.Time.Sub(merged[at].Time) <= sameEventWindow)
		}
		for isNear() && !isSame(&merged[at], &entry) {
			at--
		}
		if !isNear() {
			merged = append(merged, entry)

			continue
		}
		seenBy := slices.Concat(merged[at].SeenBy, entry.SeenBy)
		if isOfMastership(&entry) && slices.Contains(entry.SeenBy, entry.Node) { // the master knows best why it was elected, and the gap
			merged[at], seenBy = entry, slices.Concat(entry.SeenBy, merged[at].SeenBy)
		}
		merged[at].SeenBy = seenBy
	}

	return sorted(merged)
}

func sorted(entries []levels.LogEntry) []levels.LogEntry {
	slices.SortStableFunc(entries, func(a, b levels.LogEntry) int { return a.Time.Compare(b.Time) })

	return entries
}

func isOfMastership(entry *levels.LogEntry) bool {
	return entry.Kind == levels.LogMaster || entry.Kind == levels.LogServing
}

// isSame reports whether another node's entry describes the event of the first.
func isSame(first, other *levels.LogEntry) bool {
	if first.Kind != other.Kind || slices.ContainsFunc(other.SeenBy, func(n levels.NodeID) bool { return slices.Contains(first.SeenBy, n) }) {
		return false
	}
	if isOfMastership(first) {
		return first.Node == other.Node && first.Term == other.Term
	}

	return first.Text == other.Text
}
