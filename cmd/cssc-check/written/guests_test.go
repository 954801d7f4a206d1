package written

import (
	"testing"
	"time"
)

func TestChildThatALookMeetsIsNoWorker(t *testing.T) {
	t.Parallel()
	var g guests
	start := time.Unix(1_800_000_000, 0)
	for _, look := range []struct {
		what          string
		at            time.Duration
		pids          []int
		hasLostWorker bool
	}{
		{"the first look", 0, []int{1, 2}, false},
		{"a session begins", Interval, []int{1, 2, 3}, false},
		{"it ends", 2 * Interval, []int{1, 2}, false},
		{"a reload replaces a process of the first look", 3 * Interval, []int{1, 4}, true},
		{"the next reload, an hour later", time.Hour, []int{1, 5}, true},
	} {
		if got := g.followProcesses(look.pids, start.Add(look.at)); got != look.hasLostWorker {
			t.Errorf("%s: got %t for the end of a worker", look.what, got)
		}
		g.lookedAt = start.Add(look.at)
	}
}
