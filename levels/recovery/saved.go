package recovery

import (
	"cmp"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/internal/layout"
)

// Saved is the form of Units and Memory in a snapshot. It has a list for each aspect of the units, and flags for their states, because
// release 0.7 and this one resume from each other's snapshots.
type Saved struct {
	// Outcomes are the last results of the members, sorted by target and unit.
	Outcomes []levels.MemberView `json:"outcomes"`
	// Ended are the members that have ended or have not started, sorted by target.
	Ended []levels.MemberView `json:"ended,omitempty"`
	// Missing are the services that systemd cannot load.
	Missing []levels.Member `json:"missing,omitempty"`
	// NewServices have never run on any node.
	NewServices []string `json:"new_services,omitempty"`
	// Recovery is saved even if it is empty, because release 0.7 recovers nothing without it.
	Recovery SavedLists `json:"recovery"`
	// Failures is the record of the memory, and then the times of the units.
	Failures []Failure `json:"failures,omitempty"`
}

// SavedLists has the other parts of Saved.
type SavedLists struct {
	Mastership

	// Restarts are the courses of the units, by their ranks.
	Restarts []SavedCourse `json:"restarts,omitempty"`
	// Interruption is zero without one.
	Interruption SavedInterruption `json:"interruption,omitzero"`
	// CarriedStops are the units with carriedStop.
	CarriedStops []string `json:"carried_stops,omitempty"`
	// CarriedUpgrades are those with carriedUpgrade.
	CarriedUpgrades []string `json:"carried_upgrades,omitempty"`
	// FailedStarts are those with hasFailedStart.
	FailedStarts []string `json:"failed_starts,omitempty"`
}

// SavedInterruption is an interruption.
type SavedInterruption struct {
	IsActive bool           `json:"active,omitempty"`  // isActive
	HasJob   bool           `json:"has_job,omitempty"` // hasJob
	Units    []string       `json:"units,omitempty"`   // those with isInterrupting
	Until    levels.Instant `json:"until,omitempty"`   // until
}

// SavedCourse is the course of a unit.
type SavedCourse struct {
	Unit           string         `json:"unit"`                     // name
	Attempts       int            `json:"attempts"`                 // attempts
	Untried        int            `json:"untried,omitempty"`        // untried
	WarmUps        int            `json:"warm_ups,omitempty"`       // warmUps
	At             levels.Instant `json:"at"`                       // at
	Lasted         time.Duration  `json:"lasted,omitempty"`         // lasted
	IsStopped      bool           `json:"stopped,omitempty"`        // stoppedOnRequest or stoppedAlong
	IsInUpgrade    bool           `json:"in_upgrade,omitempty"`     // upgradeRunning or upgradeBroken
	StopsAlong     bool           `json:"stops_along,omitempty"`    // stoppedAlong
	IsUnconfigured bool           `json:"unconfigured,omitempty"`   // upgradeBroken
	IsEndUnseen    bool           `json:"end_unseen,omitempty"`     // seen.wasUnwatched
	IsStopping     bool           `json:"stopping,omitempty"`       // seen.isUnderWay
	StartAt        levels.Instant `json:"start_at,omitempty"`       // afterCause for seen.hasCauseEnded
	StopReason     string         `json:"stop_reason,omitempty"`    // stopReason
	StoppingSince  levels.Instant `json:"stopping_since,omitempty"` // stoppingSince
	HasFailed      bool           `json:"has_failed,omitempty"`     // startFailed or startFailedThenInterrupted
	IsUnstarted    bool           `json:"unstarted,omitempty"`      // isOwed
	IsInterrupted  bool           `json:"interrupted,omitempty"`    // startInterrupted or startFailedThenInterrupted
	IsStuck        bool           `json:"stuck,omitempty"`          // isStuck
}

const afterCause levels.Instant = 1

// The kinds of the entries in Saved.Failures that belong to a unit.
const (
	savedAway  failureKind = "stop" // wasAwayUntil
	savedTrial failureKind = "up"   // novelty
)

// Save returns a copy of both states.
func Save(units *Units, memory *Memory) Saved {
	i := units.interruption
	saved := Saved{NewServices: units.NewServices(), Recovery: SavedLists{
		Mastership:      memory.Mastership,
		Interruption:    SavedInterruption{i.isActive, i.hasJob, units.names(func(u *unit) bool { return u.isInterrupting }), i.until},
		CarriedStops:    units.names(func(u *unit) bool { return u.carried == carriedStop }),
		CarriedUpgrades: units.names(func(u *unit) bool { return u.carried == carriedUpgrade }),
		FailedStarts:    units.FailedStarts(),
	}}
	for _, e := range units.ends() {
		saved.Ended = append(saved.Ended, e.MemberView)
	}
	for _, u := range units.missing {
		saved.Missing = append(saved.Missing, *u.missing)
	}
	for _, u := range slices.SortedFunc(slices.Values(lists.Filter(units.all, func(u *unit) bool { return u.rank != 0 })), compareRanks) {
		saved.Recovery.Restarts = append(saved.Recovery.Restarts, u.saveCourse())
	}
	for _, f := range memory.failures {
		saved.Failures = append(saved.Failures, *f)
	}
	for _, u := range units.all {
		for _, outcome := range u.outcomes {
			saved.Outcomes = append(saved.Outcomes, outcome)
		}
		name := levels.Fault{Name: u.name}
		if u.wasAwayUntil != 0 {
			saved.Failures = append(saved.Failures, Failure{Kind: savedAway, Fault: name, Until: u.wasAwayUntil})
		}
		if u.novelty.trial != untried {
			saved.Failures = append(saved.Failures,
				Failure{Kind: savedTrial, Fault: name, RecentUntil: u.novelty.provenAt, Until: u.novelty.forgetAt})
		}
	}
	slices.SortFunc(saved.Outcomes, func(a, b levels.MemberView) int {
		return cmp.Or(layout.Compare(a.Target, b.Target), cmp.Compare(a.Unit, b.Unit))
	})

	return saved
}

func (u *unit) saveCourse() SavedCourse {
	saved := SavedCourse{
		Unit: u.name, Attempts: u.attempts, Untried: u.untried, WarmUps: u.warmUps, At: u.at, Lasted: u.lasted, IsStuck: u.isStuck,
		IsStopped: u.stop != notStopped, StopsAlong: u.stop == stoppedAlong,
		IsInUpgrade: u.upgrade != noUpgrade, IsUnconfigured: u.upgrade == upgradeBroken,
		IsEndUnseen: u.seen.wasUnwatched, IsStopping: u.seen.isUnderWay, StopReason: u.stopReason, StoppingSince: u.stoppingSince,
		HasFailed: u.start.hasFailed(), IsInterrupted: u.start.isInterrupted(), IsUnstarted: u.isOwed,
	}
	if u.seen.hasCauseEnded {
		saved.StartAt = afterCause
	}

	return saved
}

// Restore inverts Save. The zero value gives the states of a new node.
func Restore(saved Saved) (*Units, *Memory) {
	units := &Units{byName: map[string]*unit{}, ended: map[levels.Target][]*end{}}
	memory := &Memory{Mastership: saved.Recovery.Mastership, byKey: map[failureKey]*Failure{}}
	for _, outcome := range saved.Outcomes {
		units.record(outcome.Unit).outcomes[outcome.Target] = outcome
	}
	units.listEnded(saved.Ended...)
	units.setMissing(saved.Missing)
	for _, f := range saved.Failures {
		switch {
		case f.Kind == savedAway:
			units.record(f.Fault.Name).wasAwayUntil = f.Until
		case f.Kind == savedTrial && f.RecentUntil != 0:
			units.record(f.Fault.Name).novelty = novelty{trial: onTrial, provenAt: f.RecentUntil, forgetAt: f.Until}
		case f.Kind == savedTrial:
			units.record(f.Fault.Name).novelty = novelty{trial: proven, forgetAt: f.Until}
		default:
			memory.add(f)
		}
	}
	units.ObserveNewServices(saved.NewServices)
	units.restoreLists(&saved.Recovery)

	return units, memory
}

func (s *Units) restoreLists(saved *SavedLists) {
	for _, c := range saved.Restarts {
		s.supervise(c.Unit).course = c.restore()
	}
	s.interruption = interruption{isActive: saved.Interruption.IsActive, hasJob: saved.Interruption.HasJob, until: saved.Interruption.Until}
	for _, name := range saved.Interruption.Units {
		s.setInterrupting(s.record(name), true)
	}
	s.carry(carriedStop, saved.CarriedStops...)
	s.carry(carriedUpgrade, saved.CarriedUpgrades...)
	for _, name := range saved.FailedStarts {
		s.record(name).hasFailedStart = true
	}
}

func (c *SavedCourse) restore() course {
	i := incident{
		seen:   stopEvidence{isUnderWay: c.IsStopping, wasUnwatched: c.IsEndUnseen, hasCauseEnded: c.StartAt == afterCause},
		isOwed: c.IsUnstarted, stopReason: c.StopReason, stoppingSince: c.StoppingSince,
	}
	if c.StopsAlong {
		i.stop = stoppedAlong
	} else if c.IsStopped {
		i.stop = stoppedOnRequest
	}
	if c.IsUnconfigured {
		i.upgrade = upgradeBroken
	} else if c.IsInUpgrade {
		i.upgrade = upgradeRunning
	}
	if c.HasFailed {
		i.start = startFailed
	}
	if c.IsInterrupted {
		i.start = i.start.interrupted()
	}

	return course{incident: i, attempts: c.Attempts, untried: c.Untried, warmUps: c.WarmUps, at: c.At, lasted: c.Lasted, isStuck: c.IsStuck}
}
