package machine

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/internal/layout"
)

// startMembers starts the given units of a target and adds them as participants. If named is nil,
// the action starts the whole target.
func (m *Machine) startMembers(target levels.Target, units, named []string) {
	id := m.openTask(Task{Target: target, Units: named, Since: m.now})
	m.markActive(target)
	m.assignUnits(units, id, target, false)
	m.emit(StartUnits{Task: id, Target: target, Units: named, Since: m.now, Spared: m.supervision().SparedBelow(target)})
}

// markActive records that a target counts as active, even if it is empty.
func (m *Machine) markActive(target levels.Target) {
	if !target.Momentary() {
		m.targets.Active[target] = true
	}
	delete(m.lostTargets, target)
}

// stopMembers stops units and adds them as participants. An empty task.Units stands for all members
// of the target.
func (m *Machine) stopMembers(target levels.Target, task Task) {
	units := task.Units
	if len(units) == 0 {
		units = m.targets.Members[target]
	}
	task.Stop = true
	task.Since = m.now
	id := m.openTask(task)
	m.assignUnits(units, id, target, true)
	task.ID = id
	m.emit(m.stopAction(task))
}

func (m *Machine) stopAction(task Task) StopUnits {
	return StopUnits{
		Task: task.ID, Target: task.Target, Units: task.Units, Keep: task.Keep, NotKept: m.notKept(task.Target), Kill: task.Kill,
		Primaries: m.tracker().primariesAmong(task.Units),
	}
}

// openTask adds a task to the run and assigns its ID.
func (m *Machine) openTask(task Task) levels.TaskID {
	task.ID = m.nextTask()
	m.state.Run.Tasks = append(m.state.Run.Tasks, task)

	return task.ID
}

// assignUnits assigns units to a task and marks them as busy participants. A unit that already is a
// participant of the same target keeps its entry.
func (m *Machine) assignUnits(units []string, id levels.TaskID, target levels.Target, stop bool) {
	run := m.state.Run
	var longest time.Duration
	for _, unit := range units {
		i, found := m.byMember[participantKey{target, unit, stop}]
		if !found {
			i = m.addParticipant(ParticipantState{
				Kind: levels.KindMember, Name: unit, Position: run.position(), Target: target, Stop: stop,
			})
		}
		m.reassign(i, id)
		limit := m.effectiveTimeout(&run.Participants[i])
		m.startParticipant(i, limit)
		longest = max(longest, cmp.Or(limit, defaultTimeout))
	}
	if longest > 0 {
		m.setTaskDeadline(id, longest+secondAttemptLimit)
	}
}

func (m *Machine) setTaskDeadline(id levels.TaskID, limit time.Duration) {
	if !m.state.Run.LostLease {
		limit += m.reloadTime()
	}
	if task := m.findTask(id); task != nil {
		task.Deadline = m.now.Add(limit)
	}
}

// reassign moves a participant to another task. The old task is removed if no participant waits for
// it.
func (m *Machine) reassign(i int, id levels.TaskID) {
	participant := &m.state.Run.Participants[i]
	old := participant.Task
	delete(m.byTask, taskUnit{old, participant.Name})
	participant.Task = id
	if id != 0 {
		m.byTask[taskUnit{id, participant.Name}] = i
	}
	if old != 0 && !m.taskInUse(old) {
		m.closeTask(old)
	}
}

func (m *Machine) closeTask(id levels.TaskID) {
	run := m.state.Run
	run.Tasks = slices.DeleteFunc(run.Tasks, func(w Task) bool { return w.ID == id })
	for i := range run.Participants {
		if participant := &run.Participants[i]; participant.Task == id {
			delete(m.byTask, taskUnit{id, participant.Name})
			participant.Task = 0
		}
	}
}

// handleMemberFinished applies the result of one unit before its task has finished.
func (m *Machine) handleMemberFinished(id levels.TaskID, member levels.Member) {
	if i, failedNow := m.finishMember(id, member); failedNow {
		m.applyPolicy(i)
	}
}

// finishMember records the result of one unit. The result failedNow means that the caller must
// apply the policy of the failure.
func (m *Machine) finishMember(id levels.TaskID, member levels.Member) (i int, failedNow bool) {
	i, found := m.byTask[taskUnit{id, member.Unit}]
	if !found || !m.state.Run.Participants[i].Busy {
		return i, false
	}
	participant := &m.state.Run.Participants[i]
	member = m.recovery().noteResult(participant, member)
	if participant.Stop && (member.Outcome == levels.OutcomeDone || member.Outcome == levels.OutcomeAlready) {
		if member.IsRestarting && participant.Target == (levels.Target{}) { // the restart was too recent for planReturn to know of it
			m.tracker().noteRestarting(func(unit string) bool { return unit == member.Unit }, []levels.Member{member})
			m.callbacks.planReturn(m.tracker().primariesAmong([]string{member.Unit}), m.isLeftDown)
		}
		m.callbacks.notePrimaryStopped(member.Unit)
	}
	switch {
	case participant.StopAttempts > 0 || participant.Outcome != levels.OutcomeRunning:
		m.recovery().noteForcedStop(participant, member.Outcome.Succeeded())
		m.markIdle(i) // already failed or canceled
	case member.Outcome.Succeeded():
		m.finishParticipant(i, member.Outcome, member.Reason)
	case m.state.Run.Phase == levels.PhaseCancelling:
		m.finishParticipant(i, levels.OutcomePassed, member.FailureReason())
	case m.supervision().KeepInterrupted(participant.Target, member):
		m.finishParticipant(i, levels.OutcomePassed, member.FailureReason())

		return i, false
	default:
		m.setBusy(i, false)
		m.reportFailure(i, member.FailureReason())
		if member.StoppedNeed != "" { // it was not tried
			m.units.ClearFailedStart(member.Unit)
		}
		failedNow = true
	}
	m.recordOutcome(i)

	return i, failedNow
}

// recordOutcome copies the result of a member into the view.
func (m *Machine) recordOutcome(i int) {
	participant := &m.state.Run.Participants[i]
	m.setMemberOutcome(participant.Target, levels.Member{Unit: participant.Name, Outcome: participant.Outcome, Reason: participant.Reason})
}

func (m *Machine) setMemberOutcome(target levels.Target, member levels.Member) {
	if !m.targets.Wants(target, member.Unit) {
		m.rememberFormer(target, member.Unit)
	}
	m.supervision().SetOutcome(target, member)
}

// skipUnknownTask keeps the numbers of the tasks in step during a replay. An agent of another release may have restarted a unit that
// this machine leaves alone, and the results of all later tasks would otherwise be lost.
func (m *Machine) skipUnknownTask(id levels.TaskID) {
	if id == m.state.NextTask {
		m.nextTask()
	}
}

// finishTask applies the results of a task. Units without a result have failed. All results are
// recorded before any policy is applied, so that an abort does not stop units that have finished.
func (m *Machine) finishTask(ev TaskFinished) {
	if m.recovery().selectSync(hasTask(ev.Task)) {
		m.recovery().syncFinished(ev)

		return
	}
	if start := m.callbacks.Start; start != nil && start.ID == ev.Task {
		m.finishReturn(ev)

		return
	}
	open := m.findTask(ev.Task)
	if open == nil {
		m.recovery().noteKilled(ev)

		return // the machine no longer waits for this task
	}
	task := *open // the list of tasks changes below
	var failed []int
	finish := func(member levels.Member) {
		if i, failedNow := m.finishMember(ev.Task, member); failedNow {
			failed = append(failed, i)
		}
	}
	for _, member := range ev.Members {
		if _, known := m.byMember[participantKey{task.Target, member.Unit, task.Stop}]; !known && len(task.Units) == 0 {
			m.addLateMember(task, member)
		}
		finish(member)
	}
	if task.Stop && len(task.Units) == 0 && ev.Err == "" {
		m.stopUnreported(task)
	}
	reason := cmp.Or(strings.TrimSpace(ev.Err), "systemd reported no result")
	for i := range m.state.Run.Participants {
		if participant := &m.state.Run.Participants[i]; participant.Task == ev.Task && participant.Busy {
			finish(levels.Member{Unit: participant.Name, Outcome: levels.OutcomeFailed, Reason: reason})
		}
	}
	m.closeTask(ev.Task)
	m.recordStarted(task, ev)
	for _, i := range failed {
		m.applyPolicy(i)
	}
}

// recordStarted records that a lasting target has started. systemd does not activate a target if one
// of its members failed.
func (m *Machine) recordStarted(task Task, ev TaskFinished) {
	if task.Stop || ev.Err != "" || !m.targets.Active[task.Target] {
		return
	}
	if !slices.ContainsFunc(ev.Members, func(member levels.Member) bool { return !member.Outcome.Succeeded() }) {
		m.startedTargets[task.Target] = true
	}
}

// addLateMember adds a unit that joined the target after the last MembersObserved.
func (m *Machine) addLateMember(task Task, member levels.Member) {
	if member.Unit == "" {
		return
	}
	m.addParticipant(ParticipantState{
		Kind: levels.KindMember, Name: member.Unit, Position: m.state.Run.position(), Target: task.Target,
		Stop: task.Stop, Outcome: levels.OutcomeRunning, Started: task.Since, Task: task.ID, Busy: true,
	})
}

// findTask returns an open task of the run, or nil.
func (m *Machine) findTask(id levels.TaskID) *Task {
	if m.state.Run == nil {
		return nil
	}

	return lists.FindPointer(m.state.Run.Tasks, func(task *Task) bool { return task.ID == id })
}

// observeMembers replaces the members of all targets.
func (m *Machine) observeMembers(ev MembersObserved) {
	before := m.targets
	m.targets = layout.New(ev.Members, before.Active)
	m.updateFormer(before.Members, ev.Released)
	m.supervision().ObserveMembers(ev.Missing)
	m.tracker().noteRemovedPrimaries(before)
}

func (m *Machine) targetLost(target levels.Target) {
	if m.lostTargets[target] || !m.startedTargets[target] {
		return
	}
	m.lostTargets[target] = true
	m.emit(ReportTargetLost{Target: target})
}

func hasTask(id levels.TaskID) func(*SyncState) bool {
	return func(s *SyncState) bool { return s.Task.ID == id }
}
