package machine

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/internal/base/shell"
	"github.com/cssc-ha/cssc/levels"
)

// tick handles all deadlines that have passed.
func (m *Machine) tick() {
	m.expireMasterCalls()
	m.settleNodes()
	if m.now >= m.state.RegisterUntil {
		m.state.RegisterUntil = 0
	}
	if release := m.state.Release; release != nil && !release.isBlocked() && m.now >= release.Deadline {
		m.roleReleased(RoleReleased{Err: fmt.Sprintf("no response from the election within %v", releaseTimeout)})
	}
	for _, sync := range m.recovery().syncs() {
		if sync.Task.Deadline != 0 && m.now >= sync.Task.Deadline {
			m.finishTask(TaskFinished{Task: sync.Task.ID, Err: "timed out"})
		}
	}
	run := m.state.Run
	if run == nil || run.Wake == 0 || m.now < run.Wake {
		return
	}
	var failed []int
	for i := range run.Participants {
		if participant := &run.Participants[i]; participant.Busy && participant.Deadline != 0 && m.now >= participant.Deadline {
			if m.handleTimeout(i) {
				failed = append(failed, i)
			}
		}
	}
	for _, i := range failed {
		m.applyPolicy(i)
	}
	for _, i := range failed {
		m.stopTimedOutMember(i)
	}
	m.dropExpiredTasks()
	m.updateWake()
}

// handleTimeout handles the deadline of one participant. It reports whether that made it fail.
func (m *Machine) handleTimeout(i int) bool {
	participant := &m.state.Run.Participants[i]
	if participant.StopAttempts > 0 {
		m.escalate(i)

		return false
	}
	if participant.Outcome != levels.OutcomeRunning {
		m.markIdle(i) // canceled while it was stopping

		return false
	}
	limit := participant.Deadline.Sub(participant.Started).Round(time.Millisecond)
	switch {
	case participant.Kind == levels.KindCallback && participant.Registration.ID == 0:
		m.reportFailure(i, m.neverRegisteredReason())
	case participant.IsAwaited:
		m.reportFailure(i, fmt.Sprintf("timed out after %v: %s", limit, participant.Reason))
	case participant.Kind == levels.KindCallback:
		if !participant.IsHurried {
			m.tracker().noteUnanswered(participant.Registration.Client, participant.Tag)
		}
		m.reportFailure(i, fmt.Sprintf("timed out after %v", limit))
	case m.state.Run.Phase == levels.PhaseCancelling:
		participant.Outcome = levels.OutcomePassed
		participant.Reason = levels.ReasonCanceled
		participant.Ended = m.now
		participant.StopAttempts = 1
		m.escalate(i)

		return false
	case m.recovery().killOverdue(i):
		return false
	case participant.Stop:
		m.reportFailure(i, fmt.Sprintf("stop timed out after %v", limit))
	default:
		m.reportFailure(i, fmt.Sprintf("start timed out after %v", limit))
	}

	return true
}

// stopTimedOutMember stops a member that has just timed out. If it was already stopping, or if its
// policy is fence, the next step is escalate.
func (m *Machine) stopTimedOutMember(i int) {
	participant := &m.state.Run.Participants[i]
	if participant.Kind != levels.KindMember || !participant.Busy || participant.StopAttempts > 0 {
		return
	}
	participant.StopAttempts = 1
	if participant.Policy == levels.PolicyFence || participant.Stop {
		m.escalate(i)

		return
	}
	m.recordOutcome(i)
	m.requestUnitStop(i, false)
}

// escalate kills a member that did not stop, if the run continues without it. It gives up on a
// member that survived SIGKILL.
func (m *Machine) escalate(i int) {
	participant := &m.state.Run.Participants[i]
	continues := m.state.Run.Phase == levels.PhaseCancelling || participant.Policy == levels.PolicyContinue ||
		participant.Policy == levels.PolicyFence
	if participant.StopAttempts == 1 && continues {
		participant.StopAttempts = 2
		m.requestUnitStop(i, true)

		return
	}
	m.recovery().noteForcedStop(participant, false)
	if participant.StopAttempts == 2 {
		m.emit(ReportDropped{Reason: fmt.Sprintf("unit %s still runs %v after its forced stop; see: systemctl status %s",
			participant.Name, secondAttemptLimit, shell.Quote(participant.Name))})
	}
	m.markIdle(i)
	m.reassign(i, 0)
}

// requestUnitStop stops one unit in a separate task.
func (m *Machine) requestUnitStop(i int, kill bool) {
	participant := &m.state.Run.Participants[i]
	units := []string{participant.Name}
	id := m.openTask(Task{Units: units, Stop: true, Kill: kill, Since: m.now})
	m.reassign(i, id)
	m.limitStop(i, kill)
	m.setTaskDeadline(id, 3*secondAttemptLimit)
	m.emit(StopUnits{Task: id, Units: units, Kill: kill})
}

// limitStop sets the deadline of the stop that follows a timeout or a cancellation. A unit may have data to save by then, so that stop
// has as much time as any other.
func (m *Machine) limitStop(i int, kill bool) {
	participant := &m.state.Run.Participants[i]
	participant.Deadline = 0
	participant.IsOverdue = false
	if kill || !m.mayWait() {
		m.setDeadline(i, m.retryLimit(participant))
	} else {
		m.setDeadline(i, m.effectiveTimeout(participant))
	}
}

// retryLimit returns the time that a unit has to end after a kill.
func (m *Machine) retryLimit(participant *ParticipantState) time.Duration {
	return min(cmp.Or(m.effectiveTimeout(participant), secondAttemptLimit), secondAttemptLimit)
}

// dropExpiredTasks removes tasks that never finished and that no participant waits for.
func (m *Machine) dropExpiredTasks() {
	for _, task := range slices.Clone(m.state.Run.Tasks) {
		if task.Deadline != 0 && m.now >= task.Deadline && !m.taskInUse(task.ID) {
			m.emit(ReportDropped{Reason: fmt.Sprintf("no result of the %s within its time limit; the run continues without it", task.text())})
			m.closeTask(task.ID)
		}
	}
}

// text describes the task in a message.
func (t *Task) text() string {
	return t.verb() + " of " + cmp.Or(strings.Join(t.Units, ", "), t.Target.String())
}

func (t *Task) verb() string {
	if t.Stop {
		return "stop"
	}

	return "start"
}

// updateWake computes the next deadline of the run.
func (m *Machine) updateWake() {
	run := m.state.Run
	run.Wake = 0
	if run.Phase == levels.PhaseHeld {
		run.Wake = run.RetryAt.Earlier(m.holdLimit())
	}
	for i := range run.Participants {
		if participant := &run.Participants[i]; participant.Busy {
			run.Wake = run.Wake.Earlier(participant.Deadline)
		}
	}
	for _, task := range run.Tasks {
		if task.Deadline > m.now || !m.taskInUse(task.ID) {
			run.Wake = run.Wake.Earlier(task.Deadline)
		}
	}
}
