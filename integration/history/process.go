package history

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Process is one process of a recorder.
type Process struct {
	Name, Node, Role string
	// Start and Last are the times of its first and its last record.
	Start, Last time.Duration
	// Stopped is true if it was stopped in order; otherwise it was killed or still runs.
	Stopped bool
	// Term is that of its mastership, or 0 if the agent did not respond.
	Term uint64
	// lockTakenAt is the time at which it found the lock taken, or 0.
	lockTakenAt time.Duration
}

// String returns role, node, term and times.
func (p Process) String() string {
	return fmt.Sprintf("%s on %s (term %d) %s…%s", p.Role, p.Node, p.Term, clock(p.Start), clock(p.Last))
}

// clock formats a time of the kernel's clock.
func clock(at time.Duration) string { return fmt.Sprintf("%.4f", at.Seconds()) }

// Processes joins the records of each process, in the order of their starts in the file.
func Processes(records []Record) []Process {
	var processes []Process
	place := map[string]int{}
	for _, r := range records {
		if r.Duty != Lead && r.Duty != Second && r.Duty != Resource {
			continue
		}
		at, known := place[r.Life]
		if !known {
			at = len(processes)
			place[r.Life] = at
			processes = append(processes, Process{Name: r.Life, Node: r.Node, Role: r.Duty, Start: r.At})
		}
		process := &processes[at]
		process.Start, process.Last = min(process.Start, r.At), max(process.Last, r.At)
		switch r.Word {
		case LockTaken:
			process.lockTakenAt = r.At
		case Stop:
			process.Stopped = true
		case Term:
			// A late reader may see the next mastership, on another node.
			words := strings.Fields(r.Text)
			if len(words) == 2 && words[1] == r.Node {
				process.Term, _ = strconv.ParseUint(words[0], 10, 64)
			}
		}
	}

	return processes
}

// interval includes both ends.
type interval struct{ from, to time.Duration }

// pauses returns the intervals in which each node was paused.
func pauses(records []Record) map[string][]interval { return spans(records, Pause, Resume) }

// spans returns the intervals of each node between two kinds of records. They may overlap.
func spans(records []Record, begin, end string) map[string][]interval {
	all, ended := map[string][]interval{}, map[string]int{}
	for _, r := range records {
		switch {
		case r.Word == begin:
			all[r.Node] = append(all[r.Node], interval{r.At, 1 << 62})
		case r.Word == end && ended[r.Node] < len(all[r.Node]):
			all[r.Node][ended[r.Node]].to = r.At
			ended[r.Node]++
		}
	}

	return all
}

// running returns the intervals in which the process existed and its node was not paused.
func (p Process) running(paused []interval) []interval {
	parts := []interval{{p.Start, p.Last}}
	for _, pause := range paused {
		var next []interval
		for _, part := range parts {
			if pause.to < part.from || pause.from > part.to {
				next = append(next, part)

				continue
			}
			if part.from < pause.from {
				next = append(next, interval{part.from, pause.from})
			}
			if pause.to < part.to {
				next = append(next, interval{pause.to, part.to})
			}
		}
		parts = next
	}

	return parts
}

// intersect returns the intervals that both lists cover.
func intersect(one, other []interval) []interval {
	var both []interval
	for _, a := range one {
		for _, b := range other {
			if from, to := max(a.from, b.from), min(a.to, b.to); from <= to {
				both = append(both, interval{from, to})
			}
		}
	}

	return both
}

// isResumeOverlap reports whether the node resumed at most limit before the end of the overlap.
func isResumeOverlap(paused []interval, overlap interval, limit time.Duration) bool {
	return slices.ContainsFunc(paused, func(pause interval) bool {
		return overlap.from >= pause.to && overlap.to <= pause.to+limit
	})
}
