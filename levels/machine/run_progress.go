package machine

import (
	"slices"
	"time"

	"github.com/cssc-ha/cssc/levels"
)

// A unit can extend a time limit that the configuration sets. systemd does not publish EXTEND_TIMEOUT_USEC=, it only moves the unit's own
// timer. So the machine leaves the time limit to systemd if that timer is as strict as the level's. A unit with a longer timer must show
// its progress by STATUS=.

// progressGrace is how long a TaskProgressed remains valid. The next one follows within a second.
const progressGrace = 5 * time.Second

// TaskProgressed is an event from systemd. It is repeated while a task waits for units.
type TaskProgressed struct {
	Task    levels.TaskID
	Working []UnitProgress
	// InTime are the units that are starting or stopping within their own time limits. Overdue are those that have outlasted them, and that
	// systemd will not end. Both include units that stop with the members.
	InTime  []string `json:",omitempty"`
	Overdue []string `json:",omitempty"`
	// Endless are those of InTime whose start has no limit, although they do not ask for that: oneshot services.
	Endless []string `json:",omitempty"`
	// Queued are the units of the task whose jobs wait for other jobs, or whose results wait for the end of the task.
	Queued []string `json:",omitempty"`
	// ShutdownTimeout bounds all extensions in a shutdown, from its start on.
	ShutdownTimeout time.Duration
	// HasLease means that no other node can be master yet, even if this one has had to give the role up.
	HasLease bool `json:",omitempty"`
}

// UnitProgress describes a service that is starting or stopping, and that systemd has not timed out.
type UnitProgress struct {
	Unit string
	// Timeout is its TimeoutStartSec= or TimeoutStopSec=, which is finite.
	Timeout time.Duration
	// HasNewStatus means that it has sent another STATUS= since the last event.
	HasNewStatus bool `json:",omitempty"`
}

func (TaskProgressed) event() {}

// extension returns how long a unit with this time limit may take from now on.
func (p UnitProgress) extension(limit time.Duration) time.Duration {
	switch {
	case p.HasNewStatus:
		return max(limit, progressGrace)
	case p.Timeout <= limit:
		return progressGrace
	default:
		return 0
	}
}

// observeProgress extends the time limits of the units that make progress, and of those that wait for them.
func (m *Machine) observeProgress(ev TaskProgressed) {
	if m.recovery().selectSync(hasTask(ev.Task)) {
		m.recovery().extendSync(&m.state.Sync.Task, ev)

		return
	}
	if m.findTask(ev.Task) == nil {
		return
	}
	m.followUntimed(ev)
	m.passEndless(ev)
	isOverdue := false
	for _, progress := range ev.Working {
		if participant := m.runningMember(ev.Task, progress.Unit); participant != nil && m.mayExtend() {
			limit := m.effectiveTimeout(participant)
			m.extend(participant, progress.extension(limit), ev.ShutdownTimeout)
			isOverdue = isOverdue || participant.Extended && m.now.Add(progressGrace) > participant.Started.Add(limit)
		}
	}
	for _, unit := range ev.Queued {
		if participant := m.runningMember(ev.Task, unit); participant != nil && isOverdue {
			m.extend(participant, max(m.effectiveTimeout(participant), progressGrace), ev.ShutdownTimeout)
		}
	}
	m.updateWake()
}

// runningMember returns a participant of the task that has a time limit and has not failed, or nil.
func (m *Machine) runningMember(id levels.TaskID, unit string) *ParticipantState {
	i, found := m.byTask[taskUnit{id, unit}]
	if !found {
		return nil
	}
	if p := &m.state.Run.Participants[i]; p.Outcome == levels.OutcomeRunning && p.Deadline != 0 && !p.IsOverdue {
		return p
	}

	return nil
}

// mayExtend reports whether the run has time for slow units.
func (m *Machine) mayExtend() bool { return m.mayWait() && m.state.Run.Phase != levels.PhaseCancelling }

// mayWait reports whether the run has time for slow units.
func (m *Machine) mayWait() bool { return !m.state.Run.LostLease && !m.isHurried() }

// isHurried reports whether an operator has forced a shutdown. A reboot by the operating system has time.
func (m *Machine) isHurried() bool {
	op := m.state.Operation

	return op != nil && op.Kind == levels.OperationShutdown && op.Forced && (!op.BySystem || op.IsUrgent)
}

// extend lets a participant and its task take at least so long from now on.
func (m *Machine) extend(participant *ParticipantState, more, shutdownTimeout time.Duration) {
	deadline := m.now.Add(more)
	if op := m.state.Operation; op != nil && op.Kind == levels.OperationShutdown {
		deadline = min(deadline, op.Started.Add(shutdownTimeout))
	}
	if deadline = deadline.Add(m.reloadTime()); more == 0 || deadline <= participant.Deadline {
		return
	}
	participant.Deadline = deadline
	participant.Extended = true
	if task := m.findTask(participant.Task); task != nil && task.Deadline != 0 {
		task.Deadline = max(task.Deadline, deadline.Add(secondAttemptLimit))
	}
}

// revokeExtensions restores the configured time limits if the run has no time for slow units any more.
func (m *Machine) revokeExtensions() {
	run := m.state.Run
	if m.mayExtend() || !slices.ContainsFunc(run.Participants, func(p ParticipantState) bool { return p.Extended }) {
		return
	}
	for i := range run.Participants {
		if participant := &run.Participants[i]; participant.Extended && participant.Outcome == levels.OutcomeRunning {
			participant.Deadline = min(participant.Deadline, max(m.now, participant.Started.Add(m.effectiveTimeout(participant))))
			participant.Extended = false
		}
	}
	m.updateWake()
}
