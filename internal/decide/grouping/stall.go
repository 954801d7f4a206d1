package grouping

import (
	"time"

	"github.com/cssc-ha/cssc/levels"
)

// stallTime leaves room for the first three automatic retries.
const stallTime = 10 * time.Second

// Stall watches a level at which a demote has been held. A retry does not end it unless it succeeds.
type Stall struct {
	// IsLasting reports that the other groups should no longer wait for it.
	IsLasting bool

	run   levels.RunNumber
	level levels.Level
	// lastsAt is 0 without a stall.
	lastsAt levels.Instant
	cause   levels.Fault
}

// Observe takes the run in progress, or nil.
func (s *Stall) Observe(now levels.Instant, run *levels.RunView) {
	if run == nil || run.Run != s.run || run.Level != s.level {
		*s = Stall{}
	}
	if s.lastsAt == 0 && run != nil && run.Sequence == levels.Demote && run.Phase == levels.PhaseHeld {
		*s = Stall{run: run.Run, level: run.Level, lastsAt: now.Add(stallTime), cause: run.Step}
	}
	s.IsLasting = s.lastsAt != 0 && now >= s.lastsAt
}

// Due reports whether Observe must be called again, and when.
func (s *Stall) Due() (isDue bool, at levels.Instant) {
	return s.lastsAt != 0 && !s.IsLasting, s.lastsAt
}

// Reason describes a lasting stall, or is "".
func (s *Stall) Reason() string {
	if !s.IsLasting {
		return ""
	}

	return "its demote is held by " + s.cause.Name + ": " + s.cause.Text
}
