package machine

import (
	"slices"
	"time"

	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/internal/layout"
	"github.com/cssc-ha/cssc/levels/recovery"
)

// beginRestart stops the units that still run, and then starts all of them in the order of their levels.
func (m *Machine) beginRestart(faults []*recovery.Fault, facts *recovery.Facts) {
	units := m.supervision()
	sync := &SyncState{FailedOnly: true, Beside: m.state.Sync}
	m.state.Sync = sync
	var running []string
	var limits []time.Duration
	for _, fault := range faults {
		restart := units.BeginRestart(fault, facts)
		if restart.MustKill || restart.MustStop {
			running = append(running, fault.Unit)
		}
		if restart.MustStop && !restart.MustKill {
			limits = append(limits, m.state.Config.RestartStopLimit(fault.Unit))
		}
		sync.Units = append(sync.Units, fault.Unit)
		sync.Queue = append(sync.Queue, fault.Target)
		m.emit(ReportRestart{Unit: fault.Unit, Attempt: restart.Attempt, Reason: fault.String()})
	}
	sync.Queue = slices.Compact(slices.SortedFunc(slices.Values(sync.Queue), layout.CompareStarts))
	if len(running) > 0 {
		m.stopForRestart(running, limits)
	} else {
		m.syncNext()
	}
}

// stopForRestart stops the units within the longest of the limits. Without any, it kills them.
func (m *Machine) stopForRestart(units []string, limits []time.Duration) {
	kill := len(limits) == 0
	if kill {
		limits = append(limits, secondAttemptLimit)
	}
	task := Task{ID: m.nextTask(), Units: units, Stop: true, Kill: kill, Since: m.now, Deadline: m.syncDeadline(limits, 0)}
	m.state.Sync.Task = task
	m.emit(StopUnits{Task: task.ID, Units: units, Kill: kill})
}

// restartStopFinished kills the units if their stop has failed, and otherwise starts them.
func (m *Machine) restartStopFinished(ev TaskFinished) {
	task := m.state.Sync.Task
	hasFailed := ev.Err != "" || slices.ContainsFunc(ev.Members, func(member levels.Member) bool { return !member.Outcome.Succeeded() })
	if hasFailed && !task.Kill {
		m.stopForRestart(task.Units, nil)

		return
	}
	m.supervision().NoteRestartStop(task.Units, ev.Members)
	m.syncNext()
}
