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
		// A master knows best why it was elected, how long the gap was, and to whom it hands over.
		if (isOfMastership(&entry) || entry.Kind == levels.LogOperation) && slices.Contains(entry.SeenBy, entry.Node) {
			seenBy = slices.Concat(entry.SeenBy, merged[at].SeenBy)
			merged[at] = entry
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
	if first.Operation != "" && first.Operation == other.Operation { // the requesting node does not know the successor of a switchover
		return first.Node == other.Node && first.By == other.By
	}

	return first.Text == other.Text
}

// MissingUntil finds the nodes whose own entries are lost: other nodes mention them before their log begins, or they have been removed.
// It returns the time of the last such mention. merged is the result of Merge, and listed has the present nodes and witnesses.
func MissingUntil(merged []levels.LogEntry, listed []levels.NodeID) map[levels.NodeID]time.Time {
	begins := map[levels.NodeID]time.Time{}
	until := map[levels.NodeID]time.Time{}
	for _, entry := range slices.Backward(merged) {
		for _, node := range entry.SeenBy {
			if entry.Generation == 0 { // a new node also records the configuration that was applied before its time
				begins[node] = entry.Time
			}
		}
	}
	for _, entry := range merged {
		begin, hasLog := begins[entry.Node]
		isRemoved := !hasLog && entry.Node != "" && !slices.Contains(listed, entry.Node)
		if isRemoved || hasLog && begin.Sub(entry.Time) > sameEventWindow {
			until[entry.Node] = entry.Time
		}
	}

	return until
}
