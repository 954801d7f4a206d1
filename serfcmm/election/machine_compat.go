package election

// blockingOwner serves an owner without Options.SavesInBackground. That one saves Result.Persist before it performs the actions. If
// the save fails, it drops their messages, and its next event is PersistFailed. It never sends Persisted, so this type does.
type blockingOwner struct {
	// before is the state of the saves before the last step has assumed any. persist is that step's Result.Persist.
	before  saving
	persist *State
}

// step applies the event, and returns it as one result with the saves that it causes.
func (o *blockingOwner) step(m *Machine, now Instant, ev Event) (all Result) {
	add := func(next Result) {
		all.Actions, all.Wake = append(all.Actions, next.Actions...), next.Wake
		if next.Persist != nil {
			all.Persist = next.Persist
		}
	}
	_, hasFailed := ev.(PersistFailed)
	switch {
	case hasFailed && o.persist != nil:
		m.reopenSave(o.before, o.persist)
	case m.writing != nil:
		add(m.step(now, Persisted{}))
	}
	if _, isReport := ev.(Persisted); isReport {
		ev = Ticked{} // it must not end a save that this step has begun
	}
	result := m.step(now, ev)
	add(result)
	o.before = m.saving
	for m.writing != nil && m.mayAssumeSave() {
		add(m.step(now, Persisted{}))
	}
	if m.writing != nil && (all.Wake == 0 || all.Wake > m.now) {
		all.Wake = m.now + 1
	}
	if all.Err, o.persist = result.Err, nil; all.Persist != nil {
		o.persist = new(all.Persist.clone())
	}

	return all
}

// mayAssumeSave reports whether the save in progress may be reported before the owner has begun it. That holds if it only frees
// messages, which the owner drops after a failure. An election or a commit cannot be taken back, so it waits for the next step.
func (m *Machine) mayAssumeSave() bool {
	winsByOwnVote := m.hasUnsavedBallot() && m.isElectorate(m.ballot.isGranted)
	switch {
	case m.isFailing, m.isWriter() && m.hasOpenWrite():
		return false
	case winsByOwnVote:
		return m.isAlone() // it is elected after a failure, too
	}

	return true
}

// reopenSave takes back the reports of saves that have turned out to fail.
func (m *Machine) reopenSave(before saving, failed *State) {
	m.saved, m.provenUntil, m.writing = before.saved, before.provenUntil, failed
}
