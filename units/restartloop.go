package units

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/godbus/dbus/v5"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
)

const (
	// loopExits is the number of exits in a row that make a restart loop. A run of stableRunTime ends the row.
	loopExits     = 3
	stableRunTime = time.Minute
)

// restartHistory describes the recent exits of one unit after which systemd restarts it.
type restartHistory struct {
	// exits counts the exits in a row. invocation identifies the start that has exited last, and retry the start after that.
	exits             int
	invocation, retry string
	// changedAt is the time of the newest known state, activeExit the end of the last run that became active.
	changedAt, activeExit monotonic
	// runTime is how long the unit was active before its last exit, and why explains that exit.
	runTime time.Duration
	why     string
}

// observe applies a state of the unit. States may be repeated, and arrive out of order.
func (h *restartHistory) observe(st *state) {
	if st.changedAt < h.changedAt {
		return
	}
	h.changedAt = st.changedAt
	if h.retry == "" && st.invocation != h.invocation && !st.waitsForRestart() {
		h.retry = st.invocation
	}
	isQueued := st.subState == "auto-restart-queued" // it follows the same exit, but may already have the ID of the next start
	if !st.waitsForRestart() || isQueued || h.exits > 0 && st.invocation == h.invocation {
		return
	}
	h.runTime = 0
	if st.activeExit > h.activeExit {
		h.runTime = st.activeExit.since(st.activeEnter)
	}
	if h.runTime >= stableRunTime {
		h.exits = 0
	}
	h.exits++
	h.invocation = st.invocation
	h.retry = ""
	h.activeExit = st.activeExit
}

// isStoppedByJob reports whether a job has stopped the unit since its last exit, or is stopping it now. Each other end of a start is
// counted as an exit. A unit that has crashed goes down without a job.
func (h *restartHistory) isStoppedByJob(st *state) bool {
	hasRunEnded := st.activeExit > h.activeExit

	return h.retry != "" && st.invocation != h.retry || hasRunEnded && (st.active() || st.job != 0)
}

// classify returns the outcome of a unit that systemd keeps restarting: failed in a loop, waiting until it is active again, and
// otherwise done. If validFor is not 0, the outcome changes after that time.
func (h *restartHistory) classify(st *state, now monotonic) (outcome levels.Outcome, reason string, validFor time.Duration) {
	why := cmp.Or(h.why, "it exits")
	if st.active() && h.exits >= loopExits && h.runTime > 0 { // a start that succeeds after failed ones follows a repair
		validFor = min(max(2*h.runTime, levels.MinRunTime), stableRunTime) - now.since(st.activeEnter)
	}
	switch {
	case h.isStoppedByJob(st): // the past says nothing until it exits again
		return levels.OutcomeDone, "", 0
	case h.exits >= loopExits && (!st.active() || validFor > 0):
		return levels.OutcomeFailed, "restart loop: " + why, validFor
	case !st.active():
		return levels.OutcomeWaiting, "systemd is restarting it: " + why, 0
	default:
		return levels.OutcomeDone, "", 0
	}
}

// restartWatch holds the histories of the units that have exited lately, by their object paths. It is safe for concurrent use.
type restartWatch struct {
	mu        sync.Mutex
	histories map[dbus.ObjectPath]*restartHistory
	// recheck fires when the next restart loop ends.
	recheck *time.Timer
}

// observe records a state, and reports whether the unit has a history.
func (w *restartWatch) observe(path dbus.ObjectPath, st *state) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.histories[path] == nil {
		if !st.waitsForRestart() {
			return false
		}
		w.histories[path] = &restartHistory{}
	}
	w.histories[path].observe(st)

	return true
}

// add begins a history for a unit of which only a summary is known.
func (w *restartWatch) add(unit string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if path := busPath(unit); w.histories[path] == nil {
		w.histories[path] = &restartHistory{}
	}
}

func (w *restartWatch) forget(unit string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	delete(w.histories, busPath(unit))
}

// ForgetExits ends the rows of exits of the units, except one that is a loop already.
func (d *Driver) ForgetExits(units []string) {
	d.restarts.mu.Lock()
	defer d.restarts.mu.Unlock()
	for _, unit := range units {
		if h := d.restarts.histories[busPath(unit)]; h != nil && h.exits < loopExits {
			h.exits = 0
		}
	}
}

// retain returns those of the units that have a history, and forgets all others.
func (w *restartWatch) retain(units []string) []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.histories) == 0 {
		return nil
	}
	units = lists.Filter(units, func(unit string) bool { return w.histories[busPath(unit)] != nil })
	maps.DeleteFunc(w.histories, func(path dbus.ObjectPath, _ *restartHistory) bool {
		return !slices.ContainsFunc(units, func(unit string) bool { return busPath(unit) == path })
	})

	return units
}

// classify returns the units that do not count as running. reasons explain their last exits. changed is called when a loop ends.
func (w *restartWatch) classify(states map[string]*state, reasons map[string]string, changed func()) []levels.Member {
	w.mu.Lock()
	defer w.mu.Unlock()
	var members []levels.Member
	now := monotonicNow()
	next := time.Duration(0)
	for _, unit := range sortedUnits(states) {
		st := states[unit]
		h := w.histories[busPath(unit)]
		if h == nil || st.hasEnded() || st.active() && now.since(st.activeEnter) >= stableRunTime {
			delete(w.histories, busPath(unit))

			continue
		}
		h.observe(st)
		h.why = cmp.Or(reasons[unit], h.why)
		outcome, reason, validFor := h.classify(st, now)
		if outcome != levels.OutcomeDone {
			members = append(members, levels.Member{
				Unit: unit, Outcome: outcome, Reason: reason,
				HasExitedAtOnce: h.runTime < levels.MinRunTime, IsInLoop: outcome == levels.OutcomeFailed,
			})
		}
		if validFor > 0 && (next == 0 || validFor < next) {
			next = validFor
		}
	}
	if w.recheck != nil {
		w.recheck.Stop()
	}
	if next > 0 {
		w.recheck = time.AfterFunc(next, changed)
	}

	return members
}

// restartingMembers returns the units that are in a restart loop or that systemd is restarting. It reads only units with a history.
func (d *Driver) restartingMembers(ctx context.Context, s *session, units []string) ([]levels.Member, error) {
	states, err := s.readAll(ctx, d.restarts.retain(units))
	if err != nil {
		return nil, err
	}
	reasons := map[string]string{}
	for unit, st := range states {
		if st.waitsForRestart() {
			reasons[unit] = s.failureReason(ctx, unit, st)
		}
	}

	return d.restarts.classify(states, reasons, d.notifyChanged), nil
}

// isRetried reports whether Restart= repeats a failed start, which then has no result yet. As after the start, that ends with a restart
// loop. A pause in which a unit could prove to be stable is not waited for. systemd counts the restarts since resetStartLimits.
func (s *session) isRetried(ctx context.Context, unit string, st *state) bool {
	if st.active() || st.hasEnded() || !isService(unit) {
		return false
	}
	properties, _ := s.unitProperties(ctx, unit, "Service.NRestarts", "Unit.SubState", "Service.RestartUSec")
	exits := value[uint32](properties, "NRestarts")
	if value[string](properties, "SubState") == "auto-restart" { // read after the count, so that no exit counts twice
		exits++
	}
	pause, isKnown := properties["RestartUSec"].Value().(uint64)

	return (exits > 0 || st.waitsForRestart()) && exits < loopExits && isKnown && pause < uint64(stableRunTime/time.Microsecond)
}

// resultAfterRetries replaces the result of a failed start job if a later start has succeeded, or a stop has ended the attempts.
func (s *session) resultAfterRetries(ctx context.Context, unit string, st *state) string {
	properties := s.typeProperties(ctx, unit, "NRestarts", "Type")
	hasFinished := value[string](properties, "Type") == "oneshot" && value[uint32](properties, "NRestarts") > 0 &&
		st.activeState == "inactive" && value[string](properties, "Result") == "success"
	switch {
	case st.active():
		return "done"
	case st.hasEnded() && st.inactiveExit > st.activeExit && s.ends.causeOf(st) == endAsked:
		return "canceled"
	case hasFinished:
		return "done"
	default:
		return "failed"
	}
}
