package units

import (
	"context"
	"math"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// progressInterval is the interval at which a task reports what it waits for. It is shorter than the shortest useful time limit of a level.
const progressInterval = 500 * time.Millisecond

// WatchProgress makes the Start or Stop of the task call report on its goroutine, as long as it waits for units and systemd answers.
// It must be called before the task, and end after it.
func (d *Driver) WatchProgress(id levels.TaskID, report func(machine.TaskProgressed)) (end func()) {
	watch := &progressWatch{id: id, report: report, statuses: map[string]string{}, silent: map[string]bool{}, endless: map[string]bool{}}
	d.progress.Store(id, watch)

	return func() { d.progress.CompareAndDelete(id, watch) }
}

// progressOf returns nil if the task is not watched.
func (d *Driver) progressOf(id levels.TaskID) *progressWatch {
	stored, _ := d.progress.Load(id)
	watch, _ := stored.(*progressWatch)

	return watch
}

// progressWatch belongs to the goroutine of its task.
type progressWatch struct {
	id     levels.TaskID
	report func(machine.TaskProgressed)
	// statuses holds the last STATUS= of each service.
	statuses map[string]string
	// silent holds the units that cannot send notifications, or that have no timeout to extend.
	silent map[string]bool
	// endless holds the results of isEndless.
	endless map[string]bool
}

// check reads the open units of a task and reports them.
func (w *progressWatch) check(ctx context.Context, s *session, t *task) {
	verb := t.verb
	event := machine.TaskProgressed{Task: w.id}
	if verb == "stop" { // it reports all outcomes at its end
		for _, member := range t.members() {
			event.Queued = append(event.Queued, member.Unit)
		}
	}
	states := s.readSummary(ctx, t.openUnits())
	hasOpenMember := false
	for _, p := range t.parts {
		st := states[p.unit]
		if p.finished || p.isTarget || st == nil {
			continue
		}
		hasOpenMember = true
		switch {
		case s.isOverdue(ctx, p, st):
			event.Overdue = append(event.Overdue, p.unit)
		case p.terminatedAt == 0 && (st.inactive() || st.active()):
			event.Queued = append(event.Queued, p.unit)
		default:
			event.InTime = append(event.InTime, p.unit)
		}
		if st.job != 0 && isService(p.unit) && !w.silent[p.unit] && st.isWorking(verb) {
			if progress, ok := w.read(ctx, s, verb, p.unit); ok {
				event.Working = append(event.Working, progress)
			}
		}
	}
	event.Endless = lists.Filter(event.InTime, func(unit string) bool { return verb == "start" && w.isEndless(ctx, s, unit) })
	if hasOpenMember {
		w.report(event)
	}
}

// isEndless reports whether the start of a unit has no limit, although none of its files says so.
func (w *progressWatch) isEndless(ctx context.Context, s *session, unit string) bool {
	if _, isKnown := w.endless[unit]; !isKnown {
		limit := serviceValue[uint64](ctx, s, unit, "TimeoutStartUSec")
		stated, err := s.statedKeys(ctx, unit)
		w.endless[unit] = limit == math.MaxUint64 && err == nil && !stated["TimeoutSec"] && !stated["TimeoutStartSec"]
	}

	return w.endless[unit]
}

// isWorking reports whether a service is in a state in which it can extend its start or stop.
func (s *state) isWorking(verb string) bool {
	if verb == "start" {
		return slices.Contains([]string{"condition", "start-pre", "start", "start-post"}, s.subState)
	}

	return slices.Contains([]string{"stop", "stop-sigterm", "stop-post", "final-sigterm"}, s.subState)
}

// read returns the progress of a service, unless systemd would not end it if it hung, or has timed out an earlier step.
func (w *progressWatch) read(ctx context.Context, s *session, verb, unit string) (progress machine.UnitProgress, ok bool) {
	timeoutName := "TimeoutStartUSec"
	if verb == "stop" {
		timeoutName = "TimeoutStopUSec"
	}
	properties := s.typeProperties(ctx, unit, "NotifyAccess", timeoutName, "StatusText")
	access := value[string](properties, "NotifyAccess")
	usec := value[uint64](properties, timeoutName)
	w.silent[unit] = access == "none" || usec > math.MaxInt64/nanosPerMicro
	status, hasStatus := properties["StatusText"].Value().(string)
	if w.silent[unit] || access == "" || usec == 0 || !hasStatus || value[string](properties, "Result") != "success" {
		return progress, false
	}
	before, known := w.statuses[unit]
	w.statuses[unit] = status

	return machine.UnitProgress{Unit: unit, Timeout: time.Duration(usec) * time.Microsecond, HasNewStatus: known && status != before}, true
}
