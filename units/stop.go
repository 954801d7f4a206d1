package units

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"syscall"
	"time"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/base/shell"
	"github.com/cssc-ha/cssc/internal/wire/addressunit"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// Stop stops the members of a target and returns when all are inactive. Then it stops the target in
// the background, unless the order names units. Members that a target in Keep wants are reported as skipped,
// except those in NotKept. An inactive unit gets no job.
//
// Stop also stops the subunits, and what a socket, a timer or a path among these units has started, unless it is a
// member itself.
//
// Processes that a service of the master leaves in its control group, as with KillMode=process, get SIGTERM. Stop waits for
// their end.
//
// With Kill, every process of the units gets SIGKILL, repeatedly until none is left. Stop commands
// are spared for a second, those of a resource always. The error says that systemd did not answer
// before ctx ended, or that units were still active then.
func (d *Driver) Stop(ctx context.Context, action machine.StopUnits) ([]levels.Member, error) {
	if action.Overdue > 0 {
		return d.killOverdue(ctx, action.Units, action.Overdue)
	}
	target := ""
	if action.Target != (levels.Target{}) {
		target = d.targetUnit(action.Target)
		d.jobs.waitTargetStop(ctx, target)
	}
	w := d.newTask("stop", target, action.Units)
	defer d.endTask(w)
	w.kill = action.Kill
	w.progress = d.progressOf(action.Task)
	stop := stopping{task: w, retainedFor: action.Keep, notKept: action.NotKept, primaries: action.Primaries}

	members, err := d.runAttempts(ctx, w, stop.attempt)
	for _, p := range w.parts {
		if p.member.Outcome != levels.OutcomeSkipped {
			d.restarts.forget(p.unit)
			d.link.ends.noteCancellation(p.unit, 0)
		}
	}
	if err == nil && len(w.only) == 0 && stop.isTargetUp {
		d.stopTarget(ctx, w.target)
	}

	return members, err
}

// targetStopTimeout bounds the stop of a target without members, which takes a few milliseconds.
const targetStopTimeout = 30 * time.Second

// stopTarget stops a target in the background. A handover must not wait for it, only the next task
// on the same target.
func (d *Driver) stopTarget(ctx context.Context, target string) {
	end := d.jobs.targetStopBegins(target)
	w := d.newTask("stop", target, nil)
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), targetStopTimeout)
	go func() {
		defer cancel()
		defer end()
		defer d.jobs.close(w)
		_, err := d.runAttempts(ctx, w, func(ctx context.Context, s *session) error { return w.runTargetJob(ctx, s, "replace") })
		if err != nil {
			d.link.options.logger().WarnContext(ctx, "a target without members is still active", slog.Any("error", err))
		}
	}()
}

// stopping is a task that stops units.
type stopping struct {
	*task
	// known are states that were read for the next request of stops.
	known       map[string]*state
	retainedFor []levels.Target
	notKept     []string
	primaries   []string
	// isTargetUp reports whether the target was active before all its members were stopped.
	isTargetUp bool
}

func (w *stopping) attempt(ctx context.Context, s *session) error {
	if err := w.findParts(ctx, s); err != nil {
		return err
	}
	if w.subunits == nil {
		var err error
		if w.subunits, err = w.driver.readSubunits(ctx, s, w.openUnits()); err != nil {
			return err
		}
		w.addParts(allUnits(w.subunits))
	}
	// Each attempt requests the stops again, because a repeated stop is harmless.
	w.dropTarget()
	for isFirst := true; ; isFirst = false {
		isNew, err := w.addTriggered(ctx, s) // also what was started just before the stop
		if err != nil {
			return err
		}
		if !isFirst && !isNew {
			break
		}
		if err := w.request(ctx, s); err != nil {
			return err
		}
		if err := w.wait(ctx, s, func(p *part, st *state, result string) { w.finish(ctx, s, p, st, result) }); err != nil {
			return err
		}
	}
	w.attributeFailedStops()

	return nil
}

// findParts determines the units to stop and finishes those that are retained.
func (w *stopping) findParts(ctx context.Context, s *session) error {
	if len(w.parts) > 0 {
		return nil
	}
	kept := lists.Map(w.retainedFor, s.targetUnit)
	targets := kept
	if w.target != "" {
		targets = append([]string{w.target}, kept...)
	}
	states, err := w.driver.readTargets(ctx, s, targets...)
	if err != nil {
		return err
	}
	w.known = states
	w.addParts(w.only)
	if len(w.only) == 0 && w.target != "" {
		w.isTargetUp = !states[w.target].down()
		w.addParts(states[w.target].members())
	}
	for _, name := range kept {
		retained := states[name].members()
		for _, p := range w.parts {
			if !p.finished && slices.Contains(retained, p.unit) && !slices.Contains(w.notKept, p.unit) {
				w.finishPart(p, levels.OutcomeSkipped, "retained: "+name+" wants it too")
			}
		}
	}

	return nil
}

// addTriggered adds the running units that the parts have started. It reports whether there are new
// ones.
func (w *stopping) addTriggered(ctx context.Context, s *session) (isNew bool, err error) {
	stopped := lists.FilterMap(w.parts, func(p *part) (string, bool) { return p.unit, p.member.Outcome != levels.OutcomeSkipped })
	triggered, err := s.triggeredUnits(ctx, stopped, w.driver.memberCache.contains)
	if err != nil {
		return false, err
	}
	states, err := s.readSummaries(ctx, triggered)
	if err != nil {
		return false, err
	}
	before := len(w.parts)
	w.addParts(slices.DeleteFunc(triggered, func(unit string) bool { return w.hasStopped(ctx, s, unit, states[unit]) }))

	return len(w.parts) > before, nil
}

// hasStopped reports whether there is nothing left to stop. That includes the processes of a failed
// unit, and some of an inactive one.
func (w *stopping) hasStopped(ctx context.Context, s *session, unit string, st *state) bool {
	return st.down() && (!w.countsProcesses(unit, st) || !s.mayHaveProcesses(ctx, unit))
}

// countsProcesses reports whether a unit that is no longer active has stopped only when its control group is empty.
// KillMode= and SendSIGKILL= can leave processes there. Those of other levels, such as the sessions of sshd, may run on every node.
func (w *stopping) countsProcesses(unit string, st *state) bool {
	isOfMaster := isMasterTarget(w.target) || slices.Contains(w.primaries, unit) ||
		w.target == "" && slices.Contains(w.driver.memberCache.groupsOf(unit), levels.RoleMaster.String())

	return st.activeState == "failed" || st.inactive() && (w.kill || isOfMaster && isService(unit) && !isGeneratedMember(unit))
}

// request requests a stop job for every open part that is not inactive.
func (w *stopping) request(ctx context.Context, s *session) error {
	states := w.known
	w.known = nil
	if slices.ContainsFunc(w.openUnits(), func(unit string) bool { return states[unit] == nil }) {
		var err error
		if states, err = s.readSummaries(ctx, w.openUnits()); err != nil {
			return err
		}
	}
	var units []string
	for _, p := range w.parts {
		switch st := states[p.unit]; {
		case p.finished:
		case w.hasStopped(ctx, s, p.unit, st) && (!w.kill || !s.owesStop(ctx, p.unit, st)):
			w.finishPart(p, levels.OutcomeAlready, "")
		default:
			p.member.IsRestarting = p.member.IsRestarting || st.isRestarting() // the stop replaces that job
			units = append(units, p.unit)
		}
	}
	if w.kill { // before the stop, whose commands must run: they remove an address, for example
		isServing := func(unit string) bool { return hasProcesses(unit) && !s.isStopUnderWay(ctx, unit, states[unit]) }
		s.killServing(ctx, lists.Filter(units, isServing))
	}
	requests := lists.Map(units, func(unit string) request { return enqueueRequest(unit, "stop", "replace") })
	for i, call := range s.callAll(ctx, requests) {
		jobs, err := s.enqueued(ctx, units[i], call)
		refusal, refused := errors.AsType[*UnitError](err)
		switch {
		case err == nil:
			w.assign(jobs)
		case refused && refusal.Name == systemdName+".NoSuchUnit":
			// systemd has unloaded the unit; wait reads it as inactive.
		default:
			return err
		}
	}
	w.failSurvivors(ctx, s, states)

	return nil
}

// isStopUnderWay reports whether the unit runs a stop command and has no main process. SIGKILL would abort that command, or make
// a resource begin its stop again. At the end of a lease, the guard kills the other processes of such a unit.
func (s *session) isStopUnderWay(ctx context.Context, unit string, st *state) bool {
	if st == nil || st.activeState != "deactivating" {
		return false
	}
	if isResource(unit) {
		return true
	}
	if st.subState != "stop" && st.subState != "stop-post" {
		return false
	}
	main, known := s.typeProperties(ctx, unit, "MainPID")["MainPID"].Value().(uint32)

	return known && main == 0
}

func (w *stopping) finish(ctx context.Context, s *session, p *part, st *state, result string) {
	why := ""
	if st.activeState == "failed" {
		why = s.failureReason(ctx, p.unit, st)
	}
	if w.countsProcesses(p.unit, st) && w.handleRemaining(ctx, s, p, st) {
		return
	}
	outcome, reason := classifyStop(st, result, why)
	mustUndo := !w.kill && isMasterTarget(w.target)
	switch {
	case w.kill && s.owesStop(ctx, p.unit, st):
		outcome = levels.OutcomeFailed
		reason = s.repeatStop(ctx, p.unit)
	case st.activeState == "failed" && mustUndo && s.hasFailedToUndo(ctx, p.unit, "exit-code", "timeout", "signal", "core-dump", "oom-kill"):
		outcome = levels.OutcomeFailed
		reason = "its stop command failed, so what it has set up may remain; see: journalctl -u " +
			shell.Quote(p.unit)
	}
	w.finishPart(p, outcome, reason)
}

// handleRemaining reports whether a unit that is no longer active may have processes. The part then fails, or wait asks again
// until the machine ends the stop.
func (w *stopping) handleRemaining(ctx context.Context, s *session, p *part, st *state) (mayRemain bool) {
	left, known := s.countProcesses(ctx, p.unit)
	switch {
	case !known || left == 0:
		return !known
	case w.kill || st.activeState == "failed":
		p.survived++
		if !w.kill || p.survived > maxSurvivals { // otherwise wait kills them again
			w.finishPart(p, levels.OutcomeFailed, fmt.Sprintf("%d processes survive the stop", left))
		}
	case p.terminatedAt == 0 && callManager(ctx, s, "KillUnit", p.unit, "all", int32(syscall.SIGTERM)).Err == nil:
		p.terminatedAt = monotonicNow()
	}

	return true
}

// hasFailedToUndo reports whether a failed unit is a oneshot service that had started successfully, and has one of the results. The
// absence of processes proves nothing for it. A resource repeats its stop in ExecStopPost=.
func (s *session) hasFailedToUndo(ctx context.Context, unit string, results ...string) bool {
	properties := s.typeProperties(ctx, unit, "Type", "ExecMainStatus")

	return !isResource(unit) && value[string](properties, "Type") == "oneshot" && value[int32](properties, "ExecMainStatus") == 0 &&
		slices.Contains(results, value[string](properties, "Result"))
}

// maxSurvivals is how often a stop with Kill finds processes in an inactive unit before it gives up.
const maxSurvivals = 3

// killAll sends SIGKILL to "all" processes of the units, or only to their "main" ones. It ignores
// the replies, because a unit without processes is an error too.
func (s *session) killAll(ctx context.Context, units []string, whom string) {
	s.callAll(ctx, lists.Map(units, func(unit string) request { return killRequest(unit, whom) }))
}

// killServing is killAll for all processes, but spares the stop commands of addresses and routes. The guard requests those stops too,
// so they may begin at any moment.
func (s *session) killServing(ctx context.Context, units []string) {
	s.callAll(ctx, lists.Map(units, func(unit string) request {
		if addressunit.Is(unit) || unit == names.RoutesUnit {
			return killRequest(unit, "main")
		}

		return killRequest(unit, "all")
	}))
}

func killRequest(unit, whom string) request {
	return managerRequest("KillUnit", unit, whom, int32(syscall.SIGKILL))
}

// unitProcess is an entry of GetUnitProcesses.
type unitProcess struct {
	Group   string
	PID     uint32
	Command string
}

func (s *session) listProcesses(ctx context.Context, unit string) (processes []unitProcess, err error) {
	err = callManager(ctx, s, "GetUnitProcesses", unit).Store(&processes)

	return processes, err
}

// countProcesses returns the number of processes in a unit's control group. known is false if systemd
// does not answer.
func (s *session) countProcesses(ctx context.Context, unit string) (count int, known bool) {
	processes, err := s.listProcesses(ctx, unit)

	return len(processes), err == nil || ctx.Err() == nil && !s.broken(err) // systemd refuses the call for an unloaded unit
}

// mayHaveProcesses reports whether a unit's control group is not known to be empty.
func (s *session) mayHaveProcesses(ctx context.Context, unit string) bool {
	count, known := s.countProcesses(ctx, unit)

	return count > 0 || !known
}
