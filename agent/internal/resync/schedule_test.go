package resync

import (
	"testing"

	"github.com/cssc-ha/cssc/agent/internal/timers"
	"github.com/cssc-ha/cssc/levels"
)

// TestOneResyncAtATime checks that a resync that is due during another one follows it, and does not wake the loop before.
func TestOneResyncAtATime(t *testing.T) {
	s := New(func() levels.Instant { return 7 }, func() bool { return false })
	if s.Request(); s.Deadline() != timers.Never {
		t.Errorf("deadline %d before Enable, want none", s.Deadline())
	}
	s.Enable()
	if first, second := s.Begin(), s.Begin(); !first || second || s.Wake() != timers.Never {
		t.Errorf("Begin = %v, then %v, wake-up at %d; want true, false and none", first, second, s.Wake())
	}
	if s.Reset(IdleInterval); s.Deadline() != 0 || !s.Begin() {
		t.Error("the second resync does not follow the first")
	}
	if s.Reset(IdleInterval); s.Deadline().Sub(7) != IdleInterval {
		t.Errorf("the third resync is due after %v, want %v", s.Deadline().Sub(7), IdleInterval)
	}
}

// TestChangesDuringARunShareOneResync checks the deadline after a change of units, during a run and after it.
func TestChangesDuringARunShareOneResync(t *testing.T) {
	hasRun := true
	s := New(func() levels.Instant { return 0 }, func() bool { return hasRun })
	s.Enable()
	s.Reset(IdleInterval)
	s.WatchClients(nil, &levels.View{Run: &levels.RunView{Level: 1}})
	if s.NoteChange(); s.Deadline().Sub(0) != 2*BusyInterval {
		t.Errorf("during a run: due after %v, want %v", s.Deadline().Sub(0), 2*BusyInterval)
	}
	s.Begin()
	s.Reset(IdleInterval)
	if s.NoteChange(); s.Deadline() != 0 {
		t.Errorf("at a slow level: due after %v, want at once", s.Deadline().Sub(0))
	}
	s.Begin()
	s.Reset(IdleInterval)
	s.WatchClients(nil, &levels.View{})
	hasRun = false
	if s.NoteChange(); s.Deadline() != 0 {
		t.Errorf("idle: due after %v, want at once", s.Deadline().Sub(0))
	}
}
