package units

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/levels"
)

// isOverdue reports whether a unit has had its own time to start or stop, and systemd will not end the wait.
func (s *session) isOverdue(ctx context.Context, p *part, st *state) bool {
	resource := p.unit
	if name, isMonitor := strings.CutPrefix(p.unit, names.MonitorPrefix); isMonitor { // its start may restart the resource
		resource = names.ResourcePrefix + name
	}
	switch {
	case isResource(resource):
		return strings.HasPrefix(serviceValue[string](ctx, s, resource, "StatusText"), names.StopFailed)
	case p.terminatedAt != 0: // systemd has left these processes alone
		limit := s.stopLimit(ctx, p.unit)

		return limit != 0 && monotonicNow().since(p.terminatedAt) >= limit
	default:
		return s.survivesKill(ctx, st)
	}
}

// stopLimit returns the TimeoutStopSec= of a unit, or 0 for infinity.
func (s *session) stopLimit(ctx context.Context, unit string) time.Duration {
	return limitOf(serviceValue[uint64](ctx, s, unit, "TimeoutStopUSec"))
}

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
		states, err := s.readAll(ctx, own.stopsWith())
		if err != nil {
			return nil, fmt.Errorf("kill %s: %w", unit, err)
		}
		limit := overdue
		if own.down() { // the processes that it has left get no more time than it asks for
			limit = min(limit, cmp.Or(s.stopLimit(ctx, unit), limit))
		}
		member := levels.Member{Unit: unit, Outcome: s.killIfOverdue(ctx, unit, own, limit)}
		if s.survivesKill(ctx, own) {
			member.Outcome = levels.OutcomeFailed
			member.IsStuck = true
		}
		for name, st := range states {
			if unitType(name) == "target" || d.memberCache.contains(name) {
				continue
			}
			if s.killIfOverdue(ctx, name, st, overdue) != levels.OutcomeAlready && member.Outcome == levels.OutcomeAlready {
				member.Outcome = levels.OutcomeWaiting
			}
		}
		members = append(members, member)
	}

	return members, nil
}

// stopsWith returns the units whose stop belongs to that of this one.
func (s *state) stopsWith() []string { return slices.Concat(s.consistsOf, s.triggers, s.requiredBy) }

func isKilledIfOverdue(unit string) bool {
	return isService(unit) && !isGeneratedMember(unit)
}

// killIfOverdue spares the stop commands, which may undo more than a process.
func (s *session) killIfOverdue(ctx context.Context, unit string, st *state, overdue time.Duration) levels.Outcome {
	age := time.Duration(monotonicNow()-st.activeExit) * time.Microsecond //nolint:gosec // at most the uptime
	switch {
	case st.down() && !s.mayHaveProcesses(ctx, unit):
		if st.activeState != "failed" { // else its stop decides whether that counts
			return levels.OutcomeAlready
		}
	case !isKilledIfOverdue(unit) || age < overdue:
	case st.subState == "stop":
		s.killAll(ctx, []string{unit}, "main")
	case st.subState == "stop-sigterm" || st.subState == "final-sigterm" || st.down():
		s.killAll(ctx, []string{unit}, "all")

		return levels.OutcomeFailed
	}

	return levels.OutcomeWaiting
}
