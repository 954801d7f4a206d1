package levels

import "time"

// observeReload allows for the time of a daemon-reload: systemd then neither starts nor stops a unit, and reports nothing.
// All time limits on units move by ReloadTimeout, and back by what is left of it when the reload ends.
func (m *Machine) observeReload(ev ReloadObserved) {
	m.moveUnitDeadlines(-m.reloadTime())
	m.state.ReloadUntil = 0
	if ev.Active {
		m.state.ReloadUntil = m.now.Add(ReloadTimeout)
		m.moveUnitDeadlines(ReloadTimeout)
	}
}

// reloadTime returns how long a reload in progress may still take.
func (m *Machine) reloadTime() time.Duration { return max(0, m.state.ReloadUntil.Sub(m.now)) }

// moveUnitDeadlines moves all time limits on units. Those after a lost lease stay, because the other nodes wait for it.
func (m *Machine) moveUnitDeadlines(by time.Duration) {
	for _, sync := range m.syncs() {
		if sync.Task.Deadline != 0 {
			sync.Task.Deadline = sync.Task.Deadline.Add(by)
		}
	}
	run := m.state.Run
	if run == nil || run.LostLease {
		return
	}
	for i := range run.Participants {
		if participant := &run.Participants[i]; participant.Kind == KindMember && participant.Busy && participant.Deadline != 0 {
			participant.Deadline = participant.Deadline.Add(by)
		}
	}
	for i := range run.Tasks {
		if task := &run.Tasks[i]; task.Deadline != 0 {
			task.Deadline = task.Deadline.Add(by)
		}
	}
	m.updateWake()
}
