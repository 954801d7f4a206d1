package machine

import "github.com/cssc-ha/cssc/levels"

// resume issues every action again whose result was outstanding when the agent stopped. Each gets
// at least secondAttemptLimit, so that a response to the earlier request can still arrive.
func (m *Machine) resume() {
	if m.state.QualifiedChanged {
		m.emit(PersistQualified{Qualified: m.state.Qualified})
	}
	if release := m.state.Release; release != nil {
		if !release.isBlocked() {
			release.Deadline = max(release.Deadline, m.now.Add(secondAttemptLimit))
		}
		m.emit(ReleaseRole{To: release.To})
	}
	if op := m.state.Operation; op != nil && op.SuccessorWait != nil {
		op.SuccessorWait.Until = max(op.SuccessorWait.Until, m.now.Add(secondAttemptLimit))
	}
	for _, sync := range m.syncs() {
		if sync.Task.Deadline != 0 {
			sync.Task.Deadline = max(sync.Task.Deadline, m.now.Add(secondAttemptLimit))
		}
		m.emit(m.reissue(sync.Task, m.sparedUnits(sync)))
	}
	if m.state.RegisterUntil != 0 {
		m.startStoppedUnits()
	}
	for i := range m.state.MasterCalls {
		call := &m.state.MasterCalls[i]
		call.Deadline = max(call.Deadline, m.now.Add(secondAttemptLimit))
		again := call.invoke()
		again.Resume = true
		m.emit(again)
	}
	m.callbacks.Start = nil // the next observation shows whether it is still needed
	m.resumeNodes()
	if m.state.Leave != nil {
		m.emit(*m.state.Leave)
	}
	if m.state.Run == nil {
		m.reissuePlainStarts()

		return
	}
	m.resumeRun()
}

// resumeRun issues the outstanding actions of the run again.
func (m *Machine) resumeRun() {
	run := m.state.Run
	if run.WaitUntil != 0 {
		run.WaitUntil = max(run.WaitUntil, m.now.Add(secondAttemptLimit))
	}
	for i := range run.Participants {
		participant := &run.Participants[i]
		if participant.Busy && participant.Deadline != 0 {
			participant.Deadline = max(participant.Deadline, m.now.Add(secondAttemptLimit))
		}
		if participant.Tag != 0 && participant.Busy {
			m.emit(Invoke{
				Tag: participant.Tag, Registration: participant.Registration, Position: participant.Position,
				Noboot: run.Noboot, Failover: run.Failover, Info: run.Info, Resume: true,
				CatchUp: m.callbacks.isCatchUp(&participant.Registration, run.To),
			})
		}
	}
	for i := range run.Tasks {
		task := &run.Tasks[i]
		if task.Deadline != 0 {
			task.Deadline = max(task.Deadline, m.now.Add(secondAttemptLimit))
		}
		m.emit(m.reissue(*task, m.supervision().SparedBelow(task.Target)))
	}
	m.updateWake()
}

// reissuePlainStarts starts the empty plain targets again. The machine does not wait for their
// results, so it cannot know whether they have started.
func (m *Machine) reissuePlainStarts() {
	if m.state.State != levels.StateUp {
		return
	}
	for _, target := range m.StartedTargets() {
		if target.Plain && len(m.targets.Members[target]) == 0 && !m.lostTargets[target] {
			m.startPlain(target)
		}
	}
}

func (m *Machine) reissue(task Task, spared []string) Action {
	if task.Stop {
		return m.stopAction(task)
	}

	return StartUnits{Task: task.ID, Target: task.Target, Units: task.Units, Since: task.Since, Resume: true, Spared: spared}
}
