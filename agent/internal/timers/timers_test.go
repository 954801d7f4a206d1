package timers

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cssc-ha/cssc/levels"
)

func at(deadline levels.Instant) func() levels.Instant {
	return func() levels.Instant { return deadline }
}

// TestRowsRunInOrder checks which rows run before and after a batch.
func TestRowsRunInOrder(t *testing.T) {
	var ran []string
	run := func(name string) func(levels.Instant) { return func(levels.Instant) { ran = append(ran, name) } }
	table := New(nil, at(0), []Timer{
		{Deadline: at(5), Run: run("due")},
		{Deadline: at(6), Run: run("later")},
		{Kind: AfterBatch, Deadline: at(9), Run: run("after")},
		{Kind: NoBatch, Deadline: at(1), Wake: at(9), Run: run("light")},
		{Deadline: at(Never), Run: run("unset")},
		{Kind: AfterBatch, Run: run("always")},
	})
	defer table.Stop()
	table.RunDue(5)
	table.RunAfterBatch(5)
	if want := []string{"due", "light", "after", "always"}; !slices.Equal(ran, want) {
		t.Errorf("ran %q, want %q", ran, want)
	}
}

// TestWakeUpFollowsFromTheRows checks the time of the wake-up, and whether it needs a batch.
func TestWakeUpFollowsFromTheRows(t *testing.T) {
	const limit = 100
	for name, c := range map[string]struct {
		timer      Timer
		wake       levels.Instant
		needsBatch bool
	}{
		"before a batch":  {Timer{Deadline: at(10)}, 10, true},
		"after a batch":   {Timer{Kind: AfterBatch, Deadline: at(10)}, 10, true},
		"without a batch": {Timer{Kind: NoBatch, Deadline: at(10)}, 10, false},
		"later wake-up":   {Timer{Kind: NoBatch, Deadline: at(10), Wake: at(20)}, 20, false},
		"not set":         {Timer{Deadline: at(Never)}, limit, true},
		"no deadline":     {Timer{Kind: AfterBatch}, limit, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			begin := time.Now()
			clock := func() levels.Instant { return levels.Instant(time.Since(begin)) }
			c.timer.Run = func(levels.Instant) {}
			table := New(nil, clock, []Timer{c.timer})
			defer table.Stop()
			table.ArmAfterBatch(limit)
			<-table.Expired
			if now, needsBatch := clock(), table.RunDue(clock()); now != c.wake || needsBatch != c.needsBatch {
				t.Errorf("%s: woke at %d with needsBatch=%v, want %d and %v", name, now, needsBatch, c.wake, c.needsBatch)
			}
		})
	}
}
