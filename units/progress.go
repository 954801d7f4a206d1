package units

import (
	"context"
	"math"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/levels"
)

// progressInterval is the interval at which a task looks for services that may extend their time limit. It is shorter than the
// shortest useful time limit of a level.
const progressInterval = 500 * time.Millisecond

// checksPerSample is the number of checks for each reading of the CPU time. Most stops have ended before the first one.
const checksPerSample = 3

// WatchProgress makes the Start or Stop of the task call report on its goroutine, as long as it waits for services that may
// extend their time limit. It must be called before the task, and end after it.
func (d *Driver) WatchProgress(id levels.TaskID, report func(levels.TaskProgressed)) (end func()) {
	watch := &progressWatch{
		id: id, report: report, statuses: map[string]string{}, silent: map[string]bool{},
		workers: map[string][]string{}, cpuTimes: map[string]uint64{}, ticks: map[string]uint64{},
	}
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
	report func(levels.TaskProgressed)
	// statuses holds the last STATUS= of each service.
	statuses map[string]string
	// silent holds the units that cannot send notifications, or that have no timeout to extend.
	silent map[string]bool
	checks int
	// workers holds the services whose work counts for each unit, and cpuTimes the last CPUUsageNSec of each of them.
	workers  map[string][]string
	cpuTimes map[string]uint64
	// ticks holds the last CPU time of each of them without that of its stop command.
	ticks map[string]uint64
}

// check reads the open units of a task and reports those that work.
func (w *progressWatch) check(ctx context.Context, s *session, t *task) {
	verb, open := t.verb, t.openUnits()
	event := levels.TaskProgressed{Task: w.id}
	if w.checks++; verb == "stop" && w.checks%checksPerSample == 0 {
		event.Busy = w.readBusy(ctx, s, open)
	}
	if len(event.Busy) == 0 && !slices.ContainsFunc(open, func(unit string) bool { return unitType(unit) == "service" && !w.silent[unit] }) {
		return
	}
	if verb == "stop" { // it reports all outcomes at its end
		for _, member := range t.members() {
			event.Queued = append(event.Queued, member.Unit)
		}
	}
	states := s.readSummary(ctx, open)
	for _, unit := range sortedUnits(states) {
		switch st := states[unit]; {
		case st.job == 0 || unitType(unit) == "target":
		case verb == "start" && st.inactive(), verb == "stop" && st.active():
			event.Queued = append(event.Queued, unit)
		case unitType(unit) == "service" && !w.silent[unit] && st.isWorking(verb):
			if progress, ok := w.read(ctx, s, verb, unit); ok {
				event.Working = append(event.Working, progress)
			}
		}
	}
	if len(event.Working) > 0 || len(event.Busy) > 0 {
		w.report(event)
	}
}

// readBusy returns the units for which a stopping service has used CPU time since the last call.
func (w *progressWatch) readBusy(ctx context.Context, s *session, open []string) (busy []levels.BusyUnit) {
	unknown := slices.DeleteFunc(slices.Clone(open), func(unit string) bool { return w.workers[unit] != nil })
	found, _ := s.readAll(ctx, unknown) // the next call asks again
	for unit, st := range found {
		w.workers[unit] = slices.DeleteFunc(append(st.stopsWith(), unit), func(name string) bool { return !isKilledIfOverdue(name) })
	}
	var all []string
	for _, unit := range open {
		all = append(all, w.workers[unit]...)
	}
	isEndless := w.sample(ctx, s, slices.Compact(slices.Sorted(slices.Values(all))))
	for _, unit := range open {
		isBusy, hasNoEnd := false, true
		for _, name := range w.workers[unit] {
			if endless, works := isEndless[name]; works {
				isBusy, hasNoEnd = true, hasNoEnd && endless
			}
		}
		if isBusy {
			busy = append(busy, levels.BusyUnit{Unit: unit, IsEndless: hasNoEnd})
		}
	}

	return busy
}

// sample reads the CPU times. Its result has an entry for each service that is at work, or whose work is unknown.
func (w *progressWatch) sample(ctx context.Context, s *session, services []string) (isEndless map[string]bool) {
	isEndless = map[string]bool{}
	for name, st := range s.readSummary(ctx, services) {
		if !st.isWorking("stop") && !st.inactive() { // an inactive one may have left processes, which systemd no longer ends
			continue
		}
		properties := s.typeProperties(ctx, name, "CPUUsageNSec", "TimeoutStopUSec", "MainPID", "ControlPID")
		used, isRead := properties["CPUUsageNSec"].Value().(uint64)
		isCounted := isRead && used <= math.MaxInt64
		before, known := w.cpuTimes[name]
		mayWork := isCounted && known && used > before || !isCounted && !st.inactive()
		if !w.isIdleBesideCommand(ctx, s, name, value[uint32](properties, "MainPID"), value[uint32](properties, "ControlPID")) && mayWork {
			usec := value[uint64](properties, "TimeoutStopUSec")
			isEndless[name] = st.inactive() || usec == 0 || usec > math.MaxInt64/nanosPerMicro
		}
		if isCounted {
			w.cpuTimes[name] = used
		}
	}

	return isEndless
}

// isIdleBesideCommand reports whether a stop command runs, and the service itself has used no CPU time since the last call. Many such
// commands poll for the end of the service, and would make a hung one seem busy.
func (w *progressWatch) isIdleBesideCommand(ctx context.Context, s *session, service string, main, command uint32) bool {
	if main == 0 || command == 0 {
		return false
	}
	processes, _ := s.listProcesses(ctx, service) // after an error, the main process is missing
	sum, hasMain := uint64(0), false
	for _, process := range processes {
		if session, ticks, ok := readProcessTime(process.PID); ok && session != command { // systemd gives each command a session
			sum, hasMain = sum+ticks, hasMain || process.PID == main
		}
	}
	before, known := w.ticks[service]
	w.ticks[service] = sum

	return hasMain && known && sum == before
}

// isWorking reports whether a service is in a state in which it can extend its start or stop.
func (s *state) isWorking(verb string) bool {
	if verb == "start" {
		return slices.Contains([]string{"condition", "start-pre", "start", "start-post"}, s.subState)
	}

	return slices.Contains([]string{"stop", "stop-sigterm", "stop-post", "final-sigterm"}, s.subState)
}

// read returns the progress of a service, unless systemd would not end it if it hung, or has timed out an earlier step.
func (w *progressWatch) read(ctx context.Context, s *session, verb, unit string) (progress levels.UnitProgress, ok bool) {
	timeoutName := "TimeoutStartUSec"
	if verb == "stop" {
		timeoutName = "TimeoutStopUSec"
	}
	properties := s.typeProperties(ctx, unit, "NotifyAccess", timeoutName, "StatusText")
	access, usec := value[string](properties, "NotifyAccess"), value[uint64](properties, timeoutName)
	w.silent[unit] = access == "none" || usec > math.MaxInt64/nanosPerMicro
	status, hasStatus := properties["StatusText"].Value().(string)
	if w.silent[unit] || access == "" || usec == 0 || !hasStatus || value[string](properties, "Result") != "success" {
		return progress, false
	}
	before, known := w.statuses[unit]
	w.statuses[unit] = status

	return levels.UnitProgress{Unit: unit, Timeout: time.Duration(usec) * time.Microsecond, HasNewStatus: known && status != before}, true
}
