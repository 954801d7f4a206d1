package units

import (
	"context"
	"errors"
	"slices"

	"github.com/godbus/dbus/v5"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// Start starts the members of a target and returns when all have finished. It calls report for each
// member as soon as its outcome is known, on the calling goroutine. If the order names units, only
// those are started; a lasting target then becomes active when none of them failed.
//
// If the bus is lost, Start continues on the next connection. The error says that systemd did not
// answer before ctx ended or refused the request. A failed member is not an error but an outcome.
func (d *Driver) Start(ctx context.Context, action machine.StartUnits, report func(levels.Member)) ([]levels.Member, error) {
	d.jobs.waitTargetStop(ctx, d.targetUnit(action.Target))
	w := d.newTask("start", d.targetUnit(action.Target), action.Units)
	defer d.endTask(w)
	w.progress = d.progressOf(action.Task)
	if report != nil {
		w.report = report
	}
	if action.Resume {
		w.since = monotonicOf(action.Since)
	}
	start := starting{task: w, resume: action.Resume, lasting: !action.Target.Momentary(), spared: action.Spared, withheld: action.Withheld}

	return d.runAttempts(ctx, w, start.attempt)
}

// starting is a task that starts units.
type starting struct {
	*task
	// resume is set as soon as an earlier attempt may have requested a job.
	resume  bool
	lasting bool
	// stopped are those of the spared units that somebody has stopped.
	spared   []string
	stopped  []levels.Member
	withheld map[string]string
	// requestedSubunits have got a job of their own.
	requestedSubunits []string
	retriedSockets    []string
}

func (w *starting) attempt(ctx context.Context, s *session) error {
	if err := w.readSpared(ctx, s); err != nil {
		return err
	}
	requested, err := w.requestKnown(ctx, s)
	if err == nil && !requested {
		err = w.requestRead(ctx, s)
	}
	if err == nil && w.lasting { // after the request, so that no service waits for it
		w.subunits, err = w.driver.readSubunits(ctx, s, w.openUnits())
	}
	if err != nil {
		return err
	}
	if err := w.wait(ctx, s, func(p *part, st *state, result string) { w.finish(ctx, s, p, st, result) }); err != nil {
		return err
	}

	return w.activateTarget(ctx, s)
}

// requestKnown requests the target without reading it, if its members are known: services wait for this
// request. It returns false if it has changed nothing.
func (w *starting) requestKnown(ctx context.Context, s *session) (requested bool, err error) {
	target, _ := parseTarget(w.target)
	all, stored := w.driver.memberCache.lookup()
	version := w.driver.memberCache.begin(s)
	if w.resume || len(w.only)+len(w.stopped)+len(w.withheld)+len(w.driver.deadServers()) > 0 || all == nil ||
		version.changes != stored.changes || version.conn != stored.conn || s.hasRunningConflict(ctx, all[target]) {
		return false, nil
	}
	w.resume = true // the next attempt must not repeat a request
	members := all[target]
	s.resetStartLimits(members)
	calls := s.callAll(ctx, []request{enqueueRequest(w.target, "start", "fail"), loadedRequest()})
	jobs, err := s.enqueued(ctx, w.target, calls[0])
	if _, refused := errors.AsType[*UnitError](err); refused {
		w.resume = false

		return false, nil
	}
	if err != nil {
		return false, err
	}
	if !version.complete(calls[1]) || version != stored {
		read, err := s.read(ctx, w.target)
		if err != nil {
			return false, err
		}
		members = read.members()
	}
	w.addParts(members)
	w.addTarget(0)
	w.assign(jobs)

	return true, nil
}

// requestRead reads the target and requests what is missing.
func (w *starting) requestRead(ctx context.Context, s *session) error {
	target, err := w.readTarget(ctx, s)
	if err != nil {
		return err
	}
	if target.loadState != "loaded" {
		return &UnitError{
			Unit: w.target,
			Message: "not loaded (" + target.loadState + "): check that cssc-generator is installed and the level is configured, " +
				"then run systemctl daemon-reload",
		}
	}
	w.dropTarget()
	w.addParts(w.only)
	if len(w.only) == 0 {
		w.addParts(target.members())
	}
	w.skipWithheld()
	if err := w.refuseForSpared(ctx, s); err != nil {
		return err
	}
	if w.resume {
		return w.requestMissing(ctx, s, target)
	}
	w.resume = true // the next attempt must not repeat a request

	return w.request(ctx, s, w.wanted())
}

// skipWithheld has the other units requested without their target, which wants all of them.
func (w *starting) skipWithheld() {
	open := w.openUnits()
	for _, p := range w.parts {
		if reason := w.withheld[p.unit]; reason != "" && !p.finished {
			w.only = open
			w.finishPart(p, levels.OutcomeSkipped, reason)
		}
	}
}

// readTarget reads the target. Only a resumed task needs its time stamps.
func (w *starting) readTarget(ctx context.Context, s *session) (*state, error) {
	if w.resume {
		return s.read(ctx, w.target)
	}
	states, err := w.driver.readTargets(ctx, s, w.target)

	return states[w.target], err
}

// wanted returns the units to request. A job for the target includes its members.
func (w *starting) wanted() []string {
	if len(w.only) > 0 {
		return w.openUnits()
	}

	return []string{w.target}
}

// request requests jobs for the given units.
func (w *starting) request(ctx context.Context, s *session, units []string) error {
	if slices.Contains(units, w.target) {
		s.resetStartLimits(w.openUnits())
		w.addTarget(0)
	} else {
		s.resetStartLimits(units)
	}
	for _, unit := range w.driver.deadServers() {
		if slices.Contains(w.openUnits(), unit) {
			_, _ = s.enqueue(ctx, unit, "try-restart", "fail") // the start joins this job; without it, Ended reports the unit again
		}
	}
	// Mode "replace" would cancel a shutdown in progress, because every unit conflicts with
	// shutdown.target by default. So mode "fail" is tried first.
	conflicting := units
	if !s.hasRunningConflict(ctx, w.openUnits()) {
		var err error
		conflicting, err = w.enqueueJobs(ctx, s, units, "fail")
		if err != nil || len(conflicting) == 0 {
			return err
		}
	}
	if stopping, err := s.shuttingDown(ctx); err != nil {
		return err
	} else if !stopping {
		_, err = w.enqueueJobs(ctx, s, conflicting, "replace")

		return err
	}
	for _, unit := range conflicting {
		refusal := &UnitError{Unit: unit, Name: errDestructive, Message: "the system is shutting down and starts no units"}
		if err := w.finishRefused(ctx, s, unit, refusal); err != nil {
			return err
		}
	}

	return nil
}

// resetStartLimits makes systemd forget earlier starts of the units. StartLimitBurst= counts every start, also the
// planned ones of switchovers in quick succession. PID 1 handles the calls before the next request, so no
// reply is needed; it refuses them for units that are not loaded and have no count.
func (s *session) resetStartLimits(units []string) {
	manager := s.conn.Object(systemdName, systemdObject)
	for _, unit := range units {
		manager.Go(systemdManager+".ResetFailedUnit", dbus.FlagNoReplyExpected, nil, unit)
	}
}

// enqueueJobs requests jobs in one mode. It returns the units whose job conflicts with an existing
// one, which happens only in mode "fail".
func (w *starting) enqueueJobs(ctx context.Context, s *session, units []string, mode string) (conflicting []string, err error) {
	requests := lists.Map(units, func(unit string) request { return enqueueRequest(unit, "start", mode) })
	for i, call := range s.callAll(ctx, requests) {
		jobs, err := s.enqueued(ctx, units[i], call)
		refusal, refused := errors.AsType[*UnitError](err)
		switch {
		case err == nil:
			w.assign(jobs)
		case !refused:
			return nil, err
		case mode == "fail" && refusal.Name == errDestructive:
			conflicting = append(conflicting, units[i])
		default:
			if err := w.finishRefused(ctx, s, units[i], refusal); err != nil {
				return nil, err
			}
		}
	}

	return conflicting, nil
}

// errDestructive is the D-Bus error for a job that conflicts with an existing one.
const errDestructive = systemdName + ".TransactionIsDestructive"

// shuttingDown reports whether shutdown.target is active or has a job.
func (s *session) shuttingDown(ctx context.Context) (bool, error) {
	st, err := s.read(ctx, "shutdown.target")

	return err == nil && !st.down(), err
}

// finishRefused finishes the parts of a unit for which PID 1 refused the job. It refuses the whole target if a member
// in its Requires= has no valid unit file; the other members are then requested one by one. If no member explains the
// refusal of the target, the refusal itself is returned.
func (w *starting) finishRefused(ctx context.Context, s *session, unit string, refusal *UnitError) error {
	states, err := s.readAll(ctx, w.openUnits())
	if err != nil {
		return err
	}
	explained := false
	var others []*part
	for _, p := range w.parts {
		st := states[p.unit]
		if st == nil || p.finished || (unit != w.target && p.unit != unit) {
			continue
		}
		outcome, reason := classifyLoad(st)
		switch {
		case p.isTarget:
			p.finished = true
		case outcome != levels.OutcomeWaiting:
			explained = true
			w.finishPart(p, outcome, reason)
		case st.active():
			w.finishPart(p, levels.OutcomeAlready, "")
		default:
			others = append(others, p)
		}
	}
	if unit == w.target && explained && len(others) > 0 {
		return w.request(ctx, s, inStartOrder(others, states))
	}
	for _, p := range others {
		w.finishPart(p, levels.OutcomeFailed, "not started: "+refusal.Message)
	}
	if unit == w.target && !explained {
		return refusal
	}

	return nil
}

// inStartOrder returns the units of the parts, each after those in its After=. systemd delays a job only for jobs that
// exist already.
func inStartOrder(parts []*part, states map[string]*state) []string {
	var sorted []string
	open := lists.Set(parts, func(p *part) string { return p.unit })
	var add func(unit string)
	add = func(unit string) {
		if !open[unit] {
			return
		}
		open[unit] = false
		for _, earlier := range states[unit].after {
			add(earlier)
		}
		sorted = append(sorted, unit)
	}
	for _, p := range parts {
		add(p.unit)
	}

	return sorted
}

// requestMissing requests the jobs that were not requested since the task began. If the target was
// started since then, all members were requested. Otherwise each member's time stamps count.
func (w *starting) requestMissing(ctx context.Context, s *session, target *state) error {
	if len(w.only) == 0 && (target.job != 0 || target.inactiveExit >= w.since) {
		if target.job != 0 {
			w.addTarget(target.job)
		}

		return nil
	}
	open := w.openUnits()
	states, err := s.readAll(ctx, open)
	if err != nil {
		return err
	}
	missing := lists.Without(open, func(unit string) bool {
		st := states[unit]

		return unit == w.target || st.job != 0 || st.active() || st.startedSince(w.since)
	})
	if len(w.only) == 0 && len(missing) == len(open) {
		missing = w.wanted()
	}

	return w.request(ctx, s, missing)
}

func (w *starting) finish(ctx context.Context, s *session, p *part, st *state, result string) {
	if p.isTarget {
		p.finished = true // the outcome follows from the members

		return
	}
	if result == "failed" && st.activeState == "inactive" && w.retrySocket(ctx, s, p, st) {
		return
	}
	if slices.Contains([]string{"", "done", "failed"}, result) && s.isRetried(ctx, p.unit, st) {
		return
	}
	if result == "failed" {
		result = s.resultAfterRetries(ctx, p.unit, st)
	}
	outcome, reason := classifyStart(w.resultOf(ctx, s, p, st, result))
	p.member.IsUnmet = outcome == levels.OutcomeSkipped && st.loadState == "loaded"
	if result == "canceled" && outcome == levels.OutcomeFailed {
		p.member = levels.Member{Unit: p.unit, IsRequested: true}
		w.driver.describeStop(ctx, s, &p.member, st)
	}
	if (outcome == levels.OutcomeDone || outcome == levels.OutcomeAlready) && len(w.subunits[p.unit]) > 0 {
		if ofSubunits, why := w.startSubunits(ctx, s, p.unit); ofSubunits != levels.OutcomeDone {
			outcome = ofSubunits
			reason = why
		}
	}
	if outcome != levels.OutcomeWaiting {
		if st.inactiveExit >= w.since || result == "done" {
			w.driver.attempts.Store(p.unit, attempt{at: monotonicNow()})
		}
		w.finishPart(p, outcome, reason)
	}
}

// resultOf collects what is known about a finished start.
func (w *starting) resultOf(ctx context.Context, s *session, p *part, st *state, result string) startResult {
	e := startResult{state: st, result: result, hadJob: p.job != 0, since: w.since}
	if st.activeState == "failed" || result == "failed" || st.waitsForRestart() {
		e.why = s.failureReason(ctx, p.unit, st)
	} else if st.inactive() && st.inactiveExit >= w.since && isService(p.unit) {
		e.refused = value[string](s.typeProperties(ctx, p.unit), "Result") == "exec-condition"
	}

	return e
}

// activateTarget activates a lasting target whose members were started one by one. The job ignores
// dependencies, so that it affects no other unit.
func (w *starting) activateTarget(ctx context.Context, s *session) error {
	allStarted := !slices.ContainsFunc(w.parts, func(p *part) bool { return p.member.Outcome == levels.OutcomeFailed })
	targetStarted := slices.ContainsFunc(w.parts, func(p *part) bool {
		result, _ := w.driver.jobs.result(p.job)

		return p.isTarget && result == "done"
	})
	if !w.lasting || !allStarted || targetStarted {
		return nil
	}
	states, err := s.readSummaries(ctx, []string{w.target})
	if err != nil || !states[w.target].down() || states[w.target].loadState != "loaded" {
		return err
	}
	if stopping, err := s.shuttingDown(ctx); err != nil || stopping {
		return err
	}

	return w.runTargetJob(ctx, s, "ignore-dependencies")
}
