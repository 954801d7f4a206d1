package units

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
)

// A subunit has PartOf= a member or another subunit, and is no member itself. The member may be empty: Debian 12 runs the daemon of
// postfix.service in postfix@-.service. The levels know only members, so the outcome of a subunit is reported as that of its member.

// maxScriptTime is the time within which a subunit without Type= may exit with status 0 as a finished script.
const maxScriptTime = 90 * time.Second

// subunitMap maps each member that has subunits to their names.
type subunitMap map[string][]string

func mayHaveSubunits(unit string) bool {
	return (isService(unit) || unitType(unit) == "target") && mayKill(unit) && !isGeneratedMember(unit)
}

// readSubunits asks systemd each time, because it knows only the units that it has loaded.
func (d *Driver) readSubunits(ctx context.Context, s *session, members []string) (subunitMap, error) {
	found := subunitMap{}
	type step struct{ member, unit string }
	next := lists.Map(members, func(member string) step { return step{member, member} })
	for range maxNesting {
		asked := slices.DeleteFunc(next, func(at step) bool { return !mayHaveSubunits(at.unit) })
		requests := lists.Map(asked, func(at step) request {
			return propertyRequest(at.unit, unitInterface, "ConsistsOf")
		})
		next = nil
		for i, call := range s.callAll(ctx, requests) {
			member := asked[i].member
			if call.Err != nil && (ctx.Err() != nil || s.broken(call.Err)) {
				return nil, fmt.Errorf("%w: read the subunits of %s: %w", errLost, member, call.Err)
			}
			for _, unit := range callValue[[]string](call) {
				if mayKill(unit) && !slices.Contains(members, unit) && !d.memberCache.contains(unit) && !slices.Contains(found[member], unit) {
					next = append(next, step{member, unit})
					found[member] = append(found[member], unit)
					d.subunitFiles.Store(cmp.Or(template(unit), unit), true)
				}
			}
		}
	}

	return found, nil
}

// mayBeSubunit reports whether the unit or another instance of its template has been a subunit.
func (d *Driver) mayBeSubunit(unit string) bool {
	_, isKnown := d.subunitFiles.Load(cmp.Or(template(unit), unit))

	return isKnown
}

// missingSubunits returns those subunits of a member that should be active and are not.
func (s *session) missingSubunits(ctx context.Context, member string, subunits, requested []string) (map[string]*state, error) {
	states, err := s.readSummaries(ctx, subunits)
	maps.DeleteFunc(states, func(_ string, st *state) bool { return st.active() })
	if err != nil || len(states) == 0 {
		return states, err
	}
	if states, err = s.readAll(ctx, append(sortedUnits(states), member)); err != nil {
		return nil, err
	}
	owner := states[member]
	maps.DeleteFunc(states, func(unit string, st *state) bool {
		return unit == member || !st.isMissingFrom(owner, slices.Contains(requested, unit)) || s.isTask(ctx, unit, st)
	})

	return states, nil
}

// isMissingFrom reports whether a subunit belongs to the present run of its member, and is not active. One that the member does
// not start counts only when it fails, and while the start that a task has requested lasts.
func (s *state) isMissingFrom(member *state, isRequested bool) bool {
	hasFailed := s.activeState == "failed" || s.waitsForRestart()
	switch {
	case s.active(), s.loadState == "masked":
		return false
	case !slices.Contains(member.wants, s.id):
		return (hasFailed || s.job != 0 && isRequested) && s.activeExit > member.inactiveExit && member.active()
	case hasFailed || !s.down():
		return true
	default:
		return s.conditionMet && s.inactiveExit > member.activeExit
	}
}

// isTask reports whether a subunit need not stay active: it is started on demand, is a oneshot service or a finished script, or its
// ExecCondition= is not met.
func (s *session) isTask(ctx context.Context, unit string, st *state) bool {
	if len(st.triggeredBy) > 0 {
		return true
	}
	properties := s.typeProperties(ctx, unit, "Type", "RemainAfterExit", "ExecMainCode", "ExecMainStatus", "ExecMainExitTimestampMonotonic")
	if value[string](properties, "Type") == "oneshot" && !value[bool](properties, "RemainAfterExit") {
		return true
	}
	outcome, _ := classifyEnd(unit, st, properties, s.ends.causeOf(st))
	took := cleanRunTime(st, properties)
	isScript := outcome == levels.OutcomeFailed && took > 0 && took <= maxScriptTime && s.hasDefaultType(ctx, unit)

	return st.down() && (isScript || value[string](properties, "Result") == "exec-condition")
}

// attributeToMembers replaces the ended subunits by their members. The end of the member itself comes first, then a failure.
func (s *session) attributeToMembers(ctx context.Context, ended []levels.Member, subunits subunitMap) ([]levels.Member, error) {
	all := allUnits(subunits)
	out := lists.Without(ended, func(m levels.Member) bool { return slices.Contains(all, m.Unit) })
	for _, member := range sortedUnits(subunits) {
		causes := lists.Filter(ended, func(m levels.Member) bool { return slices.Contains(subunits[member], m.Unit) })
		if len(causes) == 0 || slices.ContainsFunc(out, isMemberNamed(member)) {
			continue
		}
		missing, err := s.missingSubunits(ctx, member, subunits[member], nil)
		if err != nil {
			return nil, err
		}
		states := s.readSummary(ctx, subunits[member])
		causes = slices.DeleteFunc(causes, func(m levels.Member) bool {
			isInLoop := m.Outcome == levels.OutcomeFailed && states[m.Unit] != nil && !states[m.Unit].inactive()

			return missing[m.Unit] == nil && !isInLoop
		})
		if len(causes) > 0 {
			cause := causes[max(slices.IndexFunc(causes, func(m levels.Member) bool { return m.Outcome == levels.OutcomeFailed }), 0)]
			cause.Reason = cause.Unit + ": " + cause.Reason
			cause.Unit = member
			cause.ScriptTime = 0
			out = append(out, cause)
		}
	}

	return out, nil
}

// startSubunits completes the start of a member. It starts the missing subunits that the member's job has not started, and
// returns OutcomeWaiting until all have finished. The task asks again after each job.
func (w *starting) startSubunits(ctx context.Context, s *session, member string) (levels.Outcome, string) {
	missing, err := s.missingSubunits(ctx, member, w.subunits[member], w.requestedSubunits)
	if err != nil {
		return levels.OutcomeWaiting, ""
	}
	outcome := levels.OutcomeDone
	reason := ""
	for _, unit := range sortedUnits(missing) {
		switch st := missing[unit]; {
		case !st.isIdle(), st.inactiveExit >= w.since && s.isRetried(ctx, unit, st):
			return levels.OutcomeWaiting, ""
		case st.inactiveExit < w.since && !slices.Contains(w.requestedSubunits, unit):
			w.requestedSubunits = append(w.requestedSubunits, unit)
			s.resetStartLimits([]string{unit})
			_, err := s.enqueue(ctx, unit, "start", "fail")
			if refusal, refused := errors.AsType[*UnitError](err); refused {
				return levels.OutcomeFailed, unit + ": not started: " + refusal.Message
			}

			return levels.OutcomeWaiting, ""
		case reason == "":
			outcome = levels.OutcomeFailed
			reason = unit + ": " + failedText(startResult{state: st, why: s.failureReason(ctx, unit, st)})
		}
	}

	return outcome, reason
}

// attributeFailedStops fails the members of the subunits that have not stopped.
func (w *stopping) attributeFailedStops() {
	for _, failed := range w.parts {
		if failed.member.Outcome != levels.OutcomeFailed {
			continue
		}
		for _, p := range w.parts {
			if p.member.Outcome != levels.OutcomeFailed && slices.Contains(w.subunits[p.unit], failed.unit) {
				w.finishPart(p, levels.OutcomeFailed, failed.unit+": "+failed.member.Reason)
			}
		}
	}
}
