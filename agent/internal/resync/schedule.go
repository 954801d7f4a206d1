// Package resync plans when the agent reads the state of systemd, logind and the clients again.
package resync

import (
	"slices"
	"time"

	"github.com/cssc-ha/cssc/agent/internal/timers"
	"github.com/cssc-ha/cssc/levels"
)

const (
	// BusyInterval is the interval during a run, and after an error.
	BusyInterval = time.Second
	// ProblemInterval is the interval while a prerequisite of a role is missing or a unit runs without its role.
	ProblemInterval = 10 * time.Second
	// IdleInterval is the interval on an idle node.
	IdleInterval = 2 * time.Minute
)

// Schedule allows one resync at a time. The loop owns it.
type Schedule struct {
	clock func() levels.Instant
	// hasRun reports whether a sequence runs.
	hasRun                           func() bool
	at                               levels.Instant
	isEnabled, isRequested, isActive bool
	// clients and progress are from the last call of WatchClients.
	clients  []string
	progress progress
	// readAt is the progress at the beginning of the last resync.
	readAt progress
}

// progress is what the levels are doing.
type progress struct {
	run       levels.RunNumber
	level     levels.Level
	phase     levels.Phase
	isSyncing bool
}

// New returns a schedule that has no deadline before Enable.
func New(clock func() levels.Instant, hasRun func() bool) *Schedule {
	return &Schedule{clock: clock, hasRun: hasRun}
}

// Enable allows the first resync.
func (s *Schedule) Enable() { s.isEnabled = true }

// Request makes the next pass of the loop begin a resync, or the first pass after the one in progress.
func (s *Schedule) Request() { s.isRequested = true }

// Within brings the next resync forward.
func (s *Schedule) Within(delay time.Duration) { s.at = min(s.at, s.clock().Add(delay)) }

// WatchClients sets the units with callbacks for whose state a level may wait. They are read at once, and after each change.
// A unit that has failed does not change, so they are also read when the levels advance, which may have to start it.
func (s *Schedule) WatchClients(units []string, view *levels.View) {
	now := progress{isSyncing: view.Syncing}
	if run := view.Run; run != nil {
		now.run = run.Run
		now.level = run.Level
		now.phase = run.Phase
	}
	if slices.ContainsFunc(units, func(unit string) bool { return now != s.progress || !slices.Contains(s.clients, unit) }) {
		s.Request()
	}
	s.clients = units
	s.progress = now
}

// Clients returns the last list of WatchClients.
func (s *Schedule) Clients() []string { return s.clients }

// NoteChange plans a resync for a change of units. During a run each started unit is a change, so they share one resync. But a
// change at a level that has outlasted a resync may be a stop, whose cause can be gone in a second.
func (s *Schedule) NoteChange() {
	if s.hasRun() && len(s.clients) == 0 && s.progress != s.readAt {
		s.Within(BusyInterval)
	} else {
		s.Request()
	}
}

// Begin reports whether the resync that is due may begin. If another one is in progress, it follows that one.
func (s *Schedule) Begin() bool {
	s.isRequested = s.isActive
	s.isActive = true
	s.readAt = s.progress

	return !s.isRequested
}

// Reset ends the resync in progress and plans the next one.
func (s *Schedule) Reset(delay time.Duration) {
	s.isActive = false
	s.at = s.clock().Add(delay)
}

// Deadline is the time from which a resync is due.
func (s *Schedule) Deadline() levels.Instant {
	if s.isEnabled && s.isRequested {
		return 0
	}

	return timers.If(s.isEnabled, s.planned())
}

// Wake is the time at which the loop must wake up for a resync.
func (s *Schedule) Wake() levels.Instant { return timers.If(s.isEnabled && !s.isActive, s.planned()) }

// planned waits for a run, but not for a long one, because the calls of a resync take PID 1 some milliseconds.
func (s *Schedule) planned() levels.Instant {
	if s.hasRun() {
		return s.at.Add(BusyInterval)
	}

	return s.at
}
