package watchdog

import (
	"time"

	"github.com/cssc-ha/cssc/levels"
)

const (
	// freeResets is the number of resets in a row that cause no back-off.
	freeResets = 1
	// firstBackoff doubles with each further reset, up to maxBackoff.
	firstBackoff = 10 * time.Minute
	maxBackoff   = 24 * time.Hour
	// StableTime is the time as master that clears the budget.
	StableTime = time.Hour
)

// Budget counts the boots in a row that have ended with an armed watchdog. It ranks a candidate, and never prevents a reset.
type Budget struct {
	// Boot is the ID of the boot that has counted last.
	Boot   string `json:"boot"`
	Resets int    `json:"resets"`
	// Until is the end of the back-off in that boot, or 0.
	Until levels.Instant `json:"until,omitempty"`
}

// Count returns the budget of a boot. armedIn is the boot that has left the mark of an armed watchdog, or "".
func (b Budget) Count(boot, armedIn string, now levels.Instant) Budget {
	switch {
	case b.Boot == boot:
		return b
	case armedIn == "" || armedIn == boot:
		return Budget{}
	}
	next := Budget{Boot: boot, Resets: max(b.Resets, 0) + 1}
	if next.Resets > freeResets {
		delay := firstBackoff
		for i := freeResets + 1; i < next.Resets && delay < maxBackoff; i++ {
			delay *= 2
		}
		next.Until = now.Add(min(delay, maxBackoff))
	}

	return next
}
