package listening

import (
	"testing"
	"time"
)

func TestEndOfAServer(t *testing.T) {
	t.Parallel()
	// Process 3 is a child of 2. The first look is at 100 s.
	running, helper := Processes{All: []int{1, 2, 3}, Daemons: []int{1, 2}}, Processes{All: []int{1}, Daemons: []int{1}}
	for _, c := range []struct {
		name                 string
		open, closed         int
		before, after        Processes
		startedAt, changedAt int
		want                 End
	}{
		{"no process is left", 30, 3, running, Processes{}, 0, 131, Crashed},
		{"a helper is left", 30, 3, running, helper, 0, 0, Crashed},
		{"long after a reload", 30, 3, running, helper, 0, 110, Crashed},
		{"a supervised child has ended", 30, 3, running, Processes{All: []int{1, 2}, Daemons: []int{1, 2}}, 0, 0, Unsure},
		{"a new daemon does not listen yet", 30, 3, running, Processes{All: []int{4}, Daemons: []int{4}}, 0, 0, Unsure},
		{"it has closed the port itself", 30, 60, running, running, 0, 0, None},
		{"it has a main process", 30, 60, Processes{}, helper, 0, 0, None},
		{"a reload has dropped the port", 30, 60, running, helper, 0, 128, None},
		{"it was restarted", 30, 60, running, Processes{}, 131, 131, None},
		{"a short gap", 30, 2, running, Processes{}, 0, 0, None},
		{"a short job", 5, 60, running, Processes{}, 0, 0, None},
		{"it has never listened", 0, 60, running, Processes{}, 0, 0, None},
	} {
		var s Server
		for i := range c.open {
			s.Listens(time.Duration(100+i)*time.Second, c.before)
		}
		for range c.closed {
			s.Closed(c.after)
		}
		if got := s.End(time.Duration(c.startedAt)*time.Second, time.Duration(c.changedAt)*time.Second); got != c.want {
			t.Errorf("%s: got %d, want %d", c.name, got, c.want)
		}
	}
}

func TestBriefListenersDoNotAddUp(t *testing.T) {
	t.Parallel()
	var s Server
	for now := time.Minute; now < time.Hour; now += time.Minute {
		s.Listens(now, Processes{})
		for range closedLooks {
			s.Closed(Processes{})
		}
	}
	if s.HasServed(0) {
		t.Error("it counts as a server")
	}
}

func TestStall(t *testing.T) {
	t.Parallel()
	stuck := func(i int) Backlog { return Backlog{Length: 1 + i, Waiting: []uint64{1}, CPUTime: time.Duration(i)} }
	for _, c := range []struct {
		name string
		at   func(i int) Backlog
		// want is the first of the looks that find a stall, or 0.
		want int
	}{
		{"it computes, or hangs while its timers run", stuck, stalledLooks},
		{"it hangs, and clients reset", func(i int) Backlog {
			return Backlog{Length: 1 + i, Waiting: []uint64{uint64(i)}}
		}, stalledLooks},
		{"it accepts slowly", func(i int) Backlog {
			return Backlog{Length: 2, Waiting: []uint64{uint64(i / 3), uint64(i/3 + 1)}, CPUTime: time.Duration(i)}
		}, 0},
		{"it is stopped, and one client waits", func(int) Backlog { return Backlog{Length: 1, HasClient: true} }, stalledLooks},
		{"it hangs, and only a check connects", func(i int) Backlog { return Backlog{Length: 1 + i/stalledLooks} }, stalledLooks},
		{"it hangs with a full queue", func(int) Backlog { return Backlog{Length: 6, IsFull: true} }, stalledLooks},
		{"the port is only reserved", func(i int) Backlog { return Backlog{Length: 3, HasClient: i < 3} }, 0},
		{"its queue shrinks", func(i int) Backlog { return Backlog{Length: 50 - i} }, 0},
	} {
		var q Queue
		for i := range 30 {
			if q.Observe(c.at(i)); q.IsStalled() != (c.want > 0 && i >= c.want) {
				t.Errorf("%s: at look %d, IsStalled = %t", c.name, i, q.IsStalled())
			}
		}
	}
}

func TestStallEndsAfterTheLastClient(t *testing.T) {
	t.Parallel()
	const lastClient = 20
	var q Queue
	for i := range 60 {
		q.Observe(Backlog{Length: 1, HasClient: i <= lastClient})
		if q.IsStalled() != (i >= stalledLooks && i < lastClient+abandonedLooks) {
			t.Errorf("at look %d, IsStalled = %t", i, q.IsStalled())
		}
	}
}
