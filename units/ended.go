package units

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/godbus/dbus/v5"

	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/wire/addressunit"
	"github.com/cssc-ha/cssc/levels"
)

// unitWatch holds the units that should be active, and which of them have ended. systemd signals
// each change, so they are read again only after a signal. It is safe for concurrent use.
type unitWatch struct {
	mu sync.Mutex
	// conn is the connection of the last reading.
	conn *dbus.Conn
	// states maps the object path of each watched unit to its last known state.
	states map[dbus.ObjectPath]coarseState
	// current means that ended is the result for these units and that no unit has changed since.
	current bool
	// isReading means that the units are being read. A signal then always makes the result outdated.
	isReading bool
	// isQuiet means that changes are not reported.
	isQuiet bool
	ended   []levels.Member
	// bounced has the units that a job has taken down since the last reading. A fast restart is over before anybody can read it.
	bounced []dbus.ObjectPath
	// recheck fires while a unit stops or is stopped, because no signal tells that it survives SIGKILL, that a package manager has
	// finished, or that a required unit is back which is not watched.
	recheck *time.Timer
}

// coarseState is the part of a unit's state that Ended depends on. A unit with neither field is starting or stopping.
type coarseState struct{ isActive, isInactive bool }

func (s *state) coarse() coarseState { return coarseState{s.active(), s.inactive()} }

// unitChanged records the state that a signal reports. It returns true if the units must be read
// again soon.
func (w *unitWatch) unitChanged(path dbus.ObjectPath, st *state) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	was, watched := w.states[path]
	is := st.coarse()
	if !watched || was == is && !w.isReading {
		return false
	}
	if was.isActive && !is.isActive && st.job != 0 && !w.isQuiet {
		w.bounced = append(w.bounced, path)
	}
	w.states[path] = is
	w.current = false

	return !w.isQuiet
}

// takeRestarts returns a member in its restart for each unit that is back already, once. After a change during the reading it leaves
// that to the next one, because a unit that seems to be back may have been read before its stop.
func (w *unitWatch) takeRestarts(states map[string]*state) (members []levels.Member) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.current {
		return nil
	}
	for _, unit := range sortedUnits(states) {
		if states[unit].active() && slices.Contains(w.bounced, busPath(unit)) {
			members = append(members, levels.Member{Unit: unit, Outcome: levels.OutcomeWaiting, Reason: reasonInterrupted, IsRequested: true})
		}
	}
	w.bounced = nil

	return members
}

// forgetRestart follows a restart that the caller knows of. Its next reading must show the result, and not that the unit was down.
func (w *unitWatch) forgetRestart(unit string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.bounced = slices.DeleteFunc(w.bounced, func(path dbus.ObjectPath) bool { return path == busPath(unit) })
}

func (w *unitWatch) contains(path dbus.ObjectPath) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	_, watched := w.states[path]

	return watched
}

// watch replaces the watched units. If nothing has changed since the last reading, known is true
// and ended is its result.
func (w *unitWatch) watch(conn *dbus.Conn, units []string) (ended []levels.Member, known bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	next := make(map[dbus.ObjectPath]coarseState, len(units))
	same := w.conn == conn && !w.isQuiet && len(units) == len(w.states)
	for _, unit := range units {
		path := busPath(unit)
		was, watched := w.states[path]
		next[path] = was
		same = same && watched
	}
	if same && w.current {
		return slices.Clone(w.ended), true
	}
	w.conn = conn
	w.states = next
	w.current = true
	w.isReading = true
	w.isQuiet = false

	return nil, false
}

// store stores the result of a reading, unless a unit has changed during it.
func (w *unitWatch) store(states map[string]*state, ended []levels.Member) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.isReading = false
	if !w.current {
		return
	}
	for unit, st := range states {
		w.states[busPath(unit)] = st.coarse()
	}
	w.ended = slices.Clone(ended)
}

// forget makes the next call of Ended read the units again.
func (w *unitWatch) forget() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.current = false
	w.isReading = false
}

// readAgain ends the last reading after the delay, and then calls changed.
func (w *unitWatch) readAgain(delay time.Duration, changed func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.recheck != nil {
		w.recheck.Stop()
	}
	w.recheck = time.AfterFunc(delay, func() {
		w.forget()
		changed()
	})
}

// suspend ends the reports until the next call of Ended, because a task reads its units itself.
func (w *unitWatch) suspend() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.isQuiet = true
}

// isSuspended reports whether a change of a unit would not be reported.
func (w *unitWatch) isSuspended() bool {
	w.mu.Lock()
	defer w.mu.Unlock()

	return w.isQuiet && w.conn != nil
}

// Ended returns those of the units that are not active and that systemd will not start again. The
// outcome is failed, or done if the unit was stopped on request or the cause is unknown. A oneshot service that has finished
// and a service that its socket starts again are left out. The unit of an address has also failed if it is active
// while nothing holds the address, and so has an active service whose listening daemon has died.
//
// A unit that systemd is stopping or restarting has the outcome waiting, until it survives SIGKILL. In a restart loop it has failed, also
// while it is active. An active unit has the outcome of a subunit that should be active and is not.
//
// From the first call on, Changed also receives when one of the units ends or becomes active.
func (d *Driver) Ended(ctx context.Context, units []string) ([]levels.Member, error) {
	s, err := d.link.session(ctx)
	if err != nil {
		return nil, fmt.Errorf("read members: %w", err)
	}
	subunits, err := d.readSubunits(ctx, s, units)
	if err != nil {
		return nil, fmt.Errorf("read members: %w", err)
	}
	ended, err := d.endedUnits(ctx, s, slices.Concat(units, allUnits(subunits)))
	if err == nil {
		ended, err = s.attributeToMembers(ctx, ended, subunits)
	}
	if err != nil {
		return nil, err
	}

	return d.withDeadServers(ctx, s, ended, units, subunits)
}

func (d *Driver) endedUnits(ctx context.Context, s *session, units []string) (_ []levels.Member, err error) {
	defer prefixError(&err, "read members")
	ended, known := d.watch.watch(s.conn, units)
	if !known {
		var states map[string]*state
		if states, ended, err = s.readEnded(ctx, units); err != nil {
			d.watch.forget()

			return nil, err
		}
		for unit, st := range states {
			if st.waitsForRestart() {
				d.restarts.add(unit)
			} else if st.activeState == "deactivating" {
				d.watch.readAgain(killTime/2, d.notifyChanged)
			}
		}
		ended = d.giveBackStartLimits(ctx, s, states, ended)
		d.describeStops(ctx, s, states, ended)
		d.watch.store(states, ended)
		if restarts := d.watch.takeRestarts(states); len(restarts) > 0 {
			ended = append(ended, restarts...)
			d.notifyChanged() // the next call shows that they run
		}
	}
	restarting, err := d.restartingMembers(ctx, s, units)
	if err != nil {
		return nil, err
	}
	lost, err := d.lostAddresses(ctx, s, units)
	if err != nil {
		return nil, err
	}

	ended = append(ended, lost...)
	ended = slices.DeleteFunc(ended, func(member levels.Member) bool { // the history of its restarts says more
		return member.Outcome == levels.OutcomeWaiting &&
			slices.ContainsFunc(restarting, isMemberNamed(member.Unit))
	})
	for _, member := range restarting {
		if !slices.ContainsFunc(ended, isMemberNamed(member.Unit)) {
			ended = append(ended, member)
		}
	}

	return ended, nil
}

// readEnded reads all properties only of the units that are not active.
func (s *session) readEnded(ctx context.Context, units []string) (map[string]*state, []levels.Member, error) {
	states, err := s.readSummaries(ctx, units)
	if err != nil {
		return nil, nil, err
	}
	whole, err := s.readAll(ctx, lists.Filter(units, func(unit string) bool { return !states[unit].active() }))
	if err != nil {
		return nil, nil, err
	}
	var ended []levels.Member
	for _, unit := range sortedUnits(whole) {
		st := whole[unit]
		isRestarting := states[unit].isRestarting()
		states[unit] = st
		if !st.hasEnded() {
			if s.survivesKill(ctx, st) {
				ended = append(ended, levels.Member{Unit: unit, Outcome: levels.OutcomeFailed, Reason: reasonSurvives})
			} else if s.isInterrupted(ctx, unit, st) {
				ended = append(ended, levels.Member{
					Unit: unit, Outcome: levels.OutcomeWaiting, Reason: reasonInterrupted, IsStopping: st.activeState == "deactivating",
					IsRequested:  st.job != 0 && !st.waitsForRestart(), // a unit that has crashed goes down without a job
					IsRestarting: isRestarting,
				})
			}

			continue
		}
		if member := s.endedMember(ctx, unit, st); member.Outcome != levels.OutcomeWaiting {
			ended = append(ended, member)
		}
	}

	return states, ended, nil
}

// endedMember describes a unit that has ended, with the outcome of classifyEnd.
func (s *session) endedMember(ctx context.Context, unit string, st *state) levels.Member {
	properties := s.endProperties(ctx, unit, st)
	cause := s.ends.causeOf(st)
	if cause == endAsked && st.hasExitedWhileActive(properties) && s.isBoundBy(ctx, unit) {
		cause = endUnasked // its exit stops a bound unit, and systemd passes that job back if it requires that one
	}
	outcome, reason := classifyEnd(unit, st, properties, cause)
	ifSeen, _ := classifyEnd(unit, st, properties, endUnasked)
	member := levels.Member{
		Unit: unit, Outcome: outcome, Reason: reason, HasExitedAtOnce: hasExitedAtOnce(st, properties),
		IsUnmet: reason == conditionUnmet, IsEndUnseen: cause == endUnseen && ifSeen != outcome,
	}
	signal := syscall.Signal(value[int32](properties, "ExecMainStatus"))
	member.WasKilled = st.hasExitedWhileActive(properties) && value[int32](properties, "ExecMainCode") == codeKilled &&
		(signal == syscall.SIGKILL || signal == syscall.SIGTERM)
	if took := cleanRunTime(st, properties); outcome == levels.OutcomeFailed && took > 0 {
		member.ScriptTime = took
		member.StatesType = !s.hasDefaultType(ctx, unit)
	}
	hasFailed := outcome == levels.OutcomeFailed || st.activeState == "failed"
	if hasFailed && st.inactiveExit > st.activeEnter && reason != conditionUnmet {
		member.StartedAt = st.inactiveExit.instant()
	}

	return member
}

// isBoundBy reports whether a unit that it needs has BindsTo= on it.
func (s *session) isBoundBy(ctx context.Context, unit string) bool {
	found, _ := s.unitProperties(ctx, unit, "Unit.BoundBy", "Unit.Requires", "Unit.BindsTo") // without them, the job counts
	needs := slices.Concat(value[[]string](found, "Requires"), value[[]string](found, "BindsTo"))

	return slices.ContainsFunc(value[[]string](found, "BoundBy"), func(bound string) bool { return slices.Contains(needs, bound) })
}

func hasExitedAtOnce(st *state, properties propertyValues) bool {
	return value[string](properties, "Result") == "exit-code" && st.activeExit.since(st.activeEnter) < levels.MinRunTime
}

// endProperties returns those that classifyEnd needs.
func (s *session) endProperties(ctx context.Context, unit string, st *state) propertyValues {
	if st.activeState != "failed" && st.inactiveExit == 0 { // systemd may have unloaded it, and would load it for each property
		return nil
	}

	return s.typeProperties(ctx, unit, "Type", "ExecMainCode", "ExecMainStatus", "ExecMainExitTimestampMonotonic", "RuntimeMaxUSec",
		"StatusErrno", "StatusText", "RemainAfterExit", "NotifyAccess")
}

// isInterrupted reports whether a unit that should stay active is on its way down or up. A oneshot service and one that is started
// on demand may do that at any time.
func (s *session) isInterrupted(ctx context.Context, unit string, st *state) bool {
	if st.active() || len(st.triggeredBy) > 0 {
		return false
	}
	properties := s.typeProperties(ctx, unit, "Type", "RemainAfterExit")

	return value[string](properties, "Type") != "oneshot" || value[bool](properties, "RemainAfterExit")
}

// isRestarting reports whether the unit's job will leave it running. It needs a summary.
func (s *state) isRestarting() bool { return s.jobType == "restart" || s.jobType == "start" }

// hasEnded reports whether the unit is inactive and neither a job nor Restart= will start it.
func (s *state) hasEnded() bool { return s.down() && !strings.Contains(s.subState, "auto-restart") }

const (
	reasonInterrupted = "systemd is stopping or starting it"
	conditionUnmet    = "a condition for its start is not met"
	stoppedOnRequest  = advice.StoppedOnRequest
)

// classifyEnd returns the outcome of a started unit that is no longer active. It is done after a stop job or an announced exit, and if
// nothing shows the cause. It is waiting if the unit has finished its task, or will be started when it is needed. Otherwise it is failed.
func classifyEnd(unit string, s *state, properties propertyValues, cause endCause) (levels.Outcome, string) {
	if s.activeState == "failed" && addressunit.Is(unit) && value[string](properties, "Type") == "oneshot" {
		cause = endUnasked // the holder stops the unit of an address that it has lost, and the stop command then fails with the reason
	}
	if s.activeState == "failed" {
		return classifyFailed(s, properties, cause)
	}
	result := value[string](properties, "Result")

	isOneshot := value[string](properties, "Type") == "oneshot"
	remains := value[bool](properties, "RemainAfterExit")
	isSkipped := result == "exec-condition" || !s.conditionMet && s.conditionAt > s.activeExit
	switch {
	case isSkipped && !isOneshot && len(s.triggeredBy) == 0 && isService(unit): // a start has followed the stop
		return levels.OutcomeFailed, conditionUnmet
	case cause != endAsked && s.hidesFailedRestart():
		return levels.OutcomeFailed, "its last start has failed"
	case isOneshot && !remains:
		return levels.OutcomeWaiting, ""
	case cause == endAsked, s.hasAnnouncedExit(properties), !isService(unit), remains: // no exit of a process ends the last two
		return levels.OutcomeDone, stoppedOnRequest
	case cause == endUnseen && !s.hasExitedWhileActive(properties):
		return levels.OutcomeDone, advice.EndUnseen
	case len(s.triggeredBy) > 0:
		return levels.OutcomeWaiting, ""
	default:
		return levels.OutcomeFailed, exitText(properties) + ", and Restart= does not start it again"
	}
}

// classifyFailed is classifyEnd for a unit in the state failed, in which a stop can end too. A job does not count if it has followed a
// crash, because systemd also passes the stop of a bound unit back to the crashed one.
func classifyFailed(s *state, properties propertyValues, cause endCause) (levels.Outcome, string) {
	text := resultText(properties, s)
	hasCrashed := s.hasExitedWhileActive(properties) && value[int32](properties, "ExecMainStatus") != 0
	switch {
	case hasCrashed, !isStopResult(value[string](properties, "Result")), s.reachedRuntimeLimit(properties):
	case cause == endAsked:
		return levels.OutcomeDone, stoppedOnRequest + ": " + text
	case cause == endUnseen && s.inactiveExit <= s.activeExit:
		return levels.OutcomeDone, advice.EndUnseen + ": " + text
	}

	return levels.OutcomeFailed, cmp.Or(text, "failed")
}

// hasExitedWhileActive reports whether the main process has ended before the unit began to stop.
func (s *state) hasExitedWhileActive(properties propertyValues) bool {
	exit := stamp(properties, "ExecMainExitTimestampMonotonic")

	return exit > max(s.inactiveExit, s.activeEnter) && exit <= s.activeExit
}

// hasAnnouncedExit reports whether a service has sent STOPPING=1, and then exited with status 0. systemd shows that only by leaving the
// state active before the exit. With Type=dbus, it also does that when the service loses its name.
func (s *state) hasAnnouncedExit(properties propertyValues) bool {
	mayAnnounce := cmp.Or(value[string](properties, "NotifyAccess"), "none") != "none" && value[string](properties, "Type") != "dbus"
	isClean := value[int32](properties, "ExecMainCode") == codeExited && value[int32](properties, "ExecMainStatus") == 0

	return mayAnnounce && isClean && s.inactiveExit <= s.activeExit && stamp(properties, "ExecMainExitTimestampMonotonic") > s.activeExit
}

// exitText says how the main process has ended. systemd knows that only of its own children.
func exitText(properties propertyValues) string {
	switch status := value[int32](properties, "ExecMainStatus"); value[int32](properties, "ExecMainCode") {
	case codeExited:
		return fmt.Sprintf("exited with status %d", status)
	case codeKilled, codeDumped:
		return fmt.Sprintf("ended by signal %d", status)
	default:
		return "its processes have ended"
	}
}

// hidesFailedRestart reports whether an inactive unit has failed to start again, and "systemctl reset-failed" has erased that result.
// Only the time stamps tell it from a stopped unit: its state has changed once more after it went down.
func (s *state) hidesFailedRestart() bool {
	hasNotComeBack := s.activeEnter > 0 && s.inactiveExit > s.activeEnter && s.inactiveEnter >= s.inactiveExit

	return hasNotComeBack && s.changedAt > s.inactiveEnter
}

// isStopResult reports whether a requested stop can have this result.
func isStopResult(result string) bool {
	return slices.Contains([]string{"exit-code", "signal", "core-dump", "timeout"}, result)
}

// reachedRuntimeLimit reports whether systemd stopped the service because of RuntimeMaxSec=.
func (s *state) reachedRuntimeLimit(properties propertyValues) bool {
	limit := stamp(properties, "RuntimeMaxUSec")

	return value[string](properties, "Result") == "timeout" && limit > 0 && s.activeExit > s.activeEnter && s.activeExit-s.activeEnter >= limit
}

// isMemberNamed returns a test for the member of a unit.
func isMemberNamed(unit string) func(levels.Member) bool {
	return func(member levels.Member) bool { return member.Unit == unit }
}
