package levels

import "slices"

// cancel starts the cancellation of the run. It closes the open invocations and stops the members
// that are starting; members that are stopping continue. The run then ends with the given outcome.
func (m *Machine) cancel(outcome, reason string) {
	run := m.state.Run
	if run.Phase == PhaseCancelling {
		return
	}
	m.enterPhase(PhaseCancelling, reason)
	run.CancelOutcome = outcome
	run.PendingStages, run.WaitUntil = nil, 0
	var starting []int
	for i := range run.Participants {
		participant := &run.Participants[i]
		switch {
		case participant.Kind == KindCallback:
			m.closeInvocation(i)
			if participant.Outcome == OutcomeRunning {
				m.finishParticipant(i, OutcomePassed, reasonCanceled)
			}
		case participant.Busy && !participant.Stop && participant.StopAttempts == 0:
			starting = append(starting, i)
		}
	}
	m.stopStarting(starting)
	if len(m.state.CancelSubscribers) > 0 {
		last := run.level()
		if run.Invoked {
			last = run.LastLevel
		}
		m.emit(NotifyCanceled{Clients: slices.Clone(m.state.CancelSubscribers), Sequence: run.Sequence, LastLevel: last})
	}
}

// stopStarting stops members that are starting, all in one task. Results of their own tasks are
// then ignored.
func (m *Machine) stopStarting(starting []int) {
	run := m.state.Run
	if len(starting) == 0 {
		m.dropUnusedTasks()

		return
	}
	var units []string
	id := m.openTask(Task{Stop: true, Since: m.now})
	for _, i := range starting {
		participant := &run.Participants[i]
		if participant.Outcome == OutcomeRunning {
			participant.Outcome, participant.Reason, participant.Ended = OutcomePassed, reasonCanceled, m.now
		}
		if slices.Contains(units, participant.Name) { // wanted by two targets: only one entry waits
			m.markIdle(i)
			m.reassign(i, 0)

			continue
		}
		units = append(units, participant.Name)
		participant.StopAttempts = 1
		m.limitStop(i, false)
		m.reassign(i, id)
	}
	slices.Sort(units)
	if task := m.findTask(id); task != nil {
		task.Units = units
	}
	m.setTaskDeadline(id, 3*secondAttemptLimit)
	m.dropUnusedTasks()
	m.emit(StopUnits{Task: id, Units: units})
}

// dropUnusedTasks removes the tasks that no participant waits for.
func (m *Machine) dropUnusedTasks() {
	for _, task := range slices.Clone(m.state.Run.Tasks) {
		if !m.taskInUse(task.ID) {
			m.closeTask(task.ID)
		}
	}
}

// taskInUse reports whether a participant waits for the task.
func (m *Machine) taskInUse(id TaskID) bool {
	return slices.ContainsFunc(m.state.Run.Participants, func(p ParticipantState) bool { return p.Task == id && p.Busy })
}
