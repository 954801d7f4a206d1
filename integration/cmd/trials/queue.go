package main

import (
	"cmp"
	"slices"
	"time"
)

const (
	// firstNeed is the least time for which it is worth starting a trial whose duration is unknown.
	firstNeed = 2 * time.Minute
	// firstLimit keeps such a trial from taking the whole budget.
	firstLimit = 10 * time.Minute
)

// queue returns the trials that have not passed at the commit: new failures first, then those that have waited longest.
func (r record) queue(trials []trial, at commit) []trial {
	left := slices.DeleteFunc(slices.Clone(trials), func(t trial) bool { return !at.isDirty && r[t.name].hasPassedAt(at) })
	rank := func(t trial) int {
		if r[t.name].result == failed {
			return 0
		}

		return 1
	}
	slices.SortStableFunc(left, func(a, b trial) int {
		return cmp.Or(cmp.Compare(rank(a), rank(b)), r[a.name].time.Compare(r[b.name].time))
	})

	return left
}

// sow gives each trial the seed of the commit. A trial that has failed keeps its seed, because it might pass with another.
func (r record) sow(trials []trial, at commit) {
	for i, t := range trials {
		trials[i].seed = at.seed()
		if r[t.name].hasFailed() {
			trials[i].seed = r[t.name].seed
		}
	}
}

func (e entry) hasPassedAt(at commit) bool { return e.result == passed && e.commit == at.String() }

// hasHung reports whether the next run, which was cut off after the given time, is more than a slower machine explains.
func (e entry) hasHung(after time.Duration) bool {
	return e.result == passed && after >= max(firstLimit, 4*e.took)
}

// need returns the time that must be left to start the trial. It doubles with each run that is cut off, so that a trial which is
// longer than the budget stops being tried.
func (e entry) need() time.Duration {
	if e.result == passed || e.hasFailed() {
		return e.took + e.took/4 + 10*time.Second
	}

	return max(firstNeed, 2*e.took)
}

// limit returns how long the trial may run, and whether it fits into the time that is left.
func (e entry) limit(left time.Duration) (limit time.Duration, fits bool) {
	return min(left, max(firstLimit, 2*e.need())), e.need() <= left
}
