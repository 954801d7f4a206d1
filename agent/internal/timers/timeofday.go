package timers

import (
	"time"

	"github.com/cssc-ha/cssc/levels"
)

// TimeOfDay formats an instant, and returns the same text for it each time although the two clocks drift.
type TimeOfDay struct {
	at   levels.Instant
	text string
}

// Format returns the time of day at an instant.
func (t *TimeOfDay) Format(at, now levels.Instant) string {
	if at != t.at {
		t.at = at
		t.text = time.Now().Add(at.Sub(now)).Format(time.TimeOnly)
	}

	return t.text
}
