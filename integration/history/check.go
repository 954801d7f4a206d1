package history

import (
	"fmt"
	"time"
)

// Rules are the limits of a check.
type Rules struct {
	// ResumeGrace is how long the services of a paused node may run beside a new master after the node
	// resumes, because the node cannot notice the change earlier. 0 allows none.
	ResumeGrace time.Duration
	// StopGrace is how long an unreachable node may keep the resource's file system beside a new master, pauses not counted.
	StopGrace time.Duration
	// ReconnectGrace is how long a node still counts as unreachable after the end of a fault.
	ReconnectGrace time.Duration
}

// Report is the result of Check.
type Report struct {
	// Violations is text with times, empty without a violation.
	Violations []string
	// MaxResumeOverlap is the longest time that services of a resumed node ran beside a new master.
	MaxResumeOverlap time.Duration
	// Starts counts the starts of masterships, WithoutTerm those with an unknown term.
	Starts, WithoutTerm int
	// Mounts counts the mounts of the resource, LateStops those that an unreachable node overlapped within StopGrace.
	Mounts, LateStops int
}

func (r *Report) violated(format string, args ...any) {
	r.Violations = append(r.Violations, fmt.Sprintf(format, args...))
}

// Check finds two masters at the same time, a master that is also the vice, a start although the lock was
// taken, a term that does not rise, and a resource on two nodes.
func Check(records []Record, rules Rules) Report {
	var report Report
	processes, paused := Processes(records), pauses(records)
	for i, process := range processes {
		for _, other := range processes[:i] {
			report.pair(other, process, paused, rules)
		}
		report.lock(process, processes, paused)
	}
	report.terms(processes)
	report.mounts(records, rules)

	return report
}

// pair checks two processes, of which other started later.
func (r *Report) pair(one, other Process, paused map[string][]interval, rules Rules) {
	exclusive := one.Role == Lead && other.Role == Lead || one.Node == other.Node
	if one.Role == Resource || other.Role == Resource {
		exclusive = one.Role == other.Role
	}
	if !exclusive {
		return
	}
	for _, both := range intersect(one.running(paused[one.Node]), other.running(paused[other.Node])) {
		if one.Node != other.Node && (isResumeOverlap(paused[one.Node], both, rules.ResumeGrace) || isResumeOverlap(paused[other.Node], both, rules.ResumeGrace)) {
			r.MaxResumeOverlap = max(r.MaxResumeOverlap, both.to-both.from)

			continue
		}
		r.violated("two at once for %v from %s on: %v, and %v", both.to-both.from, clock(both.from), one, other)
	}
}

// lock checks a start that found the lock taken, by a paused process, which is allowed, or by a running one.
func (r *Report) lock(process Process, processes []Process, paused map[string][]interval) {
	if process.lockTakenAt == 0 || process.Role == Second {
		return
	}
	for _, other := range processes {
		if other.Name == process.Name || other.Role != process.Role {
			continue
		}
		for _, pause := range paused[other.Node] {
			if other.Start < pause.from && pause.from <= process.lockTakenAt && process.lockTakenAt <= pause.to {
				return
			}
		}
	}
	r.violated("the lock was taken at %s by a process that still existed, when %v began", clock(process.lockTakenAt), process)
}

// terms checks that terms rise from start to start. Only the same node may repeat one, after a failed handover.
func (r *Report) terms(processes []Process) {
	var last Process
	for _, process := range processes {
		if process.Role != Lead {
			continue
		}
		r.Starts++
		if process.Term == 0 {
			r.WithoutTerm++

			continue
		}
		if process.Term < last.Term || process.Term == last.Term && process.Node != last.Node {
			r.violated("term %d after term %d: %v after %v", process.Term, last.Term, process, last)
		}
		last = process
	}
}
