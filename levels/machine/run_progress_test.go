package machine

import (
	"maps"
	"slices"
	"strings"
	"time"
)

// progress parses a line such as: progress init-0 queued.service db.service=90s web.service=15m,status a.service=in-time b.service=overdue.
func (s *scenarioRunner) progress(plain []string, named map[string]string) TaskProgressed {
	s.t.Helper()
	event := TaskProgressed{Task: s.findTask(plain[0]).id, Queued: plain[1:], ShutdownTimeout: 2 * time.Minute}
	for _, unit := range slices.Sorted(maps.Keys(named)) {
		switch named[unit] {
		case "in-time":
			event.InTime = append(event.InTime, unit)

			continue
		case "endless":
			event.InTime, event.Endless = append(event.InTime, unit), append(event.Endless, unit)

			continue
		case "held": // lease=held
			event.HasLease = true

			continue
		case "overdue":
			event.Overdue = append(event.Overdue, unit)

			continue
		}
		text, hasNewStatus := strings.CutSuffix(named[unit], ",status")
		timeout, err := time.ParseDuration(text)
		s.requireNoError(err)
		event.Working = append(event.Working, UnitProgress{Unit: unit, Timeout: timeout, HasNewStatus: hasNewStatus})
	}

	return event
}
