package units

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/levels"
)

// killOverdue implements StopUnits.Overdue, also for the units that stop with the named ones.
func (d *Driver) killOverdue(ctx context.Context, units []string, overdue time.Duration) (members []levels.Member, err error) {
	s, err := d.link.session(ctx)
	if err != nil {
		return nil, fmt.Errorf("kill units: %w", err)
	}
	for _, unit := range units {
		own, err := s.read(ctx, unit)
		if err != nil {
			return nil, fmt.Errorf("kill %s: %w", unit, err)
		}
		states, err := s.readAll(ctx, slices.Concat(own.consistsOf, own.triggers, own.requiredBy))
		if err != nil {
			return nil, fmt.Errorf("kill %s: %w", unit, err)
		}
		member := levels.Member{Unit: unit, Outcome: levels.OutcomeAlready}
		if !s.killIfOverdue(ctx, unit, own, overdue) {
			member.Outcome = levels.OutcomeRunning
		}
		for name, st := range states {
			if unitType(name) != "target" && !d.memberCache.contains(name) && !s.killIfOverdue(ctx, name, st, overdue) {
				member.Outcome = levels.OutcomeRunning
			}
		}
		members = append(members, member)
	}

	return members, nil
}

// killIfOverdue spares the stop commands, which may undo more than a process. It reports whether the unit had stopped cleanly.
func (s *session) killIfOverdue(ctx context.Context, unit string, st *state, overdue time.Duration) (hasStopped bool) {
	age := time.Duration(monotonicNow()-st.activeExit) * time.Microsecond //nolint:gosec // at most the uptime
	switch {
	case st.down() && !s.mayHaveProcesses(ctx, unit):
		return st.activeState != "failed"
	case unitType(unit) != "service" || isGeneratedMember(unit) || age < overdue:
	case st.subState == "stop":
		s.killAll(ctx, []string{unit}, "main")
	case st.subState == "stop-sigterm" || st.subState == "final-sigterm" || st.down():
		s.killAll(ctx, []string{unit}, "all")
	}

	return false
}
